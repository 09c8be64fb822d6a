/**
 * Recognizes writes that would switch an SQLite database to a write-ahead log, so that they can be
 * refused.
 *
 * SQLite keeps the index of that log in memory that programs share by mmap(2). This mount does not
 * support shared memory, and nodes do not share any. SQLite notices this only after it has marked
 * the database as using a write-ahead log, and from then on no program can open it. If the write
 * that sets the mark is refused, the statement fails, and the database stays as it was. A database
 * that already has the mark when it is copied here is treated like any other file.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";

/** The first bytes of every SQLite database. */
const MAGIC = encodeText("SQLite format 3\0");
/** Offset of the "write version" byte in the SQLite header; the "read version" byte follows it. */
const VERSION_AT = 18;
const WAL_VERSION = 2;

/**
 * True if a write at this offset may mark an SQLite database as using a write-ahead log. For
 * most writes this is false, so the file's content need not be checked.
 */
export function hasWalMark(offset: number, data: Uint8Array): boolean {
  return offset <= VERSION_AT && data[VERSION_AT - offset] === WAL_VERSION;
}

/** True for an SQLite database that does not use a write-ahead log. */
export function isPlainDatabase(content: Uint8Array): boolean {
  return MAGIC.every((byte, at) => content[at] === byte) && content[VERSION_AT] !== WAL_VERSION;
}
