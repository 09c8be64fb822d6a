/**
 * The interface through which the API and the CLI use a running node. The daemon implements it, and
 * so do the tests of the API.
 *
 * @module
 */
import type { VolumeCall } from "./volume_calls.ts";
import type { InspectorQuestion } from "../../base/requirements/inspector_calls.ts";
import type { Assessment, ProvenTiming } from "../../explain/mod.ts";
import type { Account } from "../../base/account.ts";
import type { ResourceId } from "../../base/id.ts";
import type { TimingRow } from "../../base/timing.ts";
import type { FileDiffs, Point } from "../../config/mod.ts";
import type { DeviceAnswer, FenceAction, FenceDevice, StoryLine } from "../../ha/mod.ts";
import type { MemberCall } from "../../operations/control/calls.ts";
import type { ListedSnapshot, SnapshotList } from "../../base/snapshots/status.ts";
import type { SnapshotCall } from "../../operations/snapshots/calls.ts";
import type { NewContainer, Prepared } from "../../operations/files/new_container.ts";
import type {
  AddressRequest,
  HostCommand,
  HostJob,
  JobState,
  Lack,
  ScriptResult,
  Watch,
} from "../../operations/protect/host_calls.ts";
import type { Description } from "../../join/mod.ts";
import type { EventLine, Overview, PastEvent, ResourceStatus, Sample } from "../../node/view.ts";
import type { VerifyReport } from "../../base/cluster/verify_report.ts";
import type { Answer, Operation, Outcome } from "../../streams.ts";
import type { RenewKeyAnswer, RenewKeyRequest } from "./key_node.ts";
import type { MembershipNode } from "./membership_node.ts";
import type { StorageNode } from "./storage_node.ts";
import type { TicketNode } from "./ticket_node.ts";

/** The current state of a file or directory in the replicated tree on this node. */
export interface TreeEntry {
  readonly path: string;
  readonly kind: "file" | "directory";
  readonly size: number;
  readonly version: number;
  readonly mtime: number;
  readonly writer: string;
}

/** A request for the content of a file or directory. */
export interface ContentRequest {
  readonly path: string;
  /** The file version that the caller already has; if it is current, the content is omitted. */
  readonly known?: number;
}

/** The content of a path; `entry` and `data` are read together, so they are consistent. */
export interface TreeContent {
  /** Null if the path does not exist, or is the root of the tree. */
  readonly entry: TreeEntry | null;
  /** The content of the file; null for a directory, or if the caller already has the data. */
  readonly data: Uint8Array | null;
}

/** One committed transaction. */
export interface HistoryEntry {
  /** The log index of the transaction; events show it as txn_id. */
  readonly txn_id: number;
  readonly term: number;
  readonly author: string;
  readonly reason: string;
  readonly time: number;
  readonly diff: readonly string[];
  readonly problem: string | null;
  /** Why this history entry cannot be read; in that case only its log index is known. */
  readonly damaged?: string | undefined;
}

/** Selects the transactions to return, newest first. */
export interface HistoryPageRequest {
  readonly limit: number;
  readonly path: string | null;
  /**
   * Return only transactions that are older than the one with this log index; if null, start with
   * the newest.
   */
  readonly after: number | null;
}

/** One page of the transaction history, and how far back the history goes. */
export interface HistoryList {
  readonly entries: readonly HistoryEntry[];
  /**
   * The log index to pass as `after` when requesting the next page of the history; null if this is
   * the last page.
   */
  readonly next: number | null;
  /** Log index of the oldest transaction that is still stored; null if there is none. */
  readonly oldest: number | null;
  /** The oldest log index at which the state of the tree can still be reconstructed. */
  readonly since: number;
  readonly limits: HistoryBounds;
}

/** The size and age limits of this node's transaction history. */
export interface HistoryBounds {
  readonly bytes: number;
  readonly seconds: number;
  /** How many of the newest transactions are kept regardless of their age. */
  readonly kept: number;
}

/** One operation of a transaction; fields that this kind of operation does not have are null. */
export interface OperationLine {
  readonly op: Operation["op"];
  readonly path: string;
  readonly to: string | null;
  readonly offset: number | null;
  /** Number of bytes written, or the new size of a truncated file. */
  readonly size: number | null;
  readonly mtime: number | null;
}

/** One transaction with all its details. */
export interface TransactionDetail extends HistoryEntry, FileDiffs {
  /** Name of the node that the transaction was sent to. */
  readonly node: string;
  readonly request: string;
  /** Why the transaction was refused; null if it was not. */
  readonly why: string | null;
  readonly operations: readonly OperationLine[];
  /**
   * True if the previous content of the changed files is still stored. Otherwise `files` is empty,
   * and the transaction cannot be undone.
   */
  readonly kept: boolean;
}

/** The differences between two states of the tree. */
export interface TreeDiff extends FileDiffs {
  readonly from: number;
  readonly to: number;
}

export interface UndoRequest {
  readonly txn: number;
  readonly dryRun: boolean;
  readonly request: string;
  readonly author: string;
  readonly reason: string;
}

/**
 * A request for the newest part of a resource's history: up to `limit` transactions that concern
 * the resource.
 */
export interface ResourceLogRequest {
  readonly id: ResourceId;
  readonly limit: number;
}

/** The history of a resource, oldest line first. */
export interface ResourceLog {
  readonly id: string;
  readonly lines: readonly StoryLine[];
  /** True if the resource's history has older lines that were not returned. */
  readonly more: boolean;
  /**
   * The log index at which the resource's history begins; the node no longer stores older
   * transactions.
   */
  readonly since: number;
}

/** A request for the newest recorded events in a time range. */
export interface PastEventsRequest {
  /** Milliseconds since 1970. */
  readonly from: number;
  readonly to: number;
  /** Return only events with a sequence number below this one. */
  readonly below: number;
  readonly limit: number;
}

export type SamplesRequest = Omit<PastEventsRequest, "below">;

/** Recorded events of a node, oldest first. */
export interface PastEvents {
  readonly events: readonly PastEvent[];
  /** True if the requested time range has older events that were not returned. */
  readonly more: boolean;
}

/** What an undo changed, or would change. */
export interface UndoAnswer extends FileDiffs {
  /** Log index of the new transaction, which undoes the old one; null for a dry run. */
  readonly index: number | null;
  readonly crc32: number | null;
}

/** What a transaction did to one path. */
export interface PathEvent {
  readonly path: string;
  readonly kind: "file" | "directory" | "gone";
  /** The new size of the file; null for a directory, or if the size is no longer stored. */
  readonly size: number | null;
  /** The new content of the file; null for a directory, or if the content is no longer stored. */
  readonly data: Uint8Array | null;
}

/** One applied transaction that changed the tree. */
export interface ChangeEvent {
  readonly txn_id: number;
  readonly time: number;
  readonly author: string;
  readonly reason: string;
  readonly changes: readonly PathEvent[];
}

/** A page of transactions after a log index, in log order. */
export interface ChangePage {
  readonly events: readonly ChangeEvent[];
  /** This page of results covers every transaction up to and including this log index. */
  readonly upTo: number;
  /** True if there are more transactions, which another call returns. */
  readonly more: boolean;
  /**
   * The end of a gap in the history, as a log index: transactions between the position that the
   * caller asked for and this index may be missing. Null if there is no gap.
   */
  readonly lostBefore: number | null;
}

/** A backup that has been made and verified. */
export interface BackupReport {
  readonly file: string;
  readonly bytes: number;
  /** The backup contains the state of the tree after the transaction with this log index. */
  readonly txn_id: number;
  /** When the backup was made: RFC 3339, UTC. */
  readonly at: string;
}

export interface RestoreRequest {
  /** The backup to restore, as an absolute path on the node's host. */
  readonly file: string;
  /**
   * True if an administrator confirms that no other member of the backed-up cluster is alive.
   */
  readonly alone: boolean;
  /** True to disarm HA in the new cluster, so that none of the resources in the backup start. */
  readonly disarmed: boolean;
}

/** The result of a restore. */
export interface RestoreReport {
  readonly cluster: string;
  /** The ID of the new cluster. */
  readonly id: string;
  readonly txn_id: number;
  /** When the backup was made: RFC 3339, UTC. */
  readonly at: string;
  /** What the former cluster had and a backup lacks, in the order in which to bring it back. */
  readonly missing: readonly MissingPart[];
}

export interface MissingPart {
  readonly kind: "disk" | "database" | "member" | "witness";
  readonly name: string;
  readonly remedy: string;
}

/** A change that a client requests. If `request` is absent, the node generates a request ID. */
export interface ChangeRequest {
  readonly request?: string;
  readonly expect: readonly { readonly path: string; readonly version: number }[];
  readonly operations: readonly Operation[];
  readonly author: string;
  readonly reason: string;
}

export interface InitOptions {
  readonly name: string;
  readonly profile: "standard" | "fast";
  /**
   * Path of a shared disk to format and use as the witness; null if there is none.
   */
  readonly disk: string | null;
  /** Additional disks that form a single witness together with `disk`. */
  readonly with: readonly string[];
}

export interface JoinRequest {
  readonly ticket: string;
  readonly disk: string | null;
}

/** Identifies the node that is responding to a request, and how up to date its state is. */
export interface Stamp {
  readonly node: string | null;
  readonly quorate: boolean;
  /** The log index up to which this node has applied the configuration. */
  readonly version: number;
}

/**
 * A running daemon, whether or not it is a member of a cluster. A method that refuses a request
 * throws a ProblemError.
 */
export interface RunningNode {
  /** Manages members and leadership. */
  readonly membership: MembershipNode;
  /** Manages the tickets that let hosts join. */
  readonly tickets: TicketNode;
  /** Manages shared disks and the witness. */
  readonly storage: StorageNode;
  /**
   * Advances the renewal of the cluster key by one stage; the answer says whether the caller must
   * call again.
   */
  renewKey(ask: RenewKeyRequest): Promise<RenewKeyAnswer>;
  /** Turns a digest into one that only the members of this cluster can compute. */
  concealDigest(digest: string): Promise<string>;
  /** The status document without the resources. */
  overview(): Overview;
  /**
   * A snapshot of the status of all resources, in no particular order. Each chunk of the stream
   * is a JSON array of `ResourceStatus`.
   */
  resources(): Promise<ReadableStream<Uint8Array>>;
  /** Stays the same while `resources` has no news; null if the caller must assume that it has. */
  resourcesStamp(): string | null;
  /** The status of one resource; null if no resource has this ID. */
  resource(id: string): ResourceStatus | null;
  /**
   * The short status that is included in the headers of every API response. If the cached value is
   * at most `ageMs` old, it is returned immediately, without asking the node's thread.
   */
  stamp(ageMs?: number): Stamp;
  /** Returns a stream's whole state as plain JSON; used by `heartbeat show` and for HA scores. */
  streamView(stream: "heartbeat" | "config" | "ha"): unknown;
  timing(): readonly TimingRow[];
  /**
   * The most recent output of a resource and its agent on this node; empty if the resource has
   * never run here.
   */
  resourceOutput(id: ResourceId): Promise<string>;
  /**
   * Asks a member, which may be this node, to restart or reload a resource, or to read its log.
   * Throws `ha.node-silent` if it does not answer.
   */
  callMember(node: string, call: MemberCall): Promise<Answer>;
  /** Checks a new container on this node, and looks up the digest of its image. */
  prepareContainer(container: NewContainer): Promise<Prepared>;
  /** Runs a script that changes nothing on this host. */
  lookAtHost(command: HostCommand): Promise<ScriptResult>;
  /** Starts a job on this host unless it runs already, and waits a moment for its end. */
  runOnHost(job: HostJob): Promise<JobState>;
  /** Has this host's inspector look at a service, or at the host. */
  askInspector(question: InspectorQuestion): Promise<unknown>;
  /** Has this node observe a service that is about to be recorded. */
  expectService(watch: Watch): Promise<void>;
  /** Acts on a volume of a Proxmox VE storage. A rollback may take minutes. */
  callVolume(name: string, call: VolumeCall): Promise<void>;
  listSnapshots(service: string): Promise<SnapshotList>;
  /** Has the host with the service's disk act. Returns the snapshot that was taken or removed. */
  changeSnapshots(service: string, call: SnapshotCall): Promise<ListedSnapshot | null>;
  /** Says why this node could not take an address; null if it could. */
  checkAddress(request: AddressRequest): Promise<Lack | null>;
  /**
   * Runs a simulation in a child process. The request and the resulting document are JSON texts, so
   * that the node's thread need not look into them. `limitMs` includes the wait for its turn.
   */
  simulate(request: string, limitMs?: number): Promise<string>;
  /** Runs the fence agent of a device once, on this node. */
  switchPower(device: FenceDevice, action: FenceAction): Promise<DeviceAnswer>;
  entry(path: string): TreeEntry | null;
  read(path: string): Uint8Array | null;
  /** The contents of several paths, read as one consistent snapshot. */
  contents(asks: readonly ContentRequest[]): Promise<readonly TreeContent[]>;
  /**
   * A snapshot of a directory's entries, in no particular order; null if
   * there is no such directory. Each chunk of the stream is a JSON array of `TreeEntry`, because
   * returning a large directory at once would block the node.
   */
  listing(path: string): Promise<ReadableStream<Uint8Array> | null>;
  /**
   * Applied transactions, newest first; if `ask` contains a path, only those that concern it.
   */
  history(ask: HistoryPageRequest): Promise<HistoryList>;
  /** One transaction with all its details. */
  transaction(txn: number): Promise<TransactionDetail>;
  /**
   * The differences between the tree at two points in its history; if `path` is given, only those
   * at or below it.
   */
  diff(from: Point, to: Point, path: string | null): Promise<TreeDiff>;
  /**
   * What happened to a resource and why. This is read from the replicated history, so every member
   * reports the same.
   */
  resourceLog(ask: ResourceLogRequest): Promise<ResourceLog>;
  /** Events of this node, including those from before its daemon started. */
  pastEvents(ask: PastEventsRequest): Promise<PastEvents>;
  /** The newest samples of this node's state in a time range, oldest first. */
  samples(ask: SamplesRequest): Promise<readonly Sample[]>;
  /**
   * Reports which timing profiles are safe, judging by the heartbeat delays recorded since `from`
   * (a Unix time in milliseconds).
   */
  provenTiming(from: number): Promise<ProvenTiming>;
  /**
   * Streams what this node exchanges with other nodes and with disks, in the chunk format described
   * in `capture/exchange.ts`, until the stream is cancelled.
   */
  capture(): Promise<ReadableStream<Uint8Array>>;
  /** Undoes a transaction by committing a new one. */
  undo(ask: UndoRequest): Promise<UndoAnswer>;
  /**
   * Streams the tree as it was at a point in its history, in the format of `export.ts`. Cancelling
   * the stream frees everything that the export holds.
   */
  exportTree(at: Point): Promise<ReadableStream<Uint8Array>>;
  /** Log index of the last transaction that this node has applied. */
  applied(): number;
  /** The transactions that were applied after a log index. */
  changesAfter(index: number): Promise<ChangePage>;
  /**
   * Calls `listener` whenever new transactions have been applied, until the returned function is
   * called.
   */
  onApplied(listener: () => void): () => void;
  /** Verifies this node's entire database, and reports which parts of it are damaged. */
  verify(): Promise<VerifyReport>;
  /**
   * Creates a verified backup at `file`, an absolute path on the host; if `file` is null, the
   * backup goes into the state directory. Throws if anyone other than root and `sudoer` (the user
   * who ran sudo) could replace files in the target directory.
   */
  backup(file: string | null, sudoer: Account | null): Promise<BackupReport>;
  /**
   * Turns this host, which must not be a member, into the only member of a new cluster whose
   * configuration is restored from a backup.
   */
  restore(ask: RestoreRequest): Promise<RestoreReport>;
  /**
   * Checks that HA can be armed. Throws if this cluster was restored from a backup with HA
   * disarmed, and a member of the cluster that made the backup is still running.
   */
  mayArm(): Promise<void>;
  /** Proposes a transaction and waits for its outcome. */
  change(ask: ChangeRequest): Promise<Outcome>;
  /**
   * Waits until this node has applied every transaction that was committed before the call
   * (`?read=quorum`).
   */
  barrier(): Promise<void>;
  /**
   * Returns up to `most` events that follow event number `after`, oldest first. If `after` is 0,
   * starts with the oldest stored event. In the result, `gap` is true if some of the requested
   * events are no longer stored.
   */
  eventsAfter(
    after: number,
    most: number,
  ): Promise<{ readonly lines: readonly EventLine[]; readonly gap: boolean }>;
  /** Calls `listener` when there are new events, until the returned function is called. */
  onEvent(listener: () => void): () => void;
  /** Logs an event about the API. */
  note(text: string): void;
  /** Tells a node that serves Proxmox VE what its alerts are about now. */
  noteAssessment(assessment: Assessment): void;
  init(ask: InitOptions): Promise<void>;
  join(ask: JoinRequest): Promise<void>;
  /** Describes this host to another host, before one of them joins the other's cluster. */
  describe(): Description;
  /**
   * Leaves the cluster. `isOut` is true if an administrator confirms that the other members have
   * already removed this node; it matters only if there is no quorum.
   */
  leave(isOut: boolean): Promise<void>;
  confirmDead(node: string, author: string): Promise<void>;
  /**
   * Labels a disk as a shared disk of this cluster; if `commit` is false, only checks the disk.
   * `with` lists additional disks that form a single witness together with the labelled disk.
   */
  formatDisk(
    path: string,
    how: { readonly with: readonly string[]; readonly commit: boolean },
  ): Promise<{ readonly uuid: string; readonly found: string }>;
  /** Stops this node's resources, and then the daemon. */
  shutdown(): Promise<void>;
}
