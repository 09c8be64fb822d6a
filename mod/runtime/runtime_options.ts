/** Options for a node's runtime. @module */
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { PastTest } from "../base/cluster/disk_test.ts";
import type { BootId, NodeId } from "../base/id.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import type { Problem, ProblemCode } from "../base/problem/problem.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { ConfigLimits, FileMerger } from "../config/mod.ts";
import type { HostDrivers } from "../ha/agents/agent_driver.ts";
import type { HostInspector } from "../ha/readiness/inspection.ts";
import type { NodeCore, NodeOptions } from "../node/mod.ts";
import type { Fact, Saying } from "../streams.ts";

/**
 * The first byte of a call between members, or of its answer. These frames use the stream of the HA
 * core, because a released version drops an unknown frame there, but closes the connection at an
 * unknown stream. They carry the output of services, so they are neither captured nor recorded.
 */
export const CALL_FRAME = 91;

/**
 * Problems that do not go away on their own. A node that stops because of one also stops its
 * resources, and its process may keep running so that its state can be read: an immediate restart
 * would not help.
 */
export const LASTING: readonly ProblemCode[] = [
  "node.disk-full",
  "node.disk-read-only",
  "node.disk-hung",
];

export interface RuntimeOptions extends KeyRing {
  readonly self: NodeId;
  readonly boot: BootId;
  /** Identifies the boot of this host; see `HeartbeatOptions`. */
  readonly hostBoot?: string | undefined;
  readonly spec: ClusterSpec;
  /** Paths of the shared disks on this host. */
  readonly disks: readonly string[];
  /**
   * Location of a witness that is not a shared disk; null if there is none, or if one of the disks
   * is the witness.
   */
  readonly home?: string | null;
  /**
   * Results of disk self-tests from earlier runs of this node's daemon. Their times are on the
   * node's monotonic clock, whose current value is `now`.
   */
  readonly tests?: (now: Instant) => readonly PastTest[];
  /**
   * The addresses that this node listens on, for heartbeat links and the peer channel: `HOST:PORT`.
   */
  readonly bind: { readonly links: readonly string[]; readonly peer: string };
  /** True if the node should start although this fault keeps it from listening anywhere. */
  readonly canWaitToBind?: (fault: unknown) => boolean;
  /** ID of the group that owns the files in `/etc/pve`; default 0. */
  readonly groupId?: number;
  /** Merges files that programs save through the mount; absent on most hosts. */
  readonly merger?: FileMerger | undefined;
  /**
   * Limits on the Raft log length and on snapshot chunks; by default, `CONFIG_LIMITS`.
   */
  readonly configLimits?: ConfigLimits;
  /**
   * Stores the node's keys durably; calls `done(false)` if that failed. If absent, keys are not
   * stored.
   */
  readonly storeKeys?: (keys: KeyRing, done: (ok: boolean) => void) => void;
  /** Creates the node's state machine; by default, a {@link NodeCore}. */
  readonly makeCore?: (options: NodeOptions, now: Instant) => NodeCore;
  /** Drivers that this host uses in place of those of some kinds of resources. */
  readonly hostDrivers?: HostDrivers | undefined;
  /** Returns what checks readiness for those kinds. Called once the database has opened. */
  readonly hostInspector?: () => HostInspector | undefined;
  readonly onFact?: (fact: Fact) => void;
  /**
   * Receives all frames from the HA cores of other members, including those that this node's HA
   * core ignores.
   */
  readonly onHaFrame?: (from: NodeId, bytes: Uint8Array) => void;
  /** Receives the frames that begin with {@link CALL_FRAME}, which no core sees. */
  readonly onCallFrame?: (from: NodeId, bytes: Uint8Array) => void;
  /** Called when another member becomes reachable again. */
  readonly onConnected?: (node: NodeId) => void;
  readonly onSaying?: (saying: Saying) => void;
  /** Reports an event that took the cores a millisecond or more, including its effects. */
  readonly onStep?: (what: string, ms: Millis) => void;
  /** Called when commits begin to wait for a full or read-only disk, and with null when they go on. */
  readonly onDiskFault?: (fault: Problem | null) => void;
  /** Called when the node has started. */
  readonly onReady?: () => void;
  /**
   * Called when the node has had to stop, for instance because its database failed. See also
   * {@link LASTING}.
   */
  readonly onFatal: (why: string, code: ProblemCode) => void;
}
