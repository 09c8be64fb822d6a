/**
 * Creates and reads archives of regular files in the ustar format: IEEE Std 1003.1, pax, "ustar
 * Interchange Format". Pure.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { concat, decodeText, encodeText } from "../../base/codec/bytes.ts";

/** A file in the archive, or a directory if its path ends with a slash. */
export interface TarFile {
  /**
   * A relative path of at most 100 bytes. It may be up to 255 bytes long if it can be split at a
   * slash into a prefix of at most 155 bytes and a name of at most 100 bytes.
   */
  readonly path: string;
  readonly data: Uint8Array;
  /** Permission bits; by default, only the owner may read the file. */
  readonly mode?: number;
}

const BLOCK_BYTES = 512;
const NAME_BYTES_MAX = 100;
const PREFIX_BYTES_MAX = 155;
const SLASH = 0x2f;
/** Maximum size of a file in bytes: the size field of a header has eleven octal digits. */
const SIZE_MAX = 0o77777777777;
/** Default permission bits: only the owner may read the unpacked files. */
const MODE = 0o600;

/**
 * Returns the whole archive. `seconds` is the modification time of its files, in seconds since
 * 1970.
 */
export function tar(files: readonly TarFile[], seconds: number): Uint8Array {
  const parts = files.flatMap((file) => [
    header(file, seconds),
    file.data,
    new Uint8Array((BLOCK_BYTES - file.data.length % BLOCK_BYTES) % BLOCK_BYTES),
  ]);
  // Two blocks of zeros mark the end of the archive.
  return concat(...parts, new Uint8Array(2 * BLOCK_BYTES));
}

/** Returns the regular files of an archive. Throws an error if the archive is damaged. */
export function untar(archive: Uint8Array): readonly Omit<TarFile, "mode">[] {
  const files: Omit<TarFile, "mode">[] = [];
  for (let at = 0; at + BLOCK_BYTES <= archive.length;) {
    const block = archive.subarray(at, at + BLOCK_BYTES);
    if (block.every((byte) => byte === 0)) return files;
    const field = (from: number, length: number) =>
      decodeText(block.subarray(from, from + length))?.replace(/\0.*$/s, "") ?? "";
    if (parseInt(field(148, 8), 8) !== checksum(block)) throw new Error("A header is damaged");
    const size = parseInt(field(124, 12), 8);
    const data = archive.subarray(at + BLOCK_BYTES, at + BLOCK_BYTES + size);
    if (data.length !== size) throw new Error("The archive is truncated");
    const prefix = field(345, PREFIX_BYTES_MAX);
    const path = `${prefix === "" ? "" : `${prefix}/`}${field(0, NAME_BYTES_MAX)}`;
    // The type of a regular file is "0", or a zero byte in old archives.
    if (["0", ""].includes(field(156, 1))) files.push({ path, data });
    at += BLOCK_BYTES * (1 + Math.ceil(size / BLOCK_BYTES));
  }
  throw new Error("The archive is truncated");
}

/** The sum of all bytes of a header, with the checksum field counted as spaces. */
function checksum(block: Uint8Array): number {
  return block.reduce((total, byte, at) => total + (at >= 148 && at < 156 ? 0x20 : byte), 0);
}

function header({ path, data, mode = MODE }: TarFile, seconds: number): Uint8Array {
  const { prefix, name } = parted(encodeText(path));
  const fits = name.length <= NAME_BYTES_MAX && prefix.length <= PREFIX_BYTES_MAX;
  assert(fits && data.length <= SIZE_MAX, `"${path}" fits in a ustar header`);
  const block = new Uint8Array(BLOCK_BYTES);
  const put = (at: number, text: string) => block.set(encodeText(text), at);
  const octal = (at: number, digits: number, value: number) =>
    put(at, value.toString(8).padStart(digits, "0"));
  block.set(name, 0);
  octal(100, 7, mode);
  octal(108, 7, 0);
  octal(116, 7, 0);
  octal(124, 11, data.length);
  octal(136, 11, seconds);
  put(156, path.endsWith("/") ? "5" : "0");
  put(257, "ustar\0");
  put(263, "00");
  put(265, "root");
  put(297, "root");
  block.set(prefix, 345);
  octal(148, 6, checksum(block));
  block.set([0, 0x20], 154);
  return block;
}

/**
 * Splits a path that is too long for the name field of a header, at the first slash after which the
 * rest fits into that field.
 */
function parted(path: Uint8Array): { readonly prefix: Uint8Array; readonly name: Uint8Array } {
  if (path.length <= NAME_BYTES_MAX) return { prefix: new Uint8Array(0), name: path };
  const slash = path.indexOf(SLASH, path.length - NAME_BYTES_MAX - 1);
  return { prefix: path.subarray(0, Math.max(0, slash)), name: path.subarray(slash + 1) };
}
