/**
 * Decides which handle may commit a file next. If two handles on the same node commit a file at the
 * same time, they conflict, and the second has to retry. A program that writes continuously could
 * then win every time, until the others give up.
 *
 * @module
 */

/** A queue for each file; the handle at its head may commit. */
export class Turns<T> {
  readonly #queues = new Map<number, T[]>();

  /**
   * Adds `who` to a file's commit queue. Returns true if `who` is allowed to commit immediately.
   */
  take(file: number, who: T): boolean {
    const queue = this.#queues.get(file);
    if (queue === undefined) this.#queues.set(file, [who]);
    else queue.push(who);
    return queue === undefined;
  }

  /**
   * Removes `who` from the queue for a file. Returns the next one in the queue if its turn begins
   * now; otherwise null.
   */
  leave(file: number, who: T): T | null {
    const queue = this.#queues.get(file) ?? [];
    const at = queue.indexOf(who);
    if (at < 0) return null;
    queue.splice(at, 1);
    if (queue.length === 0) this.#queues.delete(file);
    return at === 0 ? queue[0] ?? null : null;
  }
}
