/**
 * A separate run directory with everything that tests of processes need, and the clean-up.
 *
 * @module
 */
import assert from "node:assert/strict";
import { boottime } from "../../mod/host/ffi/pidfd.ts";
import { ControlGroups } from "../../mod/host/linux/process/cgroup.ts";
import { Keeper } from "../../mod/host/linux/keeper/client.ts";
import { LinuxProcessPort } from "../../mod/host/linux/process/port.ts";
import { type ProcessName, readStat, valueOf } from "../../mod/host/linux/process/proc.ts";
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import { nodeToken } from "../../mod/host/linux/process/run_directory.ts";
import { ProcessWatchdogPort } from "../../mod/host/linux/keeper/software_watchdog.ts";
import { readEnvironment } from "../../mod/demo/processes.ts";
import { isAlive, kill, readAllStats } from "../support/processes.ts";
import type { ProcessWorld } from "../contract/process_suite.ts";

const MAIN = new URL("./stand_in_main.ts", import.meta.url).pathname;
export const SELF = [Deno.execPath(), "run", "-A", "--no-lock", MAIN];

/** A resource that is hard to stop: it uses other sessions, and ignores SIGTERM. */
export const STUBBORN = 'trap "" TERM; setsid sleep 1000 & sleep 1000; sleep 1000';
/**
 * The same with a child that only its control group identifies: it has no parent, session or
 * environment of the resource.
 */
export const UNMARKED = `(setsid env -i sleep 1000 &); ${STUBBORN}`;

/** The processes of one node on this host. */
export class LinuxProcessWorld implements ProcessWorld {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-process-" });
  readonly token = nodeToken(this.folder);
  readonly lasting = ["sleep", "1000"];
  readonly failing = ["/bin/sh", "-c", "exit 3"];
  selfCommand = SELF;
  #keeper: Keeper | null = null;
  #port: LinuxProcessPort | null = null;
  #dog: ProcessWatchdogPort | null = null;
  /** A port does not keep its process alive. In a daemon, the network does. */
  readonly #awake = setInterval(() => {}, 1000);

  keeper(): Keeper {
    this.#keeper ??= new Keeper({ selfCommand: this.selfCommand, runDirectory: this.folder });
    return this.#keeper;
  }

  port(): LinuxProcessPort {
    this.#port ??= new LinuxProcessPort(this.keeper());
    return this.#port;
  }

  watchdog(): ProcessWatchdogPort {
    this.#dog ??= new ProcessWatchdogPort(this.keeper());
    return this.#dog;
  }

  crash(): Promise<void> {
    this.#port?.close();
    this.#keeper?.close();
    this.#port = null;
    this.#keeper = null;
    this.#dog = null;
    return Promise.resolve();
  }

  now() {
    return boottime();
  }

  settle<T>(answer: Promise<T>): Promise<T> {
    return answer;
  }

  /** Every live process that has this node's mark in its environment. */
  marked(): ProcessName[] {
    return readAllStats().filter(({ pid }) =>
      pid !== Deno.pid && valueOf(readEnvironment(pid), "PENTAD_NODE=") === this.token
    );
  }

  /** Kills everything that is left of this node; fails if its port left a resource running. */
  async close(): Promise<void> {
    clearInterval(this.#awake);
    if (this.#port !== null) {
      const port = this.#port;
      assert.equal(await new Promise<string | null>((done) => port.killAll(done)), null);
    }
    await this.crash();
    for (const each of this.marked()) kill(each);
    while (this.marked().length > 0) await pause(10);
    ControlGroups.removeAll(this.token);
    Deno.removeSync(this.folder, { recursive: true });
  }
}

/** Waits until the process is gone. */
export async function gone(process: ProcessName): Promise<void> {
  while (isAlive(process)) await pause(10);
}

/** Process id and start time of a live process. */
export function nameOf(pid: number): ProcessName {
  const stat = readStat(pid);
  assert.ok(stat !== null, `process ${pid} lives`);
  return stat;
}

/** Waits until `count` processes have this text in their command line; returns them. */
export async function commands(text: string, count: number): Promise<ProcessName[]> {
  for (;;) {
    const found = readAllStats().filter(({ pid }) => commandLine(pid).includes(text));
    if (found.length >= count) return found;
    await pause(10);
  }
}

function commandLine(pid: number): string {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/cmdline`).replaceAll("\0", " ");
  } catch {
    return "";
  }
}

/** A daemon in a separate process. */
export class StandIn {
  readonly child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array<ArrayBufferLike>>;

  private constructor(child: Deno.ChildProcess) {
    this.child = child;
    this.#input = child.stdin.getWriter();
  }

  /** Starts the daemon, and waits until its resources run. */
  static async start(
    world: LinuxProcessWorld,
    options: { guardMs: number; watchdogMs: number; scripts: readonly string[] },
  ): Promise<StandIn> {
    const [program = "", ...prefix] = SELF;
    const child = new Deno.Command(program, {
      args: [
        ...prefix,
        "daemon",
        world.folder,
        String(options.guardMs),
        String(options.watchdogMs),
        ...options.scripts,
      ],
      env: { PENTAD_NODE: world.token },
      stdin: "piped",
      stdout: "piped",
      stderr: "inherit",
    }).spawn();
    const reader = child.stdout.getReader();
    const { done } = await reader.read();
    await reader.cancel();
    assert.equal(done, false, "the daemon started its resources");
    return new StandIn(child);
  }

  async pet(): Promise<void> {
    await this.#input.write(new TextEncoder().encode("pet\n"));
  }

  async kill(): Promise<void> {
    try {
      this.child.kill("SIGKILL");
    } catch {
      // It has already exited.
    }
    await this.child.status;
    await this.#input.close().catch(() => {});
  }
}
