/**
 * Records which directory pentad has made immutable: the mount point of the tree, so that no files
 * can be created in it while nothing is mounted there. It becomes an ordinary directory again once
 * the tree is mounted elsewhere, the node has left its cluster, or pentad is uninstalled. The
 * record is on the disk before the directory changes, so no crash can leave an immutable directory
 * that pentad has no record of.
 *
 * @module
 */
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { freeFolder } from "./mount_point.ts";
import { readSmallText, removePath, writeDurably } from "../fs/off_thread.ts";

/** Name of the file in the state directory that contains the path of the immutable directory. */
const FILE = STATE_FILES.mountPoint.path;

/**
 * Records this node's mount point, after making the previous mount point an ordinary directory
 * again. Returns false if it cannot be recorded, because the disk is full or the previous mount
 * point is still immutable. In that case the new one must not be made immutable.
 */
export async function noteMountPoint(state: string, target: string): Promise<boolean> {
  if (await notedAt(state) === target) return true;
  if (!await freeMountPoint(state)) return false;
  try {
    await writeDurably(`${state}/${FILE}`, target);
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
  const before = await notedAt(state);
  if (before === null) return true;
  if (!await freeFolder(before)) return false;
  try {
    await removePath(`${state}/${FILE}`);
  } catch {
    // Failing to remove the file that records the mount point (on a read-only disk, say) is
    // harmless: a later call just clears the directory's immutable attribute a second time.
  }
  return true;
}

async function notedAt(state: string): Promise<string | null> {
  const path = await readSmallText(`${state}/${FILE}`).catch(() => null);
  return path?.startsWith("/") ? path : null;
}
