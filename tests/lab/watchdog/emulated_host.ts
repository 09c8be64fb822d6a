/** A host that QEMU emulates: a q35 board, whose chipset has Intel's TCO watchdog. @module */
import { until } from "../../../scripts/lab/shell.ts";
import type { BootImage } from "./image.ts";

/** Emulation on a busy machine is very slow. */
export const SLOW_SECONDS = 300;

/** How a host is built and connected. */
export interface EmulatedHostOptions {
  readonly image: BootImage;
  readonly folder: string;
  /** The command prefix that enters the network namespace with the device `tap0`. */
  readonly prefix: readonly string[];
  /** False for a board whose watchdog counts down, but resets nothing. */
  readonly chipResets: boolean;
}

/** The caller must close it. */
export class EmulatedHost {
  /** When the board was reset, by QEMU's account, in milliseconds since 1970. */
  readonly resets: number[] = [];
  /** Everything that the serial console has shown. */
  console = "";
  readonly #qemu: Deno.ChildProcess;
  readonly #keyboard: WritableStreamDefaultWriter<Uint8Array>;
  readonly #monitorPath: string;

  constructor({ image, folder, prefix, chipResets }: EmulatedHostOptions) {
    this.#monitorPath = `${folder}/qmp`;
    const [program = "", ...args] = [
      ...prefix,
      ...["qemu-system-x86_64", "-machine", "q35", "-accel", "tcg", "-cpu", "max", "-m", "2048"],
      ...["-nodefaults", "-display", "none", "-serial", "stdio"],
      ...["-global", "ICH9-LPC.noreboot=false", "-watchdog-action", chipResets ? "reset" : "none"],
      ...["-qmp", `unix:${this.#monitorPath},server=on,wait=off`],
      ...["-netdev", "tap,id=lan,ifname=tap0,script=no,downscript=no"],
      ...["-device", "virtio-net-pci,netdev=lan,romfile="],
      ...["-drive", `file=${folder}/disk,format=raw,if=virtio,cache=unsafe`],
      ...["-kernel", image.kernel, "-initrd", image.initramfs],
      ...["-append", "console=ttyS0 quiet mitigations=off cryptomgr.notests"],
    ];
    this.#qemu = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
    this.#keyboard = this.#qemu.stdin.getWriter();
    void this.#readConsole();
  }

  /** Waits for the first boot, and records each reset from then on. */
  async start(): Promise<void> {
    await this.booted(1);
    const monitor = await Deno.connect({ transport: "unix", path: this.#monitorPath });
    await monitor.write(new TextEncoder().encode('{"execute": "qmp_capabilities"}'));
    void this.#readEvents(monitor);
  }

  /** Waits until the host has booted this many times. */
  booted(times: number): Promise<void> {
    return until("the host boots", SLOW_SECONDS, () => {
      return this.console.split("<booted>").length > times;
    });
  }

  /** Types a line of shell, and does not wait for it. */
  async type(line: string): Promise<void> {
    await this.#keyboard.write(new TextEncoder().encode(`${line}\n`));
  }

  /** Runs a line of shell, and returns its output and exit code. */
  async run(line: string): Promise<{ readonly out: string; readonly code: number }> {
    const from = this.console.length;
    const answer = () => /^([^]*)<exit (\d+)>/.exec(this.console.slice(from));
    await this.type(line);
    await until(line, SLOW_SECONDS, () => answer() !== null);
    const [, out = "", code] = answer() ?? [];
    return { out: out.trim(), code: Number(code) };
  }

  /** Runs a line of shell that must succeed, and returns its output. */
  async must(line: string): Promise<string> {
    const { out, code } = await this.run(line);
    if (code !== 0) throw new Error(`${line}: exit ${code}: ${out}`);
    return out;
  }

  async close(): Promise<void> {
    this.#qemu.kill("SIGKILL");
    await this.#qemu.status;
  }

  async #readConsole(): Promise<void> {
    for await (const text of this.#qemu.stdout.pipeThrough(new TextDecoderStream())) {
      this.console += text.replaceAll("\r", "");
    }
  }

  async #readEvents(monitor: Deno.Conn): Promise<void> {
    let rest = "";
    for await (const text of monitor.readable.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const { event, timestamp } of lines.map((line) => JSON.parse(line))) {
        if (event !== "RESET") continue;
        this.resets.push(timestamp.seconds * 1000 + timestamp.microseconds / 1000);
      }
    }
  }
}
