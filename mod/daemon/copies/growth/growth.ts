/** Enlarges this host's copy of a disk or a volume to the size in its record. @module */
import { GROWTH_FAULT, type ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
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

/**
 * Enlarges the device if necessary, and leaves it fit to be attached. Never throws for lack of
 * room, because a copy that cannot grow is as good as before.
 */
export async function enlargeDevice(
  name: string,
  disk: ReplicatedDisk,
  { place, device, parts }: Pick<CopyDevice, "place" | "device"> & { readonly parts: GrowthParts },
): Promise<Pick<CopyDevice, "bytes" | "shortage">> {
  const { places } = parts;
  const copy = { name, device, places };
  const lead = findLeadingBytes(disk, parts);
  const needed = Math.max(disk.size ?? 0, usableBytes(lead));
  const marker = await readMarker(places, name);
  let bytes = await bytesOf(device);
  const isShort = usableBytes(bytes) < needed;
  if (!isShort && marker.metadataEnd === 0) return { bytes, shortage: null };

  // DRBD looks for its metadata at the end of the device, and the power may fail before it is there.
  const isInPlace = await hasSuperblock(copy);
  const metadataEnd = !isInPlace ? marker.metadataEnd : isShort ? bytes : 0;
  await writeMarker(places, name, { ...marker, metadataEnd });

  let failure = "";
  if (isShort) {
    await growVolume(place, disk.size ?? 0, lead).catch((error) =>
      failure = `: ${messageOf(error)}`
    );
    await openVolume(place);
    bytes = await bytesOf(device);
  }

  // DRBD moves the metadata of an attached device itself. Its events may lag behind an attachment.
  const isDetached = readableNames(`/sys/block/drbd${disk.minor}/slaves`).length === 0 &&
    ["", "Diskless"].includes(parts.state()?.own ?? "");
  const isDisplaced = metadataEnd > 0 && metadataEnd < bytes;
  if (isDetached && isDisplaced && await hasSuperblock({ ...copy, end: metadataEnd })) {
    const resize = chooseResize(disk, { ...parts, deviceBytes: bytes, state: null });
    const isGrown = resize?.mode === "behind" && resize.isClean;
    await moveMetadata(copy, { from: metadataEnd, to: bytes, isGrown });
  }

  const fits = usableBytes(bytes) >= needed;
  return { bytes, shortage: fits ? null : `${tooSmall(place, bytes, needed)}${failure}` };
}

/** Has DRBD use the enlarged device if it can by now, and answers a request to grow. */
export async function advanceGrowth(
  name: string,
  disk: ReplicatedDisk,
  { copy, parts }: { readonly copy: CopyDevice; readonly parts: GrowthParts },
): Promise<GrowthReport> {
  const { place, device, bytes, shortage } = copy;
  const isGrowing = isShortOfSize(disk);
  const isReady = isGrowing && shortage === null;
  const resize = chooseResize(disk, { ...parts, deviceBytes: bytes, state: parts.state() });
  if (isReady && resize !== null) await resizeDisk(name, resize);

  const isLeading = parts.isVolume && disk.current.join() === parts.self &&
    diskBytes(disk.minor) === usableBytes(bytes);
  const isOffered = isLeading || isReady || (disk.isNew && disk.size === null);
  const asked = disk.growth === undefined ? null : await whyNoRoom(place, device, disk.growth.size);
  const obstacle = asked ?? (isGrowing ? shortage : null);
  return {
    offered: isOffered ? bytes : null,
    fault: obstacle === null ? null : `${GROWTH_FAULT}${obstacle}`,
    isComplete: obstacle === null && !isGrowing,
  };
}

/** Whatever DRBD refuses is tried again with the next setup. */
async function resizeDisk(name: string, { mode, isForced, isClean }: Resize): Promise<void> {
  const options = [
    ...isForced ? ["--assume-peer-has-space"] : [],
    ...isClean ? ["--assume-clean"] : [],
  ];
  if (mode !== "together") await run("drbdadm", "disconnect", name);
  await run("drbdadm", "--", ...options, "resize", name);
  // The current copy is connected with the next regular attempt, so the old one has time to follow.
  if (mode === "behind") await run("drbdadm", "connect", name);
}

/** True if DRBD's device on this host has yet to reach the size in the record. */
export function isShortOfSize({ isNew, minor, size }: ReplicatedDisk): boolean {
  return !isNew && diskBytes(minor) < (size ?? 0);
}

/** Returns the usable size of the DRBD device; 0 if it does not exist yet. */
export function diskBytes(minor: number): number {
  return inMemory(
    `/sys/block/drbd${minor}/size`,
    (path) => isThere(path) ? Number(smallText(path)) * SECTOR : 0,
  );
}
