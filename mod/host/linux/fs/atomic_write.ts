/**
 * Replaces files atomically: after a crash, a file has either its old or its new contents.
 *
 * @module
 */
import { capacitySync } from "../../ffi/statvfs.ts";
import { folderOf } from "./files.ts";
import { isDiskFull, isReusable, listSparePaths, SPARE_BYTES } from "./spare_files.ts";

/**
 * Creates or replaces a file that only its owner may read. The file is durable when this function
 * returns. On a full disk, it uses a spare file of the state directory `state`, if that is given.
 */
export function bytesDurable(path: string, bytes: Uint8Array<ArrayBuffer>, state?: string): void {
  const temporary = `${path}.new`;
  let spare: string | undefined;
  try {
    overwrite(temporary, bytes);
  } catch (error) {
    if (state === undefined || !isDiskFull(error) || bytes.length > SPARE_BYTES) throw error;
    spare = listSparePaths(state).find((each) => succeeds(() => Deno.renameSync(each, temporary)));
    if (spare === undefined) throw error;
    overwrite(temporary, bytes);
  }

  const isKept = spare !== undefined && linkIfReusable(path, `${spare}.old`);
  Deno.renameSync(temporary, path);
  syncDirectory(folderOf(path));
  if (spare !== undefined && isKept) succeeds(() => Deno.renameSync(`${spare}.old`, spare));
}

/** Writes a file durably, into the blocks that it already has. */
export function overwrite(path: string, bytes: Uint8Array): void {
  using file = Deno.openSync(path, { create: true, write: true, mode: 0o600 });
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  file.truncateSync(bytes.length);
  file.syncSync();
}

/** Gives a file a second name, so that it keeps its blocks when it loses the first. */
export function linkIfReusable(path: string, name: string): boolean {
  succeeds(() => Deno.removeSync(name));
  try {
    if (!isReusable(Deno.lstatSync(path))) return false;
    Deno.linkSync(path, name);
    return true;
  } catch {
    return false;
  }
}

/** Creates the spare files that a state directory lacks, or that a power cut has left empty. */
export function refillSpareFiles(state: string): void {
  for (const spare of listSparePaths(state)) {
    let size = 0;
    succeeds(() => size = Deno.statSync(spare).size);
    if (size > 0) continue;

    // A writer may claim a spare at any time, so it gets its name only when it is complete.
    Deno.mkdirSync(folderOf(spare), { recursive: true, mode: 0o700 });
    Deno.writeFileSync(`${spare}.new`, new Uint8Array(SPARE_BYTES), { mode: 0o600 });
    Deno.renameSync(`${spare}.new`, spare);
  }
}

function succeeds(call: () => unknown): boolean {
  try {
    call();
    return true;
  } catch {
    return false;
  }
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
