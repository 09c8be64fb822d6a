/**
 * Copies a service's directories onto its disk, and keeps a copy of a whole disk. No user can enter
 * the root of a disk, so the stamps and the unfinished copies there are out of reach.
 *
 * @module
 */
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { isThere } from "../fs/files.ts";
import { nullIfAbsent } from "../fs/off_thread.ts";
import { openDirectory, openEntry, type PathHandle } from "../fs/resolver.ts";
import { CopyProgress, PROGRESS_MS } from "./copy/progress.ts";
import { removeChild, removeTree } from "./remove_tree.ts";
import { mustHaveRoom, NoRoomError } from "./room.ts";
import { openDisk } from "./service_disk.ts";
import { mustHaveNoWriter } from "./set_aside.ts";
import { copyTree, removeStamp } from "./tree_copy.ts";
import { openWorkDirectory } from "./work_directory.ts";

/** Makes one pass over each directory. */
export async function copyToDisk(
  { root, directories, pass }: DataRequest<"copy-to-disk">,
): Promise<void> {
  using disk = await openDisk(root);
  await Deno.chmod(disk.pinned, 0o700);
  using stamps = await disk.openBelow(".copied", 0o700);

  for (const [index, { path, place }] of directories.entries()) {
    using from = await openDirectory(path);
    if (pass === "last") await mustHaveNoWriter(from.path);
    using to = await disk.openBelow(place, 0o755);
    await copyTree({ from, to, stamp: stamps.at(String(index + 1)), pass });
  }
}

/** Deletes copies on the disk. They are only waste, so this neither waits for the disk nor fails. */
export async function dropCopies({ root, places }: DataRequest<"drop-copies">): Promise<void> {
  try {
    using disk = await openDisk(root);
    for (const place of places) await removeTree(`${disk.path}/${place}`);
  } catch (error) {
    console.error(String(error));
  }
}

/** Makes one pass of a copy of the whole disk. Before the first one, it checks the room. */
export async function keepDisk({ root, copy, pass }: DataRequest<"keep-disk">): Promise<void> {
  using from = await openDisk(root);
  try {
    if (!isThere(copy)) mustHaveRoom(copy, measureUsedBytes(from), "a copy of its files");
  } catch (error) {
    throw error instanceof NoRoomError ? new Error(`${error.message}, or add --no-copy`) : error;
  }

  using entry = await openEntry(copy, { create: 0o755 });
  await Deno.chmod(entry.parent.pinned, 0o700);
  using work = await openWorkDirectory(entry.parent.path);
  using to = await work.openBelow(entry.name, 0o700);
  const stamp = work.at(`${entry.name}.stamp`);
  await copyTree({ from, to, stamp, pass });
  if (pass === "last") await removeStamp(stamp);
}

/** Deletes what {@link keepDisk} has written. */
export async function dropKeptDisk({ copy }: DataRequest<"drop-kept-disk">): Promise<void> {
  using entry = await openEntry(copy).catch(nullIfAbsent);
  if (entry === null) return;
  await removeStamp(`${entry.at}.stamp`);
  await removeChild(entry.parent, entry.name);
}

/** Prints how much has been added to a disk, until it is disposed of. */
export function reportGrowth(disk: PathHandle): Disposable {
  const before = measureUsedBytes(disk);
  const progress = new CopyProgress("", null);
  const timer = setInterval(() => {
    const growth = measureUsedBytes(disk) - before;
    if (growth > 0) progress.report(growth);
  }, PROGRESS_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

function measureUsedBytes(disk: PathHandle): number {
  const capacity = capacitySync(disk.pinned);
  return capacity === null ? 0 : capacity.bytes - capacity.freeBytes;
}
