/**
 * CRC-32 from the host's zlib. This avoids importing `node:zlib`, which costs 5 MiB of memory in a
 * thread that needs no other Node.js module.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { Crc32 } from "../../base/codec/checksum.ts";

const LIBRARY = "libz.so.1";
const SYMBOLS = {
  // uLong crc32(uLong crc, const Bytef *buf, uInt len);
  // zlib uses only the low half of `crc`, and a 64-bit argument would need a BigInt.
  crc32: { parameters: ["u32", "buffer", "u32"], result: "u32" },
} as const satisfies Deno.ForeignLibraryInterface;
/** The standard CRC-32 check value: the checksum of the string "123456789". */
const CHECK = 0xcbf43926;

/** Returns the host zlib's CRC-32 function; null if zlib is missing or gives wrong results. */
export function hostCrc32(): Crc32 | null {
  let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];
  try {
    library = Deno.dlopen(LIBRARY, SYMBOLS).symbols;
  } catch {
    return null;
  }
  // An empty array may be passed as a null pointer, for which zlib returns 0 instead of the seed.
  const crc32: Crc32 = (bytes, seed) =>
    bytes.length === 0 ? seed : library.crc32(seed, bytes as Uint8Array<ArrayBuffer>, bytes.length);
  return crc32(encodeText("6789"), crc32(encodeText("12345"), 0)) === CHECK ? crc32 : null;
}
