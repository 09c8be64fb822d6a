/** Gives the device of a copy the disk's sector size, or refuses it. @module */
import { isFilePath } from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { describeFitPlaces, whySectorsTooLarge } from "../../base/replication/storage_traits.ts";
import { must, run } from "./programs.ts";
import { readableValue } from "../../host/linux/fs/readable.ts";

interface OpenCopy {
  readonly place: string;
  readonly device: string;
}

/**
 * A loop device takes its sector size from the file system below, which may differ between the hosts.
 * A failure must not keep an existing copy from being attached; `status` then names that copy.
 */
export async function adaptSectors(
  { place, device }: OpenCopy,
  { sectorBytes }: ReplicatedDisk,
): Promise<void> {
  if (sectorBytes === undefined || !isFilePath(place)) return;
  const present = readableValue(
    `/sys/block/${device.slice("/dev/".length)}/queue/logical_block_size`,
  );
  if (Number(present) === sectorBytes) return;
  await run("losetup", "--sector-size", String(sectorBytes), device);
}

/** Throws if a new copy's sectors are too large. A host that was away has not been asked before. */
export async function mustTakeSectors(
  { place, device }: OpenCopy,
  { sectorBytes }: ReplicatedDisk,
): Promise<void> {
  if (sectorBytes === undefined) return;
  const offered = Number(await must("blockdev", "--getss", device));
  const copy = { subject: `"${place}"`, sectorBytes: offered, isFile: false };
  const why = whySectorsTooLarge(copy, sectorBytes);
  if (why !== null) throw new Error(`${why}; the copy needs ${describeFitPlaces(sectorBytes)}`);
}
