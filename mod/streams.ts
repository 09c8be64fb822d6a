/**
 * The messages that the five cores exchange, all in one place.
 *
 * A core never imports another one. It publishes *facts* and accepts *requests*; the tables in
 * `node/wiring.ts` say which cores receive them. Each type here is plain data.
 *
 * @module
 */
import type { ClusterSpec, SpecChange } from "./base/cluster/cluster.ts";
import type { DeathProof } from "./base/cluster/death_proof.ts";
import type { DiskTest } from "./base/cluster/disk_test.ts";
import type { ForceOptions, ForceReport } from "./base/cluster/force.ts";
import type { BootId, NodeId, RequestId, ResourceId } from "./base/id.ts";
import type { KeyRing } from "./base/cluster/key_ring.ts";
import type { Phases } from "./base/cluster/phases.ts";
import type { Problem } from "./base/problem/problem.ts";
import type { Reason } from "./base/reason.ts";
import type { ShutdownHow } from "./base/cluster/shutdown.ts";
import type { TicketState } from "./base/cluster/ticket_state.ts";
import type { Instant, Millis } from "./base/time.ts";
import type { VerifyReport } from "./base/cluster/verify_report.ts";
import type { View } from "./base/cluster/view.ts";
import type { Vitals } from "./base/cluster/vitals.ts";
import type { WitnessRegister } from "./base/cluster/witness_register.ts";

export type { DeathProof, Phases, SpecChange, View, Vitals, WitnessRegister };

/** The five cores, in the order of their numbers (1 to 5) in the design documents. */
export const STREAMS = ["heartbeat", "config", "ha", "storage", "join"] as const;
/** The name of one core. */
export type StreamName = typeof STREAMS[number];

/**
 * Identifies a request; the answer carries the same tag. The prefix tells which part of the node
 * made the request: `api:`, `ha:`, `join:`, `config:` or `storage:`.
 */
export type Tag = string;

// -------------------------------------------------------------------------------------- heartbeat

/**
 * How this node sees another one.
 *
 * - `online`: the two nodes hear from each other on the network.
 * - `isolated`: they do not, but the node is alive: its disk pulse continues, one direction of a
 *   link works, or another node hears from it.
 * - `unheard`: like `isolated`, but neither this node nor a majority was in touch with it for
 *   `deadMs`.
 * - `down`: no node has heard from it for `deadMs`.
 * - `unknown`: its handshake is not complete, and this node started, or the peer joined or started,
 *   less than `deadMs` ago.
 */
export type MemberState = "unknown" | "online" | "isolated" | "unheard" | "down";

/** True if at least one node receives a sign of life from a node in this state. */
export function isHeard(state: MemberState): boolean {
  return state !== "unknown" && state !== "down";
}

/** The health of one peer, as the heartbeat core sees it. */
export interface MemberHealth {
  readonly node: NodeId;
  readonly state: MemberState;
  /**
   * The peer's current incarnation; null if the peer was never heard from, or if it is lost and may
   * have restarted.
   */
  readonly boot: BootId | null;
  /**
   * When this node learnt of the newest sign of life that any member of the view received from the
   * peer.
   */
  readonly lastHeard: Instant;
  /**
   * How long a majority has received nothing from the peer. `-Infinity` if the peer is not lost, or
   * if no majority reports it silent.
   */
  readonly silentMs: Millis;
  /**
   * The time up to which the peer is known to have been silent, that is, the end of the period that
   * `silentMs` measures. The peer might have returned since. `EPOCH` if unknown.
   */
  readonly silentUntil: Instant;
  /** Set while a peer has rebooted, hears this node, and only waits to be accepted. */
  readonly isReturning?: true;
  readonly vitals: Vitals | null;
}

/**
 * `absent` if a node of the pair is known not to reach the witness, and `reached` if both have been there
 * since they last came into contact. Null if this node has shared disks, or no witness.
 */
export type WitnessReach = "unknown" | "reached" | "absent" | null;

/** What the heartbeat core publishes. */
export type HeartbeatFact =
  | { readonly fact: "heartbeat.view"; readonly view: View; readonly because: Reason }
  /**
   * Published when a member's state changes, and with each heartbeat, because the member's silence
   * and vitals change.
   */
  | { readonly fact: "heartbeat.member"; readonly health: MemberHealth; readonly because: Reason }
  | {
    readonly fact: "heartbeat.link";
    readonly peer: NodeId;
    readonly link: number;
    readonly up: boolean;
    readonly because: Reason;
  }
  /** Send time of our newest heartbeat that a majority (us included) is known to have received. */
  | { readonly fact: "heartbeat.proof"; readonly provenAt: Instant }
  /**
   * This node may keep its resources for one lease period after `provenAt`, the send time of its
   * newest heartbeat that at least one member of every possible majority has received. That time is
   * never earlier than the one in `heartbeat.proof`. `majority` is true if a majority heard from
   * this node within the last lease period, and false if only nodes with exactly half of the votes
   * did.
   */
  | { readonly fact: "heartbeat.lease"; readonly provenAt: Instant; readonly majority: boolean }
  /** Whether a majority is known to use the newest cluster spec; false until this is published. */
  | { readonly fact: "heartbeat.agreed"; readonly agreed: boolean }
  /** This host was restored from an earlier memory snapshot: this daemon must exit. */
  | { readonly fact: "heartbeat.rewound"; readonly because: Reason }
  /**
   * Two hosts send heartbeats with the identity of one node. `twin` is the incarnation on the
   * second host, or null once that incarnation has disappeared.
   */
  | { readonly fact: "heartbeat.twin"; readonly node: NodeId; readonly twin: BootId | null };

// ----------------------------------------------------------------------------------------- config

/**
 * The operations of a transaction, applied in order. Paths begin at the root of the tree, without a
 * leading slash; for example `ha/resources.cfg`.
 */
export type Operation =
  | { readonly op: "create"; readonly path: string }
  | {
    readonly op: "write";
    readonly path: string;
    readonly offset: number;
    readonly data: Uint8Array;
  }
  | { readonly op: "truncate"; readonly path: string; readonly size: number }
  | { readonly op: "rename"; readonly path: string; readonly to: string }
  | { readonly op: "remove"; readonly path: string }
  | { readonly op: "mkdir"; readonly path: string }
  | { readonly op: "rmdir"; readonly path: string }
  | { readonly op: "utime"; readonly path: string; readonly mtime: number };

/** A precondition: the path has this version. 0 means that the path must not exist. */
export interface Expectation {
  readonly path: string;
  readonly version: number;
}

/** An atomic change: all expectations hold and all operations succeed, or nothing is changed. */
export interface Transaction {
  /**
   * Identifies the transaction. A retry uses the same id, so that the transaction is applied at
   * most once.
   */
  readonly request: RequestId;
  /**
   * The Raft log index that the client's node had applied when the request was first made. The
   * transaction is refused if the log has since advanced too far to recognize a duplicate.
   */
  readonly base: number;
  readonly expect: readonly Expectation[];
  readonly operations: readonly Operation[];
  /** The author, for example `root@nodeA` or `ha@nodeB`. */
  readonly author: string;
  /** The reason for the change, as shown in the history. */
  readonly reason: string;
  /** The author's wall clock, in seconds since 1970. Used for display and for mtime. */
  readonly time: number;
}

/**
 * The result of a transaction. With the problem `config.unknown-outcome` it may or may not be
 * committed; retry with the same request id.
 */
export type Outcome =
  | { readonly ok: true; readonly index: number; readonly crc32: number }
  | { readonly ok: false; readonly problem: Problem };

/** A path that a transaction changed. `data` is a file's new content; null if it was removed. */
export interface Change {
  readonly path: string;
  readonly kind: "file" | "directory" | "gone";
  /** Log index of the transaction that wrote the path, or that removed it. */
  readonly version: number;
  readonly data: Uint8Array | null;
  readonly writer: NodeId;
}

/** The Raft position of this replica; sent in heartbeats and shown in the status. */
export interface Position {
  readonly term: number;
  readonly leader: NodeId | null;
  readonly committed: number;
  readonly applied: number;
  readonly crc32: number;
  /**
   * True if this replica is the leader, and a majority (or the witness register) lets it commit.
   */
  readonly writable: boolean;
}

/** The part of Proxmox VE's status store that the mount shows. */
export interface StatusSummary {
  /** By node name, the address to which that host's name resolves. */
  readonly addresses: Readonly<Record<string, string>>;
  /** Increases whenever `addresses` changes. */
  readonly addressChanges: number;
  /** By node name and key, a number that changes with the value. */
  readonly counters: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The content of `.rrd`. */
  readonly statistics: Uint8Array;
}

/** A program's message for the cluster log. */
export interface LogMessage {
  /** Severity as in syslog(3). */
  readonly pri: number;
  readonly tag: string;
  readonly pid: number;
  readonly user: string;
  readonly msg: string;
}

/** What the config core publishes. */
export type ConfigFact =
  /**
   * The cluster spec in force, published at startup and whenever a new one is committed. `forced`
   * is set if an administrator forced the change.
   */
  | {
    readonly fact: "config.spec";
    readonly spec: ClusterSpec;
    readonly index: number;
    readonly forced?: true;
  }
  /**
   * The cluster specs in this node's Raft log, besides the one in force here, that other nodes may
   * be using during a membership change. Published when the list changes.
   */
  | { readonly fact: "config.open"; readonly specs: readonly ClusterSpec[] }
  /**
   * Index of the newest cluster spec in this node's log. `settled` is true if the spec is known to
   * be committed, and the log is complete. Published before any other node learns that the log
   * contains it.
   */
  | { readonly fact: "config.description"; readonly index: number; readonly settled: boolean }
  | { readonly fact: "config.position"; readonly position: Position; readonly because: Reason }
  /**
   * Published in log order, once for each log entry that changed the configuration file tree. It is
   * published with the whole tree at startup, after a snapshot, and when a new member has caught up
   * with its own admission.
   */
  | {
    readonly fact: "config.applied";
    readonly index: number;
    readonly whole: boolean;
    readonly changes: readonly Change[];
  }
  | { readonly fact: "config.outcome"; readonly tag: Tag; readonly outcome: Outcome }
  /**
   * A read barrier (ReadIndex) completed: this node has applied everything that was committed
   * before the barrier was requested.
   */
  | {
    readonly fact: "config.barrier";
    readonly tag: Tag;
    readonly ok: boolean;
    readonly index: number;
  }
  /**
   * In a two-node cluster, commits are again being replicated to both nodes, so the witness vote is
   * no longer needed.
   */
  | { readonly fact: "config.shared" }
  | { readonly fact: "config.diverged"; readonly node: NodeId; readonly because: Reason }
  /** Answers `config.verify`; `report` is null if the database could not be verified. */
  | { readonly fact: "config.verified"; readonly tag: Tag; readonly report: VerifyReport | null }
  /**
   * Published during a clean shutdown (`ha.shutdown`), once this node is no longer the leader or
   * has found that no other node can take over.
   */
  | { readonly fact: "config.yielded" }
  /** Answers `config.force-single`. On success, `index` is that of the new cluster spec. */
  | {
    readonly fact: "config.forced";
    readonly tag: Tag;
    readonly report: ForceReport;
    /** Set if the witness has recorded that it may elect only this node. */
    readonly isWitnessed?: true;
    readonly index: number | null;
    readonly problem: Problem | null;
  };

// --------------------------------------------------------------------------------------------- ha

/** State of a resource on its node, with the names that Proxmox VE uses. */
export type ServiceState =
  | "stopped"
  | "request_stop"
  | "request_start"
  | "started"
  | "relocate"
  | "fence"
  | "recovery"
  | "freeze"
  | "error";

/** The order is part of the wire format. */
export const OUTCOMES = ["done", "pending", "failed", "unsupported", "absent"] as const;

/** A node's answer to a request about a resource there. `text` is the reason, or its output. */
export interface Answer {
  readonly outcome: typeof OUTCOMES[number];
  readonly text: string;
}

/** The state that an administrator requests for a resource. */
export type RequestState = "started" | "stopped" | "disabled" | "ignored";

/** What the HA core publishes. */
export type HaFact =
  /**
   * Whether this node holds its lease and may run resources. When the lease expires, at `until`,
   * the resources are killed.
   */
  | {
    readonly fact: "ha.guard";
    readonly state: "held" | "lapsed";
    readonly until: Instant;
    readonly because: Reason;
  }
  /** All processes of all resources on this node have exited. */
  | { readonly fact: "ha.empty"; readonly boot: BootId }
  /** No resource was running on this node when this daemon started, or all that are left have paused. */
  | { readonly fact: "ha.clear"; readonly hasPaused?: true }
  /** From `until` on, the mount must show no quorum: nothing would kill a guest that starts. */
  | { readonly fact: "ha.writable"; readonly until: Instant }
  /** This daemon may exit: its restart has been announced, or cannot be. */
  | { readonly fact: "ha.restartable" }
  /** This daemon follows one that announced its restart, or that exited while HA was disarmed. */
  | { readonly fact: "ha.restarted" }
  /** This node has gained or given up the right to renew its own lease. */
  | { readonly fact: "ha.sole-owner"; readonly hasRight: boolean }
  /** Another member has reported that its incarnation `boot` runs nothing, and never will again. */
  | { readonly fact: "ha.departed"; readonly node: NodeId; readonly boot: BootId }
  /** An administrator asked for a reboot of this host, and none of its resources is left on it. */
  | { readonly fact: "ha.reboot"; readonly because: Reason }
  /** Answers `ha.restart-resources` and `ha.reload`. */
  | { readonly fact: "ha.answer"; readonly tag: Tag; readonly answer: Answer }
  | { readonly fact: "ha.vitals"; readonly vitals: Vitals }
  | {
    readonly fact: "ha.resource";
    readonly id: ResourceId;
    readonly state: ServiceState;
    readonly node: NodeId | null;
    readonly because: Reason;
  }
  | {
    readonly fact: "ha.dc";
    readonly node: NodeId | null;
    readonly epoch: number;
    readonly because: Reason;
  }
  | {
    readonly fact: "ha.takeover";
    readonly id: ResourceId;
    readonly from: NodeId;
    readonly to: NodeId;
    readonly proof: DeathProof;
    readonly phases: Phases;
    readonly because: Reason;
  };

// ---------------------------------------------------------------------------------------- storage

/** The shutdown marker in a node's pulse on the disk; `none` while the node is running. */
export type LastWords = "none" | "clean-stop" | "self-fenced";

/** What the storage core publishes. */
export type StorageFact =
  /** This node read a new pulse of `node`. */
  | {
    readonly fact: "storage.pulse";
    readonly node: NodeId;
    readonly boot: BootId;
    readonly seenAt: Instant;
    readonly words: LastWords;
    readonly diskLocks: number;
  }
  /** `by` has read the pulse that we began to write at `issuedAt`: a sign of life over the disk. */
  | { readonly fact: "storage.echo"; readonly by: NodeId; readonly issuedAt: Instant }
  /**
   * A pulse that this node began to write at `issuedAt`, while it held the witness vote, has been
   * written to the witness, so the node was still registered there.
   */
  | { readonly fact: "storage.witness-heard"; readonly issuedAt: Instant }
  | { readonly fact: "storage.witness-reach"; readonly reach: WitnessReach }
  /**
   * This node won or lost the witness vote. `register` is the content of the witness register when
   * the vote was won.
   */
  | {
    readonly fact: "storage.witness";
    readonly held: boolean;
    /**
     * Since when the other voter has not renewed its lease through the witness, unless a new pulse
     * is reported; absent if that is unknown.
     */
    readonly unusedSince?: Instant;
    /** How rarely a node that does not need the vote visits the witness; absent for a disk. */
    readonly idleMs?: Millis;
    readonly register: WitnessRegister | null;
    readonly because: Reason;
  }
  /**
   * Before a tie-break, this node may ask the witness to elect it, and then commit alone. That is no
   * vote for its lease or its quorum. `register` is null when the right ends.
   */
  | { readonly fact: "storage.early-vote"; readonly register: WitnessRegister | null }
  /**
   * Another node has removed this node's registration from a shared disk, or left it a poison pill
   * (an order to stop): all resources here must stop.
   */
  | { readonly fact: "storage.lost"; readonly because: Reason }
  /**
   * Answers `storage.swap`. `register` is what was written or, if nothing was written, the current
   * content; null if that is unknown.
   */
  | {
    readonly fact: "storage.swapped";
    readonly tag: Tag;
    readonly ok: boolean;
    readonly register: WitnessRegister | null;
  }
  /**
   * SCSI PREEMPT AND ABORT has removed the reservation key of `node` from `disks`, so that node can
   * no longer write to them. Once the key has been removed from all shared disks that this node
   * has, a second fact with `disks` null follows; other nodes may have more disks.
   */
  | {
    readonly fact: "storage.fenced";
    readonly node: NodeId;
    readonly disks: readonly string[] | null;
    readonly because: Reason;
  }
  | {
    readonly fact: "storage.disk";
    readonly disk: number;
    readonly state: "ready" | "lost" | "unregistered" | "opening";
    readonly because: Reason;
  }
  /**
   * The problem events that `node` wrote to a shared disk or the witness just before its lease
   * expired. If `node` is this node, an earlier incarnation wrote them.
   */
  | {
    readonly fact: "storage.distress";
    readonly node: NodeId;
    readonly place: "disk" | "witness";
    readonly words: Uint8Array;
  }
  /** A self-test of the disk with this uuid finished. */
  | {
    readonly fact: "storage.tested";
    readonly disk: string;
    readonly path: string;
    readonly test: DiskTest;
  };

// ------------------------------------------------------------------------------------------- join

/** What the join core publishes. */
export type JoinFact =
  | { readonly fact: "join.member"; readonly node: NodeId; readonly because: Reason }
  | { readonly fact: "join.ticket"; readonly tag: Tag; readonly ticket: string }
  /** The cluster's cryptographic keys to use from now on; they have been stored durably. */
  | { readonly fact: "join.keys"; readonly keys: KeyRing }
  /** Answers `join.revoke` with the state of the join tickets that were revoked. */
  | { readonly fact: "join.revoked"; readonly tag: Tag; readonly tickets: readonly TicketState[] };

// -------------------------------------------------------------------------------------- all cores

/** What any core publishes. */
export type Fact = HeartbeatFact | ConfigFact | HaFact | StorageFact | JoinFact;

/** A proposed transaction, and the tag with which its outcome will be reported. */
export interface Proposal {
  readonly tag: Tag;
  readonly transaction: Transaction;
}

/** What a core, or the API, may ask of a core. */
export type Request =
  | ({ readonly request: "config.propose" } & Proposal)
  /** Proposals that arrived together. They enter the log together; each has its own outcome. */
  | { readonly request: "config.propose-all"; readonly proposals: readonly Proposal[] }
  | { readonly request: "config.change-spec"; readonly tag: Tag; readonly change: SpecChange }
  | { readonly request: "config.barrier" | "config.verify"; readonly tag: Tag }
  /** Adds messages of this host's programs to `.clusterlog`. Not answered. */
  | { readonly request: "config.log"; readonly messages: readonly LogMessage[] }
  /** Replaces what the virtual files show of the status store. Not answered. */
  | { readonly request: "config.show-status"; readonly status: StatusSummary }
  /**
   * Transfer leadership to the node `to`, or to the most suitable voter if `to` is null. Answered
   * by `config.outcome`.
   */
  | { readonly request: "config.transfer"; readonly tag: Tag; readonly to: NodeId | null }
  /** Continue as a single node because an administrator forces it. Answered by `config.forced`. */
  | { readonly request: "config.force-single"; readonly tag: Tag; readonly ask: ForceOptions }
  /**
   * Replace the witness register if its version is `expect`. This node must be registered on the
   * witness disk. If `held` is true, it must also have won the tie-break or have the early vote, which
   * is required for a write that casts the witness's Raft vote or reduces the set of nodes needed for a
   * commit.
   */
  | {
    readonly request: "storage.swap";
    readonly tag: Tag;
    readonly expect: number;
    readonly held: boolean;
    readonly register: WitnessRegister;
  }
  /**
   * Remove the reservation key of `node` from `disks`, or from all shared disks if `disks` is null,
   * which proves that the node can no longer write there. Also leave that node a poison pill, which
   * orders it to stop its resources.
   */
  | {
    readonly request: "storage.fence";
    readonly node: NodeId;
    readonly disks: readonly string[] | null;
  }
  /**
   * This node's most recent problem events. The storage core writes them to the
   * shared disks when the lease is about to expire. After the first such request, it also reads the
   * events that other nodes have left there.
   */
  | { readonly request: "storage.distress"; readonly words: Uint8Array }
  /** Says whether writes wait for a change of this record, which strikes another copy from it. */
  | {
    readonly request: "storage.await-record";
    readonly path: string;
    readonly areWritesWaiting: boolean;
  }
  /** Write a pulse now, because a takeover waits for the witness to vouch for a silence. */
  | { readonly request: "storage.pulse-now" }
  /** Send an extra heartbeat as soon as this lost node has been silent for `silentMs`. */
  | {
    readonly request: "heartbeat.await-silence";
    readonly node: NodeId;
    readonly silentMs: Millis;
  }
  /** Shut down cleanly: stop our resources, release the manager lock, write the shutdown marker. */
  | { readonly request: "ha.shutdown"; readonly tag: Tag; readonly how?: ShutdownHow }
  /** Announce that this daemon will be replaced. Answered by an `ha.restartable` fact. */
  | { readonly request: "ha.restart" }
  /** While `isHeld`, this node starts no resource, because its host is not ready for that yet. */
  | { readonly request: "ha.hold-starts"; readonly isHeld: boolean }
  /** Begin to restart resources on this node, unless that was already done for this `key`. */
  | {
    readonly request: "ha.restart-resources";
    readonly tag: Tag;
    readonly ids: readonly ResourceId[];
    readonly key: string;
    /** Present if they have failed, which then counts like any other failure. */
    readonly failure?: string;
  }
  /** Reload a resource on this node; the answer follows when that has ended. */
  | { readonly request: "ha.reload"; readonly tag: Tag; readonly id: ResourceId }
  /**
   * Create a one-time ticket for joining the cluster; `secret` is 48 random bytes. Answered by a
   * `join.ticket` fact.
   */
  | {
    readonly request: "join.invite";
    readonly tag: Tag;
    readonly secret: Uint8Array;
    readonly validMs: Millis;
  }
  /** Revoke the join tickets whose id starts with `id`. Answered by a `join.revoked` fact. */
  | { readonly request: "join.revoke"; readonly tag: Tag; readonly id: string }
  /** An administrator confirms that `node` is dead. */
  | {
    readonly request: "ha.confirm-dead";
    readonly tag: Tag;
    readonly node: NodeId;
    readonly author?: string;
  };

/** One line of the event log. */
export interface Saying {
  readonly stream: StreamName;
  /** The text after the core's name, such as `nodeA→nodeB seq=38721, vote=1, online=2/2`. */
  readonly text: string;
  /** True if such a line is logged with every heartbeat; it is then hidden unless requested. */
  readonly routine: boolean;
  readonly because: Reason | null;
}

/** Effects that every core may produce besides its own. */
export type CommonEffect =
  | { readonly kind: "tell"; readonly fact: Fact }
  | { readonly kind: "ask"; readonly request: Request }
  | { readonly kind: "say"; readonly saying: Saying };

/** Events that every core may receive besides its own. */
export type CommonEvent =
  | { readonly kind: "tick" }
  | { readonly kind: "fact"; readonly fact: Fact }
  | { readonly kind: "request"; readonly request: Request };
