/** Plans how to undo a transaction, based on a database file. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import {
  diffBetween,
  type FileDiffs,
  fileDiffs,
  Tree,
  type Undo,
  undoOf,
} from "../../config/mod.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import { requestId } from "../../base/id.ts";
import { isWithheld, mustHave, NEWEST_FIRST } from "./archive.ts";

/**
 * The result of planning an undo: either the transaction to propose, or the log index at which the
 * same request has already been applied.
 */
export type UndoPlan =
  | { readonly plan: "propose"; readonly undo: Undo; readonly diffs: FileDiffs }
  | { readonly plan: "done"; readonly index: number; readonly diffs: FileDiffs };

/**
 * Plans how to undo a transaction in the configuration tree that a database file holds. The plan
 * expects the current versions of the files, so it is valid only until one of them changes.
 */
export function planUndo(view: DatabaseView, txn: number, request: string): UndoPlan {
  const record = mustHave(view, txn);
  const after = { ...NEWEST_FIRST, from: txn };
  for (const later of view.records(after)) {
    if (later.request === request && later.problem === "") {
      return { plan: "done", index: later.index, diffs: { files: [], omitted: 0 } };
    }
  }
  const rows = view.rows();
  const tree = new Tree(rows);
  const undo = undoOf(record, {
    ...{ tree, later: view.records(after) },
    record: (index) => view.record(index),
  });
  if ("code" in undo) throw new ProblemError(undo.code, undo.why);
  const { applied } = view.meta;
  const transaction = {
    ...undo,
    ...{ request: requestId(request), base: applied, author: "", reason: "", time: 0 },
  };
  const done = tree.apply(transaction, { index: applied + 1, writer: 1 });
  if ("code" in done) throw new ProblemError(done.code, done.why);
  const shown = diffBetween(rows, tree.rows()).filter(({ path }) => !isWithheld(path));
  return { plan: "propose", undo, diffs: fileDiffs(shown) };
}
