/**
 * Connects the records of disks and databases to a running node. The daemon and the simulator both
 * open them here, so that they agree on when a node is the sole owner.
 *
 * @module
 */
import { predates } from "../base/build/build.ts";
import { nameOf } from "../base/cluster/cluster.ts";
import { databaseResource, type ReplicatedDatabase } from "../base/cluster/replicated_database.ts";
import type { ReplicatedDisk } from "../base/cluster/replicated_disk.ts";
import { suspicionMs, timingOf } from "../base/timing.ts";
import {
  type DrbdStates,
  type MajorityRequests,
  OWNABLE_DATABASE,
  OWNABLE_DISK,
  type RecordHost,
  RecordStore,
} from "../storage/mod.ts";
import type { NodeRuntime } from "./node_runtime.ts";

/** The first version that respects the sole owner in a record. */
export const SOLE_OWNER_SINCE = "0.4.0";

/** Opens the records of disks. A guest's volume is no resource, so DRBD says who writes. */
export function openDiskRecords(
  runtime: NodeRuntime,
  requests: MajorityRequests,
  states: DrbdStates,
): RecordStore<ReplicatedDisk> {
  const isWriter = (name: string) => states.of(name)?.isPrimary === true;
  return new RecordStore(OWNABLE_DISK, describeRecordHost(runtime, isWriter), requests);
}

/** Opens the records of databases. A node counts as the writer while it restarts its server, too. */
export function openDatabaseRecords(
  runtime: NodeRuntime,
  requests: MajorityRequests,
): RecordStore<ReplicatedDatabase> {
  const isWriter = (name: string) => runtime.node.ha.isPlacedHere(databaseResource(name));
  return new RecordStore(OWNABLE_DATABASE, describeRecordHost(runtime, isWriter), requests);
}

/** True if the named node has missed two heartbeats. */
export function isSuspected(runtime: NodeRuntime, name: string): boolean {
  const { spec, node } = runtime;
  const peer = node.heartbeat.view().peers.find((each) => nameOf(spec, each.node) === name);
  return peer !== undefined &&
    runtime.now() - peer.lastHeard >= suspicionMs(timingOf(spec.profile));
}

/** Returns what a store needs to know about this node. */
export function describeRecordHost(
  runtime: NodeRuntime,
  isWriter: RecordHost["isWriter"],
): RecordHost {
  return {
    isWriter,
    onWritesWaiting: (path, areWritesWaiting) =>
      runtime.request({ request: "storage.await-record", path, areWritesWaiting }),
    notes: runtime.notes,
    get incarnation() {
      return runtime.boot;
    },
    get self() {
      return nameOf(runtime.spec, runtime.self);
    },
    get tree() {
      return runtime.node.config;
    },
    get isQuorate() {
      return runtime.node.config.view().quorate;
    },
    get excludesTakeover() {
      return runtime.node.ha.isSoleOwner;
    },
    get isRespected() {
      const { peers } = runtime.node.heartbeat.view();
      if (peers.some(({ build }) => predates(build?.version, SOLE_OWNER_SINCE))) return false;
      return peers.some(({ build }) => build === null) ? null : true;
    },
  };
}
