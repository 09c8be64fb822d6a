/**
 * Collects signs that our registration on a disk is gone, until a second read confirms them.
 *
 * @module
 */

/** Number of consecutive reads that must put our registration in doubt before it counts as gone. */
export const DOUBTS_MAX = 2;

/** The result of a read that put our registration in doubt. */
export interface Miss {
  /** True if the target lost all registrations. */
  readonly forgotten: boolean;
  /** True if our key was registered, but the target refused our last write. */
  readonly refused: boolean;
}

/** Counts consecutive reads that put our registration in doubt. */
export class Doubt {
  #looks = 0;
  #forgotten = false;
  #refused = false;

  /** True if the last read found our registration intact. */
  get none(): boolean {
    return this.#looks === 0;
  }

  /**
   * True if one of the reads that put our registration in doubt showed that the target lost all
   * registrations.
   */
  get forgotten(): boolean {
    return this.#forgotten;
  }

  /**
   * True if the target refused our last write. While our registration is in doubt, this node does
   * not write, so this value stays unchanged.
   */
  get refused(): boolean {
    return this.#refused;
  }

  /**
   * Counts one more read that put our registration in doubt; returns true if the registration now
   * counts as gone.
   */
  add({ forgotten, refused }: Miss): boolean {
    this.#forgotten ||= forgotten;
    this.#refused = refused;
    return ++this.#looks >= DOUBTS_MAX;
  }

  /** Called when our registration is intact, or when the disk is opened again. */
  clear(): void {
    this.#looks = 0;
    this.#forgotten = this.#refused = false;
  }
}
