/**
 * One node as a state machine without I/O, made up of the five cores (heartbeat, config, storage,
 * HA, join).
 *
 * @module
 */
export { NodeCore, type NodeEffect, type NodeEvent, type NodeOptions } from "./core.ts";
export type {
  BackupStatus,
  EventLine,
  MountStatus,
  Overview,
  StatusDocument,
  StatusFailure,
} from "./view.ts";
export { Board } from "./latest_facts.ts";
export { overviewOf } from "./status.ts";
export { endedBy, resourceOf, resourcesOf, resourcesStamp } from "./resource_status.ts";
export { type TakeoverTime, takeoverTimes } from "./takeover_times.ts";
