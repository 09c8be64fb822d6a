/**
 * Decides when the manager saves the last valid resource and rule definitions (`last_good.ts`).
 * Such a copy (for example `ha/resources.good`) is written together with `ha/manager_status` if
 * both fit into one transaction, so that the definitions on which the manager based its decisions
 * survive a cluster-wide power cut. If they do not both fit, the decisions are written first.
 *
 * @module
 */
import { textLength } from "../../base/codec/bytes.ts";
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { DueRecord } from "./section_files.ts";

/** Maximum number of bytes that one transaction writes. */
const WRITTEN_BYTES_MAX = 1024 * 1024;
/**
 * After a transaction is refused, the manager stops writing `.good` files (copies of the last valid
 * configuration) for this long: the replicated tree may be full, and storing the manager's
 * decisions takes priority.
 */
const PAUSE_MS: Millis = 10_000;

/**
 * Chooses which `.good` files (copies of the last valid HA configuration) go into each of the
 * manager's transactions.
 */
export class RecordTurns {
  #isOwed = false;
  #pausedUntil: Instant = EPOCH;

  /**
   * True if some `.good` files (copies of the last valid configuration) did not fit into the
   * manager's last transaction. They are then written separately, before the manager makes its next
   * plan.
   */
  get isOwed(): boolean {
    return this.#isOwed;
  }

  /**
   * Returns the pending `.good` files (copies of the last valid configuration) that fit into one
   * transaction alongside `decided` bytes of `ha/manager_status`. `decided` is 0 if that file is
   * not being written.
   */
  next(due: readonly DueRecord[], decided: number, now: Instant): readonly DueRecord[] {
    this.#isOwed = false;
    if (now < this.#pausedUntil) return [];
    let left = WRITTEN_BYTES_MAX - decided;
    const fit = due.filter(({ text }) => {
      // Skip the exact byte count if the text fits even in the worst case: three UTF-8 bytes per
      // UTF-16 code unit.
      const bytes = 3 * text.length <= left ? 3 * text.length : textLength(text);
      if (bytes > left) return false;
      left -= bytes;
      return true;
    });
    this.#isOwed = fit.length < due.length && decided > 0;
    return fit;
  }

  /**
   * Called when a transaction was refused, perhaps because there was no room for the `.good` files
   * (copies of the last valid configuration) that it contained.
   */
  refused(now: Instant): void {
    this.#isOwed = false;
    this.#pausedUntil = after(now, PAUSE_MS);
  }
}
