/** Enlarges this host's copy of a disk or a volume to the size in its record. @module */
import { isFilePath } from "../../../base/cluster/disk_place.ts";
import { GROWTH_FAULT, type ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { formatBytes } from "../../../base/size.ts";
import { isThere, smallText } from "../../../host/linux/fs/files.ts";
import { inMemory } from "../../../host/linux/fs/lease_thread.ts";
import { readableNames } from "../../../host/linux/fs/readable.ts";
import { chooseResize, findLeadingBytes, type Resize } from "../../../storage/mod.ts";
import { readMarker, writeMarker } from "../marker.ts";
import type { CopyDevice, MetadataParts } from "../metadata.ts";
import { run } from "../programs.ts";
import { hasSuperblock } from "../sealing.ts";
import { bytesOf, growVolume, openVolume, tooSmall, usableBytes, whyNoRoom } from "../volumes.ts";
import { moveMetadata } from "./metadata_move.ts";

const SECTOR = 512;
const FORCED = "--assume-peer-has-space";
const CLEAN = "--assume-clean";
/** DRBD refuses {@link CLEAN} with this code once it has begun to wait for its peer. */
const UNKNOWN_PROTOCOL = "(153)";

export interface GrowthParts extends MetadataParts {
  /** True if the disk holds a volume of Proxmox VE. */
  readonly isVolume: boolean;
}

/** What a node enters in the record about the size of its copy. */
export interface GrowthReport {
  /**
   * Size of this host's device, if the size of the disk is derived from it, or if it is ready for
   * the disk to grow; otherwise null.
   */
  readonly offered: number | null;
  /** Why the copy cannot grow; null if nothing is wrong. */
  readonly fault: string | null;
  /** False if part of the setup must be retried shortly. */
  readonly isComplete: boolean;
}

type DeviceRoom = Pick<CopyDevice, "bytes" | "shortage">;

interface GrowthSubject<Copy = Pick<CopyDevice, "place" | "device" | "metadata">> {
  readonly copy: Copy;
  readonly parts: GrowthParts;
}

/**
 * Makes a device fit to be attached. One that has a copy is enlarged only afterwards, so that DRBD
 * moves the metadata itself.
 */
export async function prepareDevice(
  name: string,
  disk: ReplicatedDisk,
  { copy, parts }: GrowthSubject,
): Promise<DeviceRoom> {
  const local = { name, device: copy.device, places: parts.places };
  let room = await measureDevice(disk, { copy, parts });
  if (copy.metadata !== undefined) return room;
  if (room.shortage !== null) {
    const isKept = !disk.isNew && !disk.overwritten.includes(parts.self) &&
      await hasSuperblock(local);
    if (!isKept) room = await enlargeDevice(name, disk, { copy: { ...copy, ...room }, parts });
    // Without a device, DRBD has taken on the peer's size, and would refuse a smaller one.
    else if (diskBytes(disk.minor) > usableBytes(room.bytes)) await run("drbdsetup", "down", name);
  }

  const marker = await readMarker(parts.places, name);
  const end = marker.metadataEnd;
  if (end === 0 || end >= room.bytes) return room;
  // DRBD's events may lag behind an attachment.
  const isDetached = readableNames(`/sys/block/drbd${disk.minor}/slaves`).length === 0 &&
    ["", "Diskless"].includes(parts.state()?.own ?? "");
  if (await hasSuperblock(local)) {
    // DRBD has bypassed the page cache, in which blkid would still find an empty end.
    await run("blockdev", "--flushbufs", copy.device);
    await writeMarker(parts.places, name, { ...marker, metadataEnd: 0 });
  } else if (isDetached && await hasSuperblock({ ...local, end })) {
    await moveMetadata(local, { from: end, to: room.bytes });
  }
  return room;
}

/** Enlarges an attached copy as far as it can by now, and answers a request to grow. */
export async function advanceGrowth(
  name: string,
  disk: ReplicatedDisk,
  { copy, parts }: GrowthSubject<CopyDevice>,
): Promise<GrowthReport> {
  const { place, device } = copy;
  const isExternal = copy.metadata !== undefined;
  const { bytes, shortage } = copy.shortage === null || isExternal
    ? copy
    : await enlargeDevice(name, disk, { copy, parts });
  const isGrowing = isShortOfSize(disk, diskBytes(disk.minor));
  const isReady = isGrowing && shortage === null;
  const resize = chooseResize(disk, { ...parts, deviceBytes: bytes, state: parts.state() });
  const refusal = isReady && resize !== null ? await resizeDisk(name, resize) : null;

  const isLeading = parts.isVolume && disk.current.join() === parts.self &&
    diskBytes(disk.minor) === usableBytes(bytes);
  const isOffered = isLeading || isReady || (disk.isNew && disk.size === null);
  const asked = disk.growth === undefined
    ? null
    : isExternal
    ? whyShort(copy, disk.growth.size)
    : await whyNoRoom(place, device, disk.growth.size);
  const obstacle = asked ?? refusal ?? (isGrowing ? shortage : null);
  return {
    offered: isOffered ? bytes : null,
    fault: obstacle === null ? null : `${GROWTH_FAULT}${obstacle}`,
    isComplete: obstacle === null && !isGrowing,
  };
}

async function measureDevice(
  disk: ReplicatedDisk,
  { copy, parts }: GrowthSubject,
): Promise<DeviceRoom> {
  const needed = Math.max(disk.size ?? 0, usableBytes(findLeadingBytes(disk, parts)));
  const bytes = await bytesOf(copy.device);
  if (copy.metadata !== undefined) return { bytes, shortage: whyShort({ ...copy, bytes }, needed) };
  return {
    bytes,
    shortage: usableBytes(bytes) < needed ? tooSmall(copy.place, bytes, needed) : null,
  };
}

/** With external metadata, the disk has the whole device, which only its administrator enlarges. */
function whyShort(
  { place, bytes }: Pick<CopyDevice, "place" | "bytes">,
  size: number,
): string | null {
  if (bytes >= size) return null;
  return `"${place}" is only ${formatBytes(bytes)}; first enlarge it to ${formatBytes(size)}`;
}

/** Never throws for lack of room, because a copy that cannot grow is as good as before. */
async function enlargeDevice(
  name: string,
  disk: ReplicatedDisk,
  { copy, parts }: GrowthSubject<Pick<CopyDevice, "place" | "device" | "bytes">>,
): Promise<DeviceRoom> {
  const { place, device, bytes } = copy;
  const { places } = parts;
  const lead = findLeadingBytes(disk, parts);
  // DRBD looks for its metadata at the end of the device, and the power may fail before it is there.
  if (await hasSuperblock({ name, device, places })) {
    await writeMarker(places, name, { ...await readMarker(places, name), metadataEnd: bytes });
  }
  // A connection that began now would copy all of the new part.
  if (lead > bytes && !parts.state()?.isPrimary) await run("drbdadm", "disconnect", name);

  // The data takes at least all of the former device, so the new metadata never overwrites the old.
  const failure = await growVolume(place, Math.max(disk.size ?? 0, bytes), lead)
    .then(() => "", (error) => `: ${messageOf(error)}`);
  if (isFilePath(place)) await openVolume(place);
  const room = await measureDevice(disk, { copy, parts });
  return { ...room, shortage: room.shortage && `${room.shortage}${failure}` };
}

/** Whatever DRBD refuses is tried again. Returns the reason if the other node cannot be the cause. */
async function resizeDisk(
  name: string,
  { mode, isForced, isClean }: Resize,
): Promise<string | null> {
  const resize = (...options: readonly string[]) =>
    run("drbdadm", "--", ...isForced ? [FORCED] : [], ...options, "resize", name);
  if (mode !== "together") await run("drbdadm", "disconnect", name);
  if (mode === "reconnect") return await run("drbdadm", "connect", name).then(() => null);
  const first = await (isClean ? resize(CLEAN) : resize());
  const { code, said } = first.errors.includes(UNKNOWN_PROTOCOL) ? await resize() : first;
  // The current copy is connected with the next regular attempt, so the old one has time to follow.
  if (mode === "behind") await run("drbdadm", "connect", name);
  return mode === "alone" && code !== 0 ? said : null;
}

/** True if DRBD's device, which has `bytes`, has yet to reach the size in the record. */
export function isShortOfSize({ isNew, size }: ReplicatedDisk, bytes: number): boolean {
  return !isNew && bytes < (size ?? 0);
}

/** Returns the usable size of the DRBD device; 0 if it does not exist yet. */
export function diskBytes(minor: number): number {
  return inMemory(
    `/sys/block/drbd${minor}/size`,
    (path) => isThere(path) ? Number(smallText(path)) * SECTOR : 0,
  );
}
