/** What a keeper sees of its host's instance of a database, and what it can do with it. @module */
import type { Position } from "../../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import type { Millis } from "../../../base/time.ts";
import type { Follower, InstanceIdentity, Marker } from "../writer.ts";
import type { Pending } from "./work.ts";

/** The state of a database instance, as its server reports it. */
export interface Instance extends InstanceIdentity {
  readonly role: "writer" | "follower" | "down";
  /** How far its data has come; null while the server is down or still recovering. */
  readonly position: Position | null;
  /** On a follower: where the earlier epochs of its data ended, if the server keeps that. */
  readonly history?: readonly Omit<Position, "id">[];
  /** An index of the position's epoch that the data keeps even if the host loses power. */
  readonly savedIndex: number;
  /** True if the writer's data needs a new marker. */
  readonly isMarkDue: boolean;
  /** True if the instance is a follower that is currently receiving transactions. */
  readonly isFollowing: boolean;
  /** The one address that a follower replicates from; null if it has none. */
  readonly source: string | null;
  /** The followers that must have a transaction before it is confirmed; null if unknown. */
  readonly waitsFor: readonly string[] | null;
  readonly followers: ReadonlyMap<string, Follower>;
  /** On the writer: how its followers are connected. */
  readonly connections?: readonly ReplicaConnection[];
  /** The directory with the data; null if the server keeps it only in memory. */
  readonly folder: string | null;
  /** A setting that endangers confirmed transactions, with the remedy; null if there is none. */
  readonly warning: string | null;
}

export interface ReplicaConnection {
  /** Of one of its ends. */
  readonly address: string;
  readonly isEncrypted: boolean;
}

/** The state of an instance that is about to follow the writer. */
export interface Following {
  /** How long the instance has been trying to follow without success. */
  readonly sinceMs: Millis;
  /** The recorded epoch of the writer; null if the record has none. */
  readonly epoch: number | null;
  /** True if an administrator has given up the instance's data, so a new copy may replace it. */
  readonly isDiscarded: boolean;
  /** True if an earlier attempt to overwrite the data may not have finished. */
  readonly isPartial: boolean;
  /** Records that the data is unusable until the instance follows. Must precede any such change. */
  readonly willOverwrite: () => Pending;
  /** Reports the directory that holds the data which a new copy has replaced. */
  readonly onKept?: (folder: string) => void;
}

/** An instance that is not running. */
export const DOWN: Instance = {
  role: "down",
  run: "",
  isDurable: true,
  position: null,
  savedIndex: 0,
  isMarkDue: false,
  isFollowing: false,
  source: null,
  waitsFor: null,
  followers: new Map(),
  folder: null,
  warning: null,
};

/** The position of data without a marker. */
export const UNMARKED: Position = { id: "", epoch: 0, origin: 0, index: 0 };

/** The calls that a keeper makes to a server. `mod/daemon/databases/server.ts` explains each. */
export interface KeptServer {
  readonly isSynchronous: boolean;
  readonly canWaitAhead?: boolean;
  look(): Pending<Instance>;
  answers?(): Pending<boolean>;
  close?(): void;
  /** Called again and again while the server is frozen. */
  onPaused?(): void;
  fault(isFirst: boolean): Pending<string | null>;
  isEmpty?(): Pending<boolean>;
  prepare(mayDiscard: boolean): Pending;
  isWriterAt?(address: string): Pending<boolean>;
  mark(marker: Marker): Pending;
  follow(writer: string, how: Following): Pending;
  offerCopies?(nodes: readonly string[], epoch: number): void;
  waitFor(nodes: readonly string[]): Pending;
  flush?(isPatient: () => boolean): Pending;
  settle(): Pending<readonly string[]>;
  demote(): Pending;
}

/** What the keeper is doing when it looks after the configuration. */
export type Moment = "admission" | "rest" | "hand-over" | "claim" | "request";

/** Keeps this host's configuration the same as the writer's. */
export interface KeptConfig {
  readonly warning: string | null;
  readonly hasArrived: boolean;
  keep(database: ReplicatedDatabase, moment: Moment): Pending;
}

/** A server, and what its host does for it. A simulated host lacks the optional parts. */
export interface KeptInstance {
  readonly server: KeptServer;
  readonly agent: {
    kill(): Pending;
    masked(text: string): string;
    trimLog?(): void;
  };
  readonly config?: KeptConfig | undefined;
  /** Looks at the server, and shows the result to the resource's monitor. */
  observe(): Pending<Instance>;
  /** Returns the server's main process without a login; null if it is not running. */
  findProcess?(): Pending<{ readonly run: string } | null>;
  /** Says that the disk of a data directory is full; null if it is not. */
  lackOfRoom?(folder: string | null): Pending<string | null>;
  /** Restarts the follower, if an administrator has asked for that. */
  tendRestarts?(): Pending;
  /** Called when the server has handed over. */
  onDemoted?(): Pending;
}
