/** Translates the errno from a disk call into a `DiskFailure`. @module */
import {
  EACCES,
  EBADE,
  EINVAL,
  ENODEV,
  ENOENT,
  ENOTTY,
  ENXIO,
  EOPNOTSUPP,
  EPERM,
  EROFS,
} from "../../ffi/file.ts";
import type { DiskFailure } from "../../ports.ts";
import { errnoText } from "../system/errno_text.ts";

/** Returns the `DiskFailure` for a call that set errno to `code`. */
export function failureOfErrno(code: number, call: string): DiskFailure {
  const detail = `${call} failed with ${errnoText(code)}`;
  if (code === EBADE) return { failure: "conflict", detail };
  if (code === ENOENT || code === ENXIO || code === ENODEV) return { failure: "absent", detail };
  if (code === EACCES || code === EPERM || code === EROFS) return { failure: "denied", detail };
  return { failure: "io", detail };
}

/**
 * True if an errno means that the kernel has no such ioctl for the device. Disks return either
 * EINVAL or ENOTTY.
 */
export function isNoSuchCall(code: number): boolean {
  return code === ENOTTY || code === EINVAL || code === EOPNOTSUPP;
}
