/**
 * The size of a volume. Its disk grows like any other (`copies/growth/`); this module asks for that,
 * and shows the guest the new part once it is empty.
 *
 * A backup of the configuration has the size of its time. So each new size is also written to a
 * _trailer_: the last block of the disk, which the guest does not see.
 *
 * @module
 */
import { isGrowthFault, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isSize } from "../../base/volumes/fields.ts";
import { withoutGrowth } from "../../operations/disks/grow.ts";
import { diskBytes } from "../copies/growth/growth.ts";
import { must } from "../copies/programs.ts";
import { volumeBytes } from "../copies/volumes.ts";
import { type LocalVolume, PEER_MS, waitUntil } from "./local_volume.ts";

const TRAILER_BYTES = 4096;
const TRAILER_TEXT = "pentad volume size ";
/** How much a volume manager may add when it rounds the size of a device. LVM's default is 4 MiB. */
const ROUNDING_MAX = 32 * 1024 ** 2;
/** A new disk is rounded up to whole MiB, and then by that default. */
const USUAL_SLACK = 5 * 1024 ** 2;
/** Keeps each run of blkdiscard within its time limit. */
const DISCARD_MAX = 8 * 1024 ** 3;

/** The volume must be active. */
export async function resize(volume: LocalVolume, bytes: number): Promise<void> {
  await confirmSize(volume);
  if (bytes < volume.record.bytes) {
    throw new ProblemError("api.bad-request", `${volume.record.name} cannot be shrunk`);
  }

  const size = Math.max(bytes + TRAILER_BYTES, volume.disk.size ?? 0);
  await clearResidue(volume);
  if (size > diskBytes(volume.disk.minor)) await awaitGrowth(volume, size);
  await clearResidue(volume);

  await storeSize(volume, bytes);
  await volume.edit("it has grown", () => ({ bytes }));
  await volume.mapping.redirect(volume.extent);
}

/** Prepares the disk for a record with this size. What a rollback cuts off is emptied. */
export async function storeSize(volume: LocalVolume, bytes: number): Promise<void> {
  await zeroRange(volume, { from: bytes, to: volume.record.bytes });
  const block = diskBytes(volume.disk.minor) / TRAILER_BYTES - 1;
  // Version 0.3.0 lets a volume fill its disk.
  if (bytes > block * TRAILER_BYTES) return;

  const target = [`of=${volume.extent.device}`, `bs=${TRAILER_BYTES}`, `seek=${block}`];
  const flags = ["iflag=fullblock", "oflag=direct", "conv=sync,nocreat,notrunc,fsync"];
  await must("sh", "-c", 'echo "$0" | dd "$@"', `${TRAILER_TEXT}${bytes}`, ...target, ...flags);
}

/** True if {@link settleSize} has something to do on this node. */
export function isSizeUnsettled(volume: LocalVolume): boolean {
  return hasResidue(volume) || (volume.record.isRestored === true && isCurrent(volume));
}

/** Completes what a restored configuration or an interrupted request has left open. */
export async function settleSize(volume: LocalVolume): Promise<void> {
  await volume.parts.member.barrier();
  await confirmSize(volume);
  await clearResidue(volume);
}

/** Compares a restored record with the disk. Throws if this node's copy cannot tell. */
export async function confirmSize(volume: LocalVolume): Promise<void> {
  if (!volume.record.isRestored) return;
  if (!isCurrent(volume)) throw volume.unready(`the copy on ${volume.self} is not current`);

  const whole = diskBytes(volume.disk.minor);
  const block = [`bs=${TRAILER_BYTES}`, `skip=${whole / TRAILER_BYTES - 1}`, "count=1"];
  const text = await must("dd", `if=${volume.place}`, "iflag=direct", ...block);
  const stored = text.startsWith(TRAILER_TEXT) ? parseInt(text.slice(TRAILER_TEXT.length)) : 0;
  // Version 0.3.0 writes no trailer, so all that it may have added has to stay.
  const hasGrown = whole > volumeBytes(volume.record.bytes) + USUAL_SLACK;
  const found = isSize(stored) && stored < whole ? stored : hasGrown ? whole : 0;
  await volume.edit(
    "its size was compared with its disk",
    ({ bytes, isRestored }) =>
      isRestored ? { bytes: Math.max(bytes, found), isRestored: undefined } : null,
  );
}

async function awaitGrowth(volume: LocalVolume, size: number): Promise<void> {
  const { minor } = volume.disk;
  await volume.expectInSync("growing", [volume.self]);
  await volume.edit("its disk is to grow", ({ residue = diskBytes(minor) }) => ({ residue }));
  await requestGrowth(volume, { size, ready: [], ignoresOldCopy: true });

  const findFault = () =>
    Object.entries(volume.disk.faults).find(([node, why]) =>
      volume.disk.current.includes(node) && isGrowthFault(why)
    );
  await waitUntil(() => diskBytes(minor) >= size || findFault() !== undefined, 2 * PEER_MS);
  if (diskBytes(minor) >= size) return;

  const why = findFault()?.join(": ") ?? "its disk did not grow in time";
  if (volume.disk.growth !== undefined) await requestGrowth(volume, undefined);
  throw volume.unready(why);
}

async function requestGrowth(volume: LocalVolume, growth: ReplicatedDisk["growth"]): Promise<void> {
  const { diskName, parts: { copies: { records }, member } } = volume;
  const reason = growth === undefined ? "its volume cannot grow" : "its volume is to grow";
  for (let tries = 0; tries < 4; tries++) {
    const { version } = records.read(diskName);
    const disk = { ...withoutGrowth(volume.disk), growth };
    if (await records.change(diskName, { version, disk, reason })) return;
    await member.barrier();
  }
  throw volume.unready("the record of its disk keeps changing");
}

function isCurrent(volume: LocalVolume): boolean {
  return volume.drbd?.own === "UpToDate" && volume.hasCopy &&
    volume.disk.current.includes(volume.self);
}

function hasResidue({ record: { residue }, drbd }: LocalVolume): boolean {
  if (residue === undefined || !drbd?.isPrimary || drbd.isFrozen) return false;
  return drbd.minor !== null && diskBytes(drbd.minor) > residue;
}

/** The new part of a disk is empty on both nodes, except where each had DRBD's metadata. */
async function clearResidue(volume: LocalVolume): Promise<void> {
  if (!hasResidue(volume)) return;
  const { bytes, residue = 0 } = volume.record;
  await zeroRange(volume, {
    from: Math.max(bytes, residue - TRAILER_BYTES),
    to: Math.min(volumeBytes(residue) + ROUNDING_MAX, diskBytes(volume.disk.minor)),
  });
  await storeSize(volume, bytes);
  await volume.edit("the new part is empty", () => ({ residue: undefined }));
}

/** DRBD writes zeros wherever a device cannot discard a whole block. */
async function zeroRange(
  { extent: { device } }: LocalVolume,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  for (let at = from; at < to; at += DISCARD_MAX) {
    const range = ["--force", "-o", `${at}`, "-l", `${Math.min(DISCARD_MAX, to - at)}`, device];
    await must("blkdiscard", ...range).catch(() => must("blkdiscard", "--zeroout", ...range));
  }
}
