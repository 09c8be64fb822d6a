/**
 * Aborts the mount of a killed daemon that cannot exit. A daemon cannot exit if one of its threads
 * was notifying the kernel that a directory entry has changed (`NOTIFY_INVAL_ENTRY`): the thread
 * waits for a directory lock, and the program that holds this lock waits for the daemon. The thread
 * keeps /dev/fuse open, so the kernel does not abort the connection automatically, and the state
 * directory stays locked. So the keeper, which outlives the daemon, has to abort the connection.
 *
 * @module
 */
import { MNT_FORCE, UMOUNT_NOFOLLOW, unmount } from "../../ffi/fuse_device.ts";
import { mountPathOf, TYPE } from "./mount_point.ts";
import { mountAt, readMounts } from "./mountinfo.ts";
import { isUndead, type ProcessName } from "../process/proc.ts";

/**
 * Contains a directory for each FUSE connection. Writing to the `abort` file in it aborts the
 * connection without unmounting the file system (Documentation/filesystems/fuse in the kernel's
 * source).
 */
const CONNECTIONS = "/sys/fs/fuse/connections";

/** The mount point of the configuration tree, and the daemon that serves it. */
export interface DaemonMount {
  readonly daemon: ProcessName;
  readonly target: string;
}

/**
 * Aborts the connection of a mount whose daemon was killed but does not exit. The effect is the
 * same as if the daemon had exited: programs get ENOTCONN, and the next daemon takes over the
 * mount. Returns true if there was such a mount.
 */
export async function endStuckMount({ daemon, target }: DaemonMount): Promise<boolean> {
  if (await isUndead(daemon) !== true) return false;
  // The settings may name the mount point through a symbolic link or with a trailing slash.
  const path = await mountPathOf(target).catch(() => target);
  const mount = mountAt(readMounts(), path);
  if (mount?.type !== TYPE) return false;
  const connection = mount.device.split(":")[1] ?? "";
  try {
    Deno.writeTextFileSync(`${CONNECTIONS}/${connection}/abort`, "1", { create: false });
  } catch {
    // Not every host has the `abort` file under /sys/fs/fuse/connections. Fall back to a forced
    // unmount, which also aborts the FUSE connection, and removes the mount if it is unused.
    await unmount(path, MNT_FORCE | UMOUNT_NOFOLLOW);
  }
  return true;
}
