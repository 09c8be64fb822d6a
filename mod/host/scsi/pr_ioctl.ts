/**
 * The block layer's reservation ioctls: their numbers and results. Pentad uses them for disks
 * that do not accept its SCSI commands. Pure.
 *
 * See linux/pr.h. A positive result is an `enum pr_status`, not a success. Some kernels were seen
 * to leak another byte into it, so that a conflict was returned as 118h; therefore only the low
 * byte is compared with the conflict code.
 *
 * @module
 */
import type { ReservationType } from "../ports.ts";

/** The request numbers of the ioctls (_IOW and _IOR with 'p'), the same on x86-64 and arm64. */
export const PR_IOCTL = {
  register: 0x401870c8,
  reserve: 0x401070c9,
  release: 0x401070ca,
  preempt: 0x401870cb,
  preemptAbort: 0x401870cc,
  clear: 0x401070cd,
  /** The ioctls that read the keys and the reservation are available since Linux 6.19. */
  readKeys: 0xc01070ce,
  readReservation: 0x801070cf,
} as const;

/** PR_FL_IGNORE_KEY: register, whatever key this host has now. */
export const IGNORE_KEY = 1;

/** `enum pr_type` numbers the types from 1 to 6 in this order, unlike SCSI. */
const TYPES: readonly ReservationType[] = [1, 3, 5, 6, 7, 8];

/** Converts a reservation type to the kernel's number. */
export function prType(type: ReservationType): number {
  return TYPES.indexOf(type) + 1;
}

/** Converts the kernel's `enum pr_type` value to a SCSI reservation type; null if unknown. */
export function scsiType(number: number): ReservationType | null {
  return TYPES[number - 1] ?? null;
}

/** The result of an ioctl. */
export type PrEnd =
  | { readonly end: "done" }
  | { readonly end: "conflict" }
  | { readonly end: "errno"; readonly errno: number }
  | { readonly end: "failed"; readonly why: string };

/** PR_STS_RESERVATION_CONFLICT in `enum pr_status`. */
const CONFLICT = 0x18;
/** The texts for the other values of `enum pr_status`. */
const STATUS: Readonly<Record<number, string>> = {
  0x2: "I/O error",
  0xe0000: "the path failed; a retry may succeed",
  0xf0000: "the path failed (fast fail)",
  0x10000: "the path failed",
};

/** Interprets the result of an ioctl: 0, a status, or −1 with `errno`. */
export function prEnd(result: number, errno: number): PrEnd {
  if (result === 0) return { end: "done" };
  if (result < 0) return { end: "errno", errno };
  if ((result & 0xff) === CONFLICT) return { end: "conflict" };
  const why = STATUS[result] ?? `unknown status ${result.toString(16)}h`;
  return { end: "failed", why };
}
