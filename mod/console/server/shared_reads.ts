/** Lets all pages share the daemon's answer to the same question. @module */

/** An answer is shared until this long after its question was sent. */
export const FRESH_MS = 500;

interface Entry<T> {
  readonly askedAt: number;
  readonly answer: Promise<T>;
  isPending: boolean;
}

export class SharedReads<T> {
  readonly #entries = new Map<string, Entry<T>>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Calls `ask`, unless an answer for `key` is fresh or on its way. A failure is not kept. */
  get(key: string, ask: () => Promise<T>): Promise<T> {
    const now = this.#now();
    for (const [each, { askedAt, isPending }] of this.#entries) {
      if (!isPending && Math.abs(now - askedAt) >= FRESH_MS) this.#entries.delete(each);
    }
    const known = this.#entries.get(key);
    if (known !== undefined) return known.answer;
    const entry: Entry<T> = { askedAt: now, answer: ask(), isPending: true };
    this.#entries.set(key, entry);
    entry.answer.then(
      () => entry.isPending = false,
      () => this.#entries.get(key) === entry && this.#entries.delete(key),
    );
    return entry.answer;
  }

  /** Called after a change, so that the next answers include it. */
  forget(): void {
    this.#entries.clear();
  }
}
