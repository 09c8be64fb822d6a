/**
 * Answers queries about the configuration history using only a database file, which can belong to a
 * running node, a stopped node or a backup. For a running node this happens in a Worker, because
 * some queries are slow. Errors are thrown as ProblemErrors.
 *
 * @module
 */
import type {
  HistoryBounds,
  HistoryEntry,
  HistoryList,
  HistoryPageRequest,
  OperationLine,
  TransactionDetail,
  TreeDiff,
} from "../../api/node/running_node.ts";
import { isAtOrBelow } from "../../api/tree_path.ts";
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { nodeId, txnText } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  changesOf,
  decodeEntry,
  diffBetween,
  differencesOf,
  fileDiffs,
  historyLine,
  pathsNamed,
  type Point,
  type SpecEntry,
  transactionOf,
  treeAt,
} from "../../config/mod.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import { NOTIFICATIONS_FILE } from "../../operations/files/notification_targets.ts";
import { FENCE_FILE } from "../../ha/mod.ts";
import { WITNESS_FILE } from "../../base/cluster/witness_home.ts";
import {
  BACKUP_SECRETS_FOLDER,
  CONSOLE_FILES,
  JOBS_FOLDER,
  PENDING_FILE,
} from "../../base/tree_paths.ts";
import { KEY_FILE } from "../../join/mod.ts";
import { FORMER_FILE } from "../backup/former_members.ts";
import type { HistoryRecord, StoredRow } from "../../host/ports.ts";
import type { Operation } from "../../streams.ts";

/** Query parameters that select all history records, newest first. */
export const NEWEST_FIRST = {
  ...{ below: Number.MAX_SAFE_INTEGER, from: 0, limit: -1, undo: false },
} as const;

/** Returns the cluster spec that is in force in a database; null if none was ever applied. */
export function specIn(view: DatabaseView): SpecEntry | null {
  const bodies = view.entries().filter(({ index }) => index <= view.meta.applied)
    .map(({ body }) => body);
  const { spec } = view.meta;
  for (const body of [...bodies.reverse(), ...(spec === null ? [] : [spec])]) {
    const entry = decodeEntry(body);
    if (entry?.kind === "spec") return entry;
    if (entry?.kind === "forced") {
      const { spec, highest } = entry;
      return { kind: "spec", spec, highest };
    }
  }
  return null;
}

/**
 * True for files that are left out of exports and of all answers about the history. During a key
 * renewal, the key file holds the next cluster key encrypted with the previous one, so anyone who
 * has an old key and later finds that text would obtain the current key. The fence device file
 * holds passwords that power off hosts, the witness file holds the witness's key, and the file that
 * lists former clusters holds their keys. The notification file holds mail server passwords, and
 * a cluster file that is being applied holds passwords of every kind. The console's files hold its
 * private key and the hashes of passwords, and those of the services' backups open their repositories.
 */
export function isWithheld(path: string): boolean {
  return [KEY_FILE, FENCE_FILE, WITNESS_FILE, FORMER_FILE, NOTIFICATIONS_FILE, PENDING_FILE]
    .includes(path) ||
    CONSOLE_FILES.includes(path) ||
    path.startsWith(`${BACKUP_SECRETS_FOLDER}/`);
}

/** Returns one page of the history, newest transactions first. */
export function historyList(
  view: DatabaseView,
  { limit, path, after }: HistoryPageRequest,
  limits: HistoryBounds,
): HistoryList {
  const entries: HistoryEntry[] = [];
  let next: number | null = null;
  const ask = { ...NEWEST_FIRST, below: after ?? NEWEST_FIRST.below };
  for (const read of view.recordsOrDamage(ask)) {
    const line = "body" in read ? entryOf(read, path) : damagedEntry(read.index, read.why);
    if (line === null) continue;
    if (entries.length === limit) {
      next = entries.at(-1)?.txn_id ?? null;
      break;
    }
    entries.push(line);
  }
  return { entries, next, oldest: view.oldest, since: view.meta.since, limits };
}

/** Returns the history entry for a damaged transaction, which may have concerned any path. */
export function damagedEntry(index: number, why: string): HistoryEntry {
  const nothing = { term: 0, author: "", reason: "", time: 0, diff: [], problem: null };
  return { txn_id: index, ...nothing, damaged: why };
}

/**
 * Converts a database record to a history entry; null if the record is unreadable, or affects
 * nothing at or below `path`.
 */
export function entryOf(
  record: HistoryRecord,
  path: string | null,
): HistoryList["entries"][number] | null {
  const transaction = transactionOf(record);
  if (transaction === null) return null;
  const paths = [...pathsNamed(transaction)];
  // A job that runs every minute would bury all other changes.
  const isJobRun = paths.length > 0 && paths.every((each) => isAtOrBelow(each, JOBS_FOLDER));
  if (isJobRun && !isAtOrBelow(path ?? "", JOBS_FOLDER)) return null;
  const touches = path === null || paths.some((each) => isAtOrBelow(each, path));
  return touches ? historyLine(record) : null;
}

/** Returns one transaction with all its details. */
export function transactionDetail(
  view: DatabaseView,
  txn: number,
  spec: ClusterSpec | null,
): TransactionDetail {
  const record = mustHave(view, txn);
  const entry = decodeEntry(record.body);
  const line = historyLine(record);
  const transaction = transactionOf(record);
  const readable = entry?.kind === "transaction" || entry?.kind === "forced";
  if (line === null || transaction === null || !readable) {
    throw new ProblemError(
      "config.no-history",
      `transaction ${txnText(txn)} has a format that this version of pentad does not know`,
    );
  }
  const changes = changesOf(record);
  return {
    ...line,
    node: nameOf(spec, nodeId(entry.writer)),
    request: record.request,
    why: record.problem === "" ? null : record.why,
    operations: transaction.operations.map(operationLine),
    kept: changes !== null,
    ...fileDiffs(differencesOf(changes ?? []).filter(({ path }) => !isWithheld(path))),
  };
}

/** Returns the differences between the trees at two points in the history. */
export function treeDiff(
  view: DatabaseView,
  { from, to, path }: { readonly from: Point; readonly to: Point; readonly path: string | null },
): TreeDiff {
  const [a, b] = [indexOf(view, from), indexOf(view, to)];
  const rows = view.rows();
  const all = diffBetween(rowsAt(view, a, rows), rowsAt(view, b, rows));
  const asked = all.filter((each) =>
    !isWithheld(each.path) && (path === null || isAtOrBelow(each.path, path))
  );
  return { from: a, to: b, ...fileDiffs(asked) };
}

/** Returns the log index that corresponds to a point in the history. */
export function indexOf(view: DatabaseView, point: Point): number {
  const { applied, since } = view.meta;
  if (point.at === "now") return applied;
  if (point.at === "txn") {
    if (point.index <= applied) return point.index;
    throw new ProblemError(
      "config.no-transaction",
      `transaction ${point.index} does not exist yet; the newest is ${applied}`,
    );
  }
  for (const record of view.records(NEWEST_FIRST)) {
    const time = transactionOf(record)?.time;
    if (time !== undefined && time <= point.seconds) return record.index;
  }
  if (since === 0) return 0;
  const at = new Date(point.seconds * 1000).toISOString();
  throw new ProblemError("config.no-history", `the history on this node does not go back to ${at}`);
}

/** Returns the tree as it was after log entry `index`; `rows` is the current tree. */
export function rowsAt(
  view: DatabaseView,
  index: number,
  rows: readonly StoredRow[] = view.rows(),
): readonly StoredRow[] {
  const { applied, since } = view.meta;
  const records = view.records({ ...NEWEST_FIRST, from: index, undo: true });
  const tree = treeAt({ rows, applied, records, since }, index);
  if ("code" in tree) throw new ProblemError(tree.code, tree.why);
  return tree;
}

/**
 * Returns a transaction from the history. If it is not there, throws an error that explains why.
 */
export function mustHave(view: DatabaseView, txn: number): HistoryRecord {
  const record = view.record(txn);
  if (record !== null) return record;
  const { applied, since } = view.meta;
  if (txn > applied) {
    throw new ProblemError(
      "config.no-transaction",
      `transaction ${txnText(txn)} does not exist yet; the newest is ${txnText(applied)}`,
    );
  }
  if (txn <= since) {
    const why = `this node no longer has transaction ${txnText(txn)}; its history starts after ` +
      txnText(since);
    throw new ProblemError("config.no-history", why);
  }
  const why = `log entry ${txn} is not a transaction, but an internal entry`;
  throw new ProblemError("config.no-transaction", why);
}

function operationLine(operation: Operation): OperationLine {
  const { op, path } = operation;
  return {
    op,
    path,
    to: op === "rename" ? operation.to : null,
    offset: op === "write" ? operation.offset : null,
    size: op === "write" ? operation.data.length : op === "truncate" ? operation.size : null,
    mtime: op === "utime" ? operation.mtime : null,
  };
}
