/**
 * Runs the keeper of one database (`mod/storage/databases/keeper/`) with this host's clocks and
 * processes.
 *
 * @module
 */
import { pause } from "../../host/linux/process/process_tracker.ts";
import { InstanceKeeper, type KeptInstance, perform } from "../../storage/mod.ts";
import { serverProcess, ServerRestarts } from "../control/server_restarts.ts";
import { ServerMonitor } from "./monitor.ts";
import type { DatabaseParts, LocalDatabase } from "./parts.ts";
import { lackOfRoom } from "./server.ts";

export class DatabaseKeeper {
  readonly restarts = new ServerRestarts();
  readonly monitor = new ServerMonitor();
  readonly #keeper: InstanceKeeper;
  #work: Promise<void> | null = null;

  constructor(parts: DatabaseParts) {
    this.#keeper = new InstanceKeeper({
      ...parts,
      monotonicNow: () => performance.now(),
      wallNow: () => Date.now(),
      pause,
    });
  }

  /** Does all the work that is possible now. Must be called frequently, and after each event. */
  work(local: LocalDatabase | null): Promise<void> {
    const wasBusy = this.#keeper.isBusy;
    const work = new Promise<void>((resolve, reject) =>
      perform(this.#keeper.work(local && this.#withHost(local))).then(resolve, reject)
    );
    if (!wasBusy) this.#work = work;
    return work;
  }

  onPaused(): void {
    this.#keeper.onPaused();
  }

  leave(): void {
    this.#keeper.leave();
  }

  get isAwaited(): boolean {
    return this.#keeper.isAwaited;
  }

  async close(): Promise<void> {
    this.#keeper.close();
    await this.#work?.catch(() => {});
  }

  #withHost(local: LocalDatabase): KeptInstance {
    return {
      ...local,
      observe: () => this.monitor.look(local),
      findProcess: () => serverProcess(local.agent),
      lackOfRoom,
      tendRestarts: () => this.restarts.tend(local),
      onDemoted: () => this.restarts.onDemoted(local),
    };
  }
}
