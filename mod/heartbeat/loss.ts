/**
 * Counts a peer's heartbeats that are lost on a link, and evaluates the loss rate. A bad cable, a
 * faulty switch port or an overloaded path loses some of them all the time, while the link still
 * counts as up.
 *
 * @module
 */
import { BEAT_LOSS_MAX } from "../base/timing.ts";

/**
 * Number of heartbeats that are evaluated together; about a minute's worth in the `standard`
 * profile.
 */
export const LOSS_WINDOW = 64;
/** Loss rate at which a link counts as lossy. */
const LOSSY_FROM = 0.2;
/**
 * A lossy link counts as good again once the loss rate is below this. It is lower than
 * {@link LOSSY_FROM}, so that the link's rating does not flap.
 */
const LOSSY_BELOW = 0.05;

/** The most recent heartbeats from one peer on one link. */
export class LossWindow {
  /** Number of heartbeats that never arrived, from all incarnations of the peer. */
  lost = 0;
  /** One entry for each heartbeat, in the order of their sequence numbers: true if it arrived. */
  readonly #arrived: boolean[] = [];
  #lossy: number | null = null;

  /**
   * The fraction of heartbeats that are lost, from 0 to 1; null if so few are lost that no warning
   * is needed.
   */
  get lossy(): number | null {
    return this.#lossy;
  }

  /**
   * Called when a heartbeat arrives with the highest sequence number so far. `missing` is the
   * number of heartbeats between it and the previous newest one; none of them has arrived.
   */
  add(missing: number): void {
    this.lost += missing;
    // A gap of more than BEAT_LOSS_MAX heartbeats is an outage (the link was down, or a host was
    // suspended), which other warnings report. Count only BEAT_LOSS_MAX of them as lost, so that a
    // single outage does not mark the link as lossy. Do not ignore the gap altogether: on a very
    // lossy link such gaps are frequent.
    for (let lost = Math.min(missing, BEAT_LOSS_MAX); lost > 0; lost--) this.#arrived.push(false);
    this.#arrived.push(true);
    this.#arrived.splice(0, this.#arrived.length - LOSS_WINDOW);
    this.#judge();
  }

  /**
   * Called when a heartbeat arrives out of order. Its sequence number is `behind` less than the
   * highest one received so far.
   */
  addLate(behind: number): void {
    this.lost--;
    const at = this.#arrived.length - 1 - behind;
    if (at < 0) return;
    this.#arrived[at] = true;
    this.#judge();
  }

  /**
   * Called when the peer has restarted. The link keeps its rating (lossy or not) until
   * `LOSS_WINDOW` heartbeats from the new incarnation have been counted.
   */
  restart(): void {
    this.#arrived.length = 0;
  }

  #judge(): void {
    if (this.#arrived.length < LOSS_WINDOW) return;
    const share = this.#arrived.filter((each) => !each).length / LOSS_WINDOW;
    this.#lossy = share >= (this.#lossy === null ? LOSSY_FROM : LOSSY_BELOW) ? share : null;
  }
}
