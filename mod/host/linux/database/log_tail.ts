/**
 * Writes the newest log entries to the file beside the database, from the node's own thread: the
 * write itself waits for the disk in another thread, which is woken much faster than a Worker.
 * `tail_format.ts` describes the file.
 *
 * @module
 */
import type { DatabaseBatch, StoredEntry } from "../../ports.ts";
import { fileLibrary, O_CLOEXEC, O_DSYNC, O_RDWR } from "../../ffi/file.ts";
import {
  nextEpoch,
  RECORD_BYTES_MAX,
  recordSize,
  TAIL_BYTES,
  TAIL_SUFFIX,
  writeRecord,
} from "./tail_format.ts";

/** What the database's next transactions must contain. */
export interface Transaction {
  readonly batch: DatabaseBatch;
  /** The epoch that begins with this transaction; null if the current epoch continues. */
  readonly epoch: number | null;
}

/** The newest log entries of an open database. */
export class LogTail {
  readonly #file: number;
  readonly #buffer = new Uint8Array(RECORD_BYTES_MAX);
  #epoch: number;
  #number = 0;
  /** Where the next record begins. */
  #end = 0;
  /** Index of the last entry of the log. */
  #last: number;
  /** Entries that no transaction contains yet. */
  #pending: StoredEntry[] = [];

  private constructor(file: number, epoch: number, last: number) {
    this.#file = file;
    this.#epoch = epoch;
    this.#last = last;
  }

  /**
   * Opens the file beside the database at `path`. Returns null if that fails: then every commit is
   * a transaction. `last` is the index of the last entry of the log.
   */
  static open(path: string, epoch: number, last: number): LogTail | null {
    const name = new TextEncoder().encode(`${path}${TAIL_SUFFIX}\0`);
    const file = fileLibrary().open(name, O_RDWR | O_DSYNC | O_CLOEXEC, 0);
    return file < 0 ? null : new LogTail(file, epoch, last);
  }

  /**
   * Writes the entries of a batch that does nothing but append them. Returns null if the batch must
   * become a transaction. Otherwise resolves to true once the entries are durable, or to false if
   * that failed. Only one write may be under way.
   */
  append({ entries = [], ...rest }: DatabaseBatch): Promise<boolean> | null {
    if (entries[0]?.index !== this.#last + 1 || Object.keys(rest).length > 0) return null;
    const size = recordSize(entries);
    if (size > RECORD_BYTES_MAX || this.#end + size > TAIL_BYTES) return null;
    writeRecord(this.#buffer, { epoch: this.#epoch, number: this.#number }, entries);
    const at = BigInt(this.#end);
    this.#number++;
    this.#end += size;
    this.#last += entries.length;
    for (const entry of entries) this.#pending.push(entry);
    return this.#write(size, at);
  }

  async #write(size: number, at: bigint): Promise<boolean> {
    const { pwriteLater } = fileLibrary();
    return Number(await pwriteLater(this.#file, this.#buffer, BigInt(size), at)) === size;
  }

  /** True if this file contains entries that were never part of a transaction. */
  get isAhead(): boolean {
    return this.#pending.length > 0;
  }

  /**
   * Returns the transaction that moves all remaining entries into the database and makes this file
   * obsolete. It must be the last call before {@link close}.
   */
  retire(): Transaction {
    return { batch: { entries: this.#pending }, epoch: this.#restart() };
  }

  /**
   * Returns the transactions that write a batch to the database, together with the entries that
   * only this file contains. The caller must carry them out before the next call of `append`.
   */
  transactions(batch: DatabaseBatch): Transaction[] {
    const { truncateFrom, entries = [], install } = batch;
    const pending = this.#pending;
    this.#pending = [];
    this.#last = lastAfter(this.#last, batch);
    // Entries removed from the log must not be restored from this file, so a new epoch begins.
    const restart = truncateFrom !== undefined || install !== undefined ||
      this.#end > TAIL_BYTES / 2;
    const epoch = restart ? this.#restart() : null;
    if (pending.length === 0) return [{ batch, epoch }];
    // An installed state replaces the log, and is written in a separate transaction.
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

  /** Closes the file. No write may be under way. */
  close(): void {
    fileLibrary().close(this.#file);
  }
}

/** Returns the index of the last log entry after a batch. */
function lastAfter(last: number, { truncateFrom, entries, install }: DatabaseBatch): number {
  const kept = truncateFrom === undefined ? last : Math.min(last, truncateFrom - 1);
  const added = entries?.at(-1)?.index ?? kept;
  if (install === undefined) return added;
  return install.keepLog ? Math.max(install.base.index, added) : install.base.index;
}
