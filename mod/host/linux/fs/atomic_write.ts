/**
 * Replaces files atomically: after a crash, a file has either its old or its new contents.
 *
 * @module
 */
import { capacitySync } from "../../ffi/statvfs.ts";
import { folderOf } from "./files.ts";

/**
 * Creates or replaces a file that only its owner may read. The file is durable when this function
 * returns.
 */
export function bytesDurable(path: string, bytes: Uint8Array<ArrayBuffer>): void {
  const temporary = `${path}.new`;
  const file = Deno.openSync(temporary, { create: true, truncate: true, write: true, mode: 0o600 });
  try {
    for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
    file.syncSync();
  } finally {
    file.close();
  }
  Deno.renameSync(temporary, path);
  syncDirectory(folderOf(path));
}

/**
 * Throws if `bytes` bytes cannot be written in `folder` because its file system is full, read-only
 * or broken. It really writes them, because the free space that statfs(2) reports includes blocks
 * that ext4 never allocates.
 */
export function mustHold(folder: string, bytes: number): void {
  const path = `${folder}/room`;
  const block = new Uint8Array(Math.min(bytes, 64 * 1024));
  const file = openRoom(path, folder);
  try {
    for (let at = 0; at < bytes;) at += file.writeSync(block.subarray(0, bytes - at));
    file.syncSync();
  } finally {
    file.close();
    Deno.removeSync(path);
  }
}

/**
 * Creates the temporary file with which {@link mustHold} tests for free space. If that fails only
 * because the file system has run out of inodes, the error says so.
 */
function openRoom(path: string, folder: string): Deno.FsFile {
  try {
    return Deno.openSync(path, { create: true, truncate: true, write: true, mode: 0o600 });
  } catch (error) {
    const { inodes = 0, freeInodes = 0, availableBytes = 0 } = capacitySync(folder) ?? {};
    if (inodes === 0 || freeInodes > 0 || availableBytes === 0) throw error;
    const why = `No space left for another file in "${folder}": all inodes are in use`;
    throw new Error(why, { cause: error });
  }
}

/** Makes renames in a directory durable. */
export function syncDirectory(directory: string): void {
  const file = Deno.openSync(directory, { read: true });
  try {
    file.syncSync();
  } finally {
    file.close();
  }
}
