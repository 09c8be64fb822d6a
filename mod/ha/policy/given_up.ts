/**
 * The resources that this node has given up, until something suggests that they would run here now.
 * The manager forgets a failure after a minute and tries the node again, which costs little. The
 * verdict must not, because it promises that the start works.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { ManagerStatus } from "../files/manager_status.ts";
import type { Resource } from "../files/resources.ts";
import { startSum } from "../kinds.ts";
import { type Gate, obstaclesOf } from "../manager/eligibility.ts";
import { isOutstanding } from "../readiness/obstacle.ts";

/** What can show that the cause of a failure is gone. */
export interface Evidence {
  readonly gate: Gate;
  readonly status: ManagerStatus;
  isSteady(id: ResourceId): boolean;
  /** The end of an administrator's work on its service counts as a repair too. */
  isUnmanaged?(id: ResourceId): boolean;
}

interface Failure {
  /** Checksum of the definition that has failed. */
  readonly sum: string | null;
  /** True once the node has had an obstacle or been in maintenance, whose end counts as a repair. */
  wasClosed: boolean;
}

export class GivenUp {
  readonly #failures = new Map<ResourceId, Failure>();

  get isEmpty(): boolean {
    return this.#failures.size === 0;
  }

  has(id: ResourceId): boolean {
    return this.#failures.has(id);
  }

  add({ id, action }: Resource): void {
    this.#failures.set(id, { sum: startSum(action), wasClosed: false });
  }

  /** Forgets the failures that no longer count; returns true if there were any. */
  review(self: NodeId, { gate, status, isSteady, isUnmanaged }: Evidence): boolean {
    const before = this.#failures.size;
    const isMaintained = status.nodes.get(self)?.maintenance === true;
    for (const [id, failure] of this.#failures) {
      const action = gate.definitions.resources.get(id)?.action;
      const isClosed = isMaintained || isUnmanaged?.(id) ||
        obstaclesOf(gate, id, self).some((each) => !isOutstanding(each));
      failure.wasClosed ||= isClosed;
      const isChanged = action === undefined || startSum(action) !== failure.sum;
      if (isChanged || isSteady(id) || (failure.wasClosed && !isClosed)) this.#failures.delete(id);
    }
    return this.#failures.size < before;
  }
}
