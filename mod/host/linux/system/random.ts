/**
 * Random bytes, requested from the kernel on every call: getrandom(2). The runtime's own generator
 * is seeded once and then runs in the memory of the process. So two copies of a virtual machine
 * that resume from one snapshot would generate the same keys and tickets. The kernel mixes in
 * entropy that differs between the copies.
 *
 * @module
 */
import type { RandomPort } from "../../ports.ts";
import { errno, openLibc } from "../../ffi/libc.ts";
import { errnoText } from "./errno_text.ts";

/**
 * Maximum number of bytes per getrandom(2) call. Requests up to this size are not interrupted by
 * signals.
 */
const CALL_BYTES_MAX = 256;
/** errno(3): a signal interrupted the call. */
const EINTR = 4;

/** Returns a source of random bytes that is backed by the kernel. */
export function linuxRandom(): RandomPort {
  return { bytes: randomBytes };
}

let libc: ReturnType<typeof open> | null = null;

function open() {
  return openLibc({ getrandom: { parameters: ["buffer", "usize", "u32"], result: "isize" } });
}

/** Returns random bytes for keys, tickets and identities. */
export function randomBytes(length: number): Uint8Array<ArrayBuffer> {
  libc ??= open();
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const part = bytes.subarray(at, at + CALL_BYTES_MAX);
    const got = Number(libc.getrandom(part, BigInt(part.length), 0));
    if (got > 0) at += got;
    else if (errno() !== EINTR) {
      throw new Error(`The kernel returned no random bytes: ${errnoText(errno())}`);
    }
  }
  return bytes;
}
