/**
 * Writes and reads the seals of this host's copies; `storage/copies/seals.ts` says what they prove.
 *
 * A seal is in the one unused field of DRBD 8.4's superblock, which DRBD clears when it attaches the
 * device. The padding after the fields is left alone, because blkid(8) may expect zeros there.
 *
 * @module
 */
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { offThread, removePath } from "../../host/linux/fs/off_thread.ts";
import type { CopyPlaces } from "./places.ts";
import { must } from "./programs.ts";
import { bytesOf } from "./volumes.ts";

/** The superblock is the last whole block of a device, or the first one of external metadata. */
const BLOCK = 4096;
/** The offsets of `reserved_u64_1` and `magic` in `struct meta_data_on_disk` (drbd_main.c). */
const [SEAL_AT, MAGIC_AT] = [48, 60];
/** The offset of `device_uuid`. */
const UUID_AT = 40;
/** With the activity log applied, and without. */
const MAGICS = [0x8374026b, 0x8374026c];
const DIGITS = 16;

class NoSuperblockError extends Error {}

/** The device with this host's copy of the disk `name`. */
export interface LocalCopy {
  readonly name: string;
  readonly device: string;
  /** The device with its metadata, if that is external. */
  readonly metadata?: string | undefined;
  readonly places: Pick<CopyPlaces, "run">;
  /** Where its metadata ends, if the device has been enlarged since. */
  readonly end?: number;
}

/** Returns as much of the kernel's boot id as fits into a seal. */
export function readBoot(): string {
  const id = inMemory("/proc/sys/kernel/random/boot_id", (path) => Deno.readTextFileSync(path));
  return id.trim().replaceAll("-", "").slice(-DIGITS);
}

/** Returns the boot that sealed a detached copy; null if none did, or the device cannot be read. */
export async function readSeal(copy: LocalCopy): Promise<string | null> {
  const seal = await useSuperblock(copy, (block) => block.getBigUint64(SEAL_AT)).catch(() => 0n);
  return seal === 0n ? null : formatHex(seal ^ await digestVolume(copy));
}

/** Seals a copy, which must be detached. Throws if its device does not end with a superblock. */
export async function writeSeal(copy: LocalCopy, boot: string): Promise<void> {
  const seal = BigInt(`0x${boot}`) ^ await digestVolume(copy);
  await useSuperblock(copy, (block, save) => {
    block.setBigUint64(SEAL_AT, seal);
    return save();
  });
}

/**
 * External metadata stays as it is when the volume is rolled back, or mounted by a rescue system. So
 * its seal also covers the superblock of the file system.
 */
async function digestVolume({ device, metadata }: LocalCopy): Promise<bigint> {
  if (metadata === undefined) return 0n;
  const script = `dd bs=${BLOCK} count=1 iflag=direct status=none if="$0" | sha256sum`;
  return BigInt(`0x${(await must("sh", "-c", script, device)).slice(0, DIGITS)}`);
}

/** Throws if the device cannot be read. */
export async function hasSuperblock(copy: LocalCopy): Promise<boolean> {
  return await readDeviceUuid(copy) !== null;
}

/** Returns the UUID in a copy's metadata; null if it has no metadata. blkid finds only an internal one. */
export function readDeviceUuid(copy: LocalCopy): Promise<string | null> {
  return useSuperblock(copy, (block) => formatHex(block.getBigUint64(UUID_AT))).catch((error) => {
    if (error instanceof NoSuperblockError) return null;
    throw error;
  });
}

function formatHex(value: bigint): string {
  return value.toString(16).padStart(DIGITS, "0");
}

/**
 * Uses direct I/O, because DRBD bypasses the page cache, which may hold an old superblock. `save`
 * writes to the end of the device.
 */
export async function useSuperblock<Result>(
  { name, device: data, metadata, places, end }: LocalCopy,
  use: (block: DataView, save: () => Promise<void>) => Result | Promise<Result>,
): Promise<Result> {
  const device = metadata ?? data;
  const at = metadata === undefined ? Math.floor(await bytesOf(device) / BLOCK) - 1 : 0;
  const from = end === undefined ? at : Math.floor(end / BLOCK) - 1;
  const file = `${places.run}/${name}.superblock`;
  const dd = ["dd", `bs=${BLOCK}`, "count=1", "status=none"];
  try {
    await must(...dd, `if=${device}`, `skip=${from}`, "iflag=direct", `of=${file}`);
    const bytes = await offThread(file, Deno.readFile);
    const block = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (bytes.length !== BLOCK || !MAGICS.includes(block.getUint32(MAGIC_AT))) {
      throw new NoSuperblockError(`"${device}" does not end with DRBD's metadata`);
    }
    return await use(block, async () => {
      await offThread(file, () => Deno.writeFile(file, bytes));
      const flags = ["oflag=direct", "conv=nocreat,notrunc,fsync"];
      await must(...dd, `if=${file}`, `of=${device}`, `seek=${at}`, ...flags);
    });
  } finally {
    await removePath(file);
  }
}
