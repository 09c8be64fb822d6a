/**
 * The highest revision of a witness that a node has seen. If a witness shows a lower one, it was
 * restored from an older copy, and its registrations are no longer correct.
 *
 * @module
 */

/**
 * Stores the highest revision of one witness that this node has seen, normally in the state
 * directory, so that the revision outlives the daemon.
 */
export interface RevisionMemory {
  /** Returns the highest revision; 0 if none has been seen yet. */
  load(): number;
  /**
   * Saves the revision durably before it returns. Called only when the revision has increased,
   * which is rare.
   */
  save(revision: number): void;
}
