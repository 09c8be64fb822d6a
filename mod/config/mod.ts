/** The replicated configuration of the cluster. @module */
export { ConfigCore } from "./core.ts";
export type { ConfigEffect, ConfigEvent } from "./events.ts";
export { historyLine, pathsNamed, transactionOf } from "./history/history.ts";
export { type Answerer, greet } from "./transport/greeting.ts";
export { dialJoin } from "./transport/join_dial.ts";
export { CONFIG_LIMITS, type ConfigLimits } from "./raft/compaction.ts";
export { changesOf, differencesOf, type PathChange } from "./history/changes.ts";
export { type FileDiff, type FileDiffs, fileDiffs } from "./history/file_diff.ts";
export type { FileMerger, MergeRequest, MergeResult } from "./fuse/merge.ts";
export { modeOf } from "./fuse/permissions.ts";
export type { LogEntry } from "./fuse/virtual/cluster_log.ts";
export type { Members } from "./fuse/virtual/members.ts";
export type { Point } from "./history/point.ts";
export { unifiedHunks } from "./history/line_diff.ts";
export { diffBetween, rowsByPath, treeAt } from "./history/tree_at.ts";
export { pathFault } from "./state/path.ts";
export { judgeLoss } from "./raft/recovery.ts";
export { vmidOf } from "./state/vmid_index.ts";
export { INODES_MAX, Tree, TREE_BYTES_MAX } from "./state/tree.ts";
export { decidedBy } from "./state/protected_files.ts";
export { type Undo, undoOf } from "./history/undo.ts";
export {
  decodeEntry,
  encodeEntry,
  FILE_BYTES_MAX,
  type SpecEntry,
  TRANSACTION_FIELDS,
} from "./wire/messages.ts";
