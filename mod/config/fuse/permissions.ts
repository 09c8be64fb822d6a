/** What a file's path determines: who may read the file, and whether it is a lock. @module */
import { findStem } from "../../base/stored/stored_file.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";

/** The directory of the locks that programs take with mkdir(2): each directory in it is a lock. */
export const LOCKS = findStem(TREE_FILES.locks);

/**
 * True for paths that only root may read: `priv` and everything below it, in the root and in each
 * cluster node's directory.
 */
export function isPrivate(path: string): boolean {
  const names = path.split("/");
  return names[0] === "priv" || (names[0] === "nodes" && names[2] === "priv");
}

/** True for the path of a lock: a directory right below {@link LOCKS}. */
export function isLock(path: string): boolean {
  return path.startsWith(`${LOCKS}/`) && !path.slice(LOCKS.length + 1).includes("/");
}

/** The path of a name in a directory; the root is the empty path. */
export function join(directory: string, name: string): string {
  return directory === "" ? name : `${directory}/${name}`;
}

/** Permission bits of a file or directory when the file system is writable. */
export function modeOf(kind: "file" | "directory", path: string): number {
  if (kind === "directory") return isPrivate(path) ? 0o700 : 0o755;
  return isPrivate(path) ? 0o600 : 0o640;
}

/** Removes write permission from a mode, for display while there is no quorum. */
export function readOnly(mode: number): number {
  return mode & ~0o222;
}
