/** A ring buffer. @module */

/**
 * Keeps the newest items, up to a fixed number. An array would do, but its `shift` moves every
 * item: with 2,000 items, that takes 25 µs.
 */
export class Ring<T> {
  readonly #capacity: number;
  readonly #items: T[] = [];
  /** Index of the oldest item. */
  #first = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get length(): number {
    return this.#items.length;
  }

  /** Returns an item by its position; the oldest is at 0. */
  at(position: number): T | undefined {
    if (position >= this.#items.length) return undefined;
    return this.#items[(this.#first + position) % this.#capacity];
  }

  /** Adds an item. If the buffer was full, returns the oldest item, which is dropped. */
  push(item: T): T | undefined {
    if (this.#items.length < this.#capacity) return void this.#items.push(item);
    const oldest = this.#items[this.#first];
    this.#items[this.#first] = item;
    this.#first = (this.#first + 1) % this.#capacity;
    return oldest;
  }
}
