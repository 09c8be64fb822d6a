/** Checks that data fits where it is about to go. @module */
import { formatBytes } from "../../../base/size.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { folderOf, isThere } from "../fs/files.ts";
import type { PathHandle } from "../fs/resolver.ts";
import { mountBelow, readMounts } from "../fuse/mountinfo.ts";
import { outputOf } from "../system/command.ts";

/** A twentieth of the file system stays free for its other users, up to this. */
const RESERVE_BYTES_MAX = 256 * 1024 ** 2;
/** The same files may take more blocks on another file system. */
const GROWTH = 1.05;

export class NoRoomError extends Error {}

/** Throws unless `bytes` more fit at `place`, which need not exist yet. */
export function mustHaveRoom(place: string, bytes: number, what: string): void {
  const folder = findExisting(place);
  const capacity = capacitySync(folder);
  if (capacity === null) throw new Error(`cannot measure the free space in ${folder}`);
  const needed = Math.ceil(bytes * GROWTH + Math.min(capacity.bytes / 20, RESERVE_BYTES_MAX));
  if (needed <= capacity.availableBytes) return;
  throw new NoRoomError(
    `${what} needs ${formatBytes(needed)} in ${folder}, which has ` +
      `${formatBytes(capacity.availableBytes)} free; make room there`,
  );
}

/** Throws unless these paths can move into `folder`. A rename takes no room. */
export async function mustFitInto(folder: string, paths: readonly string[]): Promise<void> {
  const mounts = readMounts();
  // rename(2) crosses neither a mount nor a subvolume.
  const identifyMount = (path: string) => {
    const real = findExisting(path);
    return `${mountBelow(mounts, real)?.id} ${Deno.statSync(real).dev}`;
  };
  const target = identifyMount(folder);
  const copied = paths.filter((path) => identifyMount(folderOf(path)) !== target);
  if (copied[0] === undefined) return;
  const { out, err } = await outputOf(["du", "-scx", "-B1", "--", ...copied]);
  const bytes = parseInt(out.trim().split("\n").at(-1) ?? "");
  if (Number.isNaN(bytes)) throw new Error(`cannot measure ${copied[0]}: ${err.trim()}`);
  mustHaveRoom(folder, bytes, `the data in ${folderOf(copied[0])}`);
}

/** Returns the room that a tree takes. A running service may remove files meanwhile. */
export async function measureTreeBytes(top: PathHandle): Promise<number> {
  const { out, err } = await outputOf(["du", "-sx", "-B1", "--", `${top.pinned}/`]);
  const bytes = parseInt(out);
  if (Number.isNaN(bytes)) throw new Error(`cannot measure ${top.path}: ${err.trim()}`);
  return bytes;
}

function findExisting(path: string): string {
  return isThere(path) ? Deno.realPathSync(path) : findExisting(folderOf(path));
}
