/**
 * What retention remembers. The notes lie in the disk's catalog, so they survive a takeover, and they
 * catch up with the list of snapshots, so a crash between a change and its note does no harm. Pure.
 *
 * @module
 */
import { isObject, parseJson } from "../codec/json.ts";
import type { Millis } from "../time.ts";
import { isListed, type PoolState } from "./catalog.ts";
import { DAY_MS } from "./policy.ts";
import { countMissing } from "./retention.ts";
import {
  endInterval,
  NO_REWRITES,
  noticeJump,
  rankPins,
  recordDeletion,
  recordRestore,
  type RewriteWatch,
} from "./rewrites.ts";
import type { Shortage, SnapshotSummary } from "./summary.ts";

export interface RetentionNotes {
  readonly rewrites: RewriteWatch;
  /** The highest ID among the snapshots that have begun an interval. */
  readonly seenId: number;
  readonly scheduledAt: number | null;
  readonly restoredAt: number | null;
  readonly shortage: Shortage | null;
  /** At least the room of the named snapshots and the newest one; 0 if none has a name. */
  readonly reservedBytes: number;
}

const FIRST_NOTES: RetentionNotes = {
  rewrites: NO_REWRITES,
  seenId: -1,
  scheduledAt: null,
  restoredAt: null,
  shortage: null,
  reservedBytes: 0,
};

/** The catalog has a checksum, and only pentad writes it. */
export function readNotes({ notes }: Pick<PoolState, "notes">): RetentionNotes {
  const found = parseJson(notes);
  return isObject(found) ? { ...FIRST_NOTES, ...found } : FIRST_NOTES;
}

/** Takes in the snapshots that have come and gone, and what was written since the newest one. */
export function updateNotes(
  pool: PoolState,
  { dataBytes, everyMs }: { readonly dataBytes: number; readonly everyMs: Millis },
): RetentionNotes {
  const fill = { usedBytes: pool.usedBytes, dataBytes };
  let { rewrites, seenId, scheduledAt, restoredAt, ...others } = readNotes(pool);
  const lastRestore = pool.snapshots.findLast(({ origin }) => origin === "restore");

  for (const snapshot of pool.snapshots) {
    const { id, origin, takenAt: at } = snapshot;
    if (snapshot === lastRestore && at > (restoredAt ?? -Infinity)) {
      [rewrites, restoredAt] = [recordRestore(rewrites, fill), at];
    } else if ((origin === "schedule" || origin === "request") && id > seenId) {
      [rewrites, seenId] = [endInterval(rewrites, { id, at, ...fill }, everyMs), id];
      if (origin === "schedule") scheduledAt = at;
    }
  }

  const remaining = recordDeletion(rewrites, pool.snapshots.map(({ id }) => id), 0);
  return { ...others, rewrites: noticeJump(remaining, fill), seenId, scheduledAt, restoredAt };
}

/** Counts a snapshot that was deleted for lack of room. A calm day or a larger pool resets the count. */
export function recordShortage(
  notes: RetentionNotes,
  { at, isUndo, poolBytes }: Pick<Shortage, "at" | "poolBytes"> & { readonly isUndo: boolean },
): RetentionNotes {
  const { shortage } = notes;
  const goesOn = shortage?.poolBytes === poolBytes && at - shortage.at <= DAY_MS;
  const { count = 0, hasLostUndo = false } = goesOn ? shortage : {};
  return {
    ...notes,
    shortage: { at, count: count + 1, hasLostUndo: hasLostUndo || isUndo, poolBytes },
  };
}

/** The list leaves out the snapshots that last only while a backup or a restore reads them. */
export function summarize(pool: PoolState): SnapshotSummary {
  const { notes: _, snapshots, ...room } = pool;
  const { rewrites: { pins }, shortage, reservedBytes } = readNotes(pool);
  const strongest = rankPins(pins).at(-1);
  return {
    ...room,
    snapshots: snapshots.filter(isListed),
    imports: snapshots.filter(({ origin }) => origin === "import"),
    pinned: pins.filter(({ isOpen, isComplete }) => !isOpen || isComplete).map(({ id }) => id),
    beforeRewrite: strongest?.isComplete ? strongest.id : null,
    shortage,
    missingBytes: countMissing(room, reservedBytes),
    fault: null,
  };
}
