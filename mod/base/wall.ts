/** The time of day, for display only: it can jump, so no decision depends on it. @module */
import { type Instant, instant } from "./time.ts";

/**
 * The smallest change, in seconds, in the offset between the wall clock and the monotonic clock
 * that counts as a jump. Smaller changes come from reading the two clocks one after the other; they
 * are ignored, so that timestamps do not go backwards.
 */
const JUMP_SECONDS = 0.5;

/**
 * Converts instants of the monotonic clock to seconds since 1970. Call `follow` regularly to pick
 * up changes to the system's time of day.
 */
export class Wall {
  #ahead: number;

  /** `seconds` and `now` are simultaneous readings of the wall clock and the monotonic clock. */
  constructor(seconds = 0, now: Instant = instant(0)) {
    this.#ahead = seconds - now / 1000;
  }

  /**
   * Resynchronizes with a new reading of the wall clock and the monotonic clock, because an
   * administrator or a time server may have changed the time of day.
   */
  follow(seconds: number, now: Instant): void {
    const ahead = seconds - now / 1000;
    if (Math.abs(ahead - this.#ahead) >= JUMP_SECONDS) this.#ahead = ahead;
  }

  /** How far the wall clock is ahead of the monotonic clock, in seconds. */
  get ahead(): number {
    return this.#ahead;
  }

  /** The time at `now`, in whole seconds since 1970. */
  at(now: Instant): number {
    return Math.max(0, Math.floor(this.ahead + now / 1000));
  }
}
