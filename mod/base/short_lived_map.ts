/**
 * A map for entries that come and go with each request.
 *
 * V8 replaces the table of an ordinary map as entries are deleted. Once one table has reached the
 * old generation, all its successors are put there too, and each keeps the entries that it held
 * alive until the next full collection. Under load, that made the data of every request old. This
 * map moves to a new, young table often enough that none grows old.
 *
 * @module
 */

/** The table is replaced after this many deletions, or after as many as it has entries. */
const DELETIONS_MIN = 32;

/** Works like a `Map`, but returns lists instead of iterators. */
export class ShortLivedMap<Key, Value> {
  #map = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  /** Returns false if there is no such entry. */
  delete(key: Key): boolean {
    if (!this.#map.delete(key)) return false;
    if (++this.#deletions < Math.max(DELETIONS_MIN, this.#map.size)) return true;
    const young = new Map<Key, Value>();
    this.#map.forEach((value, key) => young.set(key, value));
    this.#map = young;
    this.#deletions = 0;
    return true;
  }

  clear(): void {
    this.#map = new Map();
  }

  /** The values, oldest first; later changes to the map do not affect the result. */
  values(): Value[] {
    return this.#map.size === 0 ? [] : [...this.#map.values()];
  }

  /** The entries, oldest first; later changes to the map do not affect the result. */
  entries(): [Key, Value][] {
    return [...this.#map];
  }
}
