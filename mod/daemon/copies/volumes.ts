/**
 * The volumes of this host that hold copies of replicated disks: those that the user specifies, and
 * those that pentad creates, as a logical volume or as a file.
 *
 * @module
 */
import { ANYWHERE, FILES_FOLDER, isDevicePath, isFilePath } from "../../base/cluster/disk_place.ts";
import { formatBytes } from "../../base/size.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { diskBytesAt, freeBytesAt } from "../../host/linux/fs/free_space.ts";
import { must, run, WITHOUT_DRBD } from "./programs.ts";

const GIB = 1024 ** 3;
/**
 * Bytes of DRBD bitmap per GiB of data (one bit per 4 KiB). The rest of DRBD's metadata takes less
 * than 1 MiB.
 */
const BITMAP_PER_GIB = 32 * 1024;
const METADATA_BYTES = 1024 ** 2;
/** Fraction of a file system that a new file leaves free. */
const SPARE = 0.05;
const VOLUME = "pentad-";
/** LVM tag of the volumes that pentad has created, and may delete. */
const TAG = "pentad";

/** Returns the volume size needed for this many bytes of data plus DRBD's metadata. */
export function volumeBytes(size: number): number {
  return size + Math.ceil(size / GIB) * BITMAP_PER_GIB + METADATA_BYTES;
}

/**
 * Decides where the volume of a disk will be, without creating anything, and returns its path.
 * Throws an Error if there is no room, or if the path already exists. `begun` is the path that this
 * node chose in an earlier attempt that was interrupted.
 */
export async function planVolume(
  name: string,
  wish: string,
  { size, begun }: { readonly size: number; readonly begun: string },
): Promise<string> {
  if (begun !== "") return begun;
  const bytes = volumeBytes(size);
  const groups = wish.startsWith("/") ? [] : await volumeGroups();
  const group = groups.find((each) => wish === ANYWHERE || each.name === wish);
  if (group === undefined && wish !== ANYWHERE && !wish.startsWith("/")) {
    const known = groups.map((each) => each.name).join(", ") || "none";
    throw new Error(`there is no volume group "${wish}" (${known})`);
  }
  const folder = wish === ANYWHERE ? FILES_FOLDER : wish;
  const path = group === undefined ? `${folder}${name}.img` : `/dev/${group.name}/${VOLUME}${name}`;
  if (isThere(path)) {
    throw new Error(`"${path}" exists, and may hold the data of a removed disk: delete it first`);
  }
  const room = group === undefined ? await roomFor(folder) : group.free;
  if (room >= bytes) return path;
  const where = group === undefined ? `"${folder}"` : `volume group "${group.name}"`;
  throw new Error(
    `${where} has room for ${formatBytes(Math.max(0, room))}, but ${formatBytes(bytes)} is needed`,
  );
}

/**
 * Returns the maximum size of a new file in this directory that still leaves some space free for
 * other uses.
 */
async function roomFor(folder: string): Promise<number> {
  const above = isThere(folder) ? folder : "/var/lib";
  return (freeBytesAt(above) ?? 0) - SPARE * (await diskBytesAt(above) ?? 0);
}

/** Returns this host's volume groups, starting with the one that has the most free space. */
async function volumeGroups(): Promise<
  readonly { readonly name: string; readonly free: number }[]
> {
  const columns = ["--noheadings", "--nosuffix", "--units", "b", "-o", "vg_name,vg_free"];
  const listed = await run("vgs", ...WITHOUT_DRBD, ...columns).catch(() => null);
  return (listed?.code === 0 ? listed.output.trim().split("\n") : []).flatMap((line) => {
    const [name = "", free = ""] = line.trim().split(/\s+/);
    return /^\d+$/.test(free) ? [{ name, free: Number(free) }] : [];
  }).toSorted((a, b) => b.free - a.free);
}

/** Creates the volume at a path from {@link planVolume}, unless it already exists. */
export async function makeVolume(path: string, size: number): Promise<void> {
  const bytes = volumeBytes(size);
  if (isFilePath(path)) {
    Deno.mkdirSync(path.slice(0, path.lastIndexOf("/")), { recursive: true, mode: 0o700 });
    await reserve(path, bytes);
    Deno.chmodSync(path, 0o600);
  } else if (!await isOwnVolume(path)) {
    const [, , group = "", volume = ""] = path.split("/");
    const wiped = ["--yes", "--wipesignatures", "y", "--addtag", TAG];
    await must(
      "lvcreate",
      ...WITHOUT_DRBD,
      ...wiped,
      "--size",
      `${bytes}b`,
      "--name",
      volume,
      group,
    );
  }
}

/** Enlarges a volume that pentad has created; any other volume is left alone. */
export async function growVolume(path: string, size: number): Promise<void> {
  const bytes = volumeBytes(size);
  if (isFilePath(path)) await reserve(path, bytes);
  else if (await isOwnVolume(path)) {
    await must("lvextend", ...WITHOUT_DRBD, "--size", `${bytes}b`, path);
  }
}

/**
 * Reserves all blocks of a file: if the file system filled up later, writes to the disk would fail.
 */
async function reserve(path: string, bytes: number): Promise<void> {
  if (isThere(path) && Deno.statSync(path).size >= bytes) return;
  await must("fallocate", "--length", String(bytes), path);
}

/** True if pentad created this logical volume. */
async function isOwnVolume(path: string): Promise<boolean> {
  if (!/^\/dev\/[^/]+\/pentad-/.test(path)) return false;
  const { code, output } = await run("lvs", ...WITHOUT_DRBD, "--noheadings", "-o", "lv_tags", path);
  return code === 0 && output.trim().split(",").includes(TAG);
}

/**
 * Returns the block device of a copy. A file is attached to a loop device.
 */
export async function openVolume(place: string): Promise<string> {
  if (isDevicePath(place)) {
    if (!isThere(place) && await isOwnVolume(place)) {
      await must("lvchange", ...WITHOUT_DRBD, "--activate", "y", place);
    }
    if (!isThere(place)) throw new Error(`there is no device "${place}"`);
    if (Deno.statSync(place).isBlockDevice !== true) {
      throw new Error(`"${place}" is not a block device`);
    }
    return place;
  }
  if (!isThere(place)) throw new Error(`the file "${place}" is missing`);
  const [open] = await loopsOf(place);
  if (open === undefined) {
    if (!isThere("/sys/module/loop")) await must("modprobe", "loop");
    // Direct I/O avoids caching all data twice in the host's memory.
    const attach = ["--find", "--show", "--direct-io=on", place];
    const device = (await must("losetup", ...attach)).trim();
    // Disable discards: mkfs discards the whole disk, which would free the file's reserved blocks.
    allowDiscard(device, false);
    return device;
  }
  await must("losetup", "--set-capacity", open);
  return open;
}

/** Detaches a file from its loop devices, so that deleting it frees its space. */
export async function closeVolume(place: string): Promise<void> {
  if (!isFilePath(place) || !isThere(place)) return;
  for (const device of await loopsOf(place)) {
    allowDiscard(device, true);
    await must("losetup", "--detach", device);
  }
}

/**
 * Enables or disables discard requests on a loop device. The setting persists after the backing
 * file is detached, so it must be restored for the device's next user.
 */
function allowDiscard(loop: string, isAllowed: boolean): void {
  const queue = `/sys/block/${loop.slice("/dev/".length)}/queue`;
  try {
    const bytes = isAllowed ? Deno.readTextFileSync(`${queue}/discard_max_hw_bytes`) : "0";
    Deno.writeTextFileSync(`${queue}/discard_max_bytes`, bytes);
  } catch {
    // Ignore the error: the kernel rejects a loop device's discard limit if the underlying file
    // system does not support discards.
  }
}

async function loopsOf(file: string): Promise<readonly string[]> {
  const listed = await must("losetup", "--noheadings", "--output", "NAME", "--associated", file);
  return listed.split("\n").filter((line) => line !== "").map((line) => line.trim());
}

/** Size of a block device. */
export async function bytesOf(device: string): Promise<number> {
  return Number(await must("blockdev", "--getsize64", device));
}

/** Deletes a volume that pentad has created; leaves any other alone. */
export async function deleteVolume(place: string): Promise<void> {
  if (isFilePath(place)) {
    if (!isThere(place)) return;
    await closeVolume(place);
    Deno.removeSync(place);
  } else if (await isOwnVolume(place)) await must("lvremove", ...WITHOUT_DRBD, "--yes", place);
}
