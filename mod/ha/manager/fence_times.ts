/**
 * Records when this node learnt that the manager had barred each node from starting resources.
 *
 * A partitioned node that regains its majority may start resources before the decision to fence it
 * is committed. So its silence proves that it runs nothing only if the silence lasts beyond that
 * commit. The time kept here is the earliest one that is known to be later than that commit.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { EPOCH, type Instant, NEVER } from "../../base/time.ts";
import type { ManagerStatus } from "../files/manager_status.ts";

/** Records when each node was barred from starting resources. */
export class FenceTimes {
  #status: ManagerStatus | null = null;
  /**
   * The time from which a node counts as barred from starting resources if no individual time is
   * recorded for it in `#since`.
   */
  #others: Instant = EPOCH;
  readonly #since = new Map<NodeId, Instant>();

  /**
   * Records the manager's status as of `now`. `whole` is true if the entire replicated
   * configuration was reloaded, in which case this node may have missed intermediate versions of
   * the status.
   */
  note(status: ManagerStatus, now: Instant, whole: boolean): void {
    if (status === this.#status && !whole) return;
    this.#status = status;
    if (whole) {
      this.#since.clear();
      this.#others = now;
    }
    for (const [node, since] of this.#since) {
      if (since === NEVER && status.nodes.get(node)?.state !== "online") this.#since.set(node, now);
    }
    for (const [node, { state }] of status.nodes) {
      if (state === "online") this.#since.set(node, NEVER);
    }
  }

  /**
   * Returns the time since which the manager's decisions have forbidden a node to start resources,
   * even if it regains its lease; `NEVER` if it may start them.
   */
  since(node: NodeId): Instant {
    return this.#since.get(node) ?? this.#others;
  }
}
