/** Merges several pending database writes into one. Pure functions. @module */
import { assert } from "../../base/assert.ts";
import type { DatabaseBatch, StoredEntry, StoredLocks, StoredRow } from "../../host/ports.ts";

type Applied = NonNullable<DatabaseBatch["applied"]>;

/** Returns one batch with the same effect as applying these batches in order. */
export function joinBatches(batches: readonly DatabaseBatch[]): DatabaseBatch {
  const [only] = batches;
  if (batches.length === 1 && only !== undefined) return only;
  const joined: { -readonly [K in keyof DatabaseBatch]: DatabaseBatch[K] } = {};
  const applied: Applied[] = [];
  for (const batch of batches) {
    assert(!standsAlone(batch), "A snapshot is installed in a batch of its own");
    if (batch.hardState) joined.hardState = batch.hardState;
    if (batch.compact) joined.compact = batch.compact;
    if (batch.sealed) joined.sealed = batch.sealed;
    if (batch.recovery !== undefined) joined.recovery = batch.recovery;
    if (batch.applied) applied.push(batch.applied);
  }
  Object.assign(joined, joinEntries(batches));
  const last = applied.at(-1);
  if (last !== undefined) joined.applied = applied.length === 1 ? last : joinApplied(applied, last);
  return joined;
}

/**
 * True if a batch of database changes must not be merged with others, because it installs a
 * snapshot, which replaces everything that they change.
 */
export function standsAlone(batch: DatabaseBatch): boolean {
  return batch.install !== undefined;
}

/** True if a batch of database changes only appends entries to the Raft log. */
export function isPlain(batch: DatabaseBatch): boolean {
  for (const part in batch) if (part !== "entries") return false;
  return batch.entries !== undefined;
}

/**
 * True for a batch whose data can be rebuilt from the log: the applied state, and the index up to
 * which the log is compacted.
 */
export function isDerived(batch: DatabaseBatch): boolean {
  for (const part in batch) if (part !== "applied" && part !== "compact") return false;
  return true;
}

/**
 * Total size in bytes of the files that a database batch writes, including the previous contents
 * that are kept for undo.
 */
export function appliedBytes({ applied }: DatabaseBatch): number {
  let bytes = 0;
  for (const { data } of applied?.rows ?? []) bytes += data.length;
  for (const { undo } of applied?.history ?? []) {
    for (const { before } of undo ?? []) bytes += before?.data.length ?? 0;
  }
  return bytes;
}

function joinEntries(
  batches: readonly DatabaseBatch[],
): Pick<DatabaseBatch, "truncateFrom" | "entries"> {
  let entries: StoredEntry[] = [];
  let from = Infinity;
  for (const { truncateFrom: cut, entries: added = [] } of batches) {
    if (cut !== undefined) {
      entries = entries.filter((entry) => entry.index < cut);
      from = Math.min(from, cut);
    }
    for (const entry of added) entries.push(entry);
  }
  return {
    ...(from !== Infinity && { truncateFrom: from }),
    ...(entries.length > 0 && { entries }),
  };
}

function joinApplied(all: readonly Applied[], last: Applied): Applied {
  // Only the last state of each inode counts: a row or its removal, whichever came later.
  const rows = new Map<number, StoredRow>();
  const removed = new Set<number>();
  const locks = new Map<number, StoredLocks>();
  let forget = 0;
  for (const each of all) {
    for (const ino of each.removed) {
      rows.delete(ino);
      removed.add(ino);
    }
    for (const row of each.rows) rows.set(row.ino, row);
    for (const lock of each.locks ?? []) locks.set(lock.key, lock);
    forget = Math.max(forget, each.forget);
  }
  return {
    index: last.index,
    term: last.term,
    stateCrc: last.stateCrc,
    ...(last.content !== undefined && { content: last.content }),
    rows: [...rows.values()],
    removed: [...removed],
    ...(locks.size > 0 && { locks: [...locks.values()] }),
    history: all.flatMap(({ history }) => history),
    forget,
  };
}
