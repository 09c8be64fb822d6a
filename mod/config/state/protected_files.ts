/**
 * HA files that get special protection. Undoing a transaction never restores the files that hold
 * the manager's decisions. If a user fails to save the resource or rule definitions, the manager
 * keeps the previous ones.
 *
 * The manager's decisions are based on what it knew at the time. If an old version of them were
 * restored, nodes would act on it as if it were still true: the resources of a dead node would be
 * started a second time, although another node has taken them over; and a command that was carried
 * out once would be carried out again, against a node that may be alive by now.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import { isOperationPath, isRecordPath } from "../../base/tree_paths.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Operation } from "../../streams.ts";
import type { RowsView } from "./rows.ts";

/**
 * Path of the file that holds all of the manager's decisions. It also marks the nodes that may run
 * resources without a lease (`unguarded`). If it is removed, the manager makes all decisions again.
 */
export const STATUS_FILE = TREE_FILES.managerStatus.path;
/**
 * While this file exists, nodes may run resources without a lease: all nodes or, if the file
 * contains `arming`, only those marked `unguarded` in `ha/manager_status`.
 */
export const DISARM_FILE = TREE_FILES.disarmed.path;

/** True if, according to the given tree, all nodes may run resources without a lease. */
export function isDisarmed(tree: Pick<RowsView, "find">): boolean {
  const file = tree.find(DISARM_FILE);
  return file !== null && decodeText(file.data)?.trim() !== "arming";
}

/**
 * The HA manager's lock: an empty directory. The manager takes and releases it with transactions
 * that are conditional on the directory's version. If anything other than an empty directory were
 * at this path, no node could take the lock.
 */
export const MANAGER_LOCK = TREE_FILES.managerLock.path;

/** The files that hold the manager's decisions. */
export const DECISIONS: readonly string[] = [
  STATUS_FILE,
  "ha/crm_commands",
  DISARM_FILE,
  "ha/out_nodes",
  MANAGER_LOCK,
];

/**
 * Definitions that users write. If one of these files is missing or blank, the manager assumes that
 * a save failed, and keeps the previous definitions. A file that is meant to define nothing must
 * contain a comment.
 */
export const DEFINITIONS: readonly string[] = ["ha/resources.cfg", "ha/rules.cfg", "ha/checks.cfg"];

/**
 * True for a file that programs may read and remove through the mount, but not write. Records of
 * copies are written through the API, which checks their content.
 */
export function isDecided(path: string): boolean {
  return path === STATUS_FILE || isRecordPath(path) || isOperationPath(path);
}

/** True for the manager's lock and for everything in it: users may only remove these. */
export function isManagerLock(path: string): boolean {
  return path === MANAGER_LOCK || path.startsWith(`${MANAGER_LOCK}/`);
}

/**
 * If a user's operation would write to a file that holds the manager's decisions, or to the
 * manager's lock, returns that path; otherwise null.
 */
export function decidedBy(operation: Operation): string | null {
  if (operation.op === "remove" || operation.op === "rmdir") return null;
  const path = operation.op === "rename" ? operation.to : operation.path;
  return path === STATUS_FILE || isManagerLock(path) ? path : null;
}
