/**
 * Past transactions in readable form: pure functions over the records in the database.
 * `tree_at.ts` rebuilds the tree at an older index, `undo.ts` undoes a transaction.
 *
 * @module
 */
import type { HistoryRecord } from "../../host/ports.ts";
import type { Transaction } from "../../streams.ts";
import { transactionOfForced } from "../state/forced_entry.ts";
import { diffOf } from "../client/pending.ts";
import { decodeEntry } from "../wire/messages.ts";

/** One transaction of the history; `txn_id` is its log index. */
export interface HistoryLine {
  readonly txn_id: number;
  readonly term: number;
  readonly author: string;
  readonly reason: string;
  readonly time: number;
  readonly diff: readonly string[];
  /**
   * Null if the transaction was applied; otherwise the problem code that it was refused with.
   */
  readonly problem: string | null;
}

/**
 * Returns the transaction stored in a history record; null if a newer version of pentad wrote it in
 * a form that this version cannot read.
 */
export function transactionOf({ body }: HistoryRecord): Transaction | null {
  const entry = decodeEntry(body);
  if (entry?.kind === "forced") return transactionOfForced(entry, null);
  return entry?.kind === "transaction" ? entry.transaction : null;
}

/**
 * True for the log entry by which an administrator made one node continue alone (`force-single`).
 */
export function isForced({ body }: HistoryRecord): boolean {
  return decodeEntry(body)?.kind === "forced";
}

/**
 * Converts a stored transaction to a line of `config history` output; null if it cannot be read.
 */
export function historyLine(record: HistoryRecord): HistoryLine | null {
  const transaction = transactionOf(record);
  if (transaction === null) return null;
  const { author, reason, time } = transaction;
  const { index: txn_id, term, problem } = record;
  const diff = diffOf(transaction);
  return { txn_id, term, author, reason, time, diff, problem: problem === "" ? null : problem };
}

/**
 * Returns every path that a transaction's operations name; for a rename, both source and target.
 */
export function pathsNamed({ operations }: Transaction): ReadonlySet<string> {
  const paths = new Set<string>();
  for (const operation of operations) {
    paths.add(operation.path);
    if (operation.op === "rename") paths.add(operation.to);
  }
  return paths;
}
