/** Computes how long a majority has heard nothing from a node. Pure functions. @module */
import { EPOCH, type Instant, type Millis } from "../base/time.ts";
import { majorityInstant } from "./quorum.ts";

/** A voter's votes, and an interval in which the voter received no sign of life from a node. */
export interface Watch {
  readonly votes: number;
  readonly since: Instant;
  readonly until: Instant;
}

/** An interval in which a majority of the voters received no sign of life from a node. */
export interface Silence {
  readonly ms: Millis;
  readonly until: Instant;
}

/** The result if there is no interval in which a majority heard nothing from the node. */
export const NO_SILENCE: Silence = { ms: -Infinity, until: EPOCH };

/**
 * The longest interval throughout which voters with at least `needed` votes received no sign of
 * life; {@link NO_SILENCE} if there is none. Only the time during which their individual intervals
 * overlap counts.
 */
export function silenceOf(watches: readonly Watch[], needed: number): Silence {
  let longest = NO_SILENCE;
  for (const { until } of watches) {
    // Among the voters that heard nothing from the node up to `until`, add up votes until there are
    // enough, starting with the voter that has gone longest without hearing from it.
    const begun = watches.filter((watch) => watch.until >= until)
      .map(({ votes, since }) => ({ votes, at: -since as Instant }));
    const since = -majorityInstant(begun, needed);
    if (since < -EPOCH && until - since > longest.ms) longest = { ms: until - since, until };
  }
  return longest;
}
