/**
 * Rebuilds the configuration tree as of an older log index, from its current state and the undo
 * records of later transactions. Pure functions.
 *
 * @module
 */
import { txnText } from "../../base/id.ts";
import { equalBytes } from "../../base/codec/bytes.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import type { HistoryRecord, StoredRow } from "../../host/ports.ts";
import { ROOT_INO } from "../state/tree.ts";

/** A tree and the transactions that led to it. */
export interface Past {
  /** The tree's files and directories, one row each, as of the log index `applied`. */
  readonly rows: readonly StoredRow[];
  readonly applied: number;
  /** Every transaction after `since` and up to `applied`, newest first, with its undo record. */
  readonly records: Iterable<HistoryRecord>;
  readonly since: number;
}

/** Returns the tree's rows as they were after an older log entry, or why they cannot be rebuilt. */
export function treeAt(past: Past, index: number): readonly StoredRow[] | Problem {
  const { rows, applied, records, since } = past;
  if (index > applied) {
    return problem(
      "config.no-history",
      `transaction ${txnText(index)} does not exist yet; the newest is ${txnText(applied)}`,
    );
  }
  if (index < since) {
    return problem(
      "config.no-history",
      `the history on this node starts after transaction ${txnText(since)}`,
    );
  }
  const tree = new Map(rows.map((row) => [row.ino, row]));
  for (const record of records) {
    if (record.index <= index) break;
    if (record.index > applied) continue;
    if (record.undo === null) {
      const why = `this node did not keep the content from before transaction ${
        txnText(record.index)
      }`;
      return problem("config.no-history", why);
    }
    for (const { ino, before } of record.undo) {
      if (before === null) tree.delete(ino);
      else tree.set(ino, before);
    }
  }
  return [...tree.values()];
}

/** One path that differs between two trees. */
export interface PathDiff {
  readonly path: string;
  readonly change: "added" | "removed" | "changed";
  /** Null if the path did not exist before. */
  readonly before: StoredRow | null;
  readonly after: StoredRow | null;
}

/** Returns the paths whose kind or content differs between two trees, sorted. */
export function diffBetween(
  before: readonly StoredRow[],
  after: readonly StoredRow[],
): readonly PathDiff[] {
  const [old, young] = [rowsByPath(before), rowsByPath(after)];
  const found: PathDiff[] = [];
  for (const [path, row] of young) {
    const was = old.get(path) ?? null;
    if (was === null) found.push({ path, change: "added", before: null, after: row });
    else if (was.kind !== row.kind || !equalBytes(was.data, row.data)) {
      found.push({ path, change: "changed", before: was, after: row });
    }
  }
  for (const [path, row] of old) {
    if (!young.has(path)) found.push({ path, change: "removed", before: row, after: null });
  }
  return found.sort((a, b) => a.path < b.path ? -1 : 1);
}

/** Indexes files and directories by path, omitting those with a missing parent directory. */
export function rowsByPath(rows: readonly StoredRow[]): ReadonlyMap<string, StoredRow> {
  const byIno = new Map(rows.map((row) => [row.ino, row]));
  const paths = new Map<string, StoredRow>();
  for (const row of rows) {
    const path = pathOf(row, (ino) => byIno.get(ino) ?? null);
    if (path !== null) paths.set(path, row);
  }
  return paths;
}

/** Returns the path of a file or directory; null if one of its ancestors is missing. */
function pathOf(
  row: StoredRow,
  rowOf: (ino: number) => StoredRow | null,
): string | null {
  let path = row.name;
  for (let at = row.parent; at !== ROOT_INO;) {
    const directory = rowOf(at);
    if (directory === null) return null;
    path = `${directory.name}/${path}`;
    at = directory.parent;
  }
  return path;
}
