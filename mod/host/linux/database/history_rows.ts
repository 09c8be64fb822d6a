/** Reads the history table in pages, and checks the CRC-32 of each row. @module */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { crc32 } from "../../../base/codec/checksum.ts";
import {
  bytes,
  choice,
  decode,
  f64,
  type Infer,
  list,
  option,
  struct,
  text,
  u16,
  u64,
} from "../../../base/codec/schema.ts";
import type { HistoryPage, HistoryRecord, HistoryRequest, UndoRow } from "../../ports.ts";
import { bytesOf, crcOf } from "./rows.ts";

/** Maximum size of one page of the history; a longer record gets a page of its own. */
const PAGE_BYTES_MAX = 1024 * 1024;

/** Maximum length of a path in bytes, the same as in `config/wire/messages.ts`. */
const PATH_BYTES_MAX = 4096;

/** Encoding of an undo record in the `undo` column. */
export const UNDO = list(
  struct({
    ino: u64,
    path: text(PATH_BYTES_MAX),
    before: option(struct({
      ino: u64,
      parent: u64,
      name: text(255),
      kind: choice(["file", "directory"]),
      mtime: f64,
      version: u64,
      writer: u16,
      data: bytes(2 ** 31),
    })),
  }),
  0xffff,
);
/** Checks at compile time that {@link UNDO} decodes to values of the type {@link UndoRow}. */
type Same = Infer<typeof UNDO> extends readonly UndoRow[] ? true : never;
const _same: Same = true;

/** A row as SQLite returns it. */
type Row = Record<string, unknown>;

/** Reads the history table. Every method throws if the table itself cannot be read. */
export class HistoryReader {
  readonly #sql: Readonly<Record<"oldest" | "bare" | "full" | "bareUp" | "fullUp", StatementSync>>;

  constructor(database: DatabaseSync) {
    const bare = "SELECT idx, term, stored_at, request, problem, why, body, crc";
    const full = `${bare}, undo, undo_crc`;
    const range = "FROM history WHERE idx > ? AND idx < ? ORDER BY idx";
    this.#sql = {
      oldest: database.prepare("SELECT min(idx) AS idx FROM history"),
      bare: database.prepare(`${bare} ${range} DESC LIMIT ?`),
      full: database.prepare(`${full} ${range} DESC LIMIT ?`),
      bareUp: database.prepare(`${bare} ${range} LIMIT ?`),
      fullUp: database.prepare(`${full} ${range} LIMIT ?`),
    };
  }

  /** Index of the oldest stored transaction; null if the history is empty. */
  oldest(): number | null {
    const { idx = null } = this.#sql.oldest.get() ?? {};
    return idx === null ? null : Number(idx);
  }

  /** Yields the requested records one by one; throws at the first damaged one. */
  *records(ask: HistoryRequest): Generator<HistoryRecord> {
    for (const row of this.#rows(ask)) yield recordOf(row);
  }

  /** Like {@link records}, but yields a description in place of each damaged record. */
  *recordsOrDamage(ask: HistoryRequest): Generator<HistoryRecord | DamagedRecord> {
    for (const row of this.#rows(ask)) yield tryRecord(row);
  }

  *#rows({ below, from, limit, undo, oldestFirst = false }: HistoryRequest): Generator<Row> {
    const { bare, full, bareUp, fullUp } = this.#sql;
    const statement = oldestFirst ? undo ? fullUp : bareUp : undo ? full : bare;
    const top = Math.min(below, Number.MAX_SAFE_INTEGER);
    yield* statement.iterate(from, top, limit);
  }

  /**
   * Returns one page of records. Damaged records are listed separately, so that the intact ones can
   * still be read.
   */
  page(ask: HistoryRequest): Omit<HistoryPage, "since"> {
    const oldest = this.oldest();
    const records: HistoryRecord[] = [];
    const damaged: DamagedRecord[] = [];
    let size = 0;
    for (const read of this.recordsOrDamage({ ...ask, limit: ask.limit + 1 })) {
      size += "body" in read ? sizeOf(read) : 0;
      const seen = records.length + damaged.length;
      if (seen === ask.limit || (seen > 0 && size > PAGE_BYTES_MAX)) {
        return { records, more: true, oldest, ...(damaged.length > 0 && { damaged }) };
      }
      if ("body" in read) records.push(read);
      else damaged.push(read);
    }
    return { records, more: false, oldest, ...(damaged.length > 0 && { damaged }) };
  }

  /**
   * Checks the rows of the history after log index `after`, with their undo records, until
   * `rowsMax` rows or `bytesMax` bytes have been read.
   */
  check(after: number, rowsMax: number, bytesMax: number): CheckedRows {
    const damaged: DamagedRecord[] = [];
    const ask = { from: after, below: Number.MAX_SAFE_INTEGER, limit: rowsMax };
    let [rows, bytes, last] = [0, 0, after];
    for (const row of this.#rows({ ...ask, undo: true, oldestFirst: true })) {
      const read = tryRecord(row);
      if (!("body" in read)) damaged.push(read);
      rows++;
      last = Number(row.idx);
      bytes += bytesOf(row.body).length + bytesOf(row.undo).length;
      if (bytes >= bytesMax) break;
    }
    return { rows, last, damaged, more: rows === rowsMax || bytes >= bytesMax };
  }
}

/** A transaction in the history that cannot be decoded or fails its CRC-32 check. */
export interface DamagedRecord {
  readonly index: number;
  readonly why: string;
}

/** The result of checking some rows of the history. */
export interface CheckedRows {
  readonly rows: number;
  /** Index of the last row that was checked. */
  readonly last: number;
  readonly damaged: readonly DamagedRecord[];
  /** True if the history may contain more rows after index `last`. */
  readonly more: boolean;
}

function tryRecord(row: Row): HistoryRecord | DamagedRecord {
  try {
    return recordOf(row);
  } catch (error) {
    return { index: Number(row.idx), why: error instanceof Error ? error.message : String(error) };
  }
}

function sizeOf({ body, undo }: HistoryRecord): number {
  let size = body.length;
  for (const { path, before } of undo ?? []) size += path.length + (before?.data.length ?? 0);
  return size;
}

function recordOf(row: Row): HistoryRecord {
  const undo = row.undo instanceof Uint8Array ? decode(UNDO, row.undo) : null;
  const record: HistoryRecord = {
    index: Number(row.idx),
    term: Number(row.term),
    request: String(row.request),
    problem: String(row.problem),
    why: String(row.why),
    body: bytesOf(row.body),
    undo,
  };
  const whole = historyCrc(record, Number(row.stored_at)) === row.crc &&
    (row.undo_crc === undefined || crc32(bytesOf(row.undo)) === row.undo_crc);
  if (!whole) throw new Error(`History entry ${record.index} fails its CRC-32 check`);
  return record;
}

/** Computes the CRC-32 of a record in the history. Its undo record has a CRC-32 of its own. */
export function historyCrc(record: HistoryRecord, storedAt: number): number {
  const { index, term, request, problem, why, body } = record;
  return crcOf([index, term, storedAt], [request, problem, why], body);
}
