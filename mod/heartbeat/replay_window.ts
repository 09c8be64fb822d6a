/**
 * Rejects packets that were seen before or are older than the window. This is a sliding window as
 * in RFC 4303, section 3.4.3, and RFC 6479.
 *
 * @module
 */

/**
 * Size of the window: a packet whose sequence number is this far behind the newest one, or further,
 * is rejected.
 */
export const REPLAY_WINDOW = 64;

/** The window for the packets that one incarnation of a peer sends over one link. */
export class ReplayWindow {
  #highest = -1;
  /** The newest sequence number seen for each remainder; no two in the window share one. */
  readonly #seen = new Array<number>(REPLAY_WINDOW).fill(-1);

  /** Records a sequence number. True if it is new and not older than the window. */
  accept(seq: number): boolean {
    const slot = seq % REPLAY_WINDOW;
    if (seq <= this.#highest - REPLAY_WINDOW || this.#seen[slot] === seq) return false;
    this.#seen[slot] = seq;
    this.#highest = Math.max(this.#highest, seq);
    return true;
  }
}
