/**
 * Wakes this thread after a delay. It waits on a shared word with a timeout, which the runtime
 * serves from the same event loop as `setTimeout`, but without that function's timer lists and
 * objects. In an idle daemon, those are a third of what a wake-up costs.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";

/** The longest delay that the runtime's timers support. */
const FOREVER_MS = 2 ** 31 - 1;

/** Calls a function once, after a delay. */
export class Alarm {
  readonly #ring: () => void;
  readonly #word = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The wait that is in progress, if any. */
  #wait: Promise<unknown> | null = null;
  /** Keeps the program running while the alarm is in use, which a wait alone does not. */
  #anchor: ReturnType<typeof setInterval> | undefined;

  constructor(ring: () => void) {
    this.#ring = ring;
  }

  /** Replaces any earlier setting. The alarm rings in a later turn of the event loop. */
  set(delayMs: Millis): void {
    this.#cancel();
    this.#anchor ??= setInterval(() => {}, FOREVER_MS);
    // Without a delay, the call would return at once instead of waiting.
    const { value } = Atomics.waitAsync(this.#word, 0, 0, Math.max(delayMs, 1));
    const wait = this.#wait = Promise.resolve(value);
    // As with any timer, an exception is an uncaught error, which ends the program at once.
    wait.then(() => {
      if (this.#wait !== wait) return;
      this.#wait = null;
      this.#ring();
    }).catch(reportError);
  }

  /** Cancels the alarm. Until this is called, the program keeps running, even after a ring. */
  stop(): void {
    this.#cancel();
    clearInterval(this.#anchor);
    this.#anchor = undefined;
  }

  #cancel(): void {
    if (this.#wait !== null) Atomics.notify(this.#word, 0);
    this.#wait = null;
  }
}
