/** Provides the time from CLOCK_BOOTTIME, and timers that never fire early. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { after, type Instant, NEVER } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { ClockPort, TimerHandle } from "../../ports.ts";

/**
 * The longest that a timer sleeps before it checks the clock again. The runtime's timers pause
 * while the host is suspended, but CLOCK_BOOTTIME does not. So when the host resumes, a timer is
 * late by at most this long.
 */
const SLEEP_MS_MAX = 1000;

/** The host's clock. Throws a ProblemError (`node.unsupported-host`) if it cannot be read. */
export function linuxClock(): ClockPort {
  try {
    boottime();
  } catch (cause) {
    const why = `CLOCK_BOOTTIME cannot be read through the C library: ${String(cause)}`;
    throw new ProblemError("node.unsupported-host", why, { cause });
  }
  return {
    now: boottime,
    wallSeconds: () => Date.now() / 1000,
    timer: (fire) => new Timer(fire),
  };
}

class Timer implements TimerHandle {
  readonly #fire: () => void;
  #at: Instant = NEVER;
  #sleep: ReturnType<typeof setTimeout> | null = null;
  /** When the current sleep ends. */
  #wakeAt: Instant = NEVER;

  constructor(fire: () => void) {
    this.#fire = fire;
  }

  set(at: Instant): void {
    if (at === this.#at) return;
    this.#at = at;
    // If the deadline has only moved later, keep the pending timeout and check the deadline again
    // when it fires. This saves work, because most deadlines move later with each event.
    if (at < this.#wakeAt || at === NEVER) this.#arm();
  }

  #arm(): void {
    if (this.#sleep !== null) clearTimeout(this.#sleep);
    this.#sleep = null;
    this.#wakeAt = NEVER;
    if (this.#at === NEVER) return;
    const now = boottime();
    const left = Math.min(Math.max(Math.ceil(this.#at - now), 0), SLEEP_MS_MAX);
    this.#wakeAt = after(now, left);
    // The runtime's timers count whole milliseconds and may fire up to one early, which would cost
    // a second wake-up.
    this.#sleep = setTimeout(() => this.#wake(), left === 0 ? 0 : left + 1);
  }

  #wake(): void {
    this.#sleep = null;
    this.#wakeAt = NEVER;
    if (boottime() < this.#at) return this.#arm();
    this.#at = NEVER;
    this.#fire();
  }
}
