/**
 * Decides when the manager records which definitions are in force (`last_good.ts`). A record is
 * written together with a decision if both fit into one transaction, so that the definitions behind
 * the decision survive a power cut of the whole cluster. But a record never delays a decision.
 *
 * @module
 */
import { textLength } from "../../base/codec/bytes.ts";
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { DueRecord } from "./section_files.ts";

/** Maximum number of bytes that one transaction writes. */
const WRITTEN_BYTES_MAX = 1024 * 1024;
/**
 * After a refused transaction, decisions are written without records for this long, because the
 * tree may be full.
 */
const PAUSE_MS: Millis = 10_000;

/** Chooses which records of the definitions in force each transaction writes. */
export class RecordTurns {
  #isOwed = false;
  #pausedUntil: Instant = EPOCH;

  /**
   * True if a record did not fit into the transaction of the last decision. It is then written
   * before the next decision.
   */
  get isOwed(): boolean {
    return this.#isOwed;
  }

  /**
   * Returns the records to write together with a decision of `decided` bytes. If there is no
   * decision (`decided` is 0), returns as many records as fit into a transaction.
   */
  next(due: readonly DueRecord[], decided: number, now: Instant): readonly DueRecord[] {
    this.#isOwed = false;
    if (now < this.#pausedUntil) return [];
    let left = WRITTEN_BYTES_MAX - decided;
    const fit = due.filter(({ text }) => {
      // A UTF-16 code unit takes at most three bytes in UTF-8.
      const bytes = 3 * text.length <= left ? 3 * text.length : textLength(text);
      if (bytes > left) return false;
      left -= bytes;
      return true;
    });
    this.#isOwed = fit.length < due.length && decided > 0;
    return fit;
  }

  /** Called when a transaction was refused, perhaps because of its records. */
  refused(now: Instant): void {
    this.#isOwed = false;
    this.#pausedUntil = after(now, PAUSE_MS);
  }
}
