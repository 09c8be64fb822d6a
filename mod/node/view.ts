/**
 * The documents that the API returns and the command line shows. Their structure is a public
 * interface: fields may be added, but never changed or removed.
 *
 * @module
 */
import type { WatchdogProof } from "../base/platform/watchdog_proof.ts";
import type { OwnProofAhead, ProofAhead } from "../base/cluster/death_outlook.ts";
import type { ProblemCode } from "../base/problem/problem.ts";
import type { DiskUsage } from "../base/requirements/inspector_calls.ts";
import type { ServiceFinding } from "../base/requirements/record.ts";
import type { Verdict } from "../ha/mod.ts";
import type { StreamName } from "../streams.ts";
import type { RestoredCopy } from "../base/recovery/copies.ts";
import type { PlainDiskStatus, SnapshotsStatus } from "../base/snapshots/status.ts";
import type { BackupOverview } from "../base/backups/status.ts";
import type { JobFinding, JobStatus } from "../base/jobs/status.ts";

/** The response to `GET /v1/status` and the output of `pentad status --json`. */
export interface StatusDocument extends BackupOverview {
  readonly schema: "pentad.status/1";
  /** Null on a host that is not a member of a cluster. */
  readonly cluster: { readonly name: string; readonly id: string; readonly profile: string } | null;
  /** The node that produced this document. */
  readonly node: { readonly name: string; readonly id: number; readonly boot: string } | null;
  /** When the status was read: RFC 3339, UTC. */
  readonly at: string;
  readonly quorate: boolean;
  readonly votes: { readonly present: number; readonly expected: number; readonly needed: number };
  /** Present if the padding of the `standard` profile is turned off. */
  readonly padding?: false | undefined;
  readonly armed: boolean;
  /**
   * The name that the active watchdog reports, for example `Software Watchdog`; `no watchdog`
   * if there is none.
   */
  readonly watchdog: string;
  /** Why there is no watchdog, if the host reports a reason. */
  readonly watchdog_why?: string | undefined;
  /** What the proof of this node's death rests on, if it has a watchdog device. */
  readonly watchdog_proof?: WatchdogProof | undefined;
  /** This node's lease. */
  readonly guard: {
    /** `suspended`: HA is disarmed, and resources here keep running without a lease. */
    readonly state: "held" | "lapsed" | "suspended";
    readonly margin_ms: number;
    /**
     * Leftover processes on this node that cannot be killed. No new lease is granted until they
     * exit.
     */
    readonly left?: string | undefined;
  };
  /** Name of the node that holds the manager lock. */
  readonly dc: string | null;
  readonly dc_epoch: number;
  /** Name of the Raft leader. */
  readonly leader: string | null;
  readonly nodes: readonly NodeStatus[];
  /** Absent if the cluster has no witness, and in older versions. */
  readonly witness?: WitnessStatus | undefined;
  /** Whether the services survive the loss of a host; absent if none should run. The API adds it. */
  readonly protection?: ProtectionSummary | undefined;
  /** What needs attention; the API adds it on request. */
  readonly advice?: readonly Advice[] | undefined;
  /** The same in a user's words, by cause, the most urgent first; the API adds it with `advice`. */
  readonly situations?: readonly Situation[] | undefined;
  /** What is worth knowing, but needs no attention; the API adds it with `situations`. */
  readonly notes?: readonly Situation[] | undefined;
  readonly streams: readonly StreamStatus[];
  readonly resources: readonly ResourceStatus[];
  /** Resource groups, sorted by name; absent if there are none. */
  readonly groups?: readonly GroupMembers[] | undefined;
  /** Notification targets that do not work; absent if there are none. */
  readonly notification_faults?: readonly NotificationFault[] | undefined;
  /** The operations that are running or being undone; the API adds them. */
  readonly operations?: readonly OperationStatus[] | undefined;
  readonly config: {
    readonly version: number;
    readonly term: number;
    readonly index: number;
    readonly crc32: string;
    /** Hash of the replicated tree's contents and locks. */
    readonly content: string;
    readonly writable: boolean;
    /** Free space on the file system of the state directory; null if unknown. */
    readonly free_bytes: number | null;
    /** Path of this node's state directory; absent in version 0.1.0. */
    readonly state_directory?: string | undefined;
    readonly verified: VerifiedStatus | null;
  };
  /** State of this node's scheduled backups; null on a host that is not a member. */
  readonly backup: BackupStatus | null;
  readonly mount: MountStatus;
  /**
   * The latest stall that delayed this node's heartbeats and lease renewal; absent if none.
   */
  readonly stall?: StallStatus | undefined;
  /** How long the disk of this node's state directory has not responded; absent unless it hangs. */
  readonly state_disk_wait_ms?: number | undefined;
  /** `node.disk-full` or `node.disk-read-only` while this node can store nothing. */
  readonly state_disk_fault?: string | undefined;
  /** The last time that a resource on this node flooded its log; absent if none has. */
  readonly log_flood?: LogFloodStatus | undefined;
  /** Present if this node serves Proxmox VE in place of pmxcfs. */
  readonly serves_proxmox?: true | undefined;
  /** Why this node does not answer Proxmox VE in place of pmxcfs; absent unless it should. */
  readonly proxmox_ipc_fault?: string | undefined;
  /** What `pentad check` finds wrong with this Proxmox VE host; absent if nothing. */
  readonly proxmox_host_faults?: readonly ProxmoxHostFault[] | undefined;
  /** Why this node could not send Proxmox VE's `fencing` notification; absent once the host is back. */
  readonly proxmox_notification_fault?: string | undefined;
  /** The running guests of Proxmox VE, on any host, that are not under HA; absent if none. */
  readonly guests_outside_ha?: readonly string[] | undefined;
  /** Why this node does not serve the web console; absent unless it should. */
  readonly console_fault?: string | undefined;
  /** Why this node does not answer the health URLs, although they are on. */
  readonly health_url_fault?: string | undefined;
  /** The last time that this node's daemon stopped unexpectedly. */
  readonly death?: DeathStatus | undefined;
  /** The most recent incident since this node's daemon started; absent if there was none. */
  readonly incident?: IncidentStatus | undefined;
  /**
   * Network paths to other members that drop the largest packets that this host sends; absent if
   * there are none.
   */
  readonly narrow_paths?: readonly NarrowPathStatus[] | undefined;
  /**
   * Links on which many heartbeats from other members to this node are lost; absent if there are
   * none.
   */
  readonly lossy_paths?: readonly LossyPathStatus[] | undefined;
  /** Members whose addresses the cluster does not know yet; absent if there are none. */
  readonly new_addresses?: readonly AddressStatus[] | undefined;
  /** Other members with little space left for their state directory; absent if there are none. */
  readonly low_space?: readonly string[] | undefined;
  /** Disks that are mirrored on two nodes; absent if there are none. */
  readonly disks?: readonly DiskStatus[] | undefined;
  /** Directories whose snapshots are sent to other nodes; absent if there are none. */
  readonly scheduled_copies?: readonly ScheduledStatus[] | undefined;
  /** Replicated databases, each with one writer and its standbys; absent if there are none. */
  readonly databases?: readonly DatabaseStatus[] | undefined;
  /** The other services that `protect` has set up; absent if there are none. */
  readonly services?: readonly ServiceStatus[] | undefined;
  /** Present while the record of the protected services is damaged. */
  readonly services_unreadable?: true | undefined;
  /** The whole servers that differ from their sources; absent if there are none. */
  readonly server_differences?: readonly ServerDifferences[] | undefined;
  /** The services that have snapshots, and those that could; each is absent if there are none. */
  readonly snapshots?: readonly SnapshotsStatus[] | undefined;
  readonly plain_disks?: readonly PlainDiskStatus[] | undefined;
  /** What `restore --as` has made; absent if there is nothing. */
  readonly restored_copies?: readonly RestoredCopy[] | undefined;
  /** The timers and cron jobs that follow a service; absent if there are none. */
  readonly jobs?: readonly JobStatus[] | undefined;
  readonly job_findings?: readonly JobFinding[] | undefined;
  /** Disks and databases whose record lets no node use its copy; absent if there are none. */
  readonly record_faults?: readonly RecordFaultStatus[] | undefined;
  /**
   * Virtual machines whose copy on another node failed its latest boot test; absent if there are
   * none.
   */
  readonly failed_boot_tests?: readonly BootTestStatus[] | undefined;
  /** What is wrong with the drives of guests on replicated disks; absent if nothing is. */
  readonly drive_faults?: readonly DriveFault[] | undefined;
  /** Why such drives are slower than they could be; absent if none is. */
  readonly drive_notes?: readonly DriveFault[] | undefined;
  /** The servers and guests that wait for a watchdog; without `why`, they have no network gate. */
  readonly ungated?:
    | readonly { readonly id: string; readonly why?: string | undefined }[]
    | undefined;
  /** The copies that Proxmox VE's replication has made; absent if there are none. */
  readonly replicas?: readonly ReplicaStatus[] | undefined;
  readonly ha: HaModeStatus;
  /**
   * Code of the problem that keeps this node from taking part in the cluster; null if there is
   * none.
   */
  readonly failed: string | null;
  /**
   * How long this node has been starting, that is, looking for the other members and arming its
   * watchdog; null once it has started.
   */
  readonly starting_ms: number | null;
  /** The network interfaces of this node's own links, in the order of the links. */
  readonly interfaces: readonly InterfaceStatus[];
}

/** A warning or a note of `pentad status`. */
export interface Advice {
  readonly grade: "bad" | "warn" | "note";
  readonly code: string;
  /** For advice about protection, the cause that its verdict names. */
  readonly cause?: string | undefined;
  readonly what: string;
  readonly fix: string;
}

/** One cause, in complete sentences: what is the case, what pentad does, and what a user must do. */
export interface Situation {
  readonly grade: "bad" | "warn" | "note" | "good";
  /** A stable word, such as `failover`, or the code of the one warning that it stands for. */
  readonly cause: string;
  /** What is the case. The first sentence can serve as a headline. */
  readonly facts: readonly string[];
  /** What pentad is doing about it, and for how long; may be empty. */
  readonly activity: string;
  /** What a user must do, in order; empty if nothing. */
  readonly steps: readonly string[];
}

/** A disk that is mirrored on two nodes. */
export interface DiskStatus {
  readonly name: string;
  /** The volume of Proxmox VE that it holds, such as `pentad:vm-100-disk-0`. */
  readonly volume?: string | undefined;
  /** The device that applications use: /dev/drbdN. */
  readonly device: string;
  readonly nodes: readonly string[];
  /** The nodes with a current copy; `since` says when this list took effect (RFC 3339, UTC). */
  readonly current: readonly string[];
  readonly since: string;
  /** The thin pools of its copies. Each is at least `percent` full. */
  readonly pools?:
    | readonly { readonly node: string; readonly name: string; readonly percent: number }[]
    | undefined;
  /** Size of the device; null on a node without a copy. */
  readonly size_bytes: number | null;
  /** The node that may write; null if there is none, or if this node cannot tell. */
  readonly writer: string | null;
  /**
   * True while writes on this node are blocked, waiting until a majority has recorded that the
   * other copy is old.
   */
  readonly waits: boolean;
  /**
   * Progress of a DRBD resync or verification on this node; null if nothing is under way, or this
   * node has no copy.
   */
  readonly work: {
    readonly doing: "copying" | "comparing";
    readonly percent: number;
    readonly left_ms: number | null;
    readonly left_bytes?: number | undefined;
    readonly bytes_per_second?: number | undefined;
    /** True while it waits for its turn, or an administrator has paused it. */
    readonly waiting?: boolean | undefined;
  } | null;
  /** Errors that leave nodes without a usable copy. */
  readonly faults: readonly { readonly node: string; readonly why: string }[];
  /** The copies that are empty or half synchronized, or older than they once were. */
  readonly flaws?:
    | readonly { readonly node: string; readonly flaw: "incomplete" | "rolled-back" }[]
    | undefined;
  /** The copies whose sectors have another size than the one that the disk wants. */
  readonly wrong_sectors?:
    | readonly { readonly node: string; readonly bytes: number; readonly wanted: number }[]
    | undefined;
  /** The kernels that its nodes would boot next, and that lack DRBD 8.4, or else `module`. */
  readonly unfit_kernels?:
    | readonly {
      readonly node: string;
      readonly kernel: string;
      readonly module?: string | undefined;
    }[]
    | undefined;
  /** Those of the addresses between which it is replicated that the internet routes. */
  readonly public_addresses?: readonly string[] | undefined;
  /** The node that may go on without a majority. While it is down, no other copy counts as current. */
  readonly sole_owner?: string | undefined;
  /** Present if it only keeps a copy of a machine, for the next `protect server:NAME`. */
  readonly kept_copy?: { readonly source: string; readonly bytes: number } | undefined;
  /** The snapshots of its volume that a node lacks. */
  readonly missing_snapshots?:
    | readonly { readonly volume: string; readonly snapshot: string; readonly node: string }[]
    | undefined;
  /** If no copy is current: the nodes whose copies were current last. */
  readonly last_current?: readonly string[] | undefined;
}

/** A directory on one node whose snapshots are periodically sent to other nodes. */
export interface ScheduledStatus {
  readonly name: string;
  readonly path: string;
  /** The node whose data is current. */
  readonly source: string;
  /** The interval between snapshots; absent in older versions. */
  readonly every_ms?: number | undefined;
  readonly max_loss_ms: number;
  /** The copies on the other nodes. */
  readonly copies: readonly {
    readonly node: string;
    /** Everything that was written before this time is in the copy (RFC 3339, UTC); null without a copy. */
    readonly as_of: string | null;
    /** The error that prevents the node from receiving newer copies; null if there is none. */
    readonly fault: string | null;
  }[];
}

/** A replicated database with one writer and its standbys. */
export interface DatabaseStatus {
  readonly name: string;
  /**
   * The most recent writer; null if there has been none. The state of its resource shows whether it
   * is still writing.
   */
  readonly writer: string | null;
  readonly nodes: readonly string[];
  /**
   * The nodes that have every acknowledged transaction; `since` says when this list took effect
   * (RFC 3339, UTC).
   */
  readonly current: readonly string[];
  readonly since: string;
  /** The node that may go on without a majority. While it is down, no other copy counts as current. */
  readonly sole_owner?: string | undefined;
  /** Present on the writer's node while its commits wait for a follower that is down. */
  readonly waits?: true | undefined;
  /** The nodes whose copy may have transactions that the writer lacks; it is left untouched. */
  readonly kept_apart: readonly string[];
  /** Why the data on a node was refused as the writer's, or was set aside. */
  readonly refusals?: readonly { readonly node: string; readonly why: string }[] | undefined;
  /** What the standing inspection has found; absent if nothing. */
  readonly findings?: readonly ServiceFinding[] | undefined;
  /** Errors that prevent nodes from running their instances. */
  readonly faults: readonly { readonly node: string; readonly why: string }[];
}

/** A member that has moved. */
export interface AddressStatus {
  readonly node: string;
  /** Its addresses in the cluster spec. */
  readonly known: { readonly links: readonly string[]; readonly peer: string };
  /** For this node, those in its settings; for another, those that this node was told. */
  readonly actual: AddressStatus["known"];
}

/** The network interface of one of this node's links. */
export interface InterfaceStatus {
  /** The link's address (`HOST:PORT`), as given in this node's settings. */
  readonly address: string;
  /** Name of the interface; null if no interface has the link's address. */
  readonly name: string | null;
  /** True if the interface is up and has a carrier. */
  readonly up: boolean;
}

/**
 * The cluster-wide state of HA. While it is `disarmed`, nothing is started, moved, fenced
 * or restarted.
 */
export interface HaModeStatus {
  readonly mode: "armed" | "disarmed" | "arming";
  /**
   * Nodes that have not reported holding their lease since HA was disarmed. Their silence does not
   * prove their death, so only an administrator can confirm it.
   */
  readonly unguarded: readonly string[];
  /**
   * Nodes of a pair that keep their resources without a quorum, because nothing is taken over from
   * them; absent if there are none.
   */
  readonly sole_owners?: readonly string[] | undefined;
  /** Present while the witness cannot show that the other node has not gone on alone. */
  readonly unwitnessed?: true | undefined;
  /** A node that was removed by force, and that its witness would still elect; absent if none. */
  readonly still_electable?: string | undefined;
  /** Nodes whose death has been confirmed, but whose lease may still last; absent if none. */
  readonly confirmed_dead?: readonly string[] | undefined;
  /** Members that are proven dead; their resources continue on other nodes. */
  readonly dead: readonly string[];
  /**
   * Nodes that were removed by force and have not been confirmed dead, listed under the names that
   * `confirm-dead` accepts. No resource starts until all of them are confirmed dead.
   */
  readonly out: readonly string[];
  /** Errors in the HA files that administrators edit; the last valid settings stay in force. */
  readonly faults: readonly FileFault[];
  /**
   * Warnings about rules that name a nonexistent node or resource, and about resources whose names
   * differ only in case; absent if there are none.
   */
  readonly remarks?: readonly FileFault[] | undefined;
  /** Ignored files, each with the path that was probably intended; absent if there are none. */
  readonly misnamed?: readonly MisnamedStatus[] | undefined;
  /** Fence devices that failed this node's check; absent if there are none. */
  readonly fence_devices?: readonly FenceFault[] | undefined;
  /** The result of each health check on each node; absent if there are none. */
  readonly checks?: readonly CheckStatus[] | undefined;
}

/** The result of a health check on one node. */
export interface CheckStatus {
  readonly check: string;
  readonly node: string;
  /** The running resource that is checked; absent for a check of the node. */
  readonly resource?: string | undefined;
  /** `unknown`: the node is silent, or has not reported on the check. */
  readonly state: "pending" | "passing" | "recovering" | "failing" | "unknown";
  readonly why: string;
}

/** Why notifications do not reach someone. */
export interface NotificationFault {
  /** The target whose last delivery failed; null for a definition that cannot be read. */
  readonly target: string | null;
  readonly why: string;
}

/** A fence device that failed this node's check and so could not power off its node. */
export interface FenceFault {
  readonly name: string;
  readonly node: string;
  readonly why: string;
}

/** A file in the replicated tree that is ignored because of its name. */
export interface MisnamedStatus {
  readonly file: string;
  readonly meant: string;
}

/** An invalid line in a file in the replicated tree. */
export interface FileFault {
  readonly file: string;
  readonly line: number;
  readonly why: string;
}

/** The result of the last integrity check of this node's configuration database. */
export interface VerifiedStatus {
  /** Time since the integrity check ended. */
  readonly age_ms: number;
  readonly rows: number;
  /** What is wrong with the damaged parts of the database; only the first few are listed. */
  readonly damaged: readonly string[];
}

/**
 * A network path that silently drops packets longer than `takes`. `sends` is the length of the
 * longest packets that this host sends. Both are in bytes and include all headers.
 */
export interface NarrowPathStatus {
  readonly node: string;
  /** The link's address (`HOST:PORT`), as given in the cluster spec. */
  readonly link: string;
  readonly sends: number;
  readonly takes: number;
}

/** A link that loses many heartbeats from a member, but not all. */
export interface LossyPathStatus {
  readonly node: string;
  /** The member's `HOST:PORT`, as in the cluster spec. */
  readonly link: string;
  readonly lost_percent: number;
}

/** A period in which something blocked the thread that sends heartbeats. */
export interface StallStatus {
  /** When the stall of the heartbeat thread ended: RFC 3339, UTC. */
  readonly at: string;
  readonly held_ms: number;
  /** What blocked the thread that sends heartbeats. */
  readonly what: string;
}

/** More output of a resource than its log could keep. */
export interface LogFloodStatus {
  /** When the output was dropped: RFC 3339, UTC. */
  readonly at: string;
  readonly id: string;
  readonly bytes: number;
}

/** An unexpected exit of this node's daemon. */
export interface DeathStatus {
  /** When the daemon was last known to be alive: RFC 3339, UTC. */
  readonly at: string;
  readonly why: string;
  /** Resources that were running on this node when its daemon died. */
  readonly ran: readonly string[];
}

/** An incident in a few words; `pentad explain` shows the details. */
export interface IncidentStatus {
  /** Times of the incident's first and last events: RFC 3339, UTC. */
  readonly from: string;
  readonly to: string;
  readonly because: string;
  /** Which resources were taken over; empty if none were. */
  readonly moved: string;
}

/** The state of the replicated tree's mount on this host. */
export interface MountStatus {
  /** The mount point; null if the mount is `off` in the settings. */
  readonly path: string | null;
  readonly state: "mounted" | "off" | "failed";
  readonly why: string | null;
}

/** State of the scheduled backups. */
export interface BackupStatus {
  /** `none`: no backup yet. `failed`: the last attempt failed. */
  readonly state: "none" | "ok" | "failed";
  /** When the newest backup was created: RFC 3339, UTC. */
  readonly at: string | null;
  readonly file: string | null;
  /** Why the last backup attempt failed. */
  readonly why: string | null;
  /** When the next backup is due; null if scheduled backups are off. */
  readonly next: string | null;
}

/** A member as the responding node sees it. */
export interface NodeStatus {
  readonly name: string;
  readonly id: number;
  readonly self: boolean;
  /**
   * The version and build that the member runs or last ran, such as `0.1.0+1da4955c`; absent if the
   * responding node has never heard from it, or runs version 0.1.0.
   */
  readonly version?: string | undefined;
  /**
   * Boot ID of the member's current incarnation; null if the responding node has never heard from
   * the member.
   */
  readonly boot: string | null;
  readonly role: "voter" | "learner";
  readonly state: string;
  readonly vote: number;
  /**
   * Code of the problem that stopped the member, if the member could report it; otherwise absent.
   */
  readonly failed?: string | undefined;
  /**
   * How many of the network links shared with this member are working, such as `1/2` for one of
   * two; `self` for the responding node.
   */
  readonly links: string;
  /**
   * Addresses of the member's links that do not work in both directions, if at least one other link
   * does.
   */
  readonly links_out: readonly string[];
  /**
   * True if the responding node receives heartbeats from the member, but not vice versa;
   * otherwise absent.
   */
  readonly one_way?: true | undefined;
  /**
   * How often the responding node lost contact with the member in the last ten minutes; absent if
   * never.
   */
  readonly losses?: number | undefined;
  /**
   * Seconds by which the member's clock is ahead of the responding node's clock; null if unknown.
   */
  readonly clock_s: number | null;
  /**
   * For a silent node: the time until its silence alone proves its death, so that its resources can
   * start elsewhere. Null if silence can never prove it, if the node is not silent, or if its death
   * is already proven.
   */
  readonly dead_in_ms: number | null;
  /**
   * What can prove the member's death without a further command, and how soon, fastest first; for a
   * member that is not silent, as if it died now. Empty if nothing can, or if the death is already
   * proven. Older daemons omit this field.
   */
  readonly proofs?: readonly ProofAhead[] | undefined;
  /** For a silent node: its resources that need not wait for those proofs; absent if none. */
  readonly own_proofs?: readonly OwnProofAhead[] | undefined;
  /** Present if protected services alone leave this node without the padding. */
  readonly protected_padding?: false | undefined;
  /** Present if a takeover from the member waits only for its lease and its watchdog. */
  readonly padding?: false | undefined;
  /** Names of the members that this member reports being in contact with, including itself. */
  readonly touches: readonly string[];
  readonly rtt_ms: number | null;
  /** Time since the member's last sign of life; null for the responding node. */
  readonly silent_ms: number | null;
  readonly disk_pulse_s: number | null;
  readonly armed: boolean | null;
  /** Present while the member is not armed, but has yet to find out whether it has a watchdog. */
  readonly arming?: true | undefined;
  readonly load: number | null;
  readonly memory: number | null;
  readonly io_delay: number | null;
  /**
   * The member's capacity for resources; absent if the member has not reported it, which older
   * versions never do.
   */
  readonly size?: NodeSizeStatus | undefined;
  /** The member's UPS state; absent if it is on mains power, or no UPS reports to pentad. */
  readonly battery?: "battery" | "low" | undefined;
  readonly resources: readonly string[];
}

/** A virtual machine whose copy on another node failed its boot test. */
export interface BootTestStatus {
  readonly id: string;
  /** The node that holds the copy of the virtual machine. */
  readonly node: string;
  readonly at: string;
  readonly said: string;
}

/** A disk or database whose record lets no node use its copy. */
export interface RecordFaultStatus {
  readonly kind: "disk" | "database";
  readonly name: string;
  readonly path: string;
  /** `unreadable`: the file does not parse. `unconfirmed`: it names no copy as current. */
  readonly fault: "unreadable" | "unconfirmed";
  /** Why no copy is current; absent if the record does not say. */
  readonly why?: string | undefined;
}

/** The capacity that a member has available for resources. */
export interface NodeSizeStatus {
  readonly cores: number;
  readonly memory_bytes: number;
  /** Memory available to resources, after subtracting what other programs use. */
  readonly usable_bytes: number;
  /**
   * Usable memory minus what the member's resources need; negative if it is overcommitted.
   */
  readonly free_bytes: number;
}

/** The state of one of the responding node's cores, which users know as streams. */
export interface StreamStatus {
  readonly name: StreamName;
  readonly state: "ok" | "degraded" | "failed" | "idle";
  readonly now: string;
}

/** A resource, and what the manager decided about it. */
export interface ResourceStatus {
  readonly id: string;
  readonly state: string;
  readonly wanted: string;
  readonly node: string | null;
  /**
   * The node that the resource will move back to once that node can run it again; absent or null if
   * the resource stays where it is.
   */
  readonly home?: string | null | undefined;
  readonly reason: string;
  /**
   * How long the resource has been running without interruption, as seen by the responding node;
   * null if it is not running.
   */
  readonly running_s?: number | null | undefined;
  /** How often the resource has failed since the daemons started; absent if it has not. */
  readonly restarts?: number | undefined;
  readonly restarts_by_node?: Readonly<Record<string, number>> | undefined;
  /** The nodes on which it was in a crash loop in the last ten minutes; absent if there are none. */
  readonly crash_loops?: readonly string[] | undefined;
  /** How often it has been retried after `error` since it last ran for a minute; absent if never. */
  readonly retries?: number | undefined;
  /** The error that the resource's node reported at the last failure; empty if there was none. */
  readonly detail: string;
  /**
   * The memory and cores that the resource needs; absent if both are unknown. If only one is
   * unknown, it is zero.
   */
  readonly size?: { readonly memory_bytes: number; readonly cores: number } | undefined;
  /**
   * The nodes that are not ready to take over the resource, and why (for example, an image is still
   * being downloaded); absent if there are none.
   */
  readonly standby?: string | undefined;
  /**
   * Present for a resource that runs on several nodes. `node` is then null, and `state` is `started`
   * while at least one instance is running.
   */
  readonly instances?: readonly InstanceStatus[] | undefined;
  /** Present if it serves nobody, whatever its state: it is paused, or its writes are blocked. */
  readonly standstill?: "paused" | "blocked" | undefined;
  /** The names of a guest's replicated disks; absent if it has none. */
  readonly disks?: readonly string[] | undefined;
  /** Where clients find the resource, such as its address or mount point; absent if unknown. */
  readonly endpoint?: string | undefined;
  /** True if the resource survives the loss of its host; absent in older versions. */
  readonly protected?: boolean | undefined;
  readonly protection?: Protection | undefined;
  /** Present only if this resource alone was asked for. */
  readonly readiness?: readonly NodeReadiness[] | undefined;
}

export interface ServiceStatus {
  readonly name: string;
  /** The resource or group that stands for the service. */
  readonly resource: string;
  readonly members: readonly string[];
  readonly directories: readonly string[];
  /** The nodes that have inspected it. It last ran on the first one. */
  readonly inspected_by: readonly string[];
  readonly findings: readonly ServiceFinding[];
  /** Such as `tcp/*:80`. */
  readonly ports?: readonly string[] | undefined;
  /** The paths that it writes to and that a takeover leaves behind, such as its logs. */
  readonly stays_behind?: readonly string[] | undefined;
  /** When it last answered a client, by the node that ran it. Absent if nobody can ask it. */
  readonly answered_at?: Readonly<Record<string, string>> | undefined;
  /** The clients that use its host's own address, and so would not follow it. */
  readonly direct_clients?: readonly string[] | undefined;
  /** How full its disk is. On other nodes than its own, this may be five points off. */
  readonly used_percent?: number | undefined;
  /** Only the node that runs it knows this. */
  readonly disk?: DiskUsage | undefined;
}

/** What a whole server lacks, compared with the machine from which it was copied. */
export interface ServerDifferences {
  readonly name: string;
  /** The group or the guest that stands for the server. */
  readonly resource: string;
  /** The keys that `protect` was given with `--waive`. */
  readonly waived: readonly string[];
  /** What its plan has named as lost, as sentences. */
  readonly lost: readonly string[];
}

export interface DriveFault {
  readonly code: string;
  readonly what: string;
  readonly fix: string;
}

/** A copy of a guest's volumes on another node. */
export interface ReplicaStatus {
  readonly id: string;
  readonly node: string;
  /** The copy has what the guest had written at this time. */
  readonly as_of: string;
}

/** Why a resource survives the loss of its host, or why it does not. */
export interface Protection {
  readonly code: Verdict["code"];
  /** A stable word, such as `quorum` or `unit-missing`. */
  readonly cause: string;
  readonly reason: string;
  /** Empty if there is nothing to do. */
  readonly remedy: string;
  /** The resource's group, or the first of the resources that must share its node. */
  readonly service: string;
  /** A node that could run it instead, whether or not the host's death could be proven. */
  readonly takeover_node: string | null;
  /** From the loss of the host until the start elsewhere begins; null unless it is protected. */
  readonly outage_s: number | null;
  /** The age of the copy from which a takeover would start; absent if it would lose nothing. */
  readonly loss_s?: number | undefined;
  /** Why no other node could start it; present only while it waits for a silent node. */
  readonly stranded?: string | undefined;
  /** What other nodes lack to run it with its group; absent if nothing. */
  readonly obstacles?:
    | readonly ({ readonly node: string } & Pick<Protection, "cause" | "reason" | "remedy">)[]
    | undefined;
}

/** Whether one node could start a resource now. */
export interface NodeReadiness {
  readonly node: string;
  /**
   * `checking`: it will answer soon. `unreported`: it may, unless it runs a released version.
   * `unknown`: it is not online, or cannot find out.
   */
  readonly state: "ready" | "not-ready" | "checking" | "unreported" | "unknown";
  /** Empty if it is ready. */
  readonly reason: string;
  readonly remedy: string;
}

/** The verdicts on all services that should run. A group counts as one service. */
export interface ProtectionSummary {
  /** True if at least one service is protected, and all others are pinned. */
  readonly protected: boolean;
  readonly services: number;
  /** Includes those that are not running, and those about which too little is known. */
  readonly unprotected: number;
  readonly pinned: number;
  /** The first line of `pentad status`. */
  readonly summary: string;
  readonly remedy: string;
}

/** The witness, as the responding node sees it. */
export interface WitnessStatus {
  /** Its address, or the paths of its disks; empty if this node does not have them. */
  readonly places: readonly string[];
  /** True if it has a vote: beside exactly two voters, even while it is out of reach. */
  readonly votes: boolean;
  /** True while the responding node holds that vote. */
  readonly held: boolean;
  /** The members that could claim the vote; empty if the responding node does not reach it. */
  readonly reached_by: readonly string[];
}

/** A resource that runs on several nodes, on one of them. */
export interface InstanceStatus {
  readonly node: string;
  readonly state: string;
  readonly reason: string;
  readonly detail: string;
}

/** A group of resources, which run on one node and start in order. */
export interface GroupMembers {
  /** The group's ID, for example `group:shop`. */
  readonly id: string;
  /** IDs of its resources, in start order. */
  readonly members: readonly string[];
}

/**
 * The prefix of `ResourceStatus.reason` for a resource that stopped because the responding node
 * failed.
 */
export const ENDED_HERE = "ended on this node";

/** The failure that caused a node to stop. */
export interface StatusFailure {
  readonly code: ProblemCode;
  readonly why: string;
  /** True if the node's resources may still be running. */
  readonly mayRun: boolean;
}

/** The status document without the resource list, which may have ten thousand entries. */
export type Overview = Omit<StatusDocument, "resources">;

/** One line of `pentad events` and of `GET /v1/events`. */
export interface EventLine {
  /** Number of the event; it increases by one per event while the daemon runs. */
  readonly seq: number;
  readonly at: string;
  readonly node: string;
  readonly stream: StreamName | "node";
  readonly text: string;
  readonly routine: boolean;
  readonly code: string | null;
}

/** An event from the persistent event log, which survives daemon restarts. */
export interface PastEvent extends Pick<EventLine, "at" | "stream" | "text" | "code"> {
  /** Sequence number in this node's event log. */
  readonly seq: number;
  /** The other member that reported this event about itself; null for this node's own events. */
  readonly node: string | null;
  /** The values for the placeholders in the event's message template, keyed by name. */
  readonly args: Readonly<Record<string, string | number>>;
}

/** A periodic sample of a node's state, as stored in its event log. */
export interface SampleLine {
  readonly quorate: boolean;
  readonly margin_ms: number;
  readonly load: number | null;
  readonly memory: number | null;
  readonly io_delay: number | null;
  readonly free_bytes: number | null;
  /**
   * For each other node: its name, how long it has been silent, and the round trip time, in
   * milliseconds.
   */
  readonly peers: readonly (readonly [string, number | null, number | null])[];
  /**
   * The most delayed heartbeat since the previous sample: its sender, its delay and the profile's
   * heartbeat interval, in milliseconds. Absent if none has arrived.
   */
  readonly late?: readonly [string, number, number];
  /** How many log entries each other node is behind; absent unless this node is the leader. */
  readonly lags?: Readonly<Record<string, number>>;
  /** The age of the oldest scheduled copy; absent if there is none. */
  readonly copy_age_ms?: number;
}

/** One item of `GET /v1/samples`. */
export interface Sample {
  readonly at: string;
  readonly quorate: boolean;
  readonly margin_ms: number;
  readonly copy_age_ms: number | null;
  readonly peers: readonly {
    readonly name: string;
    readonly rtt_ms: number | null;
    readonly silent_ms: number | null;
    readonly lag: number | null;
  }[];
}

/** An open operation. */
export interface OperationStatus {
  readonly id: string;
  /** Such as "database add shop". */
  readonly title: string;
  readonly status: string;
  /** The node that carries it out. */
  readonly node: string;
  readonly progress: string;
}

/** Something that has changed on a Proxmox VE host since its adoption, and its remedy. */
export interface ProxmoxHostFault {
  readonly what: string;
  readonly fix: string;
}

export type ProxmoxStatus = Pick<
  StatusDocument,
  "proxmox_host_faults" | "proxmox_notification_fault" | "guests_outside_ha"
>;
