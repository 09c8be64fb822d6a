/**
 * The volumes of this host that hold copies of replicated disks: those that the user specifies, and
 * those that pentad creates, as a logical volume, a zvol or a file.
 *
 * @module
 */
import type { PoolUse } from "../../base/cluster/disk_facts.ts";
import {
  ANYWHERE,
  decodePool,
  encodePool,
  FILES_FOLDER,
  homeOf,
  isDevicePath,
  isFilePath,
  volumeIn,
} from "../../base/cluster/disk_place.ts";
import type { PlaceRoom } from "../../base/platform/trial.ts";
import { formatBytes } from "../../base/size.ts";
import { capacity } from "../../host/ffi/statvfs.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { offThread, pathExists, removePath, statPath } from "../../host/linux/fs/off_thread.ts";
import { openEntry, openPath, type PathHandle } from "../../host/linux/fs/resolver.ts";
import { readableValue } from "../../host/linux/fs/readable.ts";
import { signatureOf } from "./identity.ts";
import { LVM } from "./managers/lvm.ts";
import type { SnapshotName, ThinPool } from "./managers/manager.ts";
import { ZFS } from "./managers/zfs.ts";
import { must, run, runLvm } from "./programs.ts";
import { chooseManager, findPool, findPoolUse, listPools, whyPoolUnfit } from "./thin_pools.ts";
import { locateInSysfs } from "../../host/linux/disk/device_paths.ts";
import { SECTOR_BYTES } from "../../base/volumes/fields.ts";

const GIB = 1024 ** 3;
/**
 * Bytes of DRBD bitmap per GiB of data (one bit per 4 KiB). The rest of DRBD's metadata takes less
 * than 1 MiB.
 */
const BITMAP_PER_GIB = 32 * 1024;
const METADATA_BYTES = 1024 ** 2;
/** DRBD's metadata is made of such blocks: nine, and as many as its bitmap needs. */
const [BLOCK, FIXED_BLOCKS] = [4096, 9];
/** Fraction of a file system that a new file leaves free. */
export const SPARE = 0.05;
/** How many pools a message lists. A host may have thousands of datasets. */
const NAMED_MAX = 12;
/** A file gets so much with each call, because terabytes could exceed a program's time limit. */
const RESERVE_STEP_BYTES = 256 * GIB;

interface VolumeGroup {
  readonly name: string;
  readonly free: number;
}

/** The device or file that should hold a copy does not exist. */
export class MissingVolumeError extends Error {}

/** No place that a wish allows can hold a new volume. The largest one has `roomBytes`. */
export class PlaceFullError extends Error {
  readonly roomBytes: number;

  constructor(message: string, roomBytes: number) {
    super(message);
    this.roomBytes = roomBytes;
  }
}

/** Returns the volume size needed for this many bytes of data plus DRBD's metadata. */
export function volumeBytes(size: number): number {
  return size + Math.ceil(size / GIB) * BITMAP_PER_GIB + METADATA_BYTES;
}

/** Returns how many bytes of data DRBD can store on a device of this size. */
export function usableBytes(deviceBytes: number): number {
  const bitmap = Math.ceil(deviceBytes / GIB * BITMAP_PER_GIB / BLOCK);
  return Math.max(0, Math.floor(deviceBytes / BLOCK) - FIXED_BLOCKS - bitmap) * BLOCK;
}

/**
 * Decides where the volume of a disk will be, without creating anything, and returns its path.
 * Throws an Error if there is no room, or if the path already exists. `begun` is the path that this
 * node chose in an earlier attempt that was interrupted. With `mayFill`, a named pool may be nearly full.
 */
export async function planVolume(
  name: string,
  wish: string,
  { size, begun, mayFill = false }: {
    readonly size: number;
    readonly begun: string;
    readonly mayFill?: boolean;
  },
): Promise<string> {
  if (begun !== "") return begun;
  const bytes = volumeBytes(size);
  const groups = await listGroupsFor(wish);
  const pool = await choosePool(wish, groups, bytes);
  const why = pool && whyPoolUnfit(mayFill ? { ...pool, percent: 0 } : pool);
  if (why) throw new Error(why);
  const group = pool
    ? { name: pool.group, free: Infinity }
    // Installers often give the whole group to the root file system, which then has the room.
    : groups.find(({ name, free }) => wish === ANYWHERE ? free >= bytes : name === wish);
  if (group === undefined && wish !== ANYWHERE && !wish.startsWith("/")) {
    const known = groups.map((each) => each.name).join(", ") || "none";
    throw new Error(`there is no volume group "${wish}" (${known})`);
  }
  const folder = wish === ANYWHERE ? FILES_FOLDER : wish;
  const path = volumeIn(group?.name ?? folder, name);
  // An inactive volume has no device, and nor has a zvol until udev has seen it.
  if (await pathExists(path) || pool?.volumes.includes(path) || await isOwnVolume(path)) {
    // After `unprotect`, a former copy may be the host's own volume.
    const { output } = await run("findmnt", "--fstab", "-fnr", "-o", "TARGET", "--source", path);
    if (output !== "") {
      throw new Error(`"${path}" is in use, and holds the data of ${output.trim()}`);
    }
    throw new Error(`"${path}" exists, and may hold the data of a removed disk: delete it first`);
  }
  const room = group === undefined ? await roomFor(folder) : group.free;
  if (room >= bytes) return path;
  const where = group === undefined ? `"${folder}"` : `volume group "${group.name}"`;
  const also = wish === ANYWHERE && groups.length > 0 ? ", and no volume group has that much" : "";
  const others = (await listRooms(groups.filter(({ name }) => wish === ANYWHERE || name === wish)))
    .map(({ roomBytes }) => roomBytes);
  throw new PlaceFullError(tooFull(where, room, bytes) + also, Math.max(room, ...others));
}

/** True if a volume of this size would go into a thin pool that could not hold all of it. */
export async function exceedsPool(wish: string, size: number): Promise<boolean> {
  // pentad itself chooses only a pool that has the room.
  if (wish === ANYWHERE) return false;

  const bytes = volumeBytes(size);
  const pool = await choosePool(wish, await listGroupsFor(wish), bytes);
  return pool !== undefined && pool.free < bytes;
}

async function listGroupsFor(wish: string): Promise<readonly VolumeGroup[]> {
  return wish.startsWith("/") || decodePool(wish) !== null ? [] : await volumeGroups();
}

/** Returns these volume groups, or all, and their usable thin pools. The largest room is first. */
export async function listRooms(given?: readonly VolumeGroup[]): Promise<PlaceRoom[]> {
  const groups = given ?? await volumeGroups();
  const pools = groups.length === 0 ? [] : await LVM.listPools().catch(() => []);
  const usable = pools.filter((pool) =>
    groups.some(({ name }) => name === pool.group) && whyPoolUnfit(pool) === null
  );
  return [...groups, ...usable].map(({ name, free }) => ({ name, roomBytes: free }))
    .sort((a, b) => b.roomBytes - a.roomBytes);
}

/**
 * Returns the thin pool that `wish` names, or else one that has the room which its volume group lacks,
 * as on a host of Proxmox VE. A dataset must be named. Throws if a named pool does not exist.
 */
async function choosePool(
  wish: string,
  groups: readonly VolumeGroup[],
  bytes: number,
): Promise<ThinPool | undefined> {
  const wanted = groups.filter(({ name }) => wish === ANYWHERE || name === wish);
  if (wanted.some(({ free }) => free >= bytes)) return undefined;
  const named = decodePool(wish);
  // A host with ZFS may lack LVM.
  const pools = groups.length === 0 && named === null ? [] : await LVM.listPools().catch(() => []);
  if (wanted.length > 0 || wish === ANYWHERE || wish.startsWith("/")) {
    return pools.find((each) =>
      wanted.some(({ name }) => name === each.group) && each.free >= bytes &&
      whyPoolUnfit(each) === null
    );
  }
  const isNamed = ({ name }: ThinPool) => name === named || encodePool(name) === wish;
  const all = pools.some(isNamed) ? pools : [...pools, ...await ZFS.listPools()];
  const pool = all.find(isNamed);
  if (pool !== undefined || named === null) return pool;
  const known = all.slice(0, NAMED_MAX).map(({ name }) => name).join(", ") || "none";
  throw new Error(`there is no thin pool "${named}" (${known})`);
}

/** Returns the pool of a thin volume that pentad has created. */
export async function measurePool(place: string, isOwn = false): Promise<PoolUse | undefined> {
  return isOwn || await isOwnVolume(place)
    ? findPoolUse(await listPools([place]), place)
    : undefined;
}

/**
 * Says why the volume at `place`, which is open as `device`, could not hold a disk of this size;
 * null if it could. Changes nothing, because a volume that has grown in vain never shrinks again.
 */
export async function whyNoRoom(
  place: string,
  device: string,
  size: number,
): Promise<string | null> {
  const bytes = await bytesOf(device);
  if (usableBytes(bytes) >= size) return null;
  const more = volumeBytes(size) - bytes;
  if (isFilePath(place)) {
    const folder = place.slice(0, place.lastIndexOf("/") + 1);
    const room = await roomFor(folder);
    return room >= more ? null : tooFull(`"${folder}"`, room, more);
  }
  if (!await isOwnVolume(place)) return tooSmall(place, bytes, size);
  const pool = await findPool(place);
  if (pool !== undefined) return whyPoolUnfit(pool);
  const [, , group = ""] = place.split("/");
  const { free = 0 } = (await volumeGroups()).find(({ name }) => name === group) ?? {};
  return free >= more ? null : tooFull(`volume group "${group}"`, free, more);
}

/** Says that a volume of so many `bytes` cannot hold a disk of this size. */
export function tooSmall(place: string, bytes: number, size: number): string {
  const needed = `${formatBytes(size)} and DRBD's metadata`;
  return `"${place}" is only ${formatBytes(bytes)}, too small for ${needed}`;
}

function tooFull(where: string, room: number, bytes: number): string {
  const needed = formatBytes(bytes);
  return `${where} has room for ${formatBytes(Math.max(0, room))}, but ${needed} is needed`;
}

/**
 * Returns the maximum size of a new file in this directory that still leaves some space free for
 * other uses.
 */
export async function roomFor(folder: string): Promise<number> {
  const { availableBytes = 0, bytes = 0 } = await offThread(await findNearest(folder), capacity) ??
    {};
  return availableBytes - SPARE * bytes;
}

/** Returns `path` if it exists, or else the closest directory above it, with a slash at its end. */
export async function findNearest(path: string): Promise<string> {
  let above = path;
  while (above !== "/" && !await pathExists(above)) above = above.replace(/[^/]*\/?$/, "");
  return above;
}

/**
 * Returns this host's volume groups, starting with the one that has the most free space. A group on
 * a device with DRBD's metadata belongs to a guest. No filter hides such a device while DRBD has not
 * attached it, or if the host's own filter accepts it by another name.
 */
async function volumeGroups(): Promise<readonly VolumeGroup[]> {
  const columns = ["--noheadings", "--nosuffix", "--units", "b", "-o", "vg_name,vg_free,pv_name"];
  const listed = await runLvm("vgs", ...columns);
  const rows = (listed.code === 0 ? listed.output.trim().split("\n") : [])
    .map((line) => line.trim().split(/\s+/))
    .flatMap(([name = "", free = "", device = ""]) =>
      /^\d+$/.test(free) ? [{ name, free: Number(free), device }] : []
    );
  const groups = new Map(rows.map(({ name, free }) => [name, { name, free }]));
  for (const { name, device } of rows) {
    if ((await signatureOf(device)).uuid !== null) groups.delete(name);
  }
  return [...groups.values()].toSorted((a, b) => b.free - a.free);
}

/** Creates the volume at a path from {@link planVolume}, unless it already exists. */
export async function makeVolume(path: string, size: number, wish = ANYWHERE): Promise<void> {
  if (!await isOwnVolume(path)) await createVolume(path, size, wish);
}

/** Creates the volume at a path that {@link planVolume} has just found free. */
export async function createVolume(path: string, size: number, wish: string): Promise<void> {
  const bytes = volumeBytes(size);
  if (isFilePath(path)) {
    using file = await openOrCreateFile(path);
    await reserve(file, bytes);
    await offThread(path, () => Deno.chmod(file.pinned, 0o600));
  } else {
    const [, , group = ""] = path.split("/");
    const pool = decodePool(wish) ??
      (await choosePool(wish === ANYWHERE ? group : wish, await volumeGroups(), bytes))?.name;
    await chooseManager(path).create(path, bytes, pool);
  }
}

/** Like {@link makeVolume}, but with a snapshot's data. Erases the DRBD metadata that comes with it. */
export async function cloneVolume(path: string, snapshot: SnapshotName): Promise<void> {
  if (!await isOwnVolume(path)) await chooseManager(path).snapshots.clone(snapshot, path);
  const metadataStart = usableBytes(await bytesOf(await openVolume(path)));
  await must("blkdiscard", "--force", "--zeroout", "--offset", String(metadataStart), path);
}

/** Creates the volume at `place` again if pentad created it, and it is gone. */
export async function remakeVolume(
  name: string,
  place: string,
  size: number,
  pool?: string,
): Promise<void> {
  const home = pool ? encodePool(pool) : homeOf(place, name);
  if (home === null || await pathExists(place) || await isOwnVolume(place)) return;
  await createVolume(await planVolume(name, home, { size, begun: "" }), size, home);
}

/** Enlarges a volume that pentad has created; any other volume is left alone. */
export async function growVolume(path: string, size: number, leastBytes = 0): Promise<void> {
  const bytes = Math.max(volumeBytes(size), leastBytes);
  if (isFilePath(path)) {
    using file = await offThread(path, openPath);
    await reserve(file, bytes);
  } else if (await isOwnVolume(path)) {
    await chooseManager(path).extend(path, bytes);
  }
}

function openOrCreateFile(path: string): Promise<PathHandle> {
  return offThread(path, async () => {
    using entry = await openEntry(path, { create: 0o700 });
    await Deno.writeTextFile(entry.at, "", { createNew: true, mode: 0o600 }).catch((error) => {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    });
    return await openPath(path);
  });
}

/**
 * Reserves all blocks of a file: if the file system filled up later, writes to the disk would fail.
 */
async function reserve(file: PathHandle, bytes: number): Promise<void> {
  if (file.info.size >= bytes) return;
  for (let offset = 0; offset < bytes; offset += RESERVE_STEP_BYTES) {
    const length = Math.min(RESERVE_STEP_BYTES, bytes - offset);
    await must("fallocate", "--offset", String(offset), "--length", String(length), file.pinned);
  }
}

function isOwnVolume(path: string): Promise<boolean> {
  return chooseManager(path).isOwn(path);
}

/**
 * Returns the block device of a copy. A file is attached to a loop device.
 */
export async function openVolume(place: string): Promise<string> {
  if (isDevicePath(place)) {
    if (!await pathExists(place) && await isOwnVolume(place)) {
      await chooseManager(place).activate(place);
    }
    const found = await statPath(place);
    if (found === null) throw new MissingVolumeError(`there is no device "${place}"`);
    if (found.isBlockDevice !== true) throw new Error(`"${place}" is not a block device`);
    return place;
  }
  if (!await pathExists(place)) throw new MissingVolumeError(`the file "${place}" is missing`);
  using file = await offThread(place, openPath);
  const [open] = await loopsOf(file.pinned);
  if (open === undefined) {
    if (!inMemory("/sys/module/loop", isThere)) await must("modprobe", "loop");
    const device = await attachFile(file.path);
    // losetup resolves its argument by name, even a pinned one.
    if (file.placers.length > 0 && !(await loopsOf(file.pinned)).includes(device)) {
      await must("losetup", "--detach", device);
      throw new Error(`the file "${place}" has been replaced in the meantime`);
    }
    // Disable discards: mkfs discards the whole disk, which would free the file's reserved blocks.
    allowDiscard(device, false);
    return device;
  }
  await must("losetup", "--set-capacity", open);
  return open;
}

/**
 * Direct I/O avoids caching all data twice. But it takes the sector size from the file system, and
 * ZFS answers with its record size, which either the kernel or ext4 refuses.
 */
async function attachFile(file: string): Promise<string> {
  const attach = async (option: string) =>
    (await must("losetup", "--find", "--show", option, file)).trim();
  const direct = await attach("--direct-io=on").catch(() => null);
  if (direct !== null) {
    const sector = readableValue(
      `/sys/block/${direct.slice("/dev/".length)}/queue/logical_block_size`,
    );
    if (Number(sector) <= BLOCK) return direct;
  }
  await closeVolume(file);
  return await attach("--sector-size=512");
}

/** Detaches a file from its loop devices, so that deleting it frees its space. */
export async function closeVolume(place: string): Promise<void> {
  if (!isFilePath(place) || !await pathExists(place)) return;
  using file = await offThread(place, openPath);
  for (const device of await loopsOf(file.pinned)) {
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
    inMemory(queue, () => {
      const bytes = isAllowed ? Deno.readTextFileSync(`${queue}/discard_max_hw_bytes`) : "0";
      Deno.writeTextFileSync(`${queue}/discard_max_bytes`, bytes);
    });
  } catch {
    // Ignore the error: the kernel rejects a loop device's discard limit if the underlying file
    // system does not support discards.
  }
}

async function loopsOf(file: string): Promise<readonly string[]> {
  const listed = await must("losetup", "--noheadings", "--output", "NAME", "--associated", file);
  return listed.split("\n").filter((line) => line !== "").map((line) => line.trim());
}

/** Returns the size of a block device. Each setup asks, so sysfs comes before a process. */
export async function bytesOf(device: string): Promise<number> {
  const sectors = readableValue(`${locateInSysfs((await statPath(device))?.rdev ?? 0)}/size`);
  return Number(sectors) * SECTOR_BYTES || Number(await must("blockdev", "--getsize64", device));
}

/** Deletes a volume that pentad has created; leaves any other alone. */
export async function deleteVolume(place: string): Promise<void> {
  if (isFilePath(place)) {
    await closeVolume(place);
    await removePath(place);
  } else if (await isOwnVolume(place)) await chooseManager(place).remove(place);
}
