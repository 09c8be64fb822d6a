/**
 * Returns a thin disk's free space to both pools. The host's fstrim.timer skips pentad's mounts,
 * because fstab does not list them.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { mayOverwriteDifferences } from "../../../storage/mod.ts";
import type { QueueParts } from "./host.ts";

/** fstrim keeps the file system from being unmounted, so a range grows only while runs are short. */
const RANGE = { least: 8 * 1024 ** 3, most: 64 * 1024 ** 3, shortMs: 500 } as const;

/** A pass over a disk, which goes on where it has stopped. */
export interface TrimPass {
  offset: number;
  /** True if it also covers what has been trimmed before, which a resynchronization then skips. */
  readonly isRepeated: boolean;
  /** Where the part begins that the disk has gained under this writer. No other has written there. */
  readonly grownFrom?: number | undefined;
}

/** Advances the pass as far as a file system is mounted here. */
export async function trimDisk(name: string, pass: TrimPass, parts: QueueParts): Promise<void> {
  const { host } = parts;
  let length: number = RANGE.least;
  while (true) {
    const next = findTrimmable(name, pass, parts);
    if (next === undefined) return;

    const { point, offset } = next;
    const startedAt = host.now();
    const range = [`--offset=${offset}`, `--length=${length}`];
    try {
      // ext4 skips what it has trimmed, unless the minimum is lower than in the previous run.
      if (pass.isRepeated) await host.must("fstrim", "--minimum=2M", "--length=2M", point);
      await host.must("fstrim", "--minimum=1M", ...range, point);
    } catch (error) {
      // The file system may end before its disk does.
      if (messageOf(error).endsWith("Invalid argument")) return;
      throw error;
    }

    pass.offset = offset + length;
    const wasShort = host.now() - startedAt < RANGE.shortMs;
    length = wasShort ? Math.min(2 * length, RANGE.most) : RANGE.least;
  }
}

/**
 * Returns the mount point, and the next offset at which trimming is harmless. It would release the
 * reserved blocks of a copy in a file, and a restored image would discard data that only the other
 * copy has.
 */
function findTrimmable(
  name: string,
  pass: TrimPass,
  { host, records }: QueueParts,
): { readonly point: string; readonly offset: number } | undefined {
  const { disk } = records.read(name);
  const state = records.states.of(name);
  if (disk === null || !state?.isPrimary || !state.isReached) return undefined;

  const isThin = disk.nodes.every((node) => disk.identities[node]?.pool !== undefined);
  const isPeerNew = disk.replacedAt === disk.at && state.peer === "Inconsistent";
  const isAllSafe = isPeerNew || mayOverwriteDifferences(disk, records.self);
  const offset = Math.max(pass.offset, isAllSafe ? 0 : pass.grownFrom ?? Infinity);
  if (!isThin || offset >= host.diskBytes(disk.minor)) return undefined;

  const point = host.findMount(disk.minor);
  return point === undefined ? undefined : { point, offset };
}
