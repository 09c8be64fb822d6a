/**
 * Timers that never fire early, and share one alarm. In an idle daemon, waking up
 * with cold caches costs more than the work itself, so a timer with slack waits for a wake-up that
 * another timer needs anyway.
 *
 * @module
 */
import { after, earliest, type Instant, type Millis, NEVER } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { TimerHandle } from "../../ports.ts";
import { Alarm } from "./alarm.ts";

/**
 * The longest that this thread sleeps before it checks the clock again. The runtime's timers pause
 * while the host is suspended, but CLOCK_BOOTTIME does not. So when the host resumes, a timer is
 * late by at most this long.
 */
const SLEEP_MS_MAX = 1000;

/** The timers that are set. A `Set` would keep replacing its table, in V8's old generation. */
const pending: Timer[] = [];
/** When the current sleep ends; in the past while timers fire, so that none starts a new sleep. */
let wakeAt: Instant = NEVER;

/** A timer on CLOCK_BOOTTIME. */
export class Timer implements TimerHandle {
  static readonly #alarm = new Alarm(() => Timer.#wake());
  readonly #fire: () => void;
  readonly #slackMs: Millis;
  #at: Instant = NEVER;
  /** The longest that this thread was kept from its timers since this one was last set. */
  heldMs: Millis = 0;

  /** The timer may fire up to `slackMs` late. */
  constructor(fire: () => void, slackMs: Millis = 0) {
    this.#fire = fire;
    this.#slackMs = slackMs;
  }

  set(at: Instant): void {
    if (at === this.#at) return;
    if (at === NEVER) this.#unset();
    else if (this.#at === NEVER) pending.push(this);
    this.#at = at;
    this.heldMs = 0;
    // If the deadline has only moved later, keep sleeping, and check it again on waking up. This
    // saves work, because most deadlines move later with each event.
    if (after(at, this.#slackMs) < wakeAt || pending.length === 0) Timer.#arm();
  }

  #unset(): void {
    pending.splice(pending.indexOf(this), 1);
    this.#at = NEVER;
  }

  static #arm(): void {
    let due = NEVER;
    for (const timer of pending) due = earliest(due, after(timer.#at, timer.#slackMs));
    wakeAt = NEVER;
    if (due === NEVER) return Timer.#alarm.stop();
    const now = boottime();
    const left = Math.min(Math.max(Math.ceil(due - now), 0), SLEEP_MS_MAX);
    wakeAt = after(now, left);
    // The runtime's timers count whole milliseconds and may fire up to one early, which would cost
    // a second wake-up.
    Timer.#alarm.set(left + 1);
  }

  static #wake(): void {
    const now = boottime();
    const heldMs = now - wakeAt;
    try {
      for (const timer of [...pending]) {
        timer.heldMs = Math.max(timer.heldMs, heldMs);
        if (now < timer.#at) continue;
        timer.#unset();
        timer.#fire();
      }
    } finally {
      // No sleep was running while the timers fired, so none will be overdue for that time.
      const busyMs = boottime() - now;
      for (const timer of pending) timer.heldMs = Math.max(timer.heldMs, busyMs);
      Timer.#arm();
    }
  }
}
