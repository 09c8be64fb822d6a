/** Tells a service that was killed within its node's lease from one whose lease had ended. @module */
import { timingOf } from "../../../mod/base/timing.ts";
import { commandLine } from "../../../mod/demo/processes.ts";
import { readStat } from "../../../mod/host/linux/process/proc.ts";
import { pause } from "../../support/local_cluster.ts";
import { isAlive } from "../../support/processes.ts";
import type { ServedMachines } from "../served_world.ts";

const LEASE_MS = timingOf("standard").leaseMs;
const POLL_MS = 20;
const ASK_MS = 250;

/** The end of a service's process. */
export interface Death {
  /** How much of the lease was left at least; negative if the lease may have ended. */
  readonly leaseLeftMs: number;
}

/** Watches the processes of one machine that have a given command line. */
export class LeaseWatch {
  readonly deaths: Death[] = [];
  readonly #machines: ServedMachines;
  readonly #at: number;
  readonly #command: string;
  readonly #running: Promise<unknown>;
  /** The daemon has reported a lease that lasts at least until then. */
  #leaseEnd = -Infinity;
  #isStopped = false;

  constructor(machines: ServedMachines, at: number, command: string) {
    this.#machines = machines;
    this.#at = at;
    this.#command = command;
    this.#running = Promise.all([this.#followLease(), this.#followService()]);
  }

  /** The IDs of the service's processes. */
  listProcesses(): number[] {
    return this.#machines.hosts.pids(this.#at)
      .filter((pid) => commandLine(pid).split("\0").join(" ").trim() === this.#command);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #followLease(): Promise<void> {
    for (; !this.#isStopped; await pause(ASK_MS)) {
      const askedAt = performance.now();
      const { guard } = await this.#machines.status(this.#at) ?? {};
      // The longer lease of a restart does not count, because the next daemon shortens it.
      if (guard?.state === "held") this.#leaseEnd = askedAt + Math.min(guard.margin_ms, LEASE_MS);
    }
  }

  async #followService(): Promise<void> {
    for (; !this.#isStopped; await pause(ASK_MS)) {
      const [pid] = this.listProcesses();
      const service = pid === undefined ? null : readStat(pid);
      if (service === null) continue;

      while (isAlive(service) && !this.#isStopped) await pause(POLL_MS);
      if (!this.#isStopped) this.deaths.push({ leaseLeftMs: this.#leaseEnd - performance.now() });
    }
  }
}
