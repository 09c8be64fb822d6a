/**
 * The power supply of a host in a network namespace. A watchdog reset kills only the host's daemon,
 * so this class kills the other processes and restarts the host. On a busy machine, this may happen
 * at any time.
 */
import type { LocalNode } from "../../support/local_cluster.ts";

export interface PowerParts {
  readonly node: LocalNode;
  /** Ids of the processes on the host. */
  readonly pids: () => readonly number[];
  /** Removes the state that would not survive a reboot. */
  readonly clean: () => Promise<void>;
}

export class HostPower {
  readonly #parts: PowerParts;
  /** Processes that were running before the daemon started, and that belong to the test. */
  readonly #own: ReadonlySet<number>;
  #isOn = true;
  #reset: Promise<void> = Promise.resolve();

  constructor(parts: PowerParts) {
    this.#parts = parts;
    this.#own = new Set(parts.pids());
  }

  /** From now on, the host restarts whenever its daemon exits. */
  watch(): void {
    this.#parts.node.ended().then(() => {
      if (!this.#isOn) return;
      this.#reset = this.#restart().finally(() => this.watch());
    });
  }

  async #restart(): Promise<void> {
    await this.#end();
    // If it does not respond in time, it may still do so later.
    if (this.#isOn) await this.#parts.node.start().catch(() => {});
  }

  /** Cuts the power: no process is left. */
  async cut(): Promise<void> {
    this.#isOn = false;
    await this.#reset;
    await this.#end();
  }

  /** Restores the power. */
  async on(): Promise<void> {
    this.#isOn = true;
    await this.#parts.node.start();
    this.watch();
  }

  /** The host does not restart automatically. */
  leaveOff(): void {
    this.#isOn = false;
  }

  async #end(): Promise<void> {
    const { node, pids, clean } = this.#parts;
    const left = () => pids().filter((pid) => !this.#own.has(pid));
    for (let found = left(); found.length > 0; found = left()) {
      for (const pid of found) {
        try {
          Deno.kill(pid, "SIGKILL");
        } catch {
          // It has just exited.
        }
      }
    }
    await node.powerCut();
    await clean();
  }
}
