/**
 * Reads the history of a resource from the database of a running or stopped node, or from a backup.
 *
 * @module
 */
import { COMMANDS_FILE, isOperationPath } from "../../base/tree_paths.ts";
import type { ResourceLog, ResourceLogRequest } from "../../api/node/running_node.ts";
import { type ClusterSpec, nameOf } from "../../base/cluster/cluster.ts";
import { changesOf, type PathChange, pathsNamed, transactionOf } from "../../config/mod.ts";
import { RESOURCES_FILE } from "../../ha/files/resources.ts";
import {
  type FileChange,
  STATUS_FILE,
  storyOf,
  StoryReader,
  type StoryStep,
  type WrittenStep,
} from "../../ha/mod.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import type { HistoryRecord } from "../../host/ports.ts";
import { readOperation, titleOf } from "../../operations/journal.ts";
import { NEWEST_FIRST } from "./archive.ts";

/** Maximum number of HA transactions that one answer is based on. */
const STEPS_MAX = 5000;
/**
 * Maximum total size, in bytes, of the HA status files that are read to build one resource's
 * history.
 */
const BYTES_MAX = 256 * 1024 * 1024;
const FILES: readonly string[] = [STATUS_FILE, COMMANDS_FILE, RESOURCES_FILE];

/** Returns the newest part of a resource's history, oldest line first. */
export function resourceLog(
  view: DatabaseView,
  { id, limit }: ResourceLogRequest,
  spec: ClusterSpec | null,
): ResourceLog {
  const reader = new StoryReader(id);
  const steps: StoryStep[] = [];
  let [told, bytes, more] = [0, 0, false];
  for (const record of view.records({ ...NEWEST_FIRST, undo: true })) {
    const written = stepOf(record, id);
    if (written === null) continue;
    more = told >= limit || steps.length >= STEPS_MAX || bytes >= BYTES_MAX;
    if (more) break;
    const step = reader.read(written);
    if (step.own) told++;
    bytes += written.status?.after?.length ?? 0;
    steps.push(step);
  }
  const lines = storyOf(id, steps.reverse(), (node) => nameOf(spec, node));
  return { id, lines, more, since: view.meta.since };
}

/**
 * Returns what a transaction changed in the HA files; null if it changed nothing there, or if the
 * change is no longer stored.
 */
function stepOf(record: HistoryRecord, id: string): WrittenStep | null {
  const transaction = transactionOf(record);
  if (transaction === null || record.problem !== "") return null;
  const paths = pathsNamed(transaction);
  const hasFile = FILES.some((path) => paths.has(path));
  const changes = hasFile || [...paths].some(isOperationPath) ? changesOf(record) : null;
  if (changes === null) return null;
  const operations = changes.flatMap((change) => describeOperation(change, id) ?? []);
  if (!hasFile && operations.length === 0) return null;
  const of = (path: string): FileChange | null => {
    const change = changes.find((each) => each.path === path);
    return change === undefined
      ? null
      : { before: dataOf(change.before), after: dataOf(change.after) };
  };
  return {
    ...{ txn_id: record.index, time: transaction.time },
    ...{ author: transaction.author, reason: transaction.reason },
    ...{ status: of(STATUS_FILE), commands: of(COMMANDS_FILE), resources: of(RESOURCES_FILE) },
    operations,
  };
}

/** Names the operation on a resource that a change begins or gives up; null for other changes. */
function describeOperation({ path, before, after }: PathChange, id: string): string | null {
  if (!isOperationPath(path)) return null;
  const name = path.slice(path.lastIndexOf("/") + 1);
  const [old, now] = [before, after].map((row) => readOperation({ read: () => dataOf(row) }, name));
  if (!now || old?.status === now.status) return null;
  // An operation on a group names the members only in its state, as does one that has dependents.
  const named = JSON.stringify([now.subject, (old ?? now).state]);
  if (!named.includes(JSON.stringify(id))) return null;
  if (!old) return titleOf(now);
  return now.status === "failed" || now.status === "undone"
    ? `${titleOf(now)}: ${now.status}`
    : null;
}

function dataOf(row: PathChange["before"]): Uint8Array | null {
  return row?.kind === "file" ? row.data : null;
}
