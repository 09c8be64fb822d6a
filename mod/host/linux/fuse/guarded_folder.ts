/**
 * Records which directory pentad has made immutable: the mount point of the tree, so that no files
 * can be created in it while nothing is mounted there. It becomes an ordinary directory again once
 * the tree is mounted elsewhere, the node has left its cluster, or pentad is uninstalled. The
 * record is on the disk before the directory changes, so no crash can leave an immutable directory
 * that pentad has no record of.
 *
 * @module
 */
import { bytesDurable } from "../fs/atomic_write.ts";
import { smallText } from "../fs/files.ts";
import { freeFolder } from "./mount_point.ts";

/** Name of the file in the state directory that contains the path of the immutable directory. */
const FILE = "mount-point";

/**
 * Records this node's mount point, after making the previous mount point an ordinary directory
 * again. Returns false if it cannot be recorded, because the disk is full or the previous mount
 * point is still immutable. In that case the new one must not be made immutable.
 */
export async function noteMountPoint(state: string, target: string): Promise<boolean> {
  if (notedAt(state) === target) return true;
  if (!await freeMountPoint(state)) return false;
  try {
    bytesDurable(`${state}/${FILE}`, new TextEncoder().encode(target));
    return true;
  } catch {
    return false;
  }
}

/** True for a directory below /tmp or /var/tmp, which other programs may delete. */
export function isTemporary(target: string): boolean {
  return ["/tmp/", "/var/tmp/"].some((folder) => target.startsWith(folder));
}

/**
 * Makes the recorded mount point an ordinary directory again, if there is one. Returns false if
 * that is not possible at the moment, in which case the mount point stays recorded.
 */
export async function freeMountPoint(state: string): Promise<boolean> {
  const before = notedAt(state);
  if (before === null) return true;
  if (!await freeFolder(before)) return false;
  try {
    Deno.removeSync(`${state}/${FILE}`);
  } catch {
    // Failing to remove the file that records the mount point (on a read-only disk, say) is
    // harmless: a later call just clears the directory's immutable attribute a second time.
  }
  return true;
}

function notedAt(state: string): string | null {
  try {
    const path = smallText(`${state}/${FILE}`);
    return path.startsWith("/") ? path : null;
  } catch {
    return null;
  }
}
