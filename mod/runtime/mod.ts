/**
 * Runs one node: its state machine, and the drivers that do its I/O through ports. The daemon and
 * the simulator use the same code.
 *
 * @module
 */
export { type MountOptions, NodeRuntime } from "./node_runtime.ts";
export { CALL_FRAME, LASTING, type RuntimeOptions } from "./runtime_options.ts";
export type { Tap } from "./tap.ts";
export {
  isSuspected,
  openDatabaseRecords,
  openDiskRecords,
  SOLE_OWNER_SINCE,
} from "./record_stores.ts";
