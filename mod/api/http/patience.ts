/**
 * Timeouts for many promises, using a single timer. Almost all promises settle in time, which
 * leaves the timer untouched. When it fires, only the promises that have reached their deadline
 * time out. While no promise is pending, the timer does not keep the process alive.
 *
 * @module
 */

interface Wait {
  /** The deadline, as a `performance.now()` timestamp. */
  readonly until: number;
  readonly end: () => void;
}

/** Applies timeouts to any number of promises, using a single timer. */
export class Patience {
  /** Few promises are pending at once, so searching a list costs less than hashing its items. */
  readonly #waits: Wait[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** When the timer fires, as a `performance.now()` timestamp. */
  #due = Infinity;

  /**
   * Returns the result of `promise`, or fails with `late()` if that takes longer than `limitMs`.
   */
  wait<T>(promise: Promise<T>, limitMs: number, late: () => Error): Promise<T> {
    return new Promise((resolve, reject) => {
      const wait = { until: performance.now() + limitMs, end: () => reject(late()) };
      this.#waits.push(wait);
      if (wait.until < this.#due) this.#arm(wait.until);
      else if (this.#waits.length === 1) Deno.refTimer(this.#timer ?? 0);
      promise.then((value) => {
        this.#done(wait);
        resolve(value);
      }, (error) => {
        this.#done(wait);
        reject(error);
      });
    });
  }

  #done(wait: Wait): void {
    const at = this.#waits.indexOf(wait);
    if (at < 0) return;
    this.#waits.splice(at, 1);
    if (this.#waits.length === 0) Deno.unrefTimer(this.#timer ?? 0);
  }

  #arm(due: number): void {
    clearTimeout(this.#timer);
    this.#due = due;
    if (due === Infinity) return;
    this.#timer = setTimeout(() => this.#look(), Math.max(0, Math.ceil(due - performance.now())));
  }

  #look(): void {
    const now = performance.now();
    let next = Infinity;
    for (const wait of [...this.#waits]) {
      if (wait.until > now) next = Math.min(next, wait.until);
      else {
        this.#done(wait);
        wait.end();
      }
    }
    this.#arm(next);
  }
}
