/**
 * Passes orders from the event loop to the watchdog's thread through a few numbers in shared
 * memory. Writing them never blocks, whatever the thread is doing.
 *
 * @module
 */
import type { Instant, Millis } from "../../../base/time.ts";

/** Index of the order counter. */
const TURN = 0;
/** Index of the flag that orders the thread to disarm the device. */
const ENDED = 1;
/** Index of the timeout in seconds for rearming a device. */
const SECONDS = 2;
/** Byte offset of the time at which the last restart of the countdown was decided. */
const DECIDED_AT = 16;
const BYTES = 24;

/** The orders to one watchdog thread. */
export class WatchdogOrders {
  readonly shared: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #time: Float64Array;

  constructor(shared = new SharedArrayBuffer(BYTES)) {
    this.shared = shared;
    this.#words = new Int32Array(shared, 0, 3);
    this.#time = new Float64Array(shared, DECIDED_AT, 1);
  }

  /** Orders a restart of the countdown, decided at `now`. */
  restart(now: Instant): void {
    this.#time[0] = now;
    this.#say();
  }

  /** Orders the thread to disarm the device, because nothing runs any more. */
  end(): void {
    Atomics.store(this.#words, ENDED, 1);
    this.#say();
  }

  /**
   * Orders the thread to rearm a device that was disarmed but kept open. `now` is the time of the
   * decision.
   */
  again(seconds: number, now: Instant): void {
    Atomics.store(this.#words, SECONDS, seconds);
    Atomics.store(this.#words, ENDED, 0);
    this.restart(now);
  }

  /** The timeout in seconds for rearming the device. */
  get seconds(): number {
    return Atomics.load(this.#words, SECONDS);
  }

  get turn(): number {
    return Atomics.load(this.#words, TURN);
  }

  get ended(): boolean {
    return Atomics.load(this.#words, ENDED) !== 0;
  }

  /** When the last restart of the countdown was decided. */
  get decidedAt(): number {
    return this.#time[0] ?? -Infinity;
  }

  /**
   * Blocks until the order counter differs from `turn`, but for at most `ms` milliseconds. Returns
   * the order counter.
   */
  await(turn: number, ms: Millis): number {
    Atomics.wait(this.#words, TURN, turn, ms);
    return this.turn;
  }

  #say(): void {
    Atomics.add(this.#words, TURN, 1);
    Atomics.notify(this.#words, TURN);
  }
}
