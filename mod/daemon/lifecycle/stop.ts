/**
 * Coordinates stopping the daemon and leaving the cluster, so that only one of the two runs at a
 * time. Both drain the node first, and the runtime reports the end of a drain to one caller only,
 * so the other caller would wait forever. A request to stop therefore waits until the node has
 * finished leaving, including its final file writes.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";

/** Stops one daemon or makes it leave the cluster, but never both at once. */
export class Going {
  #leave: Promise<void> | null = null;
  #stop: Promise<void> | null = null;

  /** Throws `node.stopped` once the daemon is stopping, because it must not start anything new. */
  mustStay(): void {
    if (this.#stop !== null) throw new ProblemError("node.stopped", "this daemon is stopping");
  }

  /** True while the daemon is leaving the cluster or stopping. */
  get isUnderWay(): boolean {
    return this.#leave !== null || this.#stop !== null;
  }

  /**
   * Leaves the cluster. A repeated call, perhaps after the first client lost its connection, waits
   * for the same leave.
   */
  async leave(how: () => Promise<void>): Promise<void> {
    if (this.#leave === null) this.mustStay();
    this.#leave ??= how().finally(() => this.#leave = null);
    return await this.#leave;
  }

  /**
   * Stops the daemon; if the node is leaving the cluster, waits for that to finish first. A
   * repeated call waits for the same stop, and calls `hurry` to shorten it.
   */
  stop(how: () => Promise<void>, hurry: () => void): Promise<void> {
    if (this.#stop !== null) hurry();
    // If the node is leaving the cluster, let it finish first, so that the client that requested
    // this still gets the outcome.
    this.#stop ??= Promise.resolve(this.#leave).catch(() => {}).then(how);
    return this.#stop;
  }
}
