/**
 * Moves DRBD's metadata to the end of a device that was enlarged while DRBD did not have it. It
 * consists of the bitmap, the activity log and the superblock, in that order.
 *
 * `drbdadm check-resize` is meant for this. But before April 2026 it shifts a bitmap that has to grow,
 * and DRBD then copies the wrong blocks.
 *
 * @module
 */
import { removePath } from "../../../host/linux/fs/off_thread.ts";
import { must } from "../programs.ts";
import { type LocalCopy, useSuperblock } from "../sealing.ts";
import { usableBytes } from "../volumes.ts";

const SECTOR = 512;
const BLOCK = 4096;
/** The log that {@link usableBytes} allows for. An adopted disk may have a larger one. */
const DEFAULT_LOG_BYTES = 8 * BLOCK;
/** The offsets of these fields in `struct meta_data_on_disk` (drbd_main.c). They all count sectors. */
const FIELDS = { la_size_sect: 0, md_size_sect: 64, al_offset: 68, bm_offset: 76 } as const;

interface MetadataMove {
  /** The former size of the device. */
  readonly from: number;
  readonly to: number;
  /** True if the disk takes the new part at once, as equal on both nodes. */
  readonly isGrown: boolean;
}

/** The superblock is written last, so an interrupted move is repeated. */
export async function moveMetadata(copy: LocalCopy, move: MetadataMove): Promise<void> {
  const { name, device, places } = copy;
  const file = `${places.run}/${name}.metadata`;
  const locateSuperblock = (end: number) => end - end % BLOCK - BLOCK;

  await useSuperblock({ ...copy, end: move.from }, async (block, save) => {
    const logBytes = -block.getInt32(FIELDS.al_offset) * SECTOR;
    const formerBytes = -block.getInt32(FIELDS.bm_offset) * SECTOR;
    const bitmapBytes = formerBytes - logBytes;
    const start = usableBytes(move.to) + DEFAULT_LOG_BYTES - logBytes;
    const end = locateSuperblock(move.to);

    // The two places may overlap, so the new metadata is put together in a sparse file.
    const formerStart = locateSuperblock(move.from) - formerBytes;
    const read = [`if=${device}`, "iflag=direct", `of=${file}`];
    await dd(read, { skip: formerStart, seek: 0, count: bitmapBytes });
    await dd(read, {
      skip: formerStart + bitmapBytes,
      seek: end - start - logBytes,
      count: logBytes,
    });
    const write = [`if=${file}`, `of=${device}`, "oflag=direct", "conv=nocreat,notrunc,fsync"];
    await dd(write, { skip: 0, seek: start, count: end - start });

    block.setUint32(FIELDS.md_size_sect, (end + BLOCK - start) / SECTOR);
    block.setInt32(FIELDS.bm_offset, (start - end) / SECTOR);
    if (move.isGrown) block.setBigUint64(FIELDS.la_size_sect, BigInt(start / SECTOR));
    await save();
  }).finally(() => removePath(file));
}

async function dd(
  operands: readonly string[],
  bytes: Readonly<Record<"skip" | "seek" | "count", number>>,
): Promise<void> {
  const range = Object.entries(bytes).map((entry) => entry.join("="));
  await must(
    "dd",
    "bs=1M",
    "iflag=skip_bytes,count_bytes",
    "oflag=seek_bytes",
    ...operands,
    ...range,
  );
}
