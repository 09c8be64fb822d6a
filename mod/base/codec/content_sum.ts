/**
 * The content hash of the config core's state: the sum of the hashes of all rows. Because it is a
 * sum, it can be updated with each change, and recomputed from the rows in any order. It reveals
 * missing, duplicate and replaced rows, which the CRC-32 of a single row cannot.
 *
 * It protects against bugs and damage, not against deliberate manipulation.
 *
 * @module
 */
import { encodeText, Writer } from "./bytes.ts";
import { crc32 } from "./checksum.ts";

/**
 * A database row that holds a file or directory of the replicated tree. The content hash covers all
 * of its fields.
 */
export interface ContentRow {
  readonly ino: number;
  readonly parent: number;
  readonly name: string;
  readonly kind: "file" | "directory";
  readonly mtime: number;
  readonly version: number;
  readonly writer: number;
  readonly data: Uint8Array;
}

/** The locks on one inode. */
export interface ContentLocks {
  readonly key: number;
  readonly body: Uint8Array;
}

/** The buffer for all fields of a row except its data. */
const HEAD = new Writer();

/** The CRC-32 of a database row, with `seed` as the initial value; the same on every replica. */
export function rowCrc(row: ContentRow, seed = 0): number {
  // Discard what an earlier, failed encoding may have left in the buffer.
  HEAD.lend();
  HEAD.u64(row.ino).u64(row.parent).u8(row.kind === "file" ? 1 : 2).f64(row.mtime)
    .u64(row.version).u16(row.writer);
  if (!HEAD.ascii(row.name)) {
    const name = encodeText(row.name);
    HEAD.u16(name.length).bytes(name);
  }
  return crc32(row.data, crc32(HEAD.u32(row.data.length).lend(), seed));
}

/** Returns what a row adds to the content hash. */
export function rowPart(row: ContentRow): number {
  return mix(rowCrc(row));
}

/** Returns what an inode's locks add to the content hash; 0 if there are none. */
export function locksPart({ key, body }: ContentLocks): number {
  if (body.length === 0) return 0;
  return mix(crc32(body, crc32(new Writer(9).u8(3).u64(key).finish())));
}

/**
 * Updates a content hash: adds what a new row contributes, and subtracts what the old row
 * contributed.
 */
export function withPart(sum: number, added: number, removed = 0): number {
  return (sum + added - removed) >>> 0;
}

/** Computes the content hash of a whole state. */
export function contentOf(rows: Iterable<ContentRow>, locks: Iterable<ContentLocks>): number {
  let sum = 0;
  for (const row of rows) sum = withPart(sum, rowPart(row));
  for (const each of locks) sum = withPart(sum, locksPart(each));
  return sum;
}

/**
 * Mixes the bits of a CRC with the finalizer of MurmurHash3, a bijection on 32 bits. CRC-32 is
 * linear, so in a sum of plain CRCs some differences would cancel out.
 */
function mix(crc: number): number {
  let hash = crc ^ (crc >>> 16);
  hash = Math.imul(hash, 0x85ebca6b);
  hash ^= hash >>> 13;
  hash = Math.imul(hash, 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
