/** The HA core's inputs (events) and outputs (effects, which request I/O). @module */
import type { WatchdogProof } from "../base/platform/watchdog_proof.ts";
import type { BootId, NodeId, ResourceId } from "../base/id.ts";
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { Wall } from "../base/wall.ts";
import type { CommonEffect, CommonEvent } from "../streams.ts";
import type {
  FailureScope,
  FenceCall,
  HostSample,
  OperationResult,
  PauseRecord,
  ProbeCall,
  ProbeOutcome,
  ProcessHealth,
  ReachTarget,
  Stage,
} from "../host/ports.ts";
import type { Action } from "./agents/action.ts";
import type { MonitorSpec, StartSpec } from "./agents/agent_driver.ts";
import type {
  Arrival,
  MigrationGround,
  MigrationTarget,
  TransferOrder,
} from "./agents/migration.ts";
import type { GateState } from "./gate/gate_driver.ts";
import type { PauseEffect, PauseEvent } from "./pause/pause_driver.ts";
import type { Finding, Subject } from "./readiness/inspection.ts";

export type HaEvent =
  | CommonEvent
  | PauseEvent
  /** A decrypted frame from another node's HA core, received over the peer channel. */
  | { readonly kind: "frame"; readonly from: NodeId; readonly bytes: Uint8Array }
  | ({ readonly kind: "sampled" } & HostSample)
  /**
   * An action on a resource has finished. If it failed, `scope` indicates on which nodes, if any, a
   * retry could succeed.
   */
  | {
    readonly kind: "done";
    readonly tag: number;
    readonly failure: string | null;
    readonly scope?: FailureScope;
    /**
     * Where a new virtual machine listens for an incoming live migration; set only in the result of
     * a `receive` effect, which creates that virtual machine.
     */
    readonly arrival?: Arrival;
  }
  | { readonly kind: "monitored"; readonly tag: number; readonly health: ProcessHealth }
  | {
    readonly kind: "listed";
    readonly running: readonly ResourceId[];
    /**
     * For each running resource, the checksum of the definition that it was started with
     * (`startSum`), if known.
     */
    readonly sums?: ReadonlyMap<ResourceId, string>;
    /** For how long each of them has been running; absent if the host cannot tell. */
    readonly ages?: ReadonlyMap<ResourceId, Millis>;
    /** What earlier daemons have recorded; absent if there is nothing. */
    readonly stages?: ReadonlyMap<ResourceId, Stage>;
    /** True on a Proxmox VE host, whose guests cannot move; see `ownership/pinned.ts`. */
    readonly pinsGuests?: true;
    /** True if this host's driver moves the definitions of guests; see `ownership/DESIGN.md`. */
    readonly transfersGuests?: true;
    /** Set if this host keeps a standing record; `inherited` if an earlier daemon's lists guests. */
    readonly standing?: "empty" | "inherited";
    /** What the keeper has paused for an earlier daemon, or plans to. */
    readonly pause?: PauseRecord;
    /** When the keeper stops what an earlier daemon has left running; absent if never, or unknown. */
    readonly leaseEnd?: Instant;
  }
  | { readonly kind: "guests-recorded"; readonly tag: number; readonly failure: string | null }
  /** A resource's main process has exited unexpectedly. */
  | { readonly kind: "exited"; readonly id: ResourceId; readonly how: string }
  /** A resource without a process, such as an address, has been removed from the host. */
  | { readonly kind: "lost"; readonly id: ResourceId; readonly why: string }
  /** A driver says what a long start or stop is busy with. */
  | { readonly kind: "start-progress"; readonly id: ResourceId; readonly text: string }
  /** A stop has killed a resource, or a part of it, at a time limit. */
  | { readonly kind: "forced-stop"; readonly id: ResourceId; readonly why: string }
  /** The addresses on this host that expire with the lease have changed. */
  | { readonly kind: "expiring"; readonly ids: readonly ResourceId[] }
  /** What is known about the network gates on this host has changed. */
  | { readonly kind: "gates"; readonly gates: readonly GateState[] }
  /** A resource may have ended; only its monitor can tell. */
  | { readonly kind: "suspected"; readonly id: ResourceId }
  /**
   * The attempt to open the watchdog has finished. If there is no watchdog, `identity` is null and
   * `why` gives the reason, if known.
   */
  | {
    readonly kind: "watchdog";
    readonly identity: string | null;
    readonly why?: string;
    readonly proof?: WatchdogProof;
  }
  /** The probe of a health check has ended. */
  | { readonly kind: "probed"; readonly tag: number; readonly outcome: ProbeOutcome }
  /** A network interface may have changed; sent only after `watch-checked-links`. */
  | { readonly kind: "links-changed" }
  /** What this host lacks has changed. `findings` is complete; `version` is that of `inspect`. */
  | {
    readonly kind: "inspected";
    readonly version: number;
    readonly findings: readonly (readonly [ResourceId, Finding])[];
    /** Present if the host carries out `reach`. */
    readonly canReach?: true;
  }
  | { readonly kind: "reached"; readonly tag: number; readonly isReached: boolean }
  /** A fence agent has exited. */
  | { readonly kind: "fence-device"; readonly tag: number; readonly result: OperationResult };

export type HaEffect =
  | CommonEffect
  | PauseEffect
  | { readonly kind: "frame"; readonly to: NodeId; readonly bytes: Uint8Array }
  | { readonly kind: "sample" }
  /** Prepares for a start that may follow, until `unprepare`. Neither has a result. */
  | { readonly kind: "prepare"; readonly spec: StartSpec }
  | { readonly kind: "unprepare"; readonly id: ResourceId }
  /** Prepares a running resource for its stop. It always succeeds. */
  | { readonly kind: "prepare-stop"; readonly tag: number; readonly id: ResourceId }
  | { readonly kind: "start"; readonly tag: number; readonly spec: StartSpec }
  | {
    readonly kind: "reload";
    readonly tag: number;
    readonly spec: StartSpec;
    /** The property `reload` of the resource's present definition. */
    readonly reload: readonly string[] | undefined;
  }
  | {
    readonly kind: "stop";
    readonly tag: number;
    readonly id: ResourceId;
    /** Time allowed for a graceful stop; if null, the default for this kind of resource applies. */
    readonly graceMs: Millis | null;
    /**
     * What the resource runs according to its current definition; absent if the resource is no
     * longer defined.
     */
    readonly defined?: Action | undefined;
    /** If set, the resource is to keep running, and the node only forgets it. */
    readonly release?: true;
    /** What to stop, for a resource that pentad did not start. */
    readonly unrecorded?: StartSpec;
  }
  /** Creates a halted virtual machine that waits for an incoming migration. */
  | {
    readonly kind: "receive";
    readonly tag: number;
    readonly spec: StartSpec;
    readonly on: MigrationGround;
  }
  /**
   * Sends the memory of a migrating virtual machine to the target node. A subsequent `done` event
   * without a failure means that the virtual machine on this node has halted permanently.
   */
  | {
    readonly kind: "hand-over";
    readonly tag: number;
    readonly id: ResourceId;
    readonly live: number;
    readonly to: MigrationTarget;
  }
  /** Has the driver take a guest and its definition to another node. */
  | {
    readonly kind: "transfer";
    readonly tag: number;
    readonly spec: StartSpec;
    readonly order: TransferOrder;
  }
  /**
   * Cancels an outgoing migration (the `hand-over` or `transfer` effect). The migration still
   * reports its outcome in a `done` event.
   */
  | { readonly kind: "call-off"; readonly id: ResourceId }
  /** Resumes a virtual machine that this node has received by live migration. */
  | { readonly kind: "resume"; readonly tag: number; readonly spec: StartSpec }
  | { readonly kind: "monitor"; readonly tag: number; readonly spec: MonitorSpec }
  /**
   * Probes for a resource that was started on this node outside of pentad; the resulting `done`
   * event reports success if it is running.
   */
  | { readonly kind: "look"; readonly tag: number; readonly spec: StartSpec }
  | { readonly kind: "list" }
  /** Makes the standing record list these guests. The result is a `guests-recorded` event. */
  | {
    readonly kind: "record-guests";
    readonly tag: number;
    readonly boot: BootId;
    readonly guests: readonly ResourceId[];
  }
  /** Changes the resources whose needs are checked; `version` is that of `ha/resources.cfg`. */
  | {
    readonly kind: "inspect";
    readonly node: string;
    readonly version: number;
    readonly changed: readonly Subject[];
    readonly removed: readonly ResourceId[];
  }
  /** Tests whether an address on another node answers. */
  | { readonly kind: "reach"; readonly tag: number; readonly target: ReachTarget }
  /** Checks those needs again. */
  | { readonly kind: "reinspect"; readonly scope: "all" | "unready" }
  | { readonly kind: "record-stage"; readonly id: ResourceId; readonly stage: Stage | null }
  /** Runs a resource's hook. The result arrives as a `done` event with the same `tag`. */
  | {
    readonly kind: "hook";
    readonly tag: number;
    readonly id: ResourceId;
    readonly command: readonly string[];
    readonly environment: Readonly<Record<string, string>>;
    readonly timeoutMs: Millis;
  }
  /**
   * Kills all resources on this node with SIGKILL. The result arrives as a `done` event with the
   * same `tag`.
   */
  | { readonly kind: "kill-all"; readonly tag: number }
  /**
   * Tells the keeper process to kill all resources at `until`, unless it is given a later time
   * before then. The kernel then removes the addresses too, unless `keepsAddresses` is set, and
   * closes the network gates, unless `liftsGates` is.
   */
  | {
    readonly kind: "guard-until";
    readonly until: Instant;
    readonly keepsAddresses?: true;
    readonly liftsGates?: true;
  }
  /** Writes or removes the boot note of a sole owner, before any later effect. */
  | { readonly kind: "note-sole-owner"; readonly hasRight: boolean }
  /** Does the same for the note about the lease's tenure; null removes it. */
  | { readonly kind: "note-tenure"; readonly text: string | null }
  | { readonly kind: "watchdog-open"; readonly timeoutMs: Millis }
  /** Finds out whether there is a watchdog, and leaves it stopped. */
  | { readonly kind: "watchdog-probe"; readonly timeoutMs: Millis }
  | { readonly kind: "watchdog-pet"; readonly timeoutMs?: Millis }
  | { readonly kind: "watchdog-prolong"; readonly timeoutMs: Millis }
  | { readonly kind: "watchdog-disarm" }
  /** Disarms a watchdog that an earlier daemon has left running. */
  | { readonly kind: "watchdog-release"; readonly timeoutMs: Millis }
  /** Makes a health check's probe. The result arrives as a `probed` event with the same `tag`. */
  | { readonly kind: "probe"; readonly tag: number; readonly call: ProbeCall }
  | { readonly kind: "watch-checked-links"; readonly isOn: boolean }
  /** Runs a fence agent. The result arrives as a `fence-device` event with the same `tag`. */
  | { readonly kind: "fence-device"; readonly tag: number; readonly call: FenceCall };

/** Options for creating the HA core. */
export interface HaOptions {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly spec: ClusterSpec;
  /** Supplies the timestamps of transactions, for display only. */
  readonly wall: Wall;
  /** True if this node's settings name a shared disk. */
  readonly hasSharedDisks?: boolean;
  /** True if an earlier daemon has left the boot note of a sole owner. */
  readonly wasSoleOwner?: boolean;
  /** The boot note that an earlier daemon has left about its lease. */
  readonly tenureNote?: string | null;
}
