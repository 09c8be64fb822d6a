/**
 * The interface to the config core's database, and the data that passes through it; see `ports.ts`.
 *
 * @module
 */
import type { VerifyReport } from "../base/cluster/verify_report.ts";

/** A file or directory in the replicated configuration tree, as stored in a database row. */
export interface StoredRow {
  readonly ino: number;
  readonly parent: number;
  readonly name: string;
  readonly kind: "file" | "directory";
  readonly mtime: number;
  readonly version: number;
  readonly writer: number;
  readonly data: Uint8Array;
}

/** A log entry, as stored in the database; `body` is encoded by config/wire/messages.ts. */
export interface StoredEntry {
  readonly index: number;
  readonly term: number;
  readonly body: Uint8Array;
}

/** An applied transaction that is remembered, so that a retry of it is not applied again. */
export interface StoredRequest {
  readonly index: number;
  readonly request: string;
  /** The problem code if the transaction failed; empty if it succeeded. */
  readonly problem: string;
  /** Why the transaction failed, as text. */
  readonly why: string;
}

/**
 * The file locks on one inode, as stored in the database; an empty body means that there are none.
 * Key 0 is not an inode: its entry records the session under which each node takes its locks.
 */
export interface StoredLocks {
  readonly key: number;
  /** The locks, encoded by config/wire/locks.ts. */
  readonly body: Uint8Array;
}

/**
 * A row and its path before a transaction. If the row did not exist, `before` is null and `path` is
 * empty.
 */
export interface UndoRow {
  readonly ino: number;
  readonly path: string;
  readonly before: StoredRow | null;
}

/**
 * What the history stores about an applied transaction, in addition to its log entry.
 */
export interface StoredHistory extends StoredRequest {
  readonly term: number;
  /**
   * The previous state of every row that the transaction changed; null if that was too large to
   * keep.
   */
  readonly undo: readonly UndoRow[] | null;
}

/** A transaction read from the history. */
export interface HistoryRecord extends StoredHistory {
  /** The log entry; encoded by config/wire/messages.ts. */
  readonly body: Uint8Array;
}

/** The start of a log: the last entry that was compacted away, and the checksum up to it. */
export interface LogBase {
  /** Index of the last entry that was compacted away; 0 if the log is complete. */
  readonly index: number;
  readonly term: number;
  /** Cumulative CRC of all log entries up to and including this one. */
  readonly chain: number;
}

/** The newest cluster spec whose log entry was compacted away; `body` is that entry. */
export interface StoredSpec {
  readonly index: number;
  readonly body: Uint8Array;
}

/** The complete state of another replica, which replaces the state of this one. */
export interface DatabaseInstall {
  /** The last log entry that this state includes. The log starts after it. */
  readonly base: LogBase;
  /** The newest cluster spec up to `base`; null if the log has never contained one. */
  readonly spec: StoredSpec | null;
  readonly stateCrc: number;
  /** Content hash of the configuration tree and the file locks, as in {@link DatabaseBatch}. */
  readonly content?: number;
  readonly rows: readonly StoredRow[];
  readonly requests: readonly StoredRequest[];
  readonly locks: readonly StoredLocks[];
  /**
   * True if the local log contains the same entry as `base`, in which case the entries after it are
   * kept. Otherwise the whole log is removed.
   */
  readonly keepLog: boolean;
  /**
   * True to keep this replica's transaction history when a snapshot replaces its state. False if
   * the old state was wrong, in which case the history is discarded with it.
   */
  readonly keepHistory: boolean;
}

/**
 * All changes of one durable write. If a field is missing, the data that it describes stays
 * unchanged.
 */
export interface DatabaseBatch {
  readonly hardState?: {
    readonly term: number;
    readonly vote: number;
    /** True if this replica was found to differ from its peers and has not been rebuilt yet. */
    readonly diverged: boolean;
  };
  /** Log entries from this index on are removed before `entries` are added. */
  readonly truncateFrom?: number;
  readonly entries?: readonly StoredEntry[];
  readonly applied?: {
    readonly index: number;
    readonly term: number;
    readonly stateCrc: number;
    /**
     * Content hash of the configuration tree and the file locks in memory
     * (`base/codec/content_sum.ts`). If it is missing, the content is not checked.
     */
    readonly content?: number;
    readonly rows: readonly StoredRow[];
    readonly removed: readonly number[];
    /** The locks that changed; missing if none did. */
    readonly locks?: readonly StoredLocks[];
    /**
     * The transactions to add to the history. Each transaction's log entry is copied into the
     * history as well.
     */
    readonly history: readonly StoredHistory[];
    /**
     * Applied requests are remembered so that retries can be detected; those up to this log index
     * are deleted.
     */
    readonly forget: number;
  };
  /**
   * Removes the log entries up to and including `base`, after all other changes of this batch.
   * `base` must not exceed the applied index.
   */
  readonly compact?: { readonly base: LogBase; readonly spec: StoredSpec | null };
  /**
   * Replaces the whole state. May be combined only with `hardState`, `sealed`, `recovery` and
   * `entries`. The entries must follow the `base` of the new state, and replace the existing ones.
   */
  readonly install?: DatabaseInstall;
  /**
   * The cluster spec to store in a separate small file that survives a loss of the database (the
   * seal file). It is written as durably as the rest of the batch.
   */
  readonly sealed?: SealedSpec;
  /** Set when this replica has lost data; null once the data has been restored. */
  readonly recovery?: StoredRecovery | null;
}

/**
 * The newest committed cluster spec that a replica knows of, stored in a separate small file (the
 * seal file) so that it survives a loss of the database.
 */
export interface SealedSpec {
  /** The log entry of the cluster spec; null if it is the one in the node's identity file. */
  readonly spec: StoredSpec | null;
  /** True if this spec is known to be committed and the log contained no newer one. */
  readonly settled: boolean;
  /**
   * With two voters and a witness: true if this node may have committed entries that the other
   * voter does not have.
   */
  readonly alone: boolean;
}

/** Describes a data loss. The replica has no vote until its peers have restored everything. */
export interface StoredRecovery {
  /** A random non-zero number that distinguishes this data loss from the next one. */
  readonly nonce: number;
  /**
   * True if the replica still knows its last term and vote. Otherwise it may have cast a vote that
   * it has no record of.
   */
  readonly known: boolean;
  /** What was lost, for display. */
  readonly why: string;
}

/**
 * Why a database cannot be used. `damaged`: its content differs from what was written. `older`: it
 * is an earlier copy. `gone`: it is missing. In these three cases {@link DatabasePort.renew} may
 * replace it. `newer`: a newer version of pentad wrote it. `unwritable`: it cannot be written at
 * the moment.
 */
export type DamageKind = "damaged" | "older" | "gone" | "newer" | "unwritable";

/** The result when a database could not be opened. */
export interface DatabaseDamage {
  /** Why the database cannot be used, as text. */
  readonly damaged: string;
  readonly kind: DamageKind;
  readonly rescued: Rescued;
}

/** What could be recovered from a lost database. */
export interface Rescued {
  readonly term: number;
  readonly vote: number;
  /** True if the term and vote are the newest ones that the lost database stored. */
  readonly known: boolean;
  readonly sealed: SealedSpec | null;
}

/** The contents of a database when it is opened. */
export interface DatabaseContent {
  readonly term: number;
  readonly vote: number;
  readonly diverged: boolean;
  readonly base: LogBase;
  readonly spec: StoredSpec | null;
  /** The log entries after `base`. */
  readonly entries: readonly StoredEntry[];
  readonly applied: { readonly index: number; readonly term: number; readonly stateCrc: number };
  readonly rows: readonly StoredRow[];
  readonly requests: readonly StoredRequest[];
  readonly locks: readonly StoredLocks[];
  /** Describes the data that the replica has lost; null if nothing is missing. */
  readonly recovery: StoredRecovery | null;
  readonly sealed: SealedSpec | null;
  /**
   * Set to an explanation if the data is valid but might be out of date. This happens when the
   * separate file that would expose the database as an older copy (the seal file) is damaged. This
   * state lasts until a batch sets `recovery`, either to null (nothing was lost) or to a
   * description of the loss.
   */
  readonly unproven?: string;
}

/**
 * A query for the transactions in the history whose log index is above `from` and below `below`.
 */
export interface HistoryRequest {
  readonly below: number;
  readonly from: number;
  /** Maximum number of records; a page may have fewer. */
  readonly limit: number;
  /**
   * True to include the data needed to undo each transaction, which makes up most of the history's
   * size; otherwise that field is null.
   */
  readonly undo: boolean;
  /** Return the oldest first instead of the newest. */
  readonly oldestFirst?: boolean;
}

/** One page of the history. */
export interface HistoryPage {
  /** The transactions, in the requested order. */
  readonly records: readonly HistoryRecord[];
  /** True if there are more records. The next page starts from the last record of this one. */
  readonly more: boolean;
  /** The history contains every transaction after this log index. */
  readonly since: number;
  /** Index of the oldest transaction in the whole history; null if it is empty. */
  readonly oldest: number | null;
  /** Transactions in the range of this page that are not in `records` because they are damaged. */
  readonly damaged?: readonly { readonly index: number; readonly why: string }[];
}

/** The durable storage of the config core. */
export interface DatabasePort {
  /**
   * Opens the database, and creates it if needed. If it is damaged, the result gives the reason.
   */
  open(done: DatabaseOpened): Database;
  /**
   * Moves the files of an unusable database aside intact, under a new name, and opens an empty
   * database that starts with `beginning`. Only a few such old databases are kept; if there is no
   * room for another one, nothing is changed and the result reports that.
   */
  renew(beginning: DatabaseBeginning, done: DatabaseOpened): Database;
}

/** Receives the result of opening a database. */
export type DatabaseOpened = (result: DatabaseContent | DatabaseDamage) => void;

/** The initial contents of a database that replaces a lost one. */
export interface DatabaseBeginning {
  readonly term: number;
  readonly vote: number;
  readonly sealed: SealedSpec | null;
  readonly recovery: StoredRecovery;
}

/** Receives the result of verifying the database. */
export type VerifyDone = (report: VerifyReport | { readonly failure: string }) => void;

/** Options for one commit. */
export interface CommitOptions {
  /**
   * True if the caller has no use for the result before its next call of {@link Database.poll}. The
   * database then need not wake the caller's thread for it.
   */
  readonly polled: boolean;
}

/** An open database. */
export interface Database {
  /**
   * True if a batch that only appends log entries can be committed concurrently with a batch that
   * contains only `applied` or `compact`, and may become durable first.
   */
  readonly appendsBeside?: boolean;
  /**
   * Writes the whole `batch` durably, in call order. Then calls `done(null)`, or `done(why)` on
   * failure.
   */
  commit(
    batch: DatabaseBatch,
    done: (failure: string | null) => void,
    options?: CommitOptions,
  ): void;
  /**
   * Reports a `polled` commit: during this call if it has ended, and otherwise as soon as it does.
   * Missing if the database reports every commit without being asked.
   */
  poll?(): void;
  /**
   * Present if commits wait, instead of failing, while the disk is full or read-only. `listener` gets
   * the reason when they begin to wait, and null when they go on.
   */
  onBlocked?(listener: (why: string | null) => void): void;
  /**
   * Reads the committed history; on failure, returns the reason. It reads only one page of records
   * at a time, so that commits are not held up.
   */
  history(
    ask: HistoryRequest,
    done: (page: HistoryPage | { readonly failure: string }) => void,
  ): void;
  /**
   * Reads and checks every row in the current state of the database. Works in slices, so that
   * commits can run in between. On failure, returns the reason. Only one verification may run at a
   * time.
   */
  verify(done: VerifyDone): void;
  close(): void;
}
