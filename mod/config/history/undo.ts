/**
 * Undoes a transaction: finds the operations that restore every path that it changed. This is
 * refused if a later transaction changed one of these paths, because that change would be undone as
 * well. It is allowed, however, if the path has since returned to the same content. Pure functions.
 *
 * @module
 */
import { txnText } from "../../base/id.ts";
import { encodeText, equalBytes } from "../../base/codec/bytes.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { NOTHING_DEFINED } from "../../base/text/nothing_defined.ts";
import {
  CONSOLE_FILES,
  isOperationPath,
  JOBS_FOLDER,
  RECORD_FOLDERS,
  recordFolderOf,
  RELEASED_JOBS_FILE,
} from "../../base/tree_paths.ts";
import type { HistoryRecord, StoredRow } from "../../host/ports.ts";
import type { Expectation, Operation } from "../../streams.ts";
import { DECISIONS, DEFINITIONS } from "../state/protected_files.ts";
import { isForced, pathsNamed, transactionOf } from "./history.ts";
import type { TreeReader } from "../state/tree.ts";
import { FILE_BYTES_MAX, OPERATIONS_MAX } from "../wire/messages.ts";

/**
 * The transaction that undoes another one. It is refused if a path that it restores changes before
 * it is committed.
 */
export interface Undo {
  readonly expect: readonly Expectation[];
  readonly operations: readonly Operation[];
}

/** The data needed to plan an undo. */
export interface UndoGround {
  /** The current tree. */
  readonly tree: TreeReader;
  /** Every transaction after the one to undo, in any order; older transactions are ignored. */
  readonly later: Iterable<HistoryRecord>;
  /** Returns a transaction together with its undo record; null if it is no longer stored. */
  readonly record?: (index: number) => HistoryRecord | null;
}

/**
 * Returns how to undo a transaction, or why that is impossible. `record` must have been read
 * together with its undo record.
 */
export function undoOf(record: HistoryRecord, ground: UndoGround): Undo | Problem {
  const { tree } = ground;
  const transaction = transactionOf(record);
  if (record.problem !== "") {
    return cannot(`transaction ${txnText(record.index)} was refused and changed nothing`);
  }
  if (isForced(record)) {
    return cannot("forcibly removed members must leave the cluster and join again");
  }
  if (transaction === null || record.undo === null) {
    const why = `this node did not keep the content from before transaction ${
      txnText(record.index)
    }`;
    return problem("config.no-history", why);
  }
  const changed = new Set(record.undo.map(({ ino }) => ino));
  const then = new Map<string, StoredRow>();
  for (const { path, before } of record.undo) if (before !== null) then.set(path, before);
  const paths = [...new Set([...pathsNamed(transaction), ...then.keys()])].sort();
  const [decided] = paths.flatMap((path) => whyFinal(path) ?? []);
  if (decided !== undefined) return cannot(decided);
  const touched = touchedSince(paths, record.index, ground);
  if (touched !== null) return touched;
  const steps = paths.map((path) => {
    const now = tree.find(path);
    return { path, then: meant(path, then.get(path) ?? null, now), now };
  })
    // Skip a path that the transaction named but did not change, such as a file renamed to itself.
    .filter((step) => step.then !== null || step.now === null || changed.has(step.now.ino));
  const operations = [...takenAway(steps), ...putBack(steps)];
  const expect = steps.map(({ path, now }) => ({ path, version: now?.version ?? 0 }));
  return boundedUndo({ expect, operations });
}

/** Says why an undo never restores `path`; null if it may. */
function whyFinal(path: string): string | null {
  if (DECISIONS.includes(path)) {
    return `"${path}" belongs to the HA manager: use pentad ha or pentad node instead`;
  }
  if (isOperationPath(path)) {
    return `"${path}" records an operation: use pentad operation cancel while it is open, and ` +
      "the opposite command afterwards";
  }
  if (path.startsWith(`${JOBS_FOLDER}/`) || path === RELEASED_JOBS_FILE) {
    return `an undo of "${path}" could make a job run twice: use pentad job or pentad protect`;
  }
  if (CONSOLE_FILES.includes(path)) {
    return `an undo of "${path}" could bring back a revoked login or key: use pentad console`;
  }
  const folder = recordFolderOf(path);
  if (folder === null) return null;
  const name = path.slice(folder.length + 1) || "NAME";
  return `"${path}" records which copies are current, and an undo does not bring back their ` +
    `data: to use an old copy, run pentad ${RECORD_FOLDERS.get(folder)} use ${name} --on NODE ` +
    "--accept-loss";
}

/**
 * Bytes up to this value count as blank: the ASCII control characters and the space.
 */
const BLANK = 0x20;

interface PathStep {
  readonly path: string;
  readonly then: StoredRow | null;
  readonly now: StoredRow | null;
}

/**
 * Returns the file or directory that an undo should restore at `path`. If an HA definition file
 * used to be missing or blank, it is restored with a comment saying that nothing is defined.
 * Otherwise the HA manager would mistake it for a failed save and keep the current definitions.
 */
function meant(path: string, then: StoredRow | null, now: StoredRow | null): StoredRow | null {
  const wasBlank = then === null || then.data.every((byte) => byte <= BLANK);
  if (!wasBlank || now?.kind !== "file" || !DEFINITIONS.includes(path)) return then;
  return { ...now, data: encodeText(NOTHING_DEFINED) };
}

function cannot(why: string): Problem {
  return problem("config.cannot-undo", why);
}

/**
 * Returns a problem if a transaction after the log index `since` changed one of `paths`, or a path
 * above or below it, and that change still has an effect.
 */
function touchedSince(
  paths: readonly string[],
  since: number,
  { tree, later, record: recordAt = () => null }: UndoGround,
): Problem | null {
  /**
   * For each path: the first transaction that changed it after the one being undone, and why that
   * prevents the undo.
   */
  const changes = new Map<string, { first: number; last: number; why: string }>();
  for (const record of later) {
    if (record.index <= since) continue;
    if (record.problem !== "") continue;
    const transaction = transactionOf(record);
    if (transaction === null) {
      return cannot(
        `a later transaction (${txnText(record.index)}) was written by a newer version of ` +
          "pentad and may have changed the same files",
      );
    }
    for (const named of pathsNamed(transaction)) {
      const path = paths.find((each) =>
        each === named || named.startsWith(`${each}/`) || each.startsWith(`${named}/`)
      );
      if (path === undefined) continue;
      const { index } = record;
      const why = `transaction ${
        txnText(index)
      } by ${transaction.author} has since changed "${named}"`;
      if (path !== named) return cannot(why);
      const known = changes.get(path) ?? { first: index, last: index, why };
      known.first = Math.min(known.first, index);
      if (index > known.last) [known.last, known.why] = [index, why];
      changes.set(path, known);
    }
  }
  for (const [path, { first, why }] of changes) {
    // Allow the undo if the path again has the content that the transaction being undone left
    // there. That content is stored in the undo record of the next transaction that changed the
    // path.
    const left = recordAt(first)?.undo?.find((each) => each.path === path)?.before;
    if (left === undefined || !isSame(left, tree.find(path))) return cannot(why);
  }
  return null;
}

function isSame(a: StoredRow | null, b: StoredRow | null): boolean {
  if (a === null || b === null) return a === b;
  return a.kind === b.kind && equalBytes(a.data, b.data);
}

/**
 * Returns the operations that remove each path that did not exist before the transaction or was of
 * another kind. The contents of a directory come before the directory.
 */
function takenAway(steps: readonly PathStep[]): readonly Operation[] {
  return steps.flatMap(({ path, then, now }): Operation[] => {
    if (now === null || then?.kind === now.kind) return [];
    return [now.kind === "file" ? { op: "remove", path } : { op: "rmdir", path }];
  }).reverse();
}

/**
 * Returns the operations that restore each path that existed before the transaction, with its
 * content and time. A directory comes before its contents.
 */
function putBack(steps: readonly PathStep[]): readonly Operation[] {
  return steps.flatMap(({ path, then, now }): Operation[] => {
    if (then === null) return [];
    const made = now?.kind !== then.kind;
    const operations: Operation[] = [];
    if (made) operations.push({ op: then.kind === "file" ? "create" : "mkdir", path });
    const old = made || now === null ? new Uint8Array(0) : now.data;
    const differs = !equalBytes(old, then.data);
    if (differs && old.length > then.data.length) {
      operations.push({ op: "truncate", path, size: then.data.length });
    }
    if (differs && then.data.length > 0) {
      operations.push({ op: "write", path, offset: 0, data: then.data });
    }
    // Recreating or rewriting a path updates its modification time, so restore the old time last.
    const moved = operations.length > 0 || now?.mtime !== then.mtime;
    if (moved) operations.push({ op: "utime", path, mtime: then.mtime });
    return operations;
  });
}

function boundedUndo(undo: Undo): Undo | Problem {
  const { operations } = undo;
  if (operations.length === 0) return cannot("the transaction's changes have already been undone");
  let size = 0;
  for (const each of operations) if (each.op === "write") size += each.data.length;
  if (size > FILE_BYTES_MAX || operations.length > OPERATIONS_MAX) {
    return cannot(
      `undoing it requires ${operations.length} operations and ${size} bytes, which is too ` +
        `much for one transaction`,
    );
  }
  return undo;
}
