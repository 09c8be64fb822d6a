/**
 * CRC-32 (IEEE 802.3, reflected, as in zlib). This file and `seal.ts` are the only places where
 * pure code calls the runtime: zlib's implementation is forty times faster than any in JavaScript.
 *
 * @module
 */

/** An implementation of {@link crc32}. */
export type Crc32 = (bytes: Uint8Array, seed: number) => number;

/** The CRC-32 function; loaded on first use, because `node:zlib` takes 5 MiB in each thread. */
let implementation: Crc32 | null = null;

/** Makes this thread use another CRC-32 implementation; null selects the one in `node:zlib`. */
export function useCrc32(next: Crc32 | null): void {
  implementation = next;
}

/** The CRC-32 of `bytes`. `seed` is the CRC of the bytes before them, or 0 at the start. */
export function crc32(bytes: Uint8Array, seed = 0): number {
  implementation ??= process.getBuiltinModule("node:zlib").crc32;
  return implementation(bytes, seed) >>> 0;
}

/** Formats a CRC for display, for example `0xa4f2c1e8`. */
export function formatCrc(crc: number): string {
  return `0x${(crc >>> 0).toString(16).padStart(8, "0")}`;
}
