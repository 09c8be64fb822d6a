/** Decides what the tail file adds to a database that was not closed cleanly. @module */
import type { StoredEntry } from "../ports.ts";
import { nextEpoch, readTail } from "./tail_format.ts";

/**
 * Returns the log entries that exist only in the tail file with the content `bytes`, or a
 * description of the damage if any are missing. `epoch` is the epoch that the database stores, and
 * `end` is the last index of its log.
 */
export function recoverTail(bytes: Uint8Array, epoch: number, end: number): StoredEntry[] | string {
  const found = readTail(bytes, epoch);
  if (typeof found === "string") return found;
  // If the file has records from the next epoch, the transaction that began that epoch was
  // committed. The database lacks that transaction, so it must be an older copy.
  if (readTail(bytes, nextEpoch(epoch)).length > 0) {
    return "the database is older than its tail file";
  }
  const entries = found.filter(({ index }) => index > end);
  const gap = entries.findIndex(({ index }, at) => index !== end + 1 + at);
  return gap < 0 ? entries : `log entry ${end + 1 + gap} is missing`;
}
