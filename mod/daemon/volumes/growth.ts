/** Enlarges a volume while it is in use, without copying the part that is added. @module */
import { isGrowthFault, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { withoutGrowth } from "../../operations/disks/grow.ts";
import { must } from "../copies/programs.ts";
import { diskBytes } from "../copies/setup.ts";
import { volumeBytes } from "../copies/volumes.ts";
import { type LocalVolume, PEER_MS, waitUntil } from "./local_volume.ts";

/** The volume must be active. */
export async function resize(volume: LocalVolume, bytes: number): Promise<void> {
  if (bytes < volume.record.bytes) {
    throw new ProblemError("api.bad-request", `${volume.record.name} cannot be shrunk`);
  }
  await clearResidue(volume);
  if (bytes > diskBytes(volume.disk.minor)) await growDisk(volume, bytes);
  await volume.edit("it has grown", () => ({ bytes }));
  await volume.mapping.redirect(volume.extent);
}

async function growDisk(volume: LocalVolume, size: number): Promise<void> {
  const { minor, nodes } = volume.disk;
  await volume.expectInSync("growing");
  await requestGrowth(volume, { size, ready: [] });
  const findFault = () => Object.entries(volume.disk.faults).find(([, why]) => isGrowthFault(why));
  const isExtended = () => nodes.every((node) => (volume.disk.offered[node] ?? 0) > size);
  await waitUntil(() => isExtended() || findFault() !== undefined, 2 * PEER_MS);
  if (!isExtended()) {
    const why = findFault()?.join(": ") ?? "its copies did not grow in time";
    await requestGrowth(volume, undefined);
    throw volume.unready(why);
  }
  await volume.edit("its disk grows", () => ({ residue: diskBytes(minor) }));
  await must("drbdadm", "--", "--assume-clean", "resize", volume.diskName);
  if (!await waitUntil(() => diskBytes(minor) >= size)) {
    throw volume.unready("DRBD has kept its size");
  }
  await clearResidue(volume);
}

/** The new part of a disk is empty on both nodes, except where each had DRBD's metadata. */
async function clearResidue(volume: LocalVolume): Promise<void> {
  const { residue } = volume.record;
  if (residue === undefined) return;
  const length = Math.min(volumeBytes(residue), diskBytes(volume.disk.minor)) - residue;
  const range = ["--offset", String(residue), "--length", String(length)];
  if (length > 0) await must("blkdiscard", "--force", "--zeroout", ...range, volume.extent.device);
  await volume.edit("the new part is empty", () => ({ residue: undefined }));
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
