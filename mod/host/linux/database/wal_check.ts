/**
 * Finds damage in the write-ahead log before SQLite opens it (format: sqlite.org/fileformat2.html,
 * section 4). SQLite treats the first frame with a wrong checksum as the end of the log. That is
 * right if the frame belongs to the last transaction: it was not finished, so it was never
 * acknowledged. In the middle of the log it is damage: the transactions after it were acknowledged,
 * and SQLite would silently drop them.
 *
 * Each transaction is synced before the next one is written. So if another transaction follows a
 * broken one, the broken one must have been complete. A broken last transaction cannot be
 * distinguished from an unfinished one.
 *
 * Frames after the last transaction may be left over from a longer one that an earlier power
 * failure interrupted, and that SQLite has only partly overwritten. Such frames are not damage, and
 * are recognised because they do not continue the checksums of the transaction before them.
 *
 * @module
 */

import { EDQUOT, ENOSPC, fileLibrary, O_CLOEXEC, O_RDWR } from "../../ffi/file.ts";
import { cString, errno } from "../../ffi/libc.ts";
import { mustBeFile } from "../fs/files.ts";

/** Suffix of SQLite's write-ahead log, beside the database. */
export const WAL_SUFFIX = "-wal";
/** Suffix of the write-ahead log's index, which all processes that have the database open share. */
export const INDEX_SUFFIX = "-shm";
/**
 * Size that is allocated for the index of the write-ahead log. It is enough for a log of 128 MiB,
 * because SQLite needs 32 KiB for every 4096 frames.
 */
const INDEX_BYTES = 8 * 32 * 1024;
const HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/**
 * Magic number of the write-ahead log, without its lowest bit, which is set if the checksums are
 * computed from big-endian words.
 */
const MAGIC = 0x377f0682;

/**
 * Size to which the write-ahead log is extended in advance. It holds {@link CHECKPOINT_PAGES} and
 * one more transaction, so that it need not grow on a full disk.
 */
export const RESERVED_BYTES = HEADER_BYTES + 1024 * (FRAME_HEADER_BYTES + 4096);
/** The number of pages in the write-ahead log at which SQLite copies them to the database. */
export const CHECKPOINT_PAGES = 900;
const ZEROS = 64 * 1024;

/**
 * Extends the write-ahead log of an open database to its full size in advance: syncing a file that
 * has just grown also writes the file system's metadata, and takes twice as long. SQLite ignores
 * the zeros after the log.
 */
export function reserveWal(database: string): void {
  try {
    using file = Deno.openSync(`${database}${WAL_SUFFIX}`, { write: true });
    const zeros = new Uint8Array(ZEROS);
    let at = file.seekSync(0, Deno.SeekMode.End);
    if (at >= RESERVED_BYTES) return;
    while (at < RESERVED_BYTES) at += file.writeSync(zeros);
    file.syncSync();
  } catch {
    // Failing to extend the write-ahead log only affects performance: its contents are unchanged.
  }
}

/**
 * Allocates all blocks of the write-ahead log's index (`-shm`) in advance, if it has a file,
 * which is rare (`connect` in open.ts). SQLite maps this file
 * into memory, and writes only one byte of each page when the file grows, so some blocks might not
 * be allocated yet. If the disk is full when such a block is written to, the kernel kills the
 * process (SIGBUS).
 *
 * The descriptor stays open: closing any descriptor of a file releases the POSIX locks that SQLite
 * holds on it in this process (fcntl(2)).
 */
export function reserveIndex(database: string): void {
  const { open, fallocate } = fileLibrary();
  const path = cString(`${database}${INDEX_SUFFIX}`);
  const file = open(path, O_RDWR | O_CLOEXEC, 0);
  if (file < 0) return;
  if (fallocate(file, 0, 0n, BigInt(INDEX_BYTES)) === 0) return;
  const code = errno();
  // Report only a lack of space. Other errors are harmless: some file systems cannot allocate in
  // advance (EOPNOTSUPP), and others do not need to.
  if (code === ENOSPC || code === EDQUOT) {
    throw new Error("No space left for the index of the write-ahead log");
  }
}

/**
 * Returns why the write-ahead log of a database counts as damaged; null if it is intact or missing.
 */
export function walFault(database: string): string | null {
  let bytes: Uint8Array;
  try {
    mustBeFile(`${database}${WAL_SUFFIX}`);
    bytes = Deno.readFileSync(`${database}${WAL_SUFFIX}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    return `the write-ahead log cannot be read: ${String(error)}`;
  }
  return bytes.length <= HEADER_BYTES + FRAME_HEADER_BYTES ? null : faultOf(new Wal(bytes));
}

function faultOf(wal: Wal): string | null {
  const { count } = wal;
  let sums = wal.isHeader ? wal.headerSums : null;
  let at = 0;
  while (sums !== null && at < count) {
    sums = wal.sumsAfter(at, sums);
    if (sums !== null) at++;
  }
  if (at === count) return null;
  for (let later = at + 1; later < count; later++) {
    if (wal.begins(later)) {
      return `frame ${at + 1} of the write-ahead log fails its checksum, but is not the last frame`;
    }
  }
  return null;
}

type Sums = readonly [number, number];

class Wal {
  readonly count: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #pageBytes: number;
  readonly #littleEndian: boolean;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const size = this.#view.getUint32(8);
    const known = size >= 512 && size <= 65_536 && (size & (size - 1)) === 0;
    this.#pageBytes = known ? size : 4096;
    this.#littleEndian = (this.#view.getUint32(0) & 1) === 0;
    const frameBytes = FRAME_HEADER_BYTES + this.#pageBytes;
    this.count = Math.floor((bytes.length - HEADER_BYTES) / frameBytes);
  }

  get isHeader(): boolean {
    const [a, b] = this.#sum(0, 24, [0, 0]);
    const magic = (this.#view.getUint32(0) & ~1) === MAGIC;
    return magic && a === this.#view.getUint32(24) && b === this.#view.getUint32(28);
  }

  get headerSums(): Sums {
    return [this.#view.getUint32(24), this.#view.getUint32(28)];
  }

  /**
   * True if the frame belongs to the current log, not to an older one that is being overwritten.
   */
  isOurs(frame: number): boolean {
    const at = this.#at(frame);
    return this.#view.getUint32(at + 8) === this.#view.getUint32(16) &&
      this.#view.getUint32(at + 12) === this.#view.getUint32(20);
  }

  isCommit(frame: number): boolean {
    return this.#view.getUint32(this.#at(frame) + 4) !== 0;
  }

  /** True if a transaction begins with this frame: it continues the checksums of a commit frame. */
  begins(frame: number): boolean {
    const before = frame - 1;
    const place = this.#at(before) + 16;
    const sums: Sums = [this.#view.getUint32(place), this.#view.getUint32(place + 4)];
    return this.isOurs(before) && this.isCommit(before) && this.sumsAfter(frame, sums) !== null;
  }

  /**
   * Returns the running checksum after a frame; null if the frame contains a different checksum, or
   * belongs to an older log.
   */
  sumsAfter(frame: number, before: Sums): Sums | null {
    const at = this.#at(frame);
    if (!this.isOurs(frame)) return null;
    const sums = this.#sum(at + FRAME_HEADER_BYTES, this.#pageBytes, this.#sum(at, 8, before));
    const same = sums[0] === this.#view.getUint32(at + 16) &&
      sums[1] === this.#view.getUint32(at + 20);
    return same ? sums : null;
  }

  #at(frame: number): number {
    return HEADER_BYTES + frame * (FRAME_HEADER_BYTES + this.#pageBytes);
  }

  #sum(from: number, length: number, [first, second]: Sums): Sums {
    let [a, b] = [first, second];
    const view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset + from, length);
    for (let at = 0; at < length; at += 8) {
      a = (a + view.getUint32(at, this.#littleEndian) + b) >>> 0;
      b = (b + view.getUint32(at + 4, this.#littleEndian) + a) >>> 0;
    }
    return [a, b];
  }
}
