/**
 * Measures how much later than planned the heartbeats between this node and one peer arrive, whatever
 * the cause: the network, a lost packet, or a pause of either host. The result is only reported,
 * and does not affect the cluster's behaviour.
 *
 * @module
 */
import type { Instant, Millis } from "../base/time.ts";

/**
 * How long a measurement is kept. The daemon reads the measurements far more often than this, so it
 * misses none.
 */
export const LATENESS_KEPT_MS: Millis = 60_000;

export class Lateness {
  /**
   * The measured heartbeat delays, oldest first. A delay is dropped once a later one is at least as
   * long, so the first entry is always the maximum.
   */
  readonly #peaks: { readonly at: Instant; readonly ms: Millis }[] = [];

  record(ms: Millis, now: Instant): void {
    const peaks = this.#peaks;
    while ((peaks.at(-1)?.ms ?? Infinity) <= ms) peaks.pop();
    while (now - (peaks[0]?.at ?? now) > LATENESS_KEPT_MS) peaks.shift();
    peaks.push({ at: now, ms });
  }

  /**
   * The longest heartbeat delay measured after `since`; null if no heartbeat has arrived since
   * then.
   */
  worstAfter(since: Instant): Millis | null {
    return this.#peaks.find(({ at }) => at > since)?.ms ?? null;
  }
}
