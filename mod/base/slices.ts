/**
 * Long computations that can pause. A generator yields between slices of its work, and its
 * caller decides what to do in between. The result is the same whether the work is done in one turn
 * of the event loop or in several.
 *
 * @module
 */

/** A computation that yields between slices of its work and finally returns its result. */
export type Sliced<Result> = Generator<void, Result>;

/** Number of items per slice when a large collection is processed. */
export const SLICE_ITEMS = 256;

/** The callback that runs whenever long-running work calls `pause()`; set by `withPauses`. */
let meanwhile: () => void = nothing;

/**
 * Runs the long computation `turn`. Whenever it calls {@link pause}, the callback `then` runs, so
 * that urgent tasks are not delayed.
 */
export function withPauses<Result>(then: () => void, turn: () => Result): Result {
  const before = meanwhile;
  meanwhile = then;
  try {
    return turn();
  } finally {
    meanwhile = before;
  }
}

/** Marks a point in a long computation at which urgent tasks may run. */
export function pause(): void {
  meanwhile();
}

/** Runs all remaining slices of the work without returning to the event loop. */
export function finish<Result>(work: Sliced<Result>): Result {
  for (;;) {
    const slice = work.next();
    if (slice.done === true) return slice.value;
    pause();
  }
}

/** Yields the items unchanged, pausing after each slice. */
export function* pausing<Item>(items: Iterable<Item>): Iterable<Item> {
  let count = 0;
  for (const item of items) {
    if (++count % SLICE_ITEMS === 0) pause();
    yield item;
  }
}

function nothing(): void {
  // The default pause callback: outside `withPauses`, there are no urgent tasks to run.
}

/** Visits all items, and yields after each slice. */
export function* inSlices<Item>(items: Iterable<Item>, visit: (item: Item) => void): Sliced<void> {
  let count = 0;
  for (const item of items) {
    if (count === SLICE_ITEMS) {
      yield;
      count = 0;
    }
    count++;
    visit(item);
  }
}
