/**
 * A fault of QEMU that loses confirmed writes. From 10.0.3 on, its thread pool skips the flush of a
 * write that must reach the disk at once, if that is the first write after an open or a flush. Only the
 * host's page cache has such a write. With io_uring, the kernel makes it durable instead.
 *
 * @module
 */

/** The first major version with the fault. It falls back to threads if the kernel refuses io_uring. */
export const IO_URING_SINCE = 10;

/** Takes the output of `--version`, or the version in the monitor's greeting. False if it is neither. */
export function needsIoUring(version: string): boolean {
  const major = /^(?:QEMU emulator version )?(\d+)\.\d/m.exec(version)?.[1];
  return Number(major) >= IO_URING_SINCE;
}
