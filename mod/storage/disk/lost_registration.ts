/**
 * Collects signs that our registration on a disk is gone, until a second read confirms them.
 *
 * @module
 */

/**
 * Number of consecutive checks that must find this node's reservation key missing from a disk, or
 * its writes refused, before its registration counts as lost.
 */
export const DOUBTS_MAX = 2;

/**
 * The result of a check that found this node's reservation key missing from a disk, or its writes
 * refused.
 */
export interface Miss {
  /** True if the target lost all registrations. */
  readonly forgotten: boolean;
  /** True if our key was registered, but the target refused our last write. */
  readonly refused: boolean;
}

/** Counts consecutive checks that suggest that this node is no longer registered on a disk. */
export class Doubt {
  #looks = 0;
  #forgotten = false;
  #refused = false;

  /** True if the last check found this node's registration on the disk intact. */
  get none(): boolean {
    return this.#looks === 0;
  }

  /**
   * True if one of the consecutive failed checks of our registration showed that the target had
   * lost all registrations.
   */
  get forgotten(): boolean {
    return this.#forgotten;
  }

  /**
   * True if the target refused our last write. As long as this node suspects that it is no longer
   * registered, it does not write, so the value stays unchanged.
   */
  get refused(): boolean {
    return this.#refused;
  }

  /**
   * Counts one more failed check of this node's registration on the disk; returns true if the
   * registration now counts as lost.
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
