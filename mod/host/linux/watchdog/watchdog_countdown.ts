/**
 * A watchdog's countdown as the other nodes rely on it: it ends `timeoutMs` after the decision to
 * restart it, however late the device gets the restart. A board's controller (IPMI) may take
 * seconds to answer. Pure except for the device and the clock, which are passed in.
 *
 * @module
 */
import type { Instant, Millis } from "../../../base/time.ts";

/** The operations of a watchdog device. Every method may block. */
export interface CountdownDevice {
  /** Sets the timeout in seconds; returns the timeout that is in force, null if unknown. */
  setTimeout(seconds: number): number | null;
  /** Restarts the countdown; false if the device refused. */
  keepAlive(): boolean;
}

/**
 * A restart that is late by no more than this counts as on time: the kernel and the other nodes'
 * clocks are no more precise.
 */
export const LATE_MS: Millis = 100;

/** The countdown of one watchdog device. */
export class Countdown {
  readonly #device: CountdownDevice;
  readonly #clock: () => Instant;
  readonly #seconds: number;
  #set: number;

  constructor(device: CountdownDevice, clock: () => Instant, seconds: number) {
    this.#device = device;
    this.#clock = clock;
    this.#seconds = this.#set = seconds;
  }

  /**
   * Restarts the countdown as decided at `decidedAt`. `newer` reports whether a later restart has
   * been requested; if so, that restart runs next, and this one need not be completed.
   */
  restart(decidedAt: Instant, newer: () => boolean): void {
    const left = () => Math.floor(this.#seconds - this.#age(decidedAt) / 1000);
    let seconds = this.#seconds;
    if (this.#age(decidedAt) <= LATE_MS) {
      if (this.#set !== seconds) this.#change(seconds);
      this.#device.keepAlive();
    } else {
      seconds = left();
      // The current countdown already expires early enough.
      if (seconds < 1) return;
      this.#change(seconds);
    }
    // A call that blocked may have restarted the countdown only just before it returned. In that
    // case, set the remaining time, counted from the decision. A device's timeout is at least one
    // second.
    const end = this.#seconds * 1000 + LATE_MS;
    while (seconds > 1 && this.#age(decidedAt) + seconds * 1000 > end && !newer()) {
      seconds = Math.max(1, left());
      this.#change(seconds);
    }
  }

  #age(decidedAt: Instant): Millis {
    return this.#clock() - decidedAt;
  }

  #change(seconds: number): void {
    this.#set = this.#device.setTimeout(seconds) ?? this.#set;
  }
}
