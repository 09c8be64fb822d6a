/**
 * Writes each block of a new disk once. If a copy is a preallocated file, the first write to a block
 * also commits the journal of the host's file system, which halves the rate of flushed appends.
 *
 * @module
 */
import { basename } from "node:path";
import { formatTransfer } from "../../../base/text/transfer.ts";
import { SECTOR_BYTES } from "../../../base/volumes/fields.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { run } from "./programs.ts";

const STEP_BYTES = 64 * 1024 ** 2;
/** The service is not protected meanwhile. */
const SECONDS_MAX = 300;
/** On anything slower, the link or the disk delays a write far more than that journal does. */
const BYTES_PER_S_MIN = 50e6;
/** The rate counts only after so long. */
const TRIAL_SECONDS = 2;

/** True if this host's copy bypasses the page cache, from which the zeros would evict everything. */
export function isOnDirectFile(device: string): boolean {
  const below = `/sys/block/${basename(device)}/slaves`;
  return readableNames(below).some((name) => readableValue(`${below}/${name}/loop/dio`) === "1");
}

/** Erases a device that is not mounted. Gives up, and returns false, if that would take too long. */
export async function fillWithZeros(
  device: string,
  report: (progress: string) => void,
): Promise<boolean> {
  // Unlike dd, wipefs refuses a device that is in use.
  await run("wipefs", "--all", "--", device);

  const totalBytes = SECTOR_BYTES * Number(readableValue(`/sys/block/${basename(device)}/size`));
  const dd = ["dd", "if=/dev/zero", "iflag=count_bytes", "bs=4M", "status=none", "conv=nocreat"];
  const began = performance.now();
  for (let doneBytes = 0; doneBytes < totalBytes; doneBytes += STEP_BYTES) {
    const seconds = (performance.now() - began) / 1000;
    if (seconds > TRIAL_SECONDS) {
      const bytesPerS = doneBytes / seconds;
      if (bytesPerS < Math.max(BYTES_PER_S_MIN, totalBytes / SECONDS_MAX)) return false;
      report(formatTransfer({ doneBytes, totalBytes, bytesPerS }));
    }

    const range = [`seek=${doneBytes}`, `count=${Math.min(STEP_BYTES, totalBytes - doneBytes)}`];
    await run(...dd, `of=${device}`, "oflag=direct,seek_bytes", ...range);
  }
  return totalBytes > 0;
}
