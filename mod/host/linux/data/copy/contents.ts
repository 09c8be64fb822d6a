/**
 * Makes the contents of two regular files equal, in place. It writes only the blocks that differ and
 * reads no holes, so a large file needs its room once, and a sparse one only the time of its data.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import { ENXIO, EOPNOTSUPP } from "../../../ffi/file.ts";
import type { Descriptor } from "./descriptor.ts";
import { libc } from "./libc.ts";
import type { FileStatus } from "./listing.ts";

const BLOCK_BYTES = 4096;
/** Two of these fit into a processor's cache. */
const CHUNK_BYTES = 128 * 1024;
const PUNCH_HOLE = HERE.FALLOC_FL_PUNCH_HOLE | HERE.FALLOC_FL_KEEP_SIZE;
const ZFS_MAGIC = 0x2fc12fc1n;

const wanted = new Uint8Array(CHUNK_BYTES);
const present = new Uint8Array(CHUNK_BYTES);
/** A `struct statfs`, which begins with the type. */
const fileSystem = new BigInt64Array(15);

type Range = readonly [start: number, end: number];

/** An open file of the source. */
export interface Original {
  readonly file: Descriptor;
  readonly status: FileStatus;
}

/** Calls `onRead` with the length of each piece of the original's data. */
export function copyContents(
  original: Original,
  copy: Descriptor,
  onRead: (bytes: number) => void,
): void {
  const { size } = original.status;
  const formerSize = seek(copy, 0, HERE.SEEK_END);
  if (formerSize > size) resize(copy, size);
  const kept = Math.min(size, formerSize);

  let done = 0;
  for (const [start, end] of readChunks(original)) {
    clear(copy, [done, Math.min(start, kept)]);
    present.fill(0, start < kept ? read(copy, present, [start, end]) : 0, end - start);
    writeDifferences(copy, [start, end]);
    done = end;
    onRead(end - start);
  }

  clear(copy, [done, kept]);
  if (seek(copy, 0, HERE.SEEK_END) < size) resize(copy, size);
}

/** Reads the data of a file piece by piece, and yields where each lies. The file may shrink meanwhile. */
export function* readChunks({ file, status }: Original): Generator<Range> {
  const whole: Range = [0, status.size];
  for (const [start, end] of status.dataBytes < status.size ? findData(file, whole) : [whole]) {
    for (let at = start; at < end; at += CHUNK_BYTES) {
      const count = read(file, wanted, [at, Math.min(end, at + CHUNK_BYTES)]);
      if (count === 0) return;
      yield [at, at + count];
    }
  }
}

/** Yields the parts of a range that are no holes. */
export function* findData(file: Descriptor, [at, end]: Range): Generator<Range> {
  if (at < end && !isTruthfulAboutHoles(file)) return yield [at, end];

  while (at < end) {
    const start = seek(file, at, HERE.SEEK_DATA);
    if (start >= end) return;
    at = Math.min(end, seek(file, start, HERE.SEEK_HOLE));
    yield [start, at];
  }
}

/** Before 2.1.14 and 2.2.2, OpenZFS may report data that has just been written as a hole. */
function isTruthfulAboutHoles(file: Descriptor): boolean {
  file.call(() => libc().fstatfs(file.fd, fileSystem), "inspect");
  return fileSystem[0] !== ZFS_MAGIC;
}

/** Makes a range a hole, or else fills it with zeros. */
export function clear(copy: Descriptor, range: Range): void {
  for (const [start, end] of findData(copy, range)) {
    const punch = () => libc().fallocate(copy.fd, PUNCH_HOLE, BigInt(start), BigInt(end - start));
    if (copy.call(punch, "write", { expected: [EOPNOTSUPP] }) === 0) continue;

    present.fill(0);
    for (let at = start; at < end; at += CHUNK_BYTES) {
      write(copy, present.subarray(0, end - at), at);
    }
  }
}

/** Writes each run of blocks in which the two buffers differ. So zeros in a new file become holes. */
function writeDifferences(copy: Descriptor, [start, end]: Range): void {
  const length = end - start;
  if (libc().memcmp(wanted, present, BigInt(length)) === 0) return;

  let run = 0;
  for (let at = 0; at < length; at += BLOCK_BYTES) {
    if (wanted[at] !== present[at]) continue;
    const count = BigInt(Math.min(BLOCK_BYTES, length - at));
    if (libc().memcmp(wanted.subarray(at), present.subarray(at), count) !== 0) continue;
    write(copy, wanted.subarray(run, at), start + run);
    run = at + BLOCK_BYTES;
  }
  write(copy, wanted.subarray(run, length), start + run);
}

/** Returns how many bytes it has read, which are too few only at the end of the file. */
function read(file: Descriptor, buffer: Uint8Array<ArrayBuffer>, [start, end]: Range): number {
  let at = start;
  while (at < end) {
    const pread = () =>
      libc().pread(file.fd, buffer.subarray(at - start), BigInt(end - at), BigInt(at));
    const count = file.call(pread, "read");
    if (count === 0) break;
    at += count;
  }
  return at - start;
}

/** Writes all of `bytes` at the offset `start`. */
export function write(copy: Descriptor, bytes: Uint8Array<ArrayBuffer>, start: number): void {
  for (let at = 0; at < bytes.length;) {
    const rest = bytes.subarray(at);
    at += copy.call(
      () => libc().pwrite(copy.fd, rest, BigInt(rest.length), BigInt(start + at)),
      "write",
    );
  }
}

export function resize(copy: Descriptor, size: number): void {
  copy.call(() => libc().ftruncate(copy.fd, BigInt(size)), "write");
}

/** Returns Infinity if the file ends before what is sought. */
function seek(file: Descriptor, from: number, whence: number): number {
  const lseek = () => Number(libc().lseek(file.fd, BigInt(from), whence));
  const found = file.call(lseek, "read", { expected: [ENXIO] });
  return found < 0 ? Infinity : found;
}
