/**
 * Returns a thin disk's free space to both pools. The host's fstrim.timer skips pentad's mounts,
 * because fstab does not list them.
 *
 * @module
 */
import { mayOverwriteDifferences } from "../../../storage/mod.ts";
import type { QueueParts } from "./host.ts";

/** fstrim keeps the file system from being unmounted, so each run must be short. */
const RANGE_BYTES = 8 * 1024 ** 3;

/**
 * Trims the disk if it is mounted here. During a resynchronization, DRBD then need not read the free
 * space, so `isRepeated` also covers what has been trimmed before.
 */
export async function trimDisk(
  name: string,
  { isRepeated }: { readonly isRepeated: boolean },
  parts: QueueParts,
): Promise<void> {
  const { host } = parts;
  for (let offset = 0;; offset += RANGE_BYTES) {
    const point = findTrimmable(name, offset, parts);
    if (point === undefined) return;

    const range = [`--offset=${offset}`, `--length=${RANGE_BYTES}`];
    try {
      // ext4 skips what it has trimmed, unless the minimum is lower than in the previous run.
      if (isRepeated) await host.must("fstrim", "--minimum=2M", "--length=2M", point);
      await host.must("fstrim", "--minimum=1M", ...range, point);
    } catch (error) {
      // The file system may end before its disk does.
      if (offset === 0) throw error;
      return;
    }
  }
}

/**
 * Returns the mount point while trimming is harmless. It would release the reserved blocks of a copy
 * in a file, and a restored image would discard data that only the other copy has.
 */
function findTrimmable(
  name: string,
  offset: number,
  { host, records }: QueueParts,
): string | undefined {
  const { disk } = records.read(name);
  const state = records.states.of(name);
  if (disk === null || !state?.isPrimary || !state.isReached) return undefined;

  const isThin = disk.nodes.every((node) => disk.identities[node]?.pool !== undefined);
  const isSafe = isThin && mayOverwriteDifferences(disk, records.self);
  return isSafe && offset < host.diskBytes(disk.minor) ? host.findMount(disk.minor) : undefined;
}
