/** The storage core: reservations, pulse and tie-break on the shared disks. @module */
export { StorageCore } from "./core.ts";
export {
  type CopyDecision,
  CopyDecisions,
  type CopyEvent,
  type CopyQuestion,
  type CopyStep,
} from "./copies/decisions.ts";
export type { DiskChange, KnownDisk } from "./copies/copy_node.ts";
export { LEAVE_MS } from "./databases/follower.ts";
export type { Follower, Marker } from "./databases/writer.ts";
export {
  type ComparisonCounts,
  comparisonOutcome,
  describeDispute,
  mayOverwriteDifferences,
  needsComparison,
  withComparison,
} from "./copies/comparison.ts";
export { tuneActivityLog } from "./copies/activity_log.ts";
export { isAttached } from "./copies/disk_states.ts";
export { differing, type DrbdDevice, type DrbdJob, parseDevices } from "./copies/drbd_progress.ts";
export { advancePace, BUFFERS, type Pace, tuneForPace } from "./copies/pace.ts";
export {
  isAtStandstill,
  measureSpeed,
  orderCopies,
  type QueuedDisk,
  SHORT_JOB_BYTES,
  takesTurn,
} from "./copies/queue.ts";
export { type DrbdState, DrbdStates, showsPeerCurrent } from "./copies/drbd_states.ts";
export type { CopySeals } from "./copies/seals.ts";
export { ANSWERS } from "./copies/judge.ts";
export {
  type CopyScene,
  dispensable,
  mustAskOthers,
  nextStep,
  type ScheduledStep,
  timeHere,
  withReceived,
  withTaken,
} from "./copies/scheduled.ts";
export type { HostData, SnapshotLists } from "./copies/scheduled_proof.ts";
export type { DiskCall, DiskResult, StorageEffect, StorageEvent, StorageView } from "./events.ts";
export {
  type Content,
  DISK_BYTES_MIN,
  freshBlocks,
  HEAD_BYTES,
  inspect,
  TAIL_BYTES,
  WRITE_BYTES_MAX,
} from "./layout/format.ts";
export { BLOCK_BYTES } from "./layout/block.ts";
export {
  decodeLabel,
  decodePulse,
  DISK_NODE_MAX,
  DISTRESS_BLOCK,
  DISTRESS_BYTES_MAX,
  GROUP_MAX,
  LABEL_BLOCK,
  REGISTER_BLOCK,
  SLOT_BLOCK,
} from "./layout/layout.ts";
export { panelOf } from "./tie_break/witness_disks.ts";
export { testsText } from "./disk/self_test.ts";
export { classifyKeys } from "./reservation_keys.ts";
export { REOPEN_BEATS } from "./disk/enrol.ts";
export {
  DOWN,
  type Following,
  type Instance,
  type KeptConfig,
  type KeptInstance,
  type KeptServer,
  type Moment,
  UNMARKED,
} from "./databases/keeper/instance.ts";
export { InstanceKeeper } from "./databases/keeper/keeper.ts";
export { type DatabaseParts, type DatabaseQuestion, reasonOf } from "./databases/keeper/parts.ts";
export { perform } from "./databases/keeper/work.ts";
export {
  advanceMigration,
  chooseStep,
  type HandoverStep,
  hasSwitched,
  isServing,
  type MappingState,
  needsHandover,
  QUORUM_GRACE_MS,
  type VolumeView,
  whyNotActivate,
} from "./volumes/handover.ts";
export { OWNABLE_DATABASE, OWNABLE_DISK } from "./sole_owner/kinds.ts";
export {
  type MajorityRequests,
  type RecordHost,
  RecordStore,
  type RequestDone,
} from "./sole_owner/record_store.ts";
export { chooseResize, findLeadingBytes, type Resize } from "./copies/growth.ts";
