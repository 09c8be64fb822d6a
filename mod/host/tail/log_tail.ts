/**
 * Appends the newest Raft log entries to the tail file, a journal beside the database that avoids
 * the cost of a database transaction for every commit. This module decides what is
 * written where, and when a new epoch begins; a {@link TailFile} does the I/O. `tail_format.ts`
 * describes the file.
 *
 * @module
 */
import type { CommitOptions, DatabaseBatch, StoredEntry } from "../ports.ts";
import { nextEpoch, RECORD_BYTES_MAX, recordSize, writeRecord } from "./tail_format.ts";

/** A write of the first `length` bytes of `buffer` to the file offset `at`. */
export interface TailWrite {
  readonly buffer: Uint8Array<ArrayBuffer>;
  readonly length: number;
  readonly at: number;
  /** As in {@link CommitOptions}. */
  readonly polled: boolean;
}

/** The preallocated file that a {@link LogTail} writes to. */
export interface TailFile {
  /** Size of the file, in bytes. */
  readonly size: number;
  /**
   * Starts a write, and later calls `done` with true if it is durable, or false if it failed. The
   * buffer does not change until then.
   */
  write(write: TailWrite, done: (ok: boolean) => void): void;
  close(): void;
}

/** A database transaction that the caller must commit. */
export interface Transaction {
  readonly batch: DatabaseBatch;
  /**
   * The new epoch (generation number) of the file that holds the newest log entries, which
   * invalidates all records in that file; null if the epoch does not change.
   */
  readonly epoch: number | null;
}

/** The tail file, which holds the newest log entries until they are committed to the database. */
export class LogTail {
  readonly #file: TailFile;
  readonly #buffer = new Uint8Array(RECORD_BYTES_MAX);
  #epoch: number;
  #number = 0;
  /** File offset at which the next record will be written. */
  #end = 0;
  /** Index of the last log entry. */
  #last: number;
  /** Log entries that are in the journal (`config.db-tail`) but not yet in the database. */
  #pending: StoredEntry[] = [];

  /** `last` is the index of the last log entry. */
  constructor(file: TailFile, epoch: number, last: number) {
    this.#file = file;
    this.#epoch = epoch;
    this.#last = last;
  }

  /**
   * Writes a batch of changes to the journal (`config.db-tail`) if it only appends log entries.
   * Returns false if the batch needs a database transaction instead. Otherwise `done` is called
   * with true once the entries are durable, or with false if the write failed. Only one write may
   * be in progress at a time.
   */
  append(batch: DatabaseBatch, done: (ok: boolean) => void, options?: CommitOptions): boolean {
    const { entries = [] } = batch;
    if (entries[0]?.index !== this.#last + 1 || Object.keys(batch).length > 1) return false;
    const size = recordSize(entries);
    if (size > RECORD_BYTES_MAX || this.#end + size > this.#file.size) return false;
    writeRecord(this.#buffer, { epoch: this.#epoch, number: this.#number }, entries);
    const at = this.#end;
    this.#number++;
    this.#end += size;
    this.#last += entries.length;
    for (const entry of entries) this.#pending.push(entry);
    this.#file.write(
      { buffer: this.#buffer, length: size, at, polled: options?.polled === true },
      done,
    );
    return true;
  }

  /** True if the journal (`config.db-tail`) has log entries that the database still lacks. */
  get isAhead(): boolean {
    return this.#pending.length > 0;
  }

  /**
   * Returns the transaction that moves all remaining log entries from the journal
   * (`config.db-tail`) into the database, making the journal obsolete. It must be the last call
   * before {@link close}.
   */
  retire(): Transaction {
    return { batch: { entries: this.#pending }, epoch: this.#restart() };
  }

  /**
   * Returns the transactions that write a batch to the database, together with the log entries that
   * exist only in the journal (`config.db-tail`). The caller must commit them before it calls
   * `append` again.
   */
  transactions(batch: DatabaseBatch): Transaction[] {
    const { truncateFrom, entries = [], install } = batch;
    const pending = this.#pending;
    this.#pending = [];
    this.#last = lastAfter(this.#last, batch);
    // Entries that are removed from the log must not be restored from the tail file after a crash,
    // so begin a new epoch (generation) of that file, which invalidates all its records.
    const restart = truncateFrom !== undefined || install !== undefined ||
      this.#end > this.#file.size / 2;
    const epoch = restart ? this.#restart() : null;
    if (pending.length === 0) return [{ batch, epoch }];
    // Installing another replica's state replaces the log, so it needs a separate transaction.
    if (install !== undefined) {
      return [{ batch: { entries: pending }, epoch: null }, { batch, epoch }];
    }
    const kept = truncateFrom === undefined
      ? pending
      : pending.filter(({ index }) => index < truncateFrom);
    return [{ batch: { ...batch, entries: [...kept, ...entries] }, epoch }];
  }

  #restart(): number {
    this.#epoch = nextEpoch(this.#epoch);
    this.#number = 0;
    this.#end = 0;
    return this.#epoch;
  }

  /** Closes the file. Must not be called while a write is in progress. */
  close(): void {
    this.#file.close();
  }
}

/** Returns the index of the last log entry after a batch. */
export function lastAfter(last: number, { truncateFrom, entries, install }: DatabaseBatch): number {
  const kept = truncateFrom === undefined ? last : Math.min(last, truncateFrom - 1);
  const added = entries?.at(-1)?.index ?? kept;
  if (install === undefined) return added;
  return install.keepLog ? Math.max(install.base.index, added) : install.base.index;
}
