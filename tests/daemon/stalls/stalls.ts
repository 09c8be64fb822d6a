/** Stalls the daemons of served machines, as a busy or paging host does. @module */
import type { Prng } from "../../../mod/base/prng.ts";
import { commandLine } from "../../../mod/demo/processes.ts";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import { pause } from "../../support/local_cluster.ts";
import type { ServedMachines } from "../served_world.ts";

/** The longest stall outlasts each wait for the keeper, and is less than half of the lease. */
const STALL_MS = { min: 600, max: 4000 };
/** Between two drawn stalls, the daemon has time to renew its lease. */
const GAP_MS = { min: 3000, max: 5000 };
/** A keeper needs only some tens of milliseconds to start. */
const POLL_MS = 2;

/** Stalls one machine's daemon at drawn moments, and whenever that daemon has just started a keeper. */
export class Stalls {
  /** One line for each stall so far. */
  readonly log: string[] = [];
  /** The number of stalls that met a keeper's start. */
  atKeeperStarts = 0;
  readonly #pidFile: string;
  readonly #prng: Prng;
  readonly #keepers = new Set<number>();
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(machines: ServedMachines, at: number, prng: Prng) {
    this.#pidFile = `${machines.hosts.root(at)}/run/stand-in/pid`;
    this.#prng = prng;
    this.#hasNewKeeper();
    this.#running = this.#run();
  }

  /** Resolves when the last stall is over. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  get #daemon(): number {
    return Number(readableText(this.#pidFile));
  }

  async #run(): Promise<void> {
    let dueAt = performance.now() + this.#prng.between(0, GAP_MS.max);
    while (!this.#isStopped) {
      await pause(POLL_MS);
      const isKeeperStarting = this.#hasNewKeeper();
      if (!isKeeperStarting && performance.now() < dueAt) continue;

      await this.#stall(isKeeperStarting ? "a keeper's start" : "a drawn moment");
      if (isKeeperStarting) this.atKeeperStarts++;
      dueAt = performance.now() + this.#prng.between(GAP_MS.min, GAP_MS.max);
    }
  }

  async #stall(moment: string): Promise<void> {
    const daemon = this.#daemon;
    const ms = this.#prng.between(STALL_MS.min, STALL_MS.max);
    if (!signal(daemon, "SIGSTOP")) return;

    this.log.push(`${ms} ms at ${moment}`);
    await pause(ms);
    signal(daemon, "SIGCONT");
  }

  #hasNewKeeper(): boolean {
    const daemon = this.#daemon;
    const children = readableText(`/proc/${daemon}/task/${daemon}/children`)?.match(/\d+/g) ?? [];
    const before = this.#keepers.size;
    for (const pid of children.map(Number)) {
      if (commandLine(pid).includes("\0keeper\0")) this.#keepers.add(pid);
    }
    return this.#keepers.size > before;
  }
}

/** Returns false between two daemons. */
function signal(pid: number, name: Deno.Signal): boolean {
  if (!(pid > 1)) return false;
  try {
    Deno.kill(pid, name);
    return true;
  } catch {
    return false;
  }
}
