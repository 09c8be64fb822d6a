/**
 * One incarnation of a simulated daemon. Every callback from the simulation to the daemon goes
 * through here: a dead daemon receives none, and while the daemon is paused (SIGSTOP) they are
 * queued in order. Everything that the daemon does is checked here first, because a dead daemon
 * must do nothing.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";

export class Incarnation {
  readonly number: number;
  #alive = true;
  #paused = false;
  #draining = false;
  #waiting: (() => void)[] = [];
  #ends: (() => void)[] = [];
  #callsLeft = Infinity;
  #onLast: () => void = nothing;

  constructor(number: number) {
    this.number = number;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /**
   * Runs one of the daemon's callbacks immediately or, if the daemon is paused, when it resumes.
   */
  deliver(tell: () => void): void {
    if (!this.#alive) return;
    if (this.#paused || this.#draining) this.#waiting.push(tell);
    else tell();
  }

  /**
   * Called whenever the daemon uses a host interface from `host/ports.ts`; returns false if the
   * daemon is dead. The call that triggers a crash scheduled with {@link endAfter} has no effect,
   * so the crash always falls between two operations.
   */
  act(): boolean {
    if (!this.#alive) return false;
    if (this.#callsLeft !== Infinity && --this.#callsLeft < 0) {
      this.#onLast();
      assert(!this.#alive, "An incarnation ends when it reaches its call limit");
      return false;
    }
    return true;
  }

  /**
   * Lets the daemon make `calls` more calls to the host interfaces (`host/ports.ts`). The next call
   * triggers `strike`, which must end this incarnation.
   */
  endAfter(calls: number, strike: () => void): void {
    this.#callsLeft = calls;
    this.#onLast = strike;
  }

  /** Calls `run` when this incarnation ends, after the callbacks that were registered earlier. */
  onEnd(run: () => void): void {
    this.#ends.push(run);
  }

  pause(): void {
    this.#paused = true;
  }

  /**
   * Resumes the daemon. Everything that arrived while it was paused is delivered first, in order.
   */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (this.#draining) return;
    this.#draining = true;
    let told = 0;
    while (told < this.#waiting.length && this.#alive && !this.#paused) {
      this.#waiting[told]?.();
      told++;
    }
    this.#waiting.splice(0, told);
    this.#draining = false;
  }

  end(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#waiting = [];
    const ends = this.#ends;
    this.#ends = [];
    for (const run of ends) run();
  }
}

function nothing(): void {
  // Does nothing, because `endAfter` has not been called.
}
