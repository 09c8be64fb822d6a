/**
 * Remembers the outcome of requests, so that a retried one is applied only once. Outcomes are kept
 * for a number of log entries, not for a period of time, because every replica must forget them at
 * the same entry.
 *
 * @module
 */
import type { Problem } from "../../base/problem/problem.ts";

/**
 * Number of log entries for which a request is remembered. A request whose `base` (the log index on
 * which it is based) is older than that is refused, because it is no longer known whether it was
 * applied.
 */
export const REQUEST_WINDOW = 65_536;

/** The outcome of a request: its log index and, if it was refused, the reason. */
export interface Remembered {
  readonly index: number;
  readonly problem: Problem | null;
}

/** An outcome as it is stored: just the log index if the request was applied, to save memory. */
type Kept = number | Remembered;

function outcomeOf(kept: Kept): Remembered {
  return typeof kept === "number" ? { index: kept, problem: null } : kept;
}

/** The outcomes of recent requests. */
export class RequestMemory implements Iterable<[request: string, Remembered]> {
  /** Outcomes by request id, in log order. */
  readonly #known = new Map<string, Kept>();
  /**
   * Iterator used to find the oldest outcome. It is reused because a new one would first have to
   * skip the slots of all entries that were deleted from the map.
   */
  readonly #walk = this.#known.entries();
  #oldest: [request: string, Kept] | undefined;

  get(request: string): Remembered | undefined {
    const kept = this.#known.get(request);
    return kept === undefined ? undefined : outcomeOf(kept);
  }

  /** Remembers the newest outcome, and forgets those that are now too old. */
  note(request: string, remembered: Remembered): void {
    // A request whose first outcome has expired can get a new one. Delete the old entry first, so
    // that the new one goes to the end of the map, which is in log order.
    this.#known.delete(request);
    this.#known.set(request, remembered.problem === null ? remembered.index : remembered);
    for (;;) {
      this.#oldest ??= this.#walk.next().value;
      if (this.#oldest === undefined) return;
      const [name, known] = this.#oldest;
      if (outcomeOf(known).index + REQUEST_WINDOW >= remembered.index) return;
      if (this.#known.get(name) === known) this.#known.delete(name);
      this.#oldest = undefined;
    }
  }

  *[Symbol.iterator](): IterableIterator<[request: string, Remembered]> {
    for (const [request, kept] of this.#known) yield [request, outcomeOf(kept)];
  }
}
