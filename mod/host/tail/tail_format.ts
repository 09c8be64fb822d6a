/**
 * The format of the log's tail: a file beside the database with the newest log entries. A commit
 * that only appends entries is one write to this file, and needs no transaction. The entries reach
 * the database with its next transaction, in bulk.
 *
 * The file consists of blocks of 4 KiB. Each record starts on a block boundary, so a torn write
 * damages no other record. A record contains the entries of one commit, and is written when the one
 * before it is durable. So if another record follows a broken one, the broken one must have been
 * complete. A broken last record cannot be distinguished from one that was never finished.
 *
 * The file is reused, starting from the first block. The database determines which records are
 * valid: it stores a number, the epoch, and only records with that epoch count. A transaction that
 * changes the epoch contains all entries of the previous epoch. So nothing in the file needs to be
 * deleted, and entries that a transaction removes from the log do not come back.
 *
 * @module
 */
import { crc32 } from "../../base/codec/checksum.ts";
import type { StoredEntry } from "../ports.ts";

/** Suffix of the file with the newest log entries, which is beside the database. */
export const TAIL_SUFFIX = "-tail";
/** Size of the tail file, the journal that holds the newest log entries. */
export const TAIL_BYTES = 4 * 1024 * 1024;
/**
 * Records begin at multiples of this size, which is the page size and the sector size of most
 * disks.
 */
export const BLOCK_BYTES = 4096;
/**
 * Maximum size of a record. Larger commits go directly to the database, because writing them twice
 * would take longer.
 */
export const RECORD_BYTES_MAX = 16 * BLOCK_BYTES;
/**
 * The largest epoch (the generation number that marks the valid records in the tail file). Epochs
 * are positive, and must fit into a field of SQLite's header.
 */
export const EPOCH_MAX = 2 ** 31 - 1;
/** The first four bytes of each record: "tail". */
const MAGIC = 0x7461696c;
/**
 * Size of a record header: magic number, epoch, record number, length of the entries, and CRC-32.
 */
const HEADER_BYTES = 20;
const CRC_AT = 16;
/** Size of a log entry's header: index, term and body length. */
const ENTRY_BYTES = 20;

/** Identifies a journal record by its epoch (the journal's generation) and sequence number. */
export interface RecordPlace {
  readonly epoch: number;
  /** Sequence number of the record; it restarts at 0 in each generation of the journal. */
  readonly number: number;
}

/** Returns the journal's next generation number, wrapping around after {@link EPOCH_MAX}. */
export function nextEpoch(epoch: number): number {
  return epoch % EPOCH_MAX + 1;
}

/** Returns the size of the record with these entries, in bytes: a multiple of the block size. */
export function recordSize(entries: readonly StoredEntry[]): number {
  let size = HEADER_BYTES;
  for (const { body } of entries) size += ENTRY_BYTES + body.length;
  return Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
}

/** Writes a record to the beginning of `target`, which must have room for {@link recordSize}. */
export function writeRecord(
  target: Uint8Array,
  { epoch, number }: RecordPlace,
  entries: readonly StoredEntry[],
): void {
  const view = new DataView(target.buffer, target.byteOffset, target.length);
  let at = HEADER_BYTES;
  for (const { index, term, body } of entries) {
    view.setFloat64(at, index);
    view.setFloat64(at + 8, term);
    view.setUint32(at + 16, body.length);
    target.set(body, at + ENTRY_BYTES);
    at += ENTRY_BYTES + body.length;
  }
  view.setUint32(0, MAGIC);
  view.setUint32(4, epoch);
  view.setUint32(8, number);
  view.setUint32(12, at - HEADER_BYTES);
  view.setUint32(CRC_AT, sumOf(target, at));
}

/**
 * Returns the log entries from the journal records with this epoch (generation number), in the
 * order in which they were written, or an error message if one of those records is damaged.
 */
export function readTail(bytes: Uint8Array, epoch: number): StoredEntry[] | string {
  const entries: StoredEntry[] = [];
  let at = 0;
  let number = 0;
  for (; at < bytes.length; number++) {
    const record = recordAt(bytes, at, epoch);
    if (record === null || record.number !== number) break;
    for (const entry of record.entries) entries.push(entry);
    at += record.size;
  }
  for (let later = at; later < bytes.length; later += BLOCK_BYTES) {
    if (recordAt(bytes, later, epoch) === null) continue;
    return `record ${number + 1} of the tail file is damaged, but is not the last record`;
  }
  return entries;
}

interface TailRecord {
  readonly number: number;
  readonly entries: readonly StoredEntry[];
  readonly size: number;
}

/**
 * Returns the journal record at offset `at`; null unless it is complete and carries the given epoch
 * (generation number).
 */
function recordAt(bytes: Uint8Array, at: number, epoch: number): TailRecord | null {
  if (at + HEADER_BYTES > bytes.length) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, bytes.length - at);
  if (view.getUint32(0) !== MAGIC || view.getUint32(4) !== epoch) return null;
  const end = HEADER_BYTES + view.getUint32(12);
  if (end > view.byteLength || view.getUint32(CRC_AT) !== sumOf(bytes.subarray(at), end)) {
    return null;
  }
  const entries: StoredEntry[] = [];
  for (let next = HEADER_BYTES; next < end;) {
    const [index, term] = [view.getFloat64(next), view.getFloat64(next + 8)];
    const start = at + next + ENTRY_BYTES;
    const length = view.getUint32(next + 16);
    // Copy the body: a view would keep the whole file in memory.
    entries.push({ index, term, body: bytes.slice(start, start + length) });
    next += ENTRY_BYTES + length;
  }
  return { number: view.getUint32(8), entries, size: recordSize(entries) };
}

/** CRC-32 of a record that ends at `end`, excluding the CRC field itself. */
function sumOf(record: Uint8Array, end: number): number {
  return crc32(record.subarray(HEADER_BYTES, end), crc32(record.subarray(0, CRC_AT)));
}
