/**
 * When the resources on this node are monitored. Monitors that pass are most of the work of a node
 * at rest, so they run in batches, and their results cause no review.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { endsWithPassedCheck } from "../../base/problem/running_faults.ts";
import { type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { ProcessHealth } from "../../host/ports.ts";
import type { Local } from "./local_resource.ts";

/**
 * A monitor joins a batch if it would be due within this share of its interval. It then stays in
 * that batch, so an interval soon has at most ten batches, and no monitor runs late.
 */
const EARLY_SHARE = 0.1;

/** Finds the monitors that are due, and recognizes results that are no news. */
export class MonitorTimes {
  readonly #locals: ReadonlyMap<ResourceId, Local>;
  /** The resource of each monitor in progress, by tag. It is rebuilt when a tag is missing. */
  readonly #byTag = new Map<number, ResourceId>();
  #dueAt: Instant = NEVER;

  constructor(locals: ReadonlyMap<ResourceId, Local>) {
    this.#locals = locals;
  }

  /** When the next monitor is due, as of the last call to {@link MonitorTimes.update}. */
  get dueAt(): Instant {
    return this.#dueAt;
  }

  /** Called after the monitors that were due have been started. */
  update(now: Instant): void {
    this.#dueAt = NEVER;
    for (const { state, op, monitorAt } of this.#locals.values()) {
      const isAhead = state === "running" && op === null && monitorAt > now;
      if (isAhead && monitorAt < this.#dueAt) this.#dueAt = monitorAt;
    }
  }

  /**
   * True if the resource's monitor should start now. One that has not passed yet, or has just
   * failed, never starts early: the resource needs all of that time to come up or to recover.
   */
  isDue(local: Local, intervalMs: Millis, now: Instant): boolean {
    const joins = now >= this.#dueAt && isPassing(local);
    return now >= local.monitorAt - (joins ? EARLY_SHARE * intervalMs : 0);
  }

  /** Returns the resource whose monitor has this tag; undefined if it is no longer here. */
  localOf(tag: number): Local | undefined {
    if (!this.#byTag.has(tag)) this.#index();
    const id = this.#byTag.get(tag);
    const local = id === undefined ? undefined : this.#locals.get(id);
    return local?.monitor === tag ? local : undefined;
  }

  #index(): void {
    this.#byTag.clear();
    for (const { id, monitor } of this.#locals.values()) {
      if (monitor !== null) this.#byTag.set(monitor, id);
    }
  }

  /** True if a monitor's result repeats the one before, and the next monitor is not overdue. */
  confirms(tag: number, health: ProcessHealth, now: Instant): boolean {
    const local = this.localOf(tag);
    if (local === undefined || health.state !== "running" || !isPassing(local)) return false;
    const { why = local.why } = health;
    return why === local.why && !endsWithPassedCheck(why) && now < local.monitorAt;
  }
}

function isPassing({ state, misses, passed, check }: Local): boolean {
  return state === "running" && misses === 0 && passed === check;
}
