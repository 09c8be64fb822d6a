/** Time as the cores see it: passed in, monotonic, in milliseconds. @module */

/**
 * A reading of this node's monotonic clock, in milliseconds. Cores receive it as an argument and
 * never read the clock.
 */
export type Instant = number & { readonly Instant: unique symbol };

/** A duration in milliseconds. */
export type Millis = number;

/** An instant that never comes, for example for a timer that is off. */
export const NEVER = Infinity as Instant;

/** An instant before all others. */
export const EPOCH = -Infinity as Instant;

/**
 * Converts a clock reading in milliseconds to an `Instant`. Only code that reads the host's clock,
 * and tests, may call this.
 */
export function instant(ms: number): Instant {
  return ms as Instant;
}

/** The instant `ms` milliseconds after `at`. */
export function after(at: Instant, ms: Millis): Instant {
  return (at + ms) as Instant;
}

/** Chooses one of several instants. A wrapper around `Math.min` would build a list at each call. */
type Choice = (...instants: readonly Instant[]) => Instant;

/** The earliest of several instants; `NEVER` if there are none. */
export const earliest = Math.min as unknown as Choice;

/** The earliest instant that `instantOf` returns for a value of the map; `NEVER` if it is empty. */
export function earliestOf<Value>(
  map: ReadonlyMap<unknown, Value>,
  instantOf: (value: Value) => Instant,
): Instant {
  // Every event asks for every deadline, and most of the maps are empty.
  if (map.size === 0) return NEVER;
  let first = NEVER;
  for (const value of map.values()) first = earliest(first, instantOf(value));
  return first;
}

/** The latest of several instants; `EPOCH` if there are none. */
export const latest = Math.max as unknown as Choice;

/** Formats a duration for display, for example `840 ms`, `4.2 s`, `1 m 32 s` or `3 h 05 m`. */
export function formatMillis(ms: Millis): string {
  if (!Number.isFinite(ms)) return "never";
  if (ms < 0) return `-${formatMillis(-ms)}`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 3600) return `${Math.floor(seconds / 60)} m ${seconds % 60} s`;
  const minutes = Math.floor(seconds / 60);
  return `${Math.floor(minutes / 60)} h ${String(minutes % 60).padStart(2, "0")} m`;
}
