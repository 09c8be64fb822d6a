/**
 * Brings a service's directories back from its disk. A copy must be prepared beside its directory, so
 * that a rename puts it in place, but the service's user may own the directory above. So the copy and
 * its stamp lie inside a work directory of root's, until that rename.
 *
 * @module
 */
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { NOTE } from "../../../base/shell/data_worker.ts";
import { folderOf, isThere, linkAt } from "../fs/files.ts";
import { nullIfAbsent } from "../fs/off_thread.ts";
import { findUntrustedLink, openEntry, openPath, type PathHandle } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";
import { run } from "./programs.ts";
import { removeChild } from "./remove_tree.ts";
import { measureTreeBytes, mustHaveRoom } from "./room.ts";
import { openDisk } from "./service_disk.ts";
import { displace, mustHaveNoWriter, putInPlace, reuseVolume } from "./set_aside.ts";
import { copyTree, removeStamp } from "./tree_copy.ts";
import { findDevice, isInFstab, moveVolume } from "./volumes.ts";
import { isWorkDirectory, openWorkDirectory } from "./work_directory.ts";

const FILES = "files";
const STAMP = "stamp";

/** Returns the paths that `unprotect` uses beside a directory. */
function nameSiblings(path: string) {
  return {
    work: `${path}.pentad-copy`,
    staged: `${path}.pentad-copy/${FILES}`,
    original: `${path}.before-pentad`,
    displaced: `${path}.set-aside`,
    /** Up to 0.3.0, the copy was prepared here, and an upgrade may interrupt an `unprotect`. */
    legacy: `${path}.from-pentad`,
  };
}

/** Makes one pass over each directory. Before the first one, it checks the room. */
export async function stageFromDisk(
  { root, directories, pass }: DataRequest<"stage-from-disk">,
): Promise<void> {
  using disk = await openDisk(root);
  for (const { path, place } of directories) {
    const siblings = nameSiblings(path);
    using from = await disk.openBelow(place);
    using work = await openWorkDirectory(siblings.work);

    if (!isThere(work.at(FILES))) await removeStamp(work.at(STAMP));
    await clearLegacyCopy(path);
    if (findDevice(siblings.original) !== null) {
      await reuseVolume(siblings.original, siblings.staged);
    }
    if (!isThere(work.at(FILES))) mustHaveRoom(folderOf(path), await measureTreeBytes(from), path);

    if (pass === "last") await mustHaveNoWriter(from.path);
    using to = await work.openBelow(FILES, 0o700);
    await copyTree({ from, to, stamp: work.at(STAMP), pass });
  }
}

/** Deletes the prepared copies. A volume that held one is empty afterwards, and set aside again. */
export async function dropStaged({ paths }: DataRequest<"drop-staged">): Promise<void> {
  for (const path of paths) {
    const { work, staged, original, displaced } = nameSiblings(path);
    // What a user has put in the place of the work directory is not pentad's to delete.
    if (await findUntrustedLink(work) !== null) continue;
    await clearLegacyCopy(path);
    using directory = await openPath(work).catch(nullIfAbsent);
    if (directory === null || !isWorkDirectory(directory)) continue;

    if (isInFstab(staged) || findDevice(staged) !== null) {
      await run("find", directory.at(FILES), "-xdev", "-mindepth", "1", "-delete");
      await putInPlace(staged, original, displaced);
    }
    await removeChild(directory, FILES);
    await removeWorkDirectory(directory);
  }
}

/** Puts the prepared copies in place. What was under the mount is kept. */
export async function useStaged({ paths }: DataRequest<"use-staged">): Promise<void> {
  for (const path of paths) {
    const { work, staged, displaced, legacy } = nameSiblings(path);
    using directory = await openWorkDirectory(work);
    const isLegacy = !isThere(directory.at(FILES)) && linkAt(legacy) === "";
    await putInPlace(isLegacy ? legacy : staged, path, displaced);
    await clearLegacyCopy(path);
    await removeWorkDirectory(directory);
  }
}

/**
 * Frees the name that 0.3.0 used, so that {@link useStaged} never takes an old copy for the last one.
 * A user may have given any directory that name, so nothing is deleted.
 */
async function clearLegacyCopy(path: string): Promise<void> {
  const { work, staged, legacy } = nameSiblings(path);
  using entry = await openEntry(legacy).catch(nullIfAbsent);
  if (entry === null || (linkAt(entry.at) !== "" && linkAt(`${entry.at}.stamp`) !== "")) return;

  await removeStamp(`${entry.at}.stamp`);
  if (isInFstab(legacy) || (findDevice(legacy) !== null && isInFstab(staged))) {
    using _directory = await openWorkDirectory(work);
    await moveVolume(legacy, staged);
  } else if (isThere(entry.at)) {
    await displace(legacy, `${legacy}.old`);
    console.error(`${NOTE}an unfinished earlier copy is in ${legacy}.old, until you delete it`);
  }
}

async function removeWorkDirectory(directory: PathHandle): Promise<void> {
  await removeStamp(directory.at(STAMP));
  using entry = await openEntry(directory.path);
  await outputOf(["rmdir", "--", entry.at]);
}
