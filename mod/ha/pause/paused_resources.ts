/**
 * For the agent, a pause is an action in progress. So it neither checks nor stops a paused resource,
 * and still reports it as running: any other report would free it for another node.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { Instant } from "../../base/time.ts";
import { isServing, type Local } from "../node/local_resource.ts";

/** The tags of real actions are positive. */
const PAUSE_TAG = -1;

/** True from the end of the lease until the resource has resumed or is gone. */
export function isPaused(local: Local | undefined): boolean {
  return local?.op === PAUSE_TAG;
}

/** Marks the agent's resources as paused. */
export class PausedResources {
  readonly #locals: ReadonlyMap<ResourceId, Local>;

  constructor(locals: ReadonlyMap<ResourceId, Local>) {
    this.#locals = locals;
  }

  /** True if the resource is up, and the agent is doing nothing to it. */
  isSettled(id: ResourceId): boolean {
    const local = this.#locals.get(id);
    return local !== undefined && isServing(local) && local.held === null &&
      (local.op === null || isPaused(local));
  }

  /** Marks exactly these resources, and drops the checks that are under way for them. */
  mark(ids: readonly ResourceId[]): void {
    for (const local of this.#locals.values()) {
      if (isPaused(local)) local.op = null;
      if (!ids.includes(local.id) || local.op !== null) continue;
      local.op = PAUSE_TAG;
      local.monitor = null;
    }
  }

  /** Removes the marks. The first check waits until `checkAt`, while the replication reconnects. */
  onResumed(checkAt: Instant): void {
    for (const local of this.#locals.values().filter(isPaused)) {
      local.op = null;
      local.misses = 0;
      local.monitorAt = checkAt;
    }
  }
}
