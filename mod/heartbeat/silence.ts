/** Computes how long a majority has heard nothing from a node. Pure functions. @module */
import { EPOCH, type Instant, type Millis } from "../base/time.ts";
import { majorityInstant } from "./quorum.ts";

/** A voter's votes, and an interval in which the voter received no sign of life from a node. */
export interface Watch {
  readonly votes: number;
  readonly since: Instant;
  readonly until: Instant;
}

/** An interval in which a majority received no sign of life. */
export interface Silence {
  readonly ms: Millis;
  readonly until: Instant;
}

/** The result if no majority reports a silence. */
export const NO_SILENCE: Silence = { ms: -Infinity, until: EPOCH };

/**
 * The longest interval throughout which voters with at least `needed` votes received no sign of
 * life; {@link NO_SILENCE} if there is none. Only the time during which their individual intervals
 * overlap counts.
 */
export function silenceOf(watches: readonly Watch[], needed: number): Silence {
  let longest = NO_SILENCE;
  for (const { until } of watches) {
    // Among the voters that observed silence at least up to `until`, take first those that have
    // observed it the longest.
    const begun = watches.filter((watch) => watch.until >= until)
      .map(({ votes, since }) => ({ votes, at: -since as Instant }));
    const since = -majorityInstant(begun, needed);
    if (since < -EPOCH && until - since > longest.ms) longest = { ms: until - since, until };
  }
  return longest;
}
