/**
 * Decides when the oldest entries of the log are dropped. Entries that have been applied are no
 * longer needed on this node, but the newest of them are kept as the *tail*, so that a node that
 * was away for a short time can catch up from the log. A node that was away for longer gets a
 * snapshot, so a tail much larger than a snapshot is of no use.
 *
 * @module
 */
import type { LogBase } from "../../host/ports.ts";
import { APPEND_ENTRIES_MAX } from "../wire/messages.ts";
import type { Log } from "./log.ts";

/** Limits for the tail of the log (the applied entries that are kept), and for snapshots. */
export interface ConfigLimits {
  /**
   * Memory budget, in bytes, for log entries that are kept after being applied. If a snapshot would
   * be smaller than this, the snapshot's size is the budget instead.
   */
  readonly tailBytes: number;
  /** The log keeps at least this number of applied entries. */
  readonly tailEntries: number;
  /**
   * Hard limit, in bytes, on the payload of the log entries that are kept after being applied. It
   * takes precedence over `tailBytes` and `tailEntries`, and applies even if a member still needs
   * the entries. If no member needs them, a lower limit of a few times the size of a snapshot
   * may apply, to save disk space.
   */
  readonly tailBytesMax: number;
  /** Size of one chunk of a snapshot, in bytes. */
  readonly chunkBytes: number;
}

/** The limits that the daemon uses. */
export const CONFIG_LIMITS: ConfigLimits = {
  tailBytes: 16 * 1024 * 1024,
  tailEntries: 1000,
  // Without this maximum, 1,000 entries that each contain a whole file could take a gigabyte.
  tailBytesMax: 64 * 1024 * 1024,
  chunkBytes: 256 * 1024,
};

/**
 * Applied log entries may always take up this many bytes of memory, however small a snapshot would
 * be. It is enough for a few thousand small writes.
 */
const SHORT_TAIL_BYTES = 2 * 1024 * 1024;
/** Memory in bytes that a log entry takes in addition to its body, which may be much smaller. */
export const ENTRY_BYTES = 512;
/**
 * Maximum total size of the applied log entries that are kept, as a multiple of the size of a
 * snapshot. If `tailBytes` is larger, `tailBytes` is the maximum instead.
 */
const TAIL_SNAPSHOTS_MAX = 4;
/**
 * Maximum number of log entries to drop at a time, because a long delete transaction would delay
 * the next write.
 */
const STEP_ENTRIES_MAX = 4 * APPEND_ENTRIES_MAX;
/**
 * The retained log entries may exceed their target size by this fraction before any are dropped.
 * Every compaction costs a database write, so entries are dropped in batches.
 */
const SLACK_RATIO = 1 / 8;

/** The input of {@link compactTo}. */
export interface CompactionInput {
  readonly log: Log;
  /** Index of the last applied entry; the entries after it are never dropped. */
  readonly applied: number;
  /**
   * Log entries after this index are kept because another member needs them: it is still catching
   * up, or it is receiving a snapshot that ends at this index. Null if no member needs any.
   */
  readonly needed: number | null;
  /** The approximate size of a snapshot taken now. */
  readonly snapshotBytes: number;
}

/**
 * Returns the index up to which the log should be compacted now; null if no entries should be
 * dropped.
 */
export function compactTo(
  { log, applied, needed, snapshotBytes }: CompactionInput,
  limits: ConfigLimits,
): number | null {
  const { index: base }: LogBase = log.base;
  const tail = log.bytesBetween(base, applied);
  const wanted = Math.min(limits.tailBytes, Math.max(SHORT_TAIL_BYTES, snapshotBytes));
  const most = Math.min(
    limits.tailBytesMax,
    Math.max(limits.tailBytes, TAIL_SNAPSHOTS_MAX * snapshotBytes),
  );
  const isLong = memoryBetween(log, base, applied) > wanted * (1 + SLACK_RATIO) &&
    applied - base > limits.tailEntries * (1 + SLACK_RATIO);
  if (!isLong && tail <= most) return null;
  let at = base;
  while (at < applied && at - base < STEP_ENTRIES_MAX) {
    const bodies = log.bytesBetween(at, applied);
    const isBeyond = memoryBetween(log, at + 1, applied) >= wanted &&
      applied - at > limits.tailEntries;
    const isSpare = (needed === null || at < needed) && (isBeyond || bodies > most);
    if (!isSpare && bodies <= limits.tailBytesMax) break;
    at++;
  }
  return at === base ? null : at;
}

/** Bytes of memory used by the entries after index `after`, up to and including `upTo`. */
function memoryBetween(log: Log, after: number, upTo: number): number {
  return log.bytesBetween(after, upTo) + ENTRY_BYTES * (upTo - after);
}
