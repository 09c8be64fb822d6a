/**
 * Recovers a copy whose host went down after its device was enlarged, and before DRBD had moved the
 * metadata to the new end. That consists of the bitmap, the activity log and the superblock.
 *
 * `drbdadm check-resize` is meant for this. But before April 2026 it shifts a bitmap that has to grow,
 * and DRBD then copies the wrong blocks.
 *
 * @module
 */
import { must } from "../programs.ts";
import { type LocalCopy, useSuperblock } from "../sealing.ts";
import { usableBytes } from "../volumes.ts";

const SECTOR = 512;
const BLOCK = 4096;
/** The log that {@link usableBytes} allows for. An adopted disk may have a larger one. */
const DEFAULT_LOG_BYTES = 8 * BLOCK;
/** The offsets of these fields in `struct meta_data_on_disk` (drbd_main.c). They all count sectors. */
const FIELDS = { md_size_sect: 64, al_offset: 68, bm_offset: 76 } as const;

/**
 * `from` and `to` are the sizes of the device. The former metadata stays intact, and the superblock
 * is written last, so an interrupted move is repeated.
 */
export async function moveMetadata(
  copy: LocalCopy,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  const { device } = copy;
  const formerEnd = from - from % BLOCK - BLOCK;
  const end = to - to % BLOCK - BLOCK;

  await useSuperblock({ ...copy, end: from }, async (block, save) => {
    const logBytes = -block.getInt32(FIELDS.al_offset) * SECTOR;
    const formerBytes = -block.getInt32(FIELDS.bm_offset) * SECTOR;
    const start = usableBytes(to) + DEFAULT_LOG_BYTES - logBytes;
    if (start < from) {
      throw new Error(
        `"${device}" has grown too little to move DRBD's metadata; enlarge it further`,
      );
    }

    // DRBD initializes the rest of the bitmap when it resizes the disk.
    await copyRange(device, {
      skip: formerEnd - formerBytes,
      seek: start,
      count: formerBytes - logBytes,
    });
    await copyRange(device, { skip: formerEnd - logBytes, seek: end - logBytes, count: logBytes });

    block.setUint32(FIELDS.md_size_sect, (end + BLOCK - start) / SECTOR);
    block.setInt32(FIELDS.bm_offset, (start - end) / SECTOR);
    await save();
  });
}

async function copyRange(
  device: string,
  bytes: Readonly<Record<"skip" | "seek" | "count", number>>,
): Promise<void> {
  const range = Object.entries(bytes).map((entry) => entry.join("="));
  const source = [`if=${device}`, "iflag=direct,skip_bytes,count_bytes"];
  const target = [`of=${device}`, "oflag=direct,seek_bytes", "conv=nocreat,notrunc,fsync"];
  await must("dd", "bs=1M", ...source, ...target, ...range);
}
