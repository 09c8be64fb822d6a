/**
 * Reads the history page by page, so that the cost depends on what is requested and not on the
 * length of the history.
 *
 * @module
 */
import type {
  ChangeEvent,
  ChangePage,
  HistoryBounds,
  HistoryEntry,
  HistoryList,
  HistoryPageRequest,
  PathEvent,
} from "../../api/node/running_node.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { changesOf, type PathChange, pathsNamed, transactionOf } from "../../config/mod.ts";
import type { HistoryPage, HistoryRecord, HistoryRequest } from "../../host/ports.ts";
import { damagedEntry, entryOf } from "./archive.ts";

/** The method of the runtime that reads one page of the history. */
export type HistorySource = (
  ask: HistoryRequest,
  done: (page: HistoryPage | { readonly failure: string }) => void,
) => void;

/** Maximum number of transactions in one page of changes. */
const CHANGES_MAX = 128;

/**
 * Returns up to `limit` transactions, newest first; with `path`, only those that concern it or
 * anything below it.
 */
export async function readHistory(
  source: HistorySource,
  { limit, path, after }: HistoryPageRequest,
  limits: HistoryBounds,
): Promise<HistoryList> {
  const entries: HistoryEntry[] = [];
  let below = after ?? Number.MAX_SAFE_INTEGER;
  // Most records may be left out, such as the runs of jobs, so the pages grow.
  for (let wanted = limit + 1;; wanted = Math.max(wanted, Math.min(2 * wanted, CHANGES_MAX))) {
    const page = await nextPage(source, { below, from: 0, limit: wanted, undo: false });
    const { oldest, since } = page;
    for (const record of linesOf(page)) {
      below = "index" in record ? record.index : record.txn_id;
      const line = "index" in record ? entryOf(record, path) : record;
      if (line === null) continue;
      if (entries.length === limit) {
        const next = entries.at(-1)?.txn_id ?? null;
        return { entries, next, oldest, since, limits };
      }
      entries.push(line);
    }
    if (!page.more) return { entries, next: null, oldest, since, limits };
  }
}

/**
 * Returns the transactions applied after `index`, in log order, up to the newest one at the time of
 * the call.
 */
export async function readChanges(
  source: HistorySource,
  { index, applied }: { readonly index: number; readonly applied: number },
): Promise<ChangePage> {
  const ask = { below: Number.MAX_SAFE_INTEGER, from: index, limit: CHANGES_MAX, undo: true };
  const page = await nextPage(source, { ...ask, oldestFirst: true });
  const { records, more, since, damaged = [] } = page;
  const last = Math.max(records.at(-1)?.index ?? index, damaged.at(-1)?.index ?? index);
  return {
    events: records.flatMap((record) => changeEvent(record) ?? []),
    // On the last page, advance to the applied index: any log entries after the last history record
    // are internal entries, not transactions.
    upTo: more ? last : Math.max(last, applied),
    more,
    // Damaged transactions cannot be reported, so a watcher must reload the tree, as if they were
    // no longer stored.
    lostBefore: damaged.at(-1)?.index ?? (since > index ? since : null),
  };
}

/** Returns the records of a history page, newest first, with a placeholder for each damaged one. */
function linesOf({ records, damaged = [] }: HistoryPage): (HistoryRecord | HistoryEntry)[] {
  const lines = damaged.map(({ index, why }) => damagedEntry(index, why));
  const at = (each: HistoryRecord | HistoryEntry) => "index" in each ? each.index : each.txn_id;
  return [...records, ...lines].sort((a, b) => at(b) - at(a));
}

/** Reads one page of the history. Throws if the page is unreadable. */
export async function nextPage(source: HistorySource, ask: HistoryRequest): Promise<HistoryPage> {
  const page = await new Promise<HistoryPage | { readonly failure: string }>((resolve) =>
    source(ask, resolve)
  );
  if ("failure" in page) throw new ProblemError("config.no-history", page.failure);
  return page;
}

/**
 * Converts a history record to the event that watchers of the tree receive; null if the transaction
 * changed nothing.
 */
function changeEvent(record: HistoryRecord): ChangeEvent | null {
  const transaction = transactionOf(record);
  if (transaction === null || record.problem !== "") return null;
  const { author, reason, time, operations } = transaction;
  const known = changesOf(record)?.map(pathEvent);
  // If the changes were too large to be stored in the history, derive what happened to each path
  // from the transaction's operations. A watcher can read the new content from the tree.
  const changes = known ?? [...pathsNamed(transaction)].map((path): PathEvent => {
    const last = operations.findLast((each) =>
      each.path === path || (each.op === "rename" && each.to === path)
    );
    const gone = last?.op === "remove" || last?.op === "rmdir" ||
      (last?.op === "rename" && last.path === path);
    const kind = gone ? "gone" : last?.op === "mkdir" ? "directory" : "file";
    return { path, kind, size: null, data: null };
  });
  return { txn_id: record.index, time, author, reason, changes };
}

function pathEvent({ path, after }: PathChange): PathEvent {
  if (after === null) return { path, kind: "gone", size: null, data: null };
  if (after.kind === "directory") return { path, kind: "directory", size: null, data: null };
  return { path, kind: "file", size: after.data.length, data: after.data };
}
