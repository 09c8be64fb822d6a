/**
 * The history in the database: applied transactions, each with the state that preceded it, limited
 * by size and age. It exists only for administrators: the node does not read it at startup, and
 * works even if it is damaged.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { crc32 } from "../../../base/codec/checksum.ts";
import { encode } from "../../../base/codec/schema.ts";
import { MESSAGE_SLABS } from "../../../base/codec/slabs.ts";
import type { HistoryPage, HistoryRecord, HistoryRequest, StoredHistory } from "../../ports.ts";
import type { DiskReserve } from "./disk_reserve.ts";
import { historyCrc, HistoryReader, UNDO } from "./history_rows.ts";
import { RowWriter } from "./row_writer.ts";
import { bytesOf } from "./rows.ts";

/** Limits beyond which the oldest transactions are deleted from the history. */
export interface HistoryLimits {
  /** Maximum total size of the transactions and undo records in the history. */
  readonly bytes: number;
  /** Maximum age of a transaction, counted from when this node applied it. */
  readonly seconds: number;
  /**
   * Number of recent transactions that are kept regardless of age, so that a clock that was wrong
   * for an hour does not delete the whole history.
   */
  readonly kept: number;
}

const DAY_SECONDS = 24 * 60 * 60;
/**
 * The default history limits: a little more than a year or 256 MiB, whichever is reached first.
 */
export const HISTORY_LIMITS: HistoryLimits = {
  bytes: 256 * 1024 * 1024,
  seconds: 400 * DAY_SECONDS,
  kept: 1000,
};
/**
 * Assumed size of a history row without its body and undo record: the other columns, and unused
 * space in pages.
 */
const ROW_BYTES = 100;
/** SQL expression for the size of a history row. */
const SIZE = `length(body) + coalesce(length(undo), 0) + ${ROW_BYTES}`;
/**
 * Maximum total size of the log entries whose bodies are kept in memory until they are applied.
 * When it is exceeded, all of these bodies are dropped from memory.
 */
const FRESH_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The history may always use this much space, even on a full disk, so that an administrator can
 * still look up the most recent changes.
 */
const BYTES_MIN = 1024 * 1024;
/**
 * The free disk space is checked again after this many bytes have been added to the history, or
 * after a second.
 */
const UNCHECKED_BYTES_MAX = 1024 * 1024;
/**
 * Maximum number of rows that one commit deletes from the history. A commit always adds fewer rows
 * than this, so the history eventually shrinks to its limits.
 */
const PRUNE_MAX = 2048;

/** Writes records to the history table. */
export class HistoryWriter {
  readonly #rows: RowWriter;

  constructor(database: DatabaseSync) {
    this.#rows = new RowWriter(database, "history", 10);
  }

  /**
   * Adds a record to the history, and returns its size in bytes. The record is written no later
   * than the next call to {@link flush}. `storedAt` is a time in seconds since 1970.
   */
  put(record: HistoryRecord, storedAt: number): number {
    const { index, term, request, problem, why, body, undo } = record;
    const before = undo === null ? null : encode(UNDO, undo, MESSAGE_SLABS);
    const crc = historyCrc(record, storedAt);
    const crcBefore = before === null ? 0 : crc32(before);
    const values = [index, term, storedAt, request, problem, why, body, crc] as const;
    this.#rows.put(...values, before, crcBefore);
    return body.length + (before?.length ?? 0) + ROW_BYTES;
  }

  discard(): void {
    this.#rows.discard();
  }

  flush(): void {
    this.#rows.flush();
  }
}

/** The history table, kept within its limits. */
export class DatabaseHistory {
  readonly #limits: HistoryLimits;
  readonly #writer: HistoryWriter;
  readonly #sql: Readonly<
    Record<
      "body" | "clear" | "drop" | "dropTo" | "oldest" | "sums" | "surplus",
      StatementSync
    >
  >;
  readonly #reader: HistoryReader;
  readonly #reserve: DiskReserve;
  #bytes = 0;
  #count = 0;
  /**
   * The current size limit of the history in bytes, which is lower than the configured one while
   * the disk is nearly full.
   */
  #bytesMax: number;
  /** When the free disk space was last checked, in seconds since 1970. */
  #checkedAt = 0;
  /** Number of bytes added to the history since the free disk space was last checked. */
  #unchecked = 0;
  /**
   * Bodies of log entries that were just written, by index. They are kept because these entries are
   * usually the next to be applied.
   */
  readonly #fresh = new Map<number, Uint8Array>();
  #freshBytes = 0;

  constructor(database: DatabaseSync, limits: HistoryLimits, reserve: DiskReserve) {
    this.#limits = limits;
    this.#bytesMax = limits.bytes;
    this.#reserve = reserve;
    this.#writer = new HistoryWriter(database);
    this.#reader = new HistoryReader(database);
    this.#sql = {
      body: database.prepare("SELECT body FROM log WHERE idx = ?"),
      oldest: database.prepare(
        `SELECT idx, stored_at, ${SIZE} AS size FROM history ORDER BY idx LIMIT 1`,
      ),
      drop: database.prepare("DELETE FROM history WHERE idx = ?"),
      dropTo: database.prepare("DELETE FROM history WHERE idx <= ?"),
      clear: database.prepare("DELETE FROM history"),
      sums: database.prepare(`SELECT count(*) AS rows, sum(${SIZE}) AS bytes FROM history`),
      surplus: database.prepare(
        `SELECT max(idx) AS idx FROM (
          SELECT idx, sum(${SIZE}) OVER (ORDER BY idx DESC) AS bytes FROM history
        ) WHERE bytes > ?`,
      ),
    };
    this.#measure();
  }

  /** Forgets what a transaction that was rolled back has added or removed. */
  reload(): void {
    this.#writer.discard();
    this.forgetExpected();
    this.#measure();
  }

  #measure(): void {
    const { rows, bytes } = this.#sql.sums.get() ?? {};
    this.#count = Number(rows ?? 0);
    this.#bytes = Number(bytes ?? 0);
  }

  /**
   * Called for each new log entry. Remembers its body, so that it usually need not be read from the
   * database when the entry is applied.
   */
  expect(index: number, body: Uint8Array): void {
    this.#freshBytes += body.length;
    // Copy the body: a view would keep the whole surrounding buffer in memory.
    if (this.#freshBytes <= FRESH_BYTES_MAX) this.#fresh.set(index, MESSAGE_SLABS.copy(body));
    else this.forgetExpected();
  }

  /**
   * Called when log entries have been removed or replaced. Clears the in-memory cache of log entry
   * bodies, because some of them no longer match the log.
   */
  forgetExpected(): void {
    this.#fresh.clear();
    this.#freshBytes = 0;
  }

  /**
   * Adds newly applied transactions to the history, and deletes the oldest ones beyond its limits.
   * The log must still contain the entries of the new transactions. `applied` is the index of the
   * last applied entry. Returns the highest index that was deleted; 0 if none was. Runs in the
   * caller's database transaction.
   */
  add(added: readonly StoredHistory[], applied: number, nowSeconds: number): number {
    for (const each of added) {
      const body = this.#fresh.get(each.index) ?? this.#bodyOf(each.index);
      const size = this.#writer.put({ ...each, body }, nowSeconds);
      this.#bytes += size;
      this.#unchecked += size;
      this.#count++;
    }
    this.#writer.flush();
    for (const [index, body] of this.#fresh) {
      if (index > applied) break;
      this.#fresh.delete(index);
      this.#freshBytes -= body.length;
    }
    return added.length === 0 ? 0 : this.#prune(nowSeconds);
  }

  #bodyOf(index: number): Uint8Array {
    const entry = this.#sql.body.get(index);
    if (entry === undefined) throw new Error(`Entry ${index} was applied but is not in the log`);
    return bytesOf(entry.body);
  }

  /**
   * Deletes all transactions beyond the history's size limit in one step, however many there are.
   * Returns the highest index that was deleted; 0 if none was. Runs in the caller's database
   * transaction.
   */
  shorten(): number {
    const { idx } = this.#sql.surplus.get(this.#limits.bytes) ?? {};
    const upTo = Number(idx ?? 0);
    if (upTo === 0) return 0;
    this.#sql.dropTo.run(upTo);
    this.#measure();
    return upTo;
  }

  /** Deletes the whole history. */
  clear(): void {
    this.#sql.clear.run();
    this.#bytes = 0;
    this.#count = 0;
  }

  /**
   * Reads one page of records; damaged records are listed separately. Throws if the table cannot be
   * read.
   */
  read(ask: HistoryRequest): Omit<HistoryPage, "since"> {
    return this.#reader.page(ask);
  }

  /**
   * Lowers the size limit of the history while the disk is nearly full, so that the node can still
   * write its state.
   */
  #limit(nowSeconds: number): void {
    if (nowSeconds === this.#checkedAt && this.#unchecked < UNCHECKED_BYTES_MAX) return;
    this.#checkedAt = nowSeconds;
    this.#unchecked = 0;
    const room = Math.max(BYTES_MIN, this.#bytes - this.#reserve.missingBytes);
    this.#bytesMax = Math.min(this.#limits.bytes, room);
  }

  #prune(nowSeconds: number): number {
    this.#limit(nowSeconds);
    let upTo = 0;
    for (let i = 0; i < PRUNE_MAX && this.#count > 0; i++) {
      const row = this.#sql.oldest.get();
      if (row === undefined) break;
      const old = Number(row.stored_at) < nowSeconds - this.#limits.seconds &&
        this.#count > this.#limits.kept;
      if (!old && this.#bytes <= this.#bytesMax) break;
      upTo = Number(row.idx);
      this.#sql.drop.run(upTo);
      this.#bytes -= Number(row.size);
      this.#count--;
    }
    return upTo;
  }
}
