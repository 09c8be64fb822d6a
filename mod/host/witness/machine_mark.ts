/**
 * Detects whether two programs are running on the same host. A witness on the same host as a member
 * would fail together with that member.
 *
 * The kernel generates `boot_id` at each boot (random(4)), and all containers on that kernel see
 * the same value. An id in a file would not work: clones of a virtual machine share it, and a
 * container has its own.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { randomBytes } from "../linux/system/random.ts";
import { inMemory } from "../linux/fs/lease_thread.ts";

export const BOOT_ID = "/proc/sys/kernel/random/boot_id";
const MARK_BYTES = 16;

/** Returns 32 hex digits, the same for all programs on this host until its next boot. */
export function machineMark(): string {
  let boot: Uint8Array;
  try {
    boot = encodeText(inMemory(BOOT_ID, Deno.readTextFileSync).trim());
  } catch {
    // Without a boot id, return a random value, which matches no other host.
    boot = randomBytes(MARK_BYTES);
  }
  return toHex(sha256(encodeText("pentad witness machine "), boot).subarray(0, MARK_BYTES));
}
