/** Limits when an address that another program has removed is simply added again. @module */
import type { ResourceId } from "../../../base/id.ts";
import type { Instant, Millis } from "../../../base/time.ts";

/** After a longer absence, somebody may have given it to another host, which takes a probe to see. */
export const ABSENCE_MAX_MS: Millis = 5000;
/** A host that removes an address more often than this in a minute is unfit to hold it. */
export const REMOVALS_MAX = 10;
const MINUTE_MS: Millis = 60_000;

export class Removals {
  readonly #times = new Map<ResourceId, readonly Instant[]>();

  record(id: ResourceId, now: Instant): void {
    const recent = (this.#times.get(id) ?? []).filter((at) => now - at < MINUTE_MS);
    this.#times.set(id, [...recent, now]);
  }

  forget(id: ResourceId): void {
    this.#times.delete(id);
  }

  mayUndo(id: ResourceId, now: Instant): boolean {
    const times = this.#times.get(id) ?? [];
    return times.length <= REMOVALS_MAX && now - (times.at(-1) ?? -Infinity) < ABSENCE_MAX_MS;
  }
}
