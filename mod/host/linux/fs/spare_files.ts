/**
 * An atomic replacement needs a second file, which a full disk refuses. Freeing a block for it does
 * not help, because whatever has filled the disk takes that block first. So the state directory
 * keeps spare files. A writer claims one by renaming it, and overwrites it in place. The replaced
 * file becomes a spare only once the replacement is durable, so no crash can bring it back torn.
 *
 * This file holds what the writers in `atomic_write.ts` and `off_thread.ts` must agree on.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { findStem } from "../../../base/stored/stored_file.ts";
import { failureCode } from "../../database_failure.ts";

/** The size of a spare file: one block, which a file that is not empty never gives back. */
export const SPARE_BYTES = 4096;
const SPARE_COUNT = 16;

/** Returns the paths that the spare files of a state directory have while nobody uses them. */
export function listSparePaths(state: string): string[] {
  const folder = `${state}/${findStem(STATE_FILES.spares)}`;
  return Array.from({ length: SPARE_COUNT }, (_, number) => `${folder}/${number}`);
}

/** True if a write has failed for lack of blocks or inodes. */
export function isDiskFull(error: unknown): boolean {
  return failureCode(messageOf(error)) === "node.disk-full";
}

/**
 * True if a replaced file may become a spare. It will hold other contents, perhaps a key, so no
 * other user and no running script may have it open.
 */
export function isReusable({ isFile, nlink, uid, mode, size }: Deno.FileInfo): boolean {
  return isFile && nlink === 1 && uid === Deno.uid() && ((mode ?? 0) & 0o777) === 0o600 && size > 0;
}
