/**
 * Machines that have only the single executable, each with its own view of the system directories.
 * No init system runs there.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { SshHosts } from "../support/ssh_hosts.ts";
import { pacer } from "../support/pace.ts";

const DECODER = new TextDecoder();
/** Where `pentad install` puts the program. */
export const PENTAD = "/usr/local/bin/pentad";

/** Machines on which a test installs the single executable and starts its daemon. */
export class Machines {
  readonly hosts: SshHosts;
  readonly folder: string;
  readonly #daemons: Deno.ChildProcess[] = [];

  constructor(hosts: SshHosts, folder: string) {
    this.hosts = hosts;
    this.folder = folder;
  }

  async run(at: number, ...words: readonly string[]) {
    const { code, stdout, stderr } = await this.hosts.run(at, words);
    return { code, out: DECODER.decode(stdout), err: DECODER.decode(stderr) };
  }

  /** Runs a command that must succeed; returns its output. */
  async must(at: number, ...words: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(at, ...words);
    assert.equal(code, 0, `${words.join(" ")}: ${err}`);
    return out;
  }

  /** Kills a machine's daemon and removes all its state, as if a new machine took its place. */
  async wipe(at: number, daemon: Deno.ChildProcess): Promise<void> {
    daemon.kill("SIGKILL");
    await daemon.status;
    await this.must(at, "rm", "-rf", "/var/lib/pentad");
    await this.must(at, "umount", "-l", "/etc/pve");
  }

  /** Starts the installed daemon, as an init system would. */
  async daemon(at: number): Promise<Deno.ChildProcess> {
    const [program = "", ...args] = [...this.hosts.prefix(at), PENTAD, "daemon"];
    const log = this.#log(at);
    const file = await Deno.open(log, { create: true, append: true });
    const child = new Deno.Command(program, { args, stdin: "null", stderr: "piped" }).spawn();
    child.stderr.pipeTo(file.writable).catch(() => {});
    this.#daemons.push(child);
    await this.until(at, "it answers", () => true);
    return child;
  }

  async until(
    at: number,
    what: string,
    wanted: (status: { cluster: unknown; nodes: { state: string; role: string }[] }) => boolean,
  ): Promise<void> {
    const rest = pacer(100);
    for (const end = performance.now() + 60_000;; await rest()) {
      const { code, out } = await this.run(at, PENTAD, "--json", "status");
      if ([0, 3, 4].includes(code) && wanted(JSON.parse(out))) return;
      if (performance.now() < end) continue;
      assert.fail(`${what}: ${out}\n${this.#logs()}`);
    }
  }

  #log(at: number): string {
    return `${this.folder}/daemon-${at}.log`;
  }

  /** What all daemons have printed. */
  #logs(): string {
    return [...Deno.readDirSync(this.folder)].filter(({ name }) => name.endsWith(".log"))
      .map(({ name }) => `${name}\n${Deno.readTextFileSync(`${this.folder}/${name}`)}`).join("\n");
  }

  async end(): Promise<void> {
    for (const daemon of this.#daemons) {
      try {
        daemon.kill("SIGKILL");
      } catch {
        // It has already exited.
      }
      await daemon.status;
    }
  }
}
