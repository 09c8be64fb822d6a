/**
 * What pentad itself writes on a disk with a pool. The label takes the place of ext4's superblock, so
 * that nothing mounts the raw device, and says where the catalog is. The catalog lies outside the
 * pool, so a full pool does not block it. Both exist twice, with checksums.
 *
 * @module
 */
import { concat, encodeText, equalBytes } from "../../../base/codec/bytes.ts";
import { crc32 } from "../../../base/codec/checksum.ts";
import {
  bool,
  choice,
  decode,
  encode,
  type Infer,
  list,
  option,
  type Schema,
  struct,
  text,
  u32,
  u64,
} from "../../../base/codec/schema.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  CATALOG_BYTES,
  CHUNK_BYTES,
  locateCatalog,
  sizeVolumeIn,
} from "../../../base/snapshots/layout.ts";
import { OTHER_FILES } from "../../../base/stored/other_files.ts";
import { offThread } from "../fs/off_thread.ts";

export const SNAPSHOTS_MAX = 1000;
/** A record begins with this, its checksum and its length. Another format needs another number. */
const MAGIC = encodeText(`pentad pool ${OTHER_FILES.pool.version}\n\0\0`);
const FRAME_BYTES = MAGIC.length + 8;
/** The first copy is the one sector that holds ext4's magic, so writing it is atomic. */
const LABEL_OFFSETS = [1024, CHUNK_BYTES - 4096] as const;
const LABEL_BYTES = 512;
const SLOT_BYTES = CATALOG_BYTES / 2;
/** These are offsets in ext4's superblock, counted from the start of the device. */
const EXT4 = { blocks: 0x404, shift: 0x418, magic: 0x438, features: 0x460, high: 0x550 } as const;
const [EXT4_MAGIC, EXT4_64BIT] = [0xef53, 0x80];

const EXTENTS = list(struct({ offset: u64, bytes: u64 }), 2000);
const LABEL = struct({ catalogOffset: u64 });
const CATALOG = struct({
  /** True until the label of a converted disk has been written. */
  isPrepared: bool,
  metadata: EXTENTS,
  data: EXTENTS,
  volumeBytes: u64,
  /** The thin volume that the next mount uses. */
  live: u32,
  nextId: u32,
  snapshots: list(
    struct({
      id: u32,
      takenAt: u64,
      origin: choice(["schedule", "request", "restore", "backup", "import"]),
      name: option(text(64)),
      token: option(text(128)),
    }),
    SNAPSHOTS_MAX,
  ),
  /**
   * The thin volumes that may exist besides: unfinished, opened or being deleted. Each is deleted once
   * nobody uses it. `source` is the volume that it was cloned from.
   */
  loose: list(struct({ id: u32, source: u32, isShown: bool }), 2 * SNAPSHOTS_MAX),
  notes: text(32 * 1024),
});

export type Catalog = Infer<typeof CATALOG>;

export interface Header {
  readonly catalogOffset: number;
  readonly catalog: Catalog;
  /** False if a copy of the label or of the catalog is missing, old or damaged. */
  readonly isWhole: boolean;
}

/** What the first chunk of a device shows. `fileSystemBytes` is null unless that is ext4. */
export type Contents =
  | { readonly kind: "pool"; readonly catalogOffset: number; readonly isWhole: boolean }
  | { readonly kind: "plain"; readonly fileSystemBytes: number | null };

/** Throws if the device has had a pool, and its label is damaged. */
export async function readContents(device: string): Promise<Contents> {
  const chunk = await readAt(device, 0, CHUNK_BYTES);
  const copies = LABEL_OFFSETS.map((offset) => chunk.subarray(offset, offset + LABEL_BYTES));
  const fileSystemBytes = measureExt4(chunk);
  if (!copies.some(hasMagic)) {
    const isErased = fileSystemBytes === null &&
      await readCatalog(device, locateCatalog()) !== null;
    if (isErased) throw damaged(device, "its label has been erased");
    return { kind: "plain", fileSystemBytes };
  }

  if (fileSystemBytes !== null) throw damaged(device, "a file system has overwritten its label");
  const labels = copies.map((copy) => unframe(LABEL, copy));
  const label = labels[0] ?? labels[1];
  if (!label) throw damaged(device, "both copies of its label are damaged");
  return { kind: "pool", catalogOffset: label.catalogOffset, isWhole: !labels.includes(null) };
}

/**
 * For a device that begins with neither a label nor a file system: throws if it has been converted.
 * Only the label knew where that catalog is, so this tries each place, the most likely one first.
 */
export async function mustNotBeConverted(device: string): Promise<void> {
  const step = locateCatalog();
  for (let offset = sizeVolumeIn(await measureDevice(device)); offset > step; offset -= step) {
    if (!hasMagic(await readAt(device, offset, MAGIC.length))) continue;
    const header = await readCatalog(device, offset);
    if (header?.catalog.isPrepared === false) throw damaged(device, "its label has been erased");
  }
}

/** Returns the header of a pool; throws if the device has none that can be read. */
export async function readHeader(device: string, known?: Contents): Promise<Header> {
  const contents = known ?? await readContents(device);
  if (contents.kind === "plain") throw damaged(device, "its label is gone");

  const header = await readCatalog(device, contents.catalogOffset);
  if (header === null) throw damaged(device, "both copies of its catalog are damaged");
  return { ...header, isWhole: header.isWhole && contents.isWhole };
}

/** Returns the conversion that has been prepared behind a plain file system of this size, if any. */
export async function readPreparation(device: string, bytes: number): Promise<Header | null> {
  const header = await readCatalog(device, locateCatalog(bytes));
  return header?.catalog.isPrepared ? header : null;
}

/**
 * Writes one copy after the other. A reader prefers the first, so a cut leaves the old catalog or the
 * new one, and later damage to one copy never brings an old catalog back.
 */
export async function writeCatalog(
  device: string,
  { catalogOffset, catalog }: Omit<Header, "isWhole">,
): Promise<void> {
  const record = frame(CATALOG, catalog);
  for (const slot of [0, SLOT_BYTES]) await writeAt(device, catalogOffset + slot, record);
}

export async function writeLabel(device: string, catalogOffset: number): Promise<void> {
  const sector = new Uint8Array(LABEL_BYTES);
  sector.set(frame(LABEL, { catalogOffset }));
  for (const offset of LABEL_OFFSETS) await writeAt(device, offset, sector);
}

/** Makes both copies of everything equal. The catalog must not be changed before that. */
export async function completeHeader(device: string, header: Header): Promise<Catalog> {
  if (header.isWhole && !header.catalog.isPrepared) return header.catalog;

  const catalog = { ...header.catalog, isPrepared: false };
  await writeLabel(device, header.catalogOffset);
  await writeCatalog(device, { ...header, catalog });
  return catalog;
}

export async function eraseCatalog(device: string, catalogOffset: number): Promise<void> {
  await writeAt(device, catalogOffset, new Uint8Array(CATALOG_BYTES));
}

/** Returns the size of the ext4 file system that begins with these bytes; null for anything else. */
export function measureExt4({ buffer }: Uint8Array): number | null {
  const view = new DataView(buffer);
  if (view.getUint16(EXT4.magic, true) !== EXT4_MAGIC) return null;

  const isWide = (view.getUint32(EXT4.features, true) & EXT4_64BIT) !== 0;
  const high = isWide ? view.getUint32(EXT4.high, true) : 0;
  const blocks = high * 2 ** 32 + view.getUint32(EXT4.blocks, true);
  const bytes = blocks * 1024 * 2 ** view.getUint32(EXT4.shift, true);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

export function damaged(device: string, why: string): ProblemError {
  return new ProblemError("storage.pool-damaged", `${device} holds snapshots, but ${why}`);
}

/** Whatever lies beyond the end of the device reads as zeros. */
export function readAt(device: string, offset: number, length: number): Promise<Uint8Array> {
  return offThread(device, async () => {
    using file = await Deno.open(device);
    const bytes = new Uint8Array(length);
    const available = Math.min(length, await file.seek(0, Deno.SeekMode.End) - offset);
    if (available > 0) await file.seek(offset, Deno.SeekMode.Start);
    for (let at = 0; at < available;) at += await file.read(bytes.subarray(at)) ?? available;
    return bytes;
  });
}

/** Resolves when the bytes are durable on both copies of the disk. */
export function writeAt(device: string, offset: number, bytes: Uint8Array): Promise<void> {
  return offThread(device, async () => {
    using file = await Deno.open(device, { write: true });
    await file.seek(offset, Deno.SeekMode.Start);
    for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
    await file.sync();
  });
}

export function measureDevice(device: string): Promise<number> {
  return offThread(device, async () => {
    using file = await Deno.open(device);
    return await file.seek(0, Deno.SeekMode.End);
  });
}

async function readCatalog(device: string, catalogOffset: number): Promise<Header | null> {
  const first = await readSlot(device, catalogOffset);
  const second = await readSlot(device, catalogOffset + SLOT_BYTES);
  const catalog = unframe(CATALOG, first) ?? unframe(CATALOG, second);
  return catalog && { catalogOffset, catalog, isWhole: equalBytes(first, second) };
}

async function readSlot(device: string, offset: number): Promise<Uint8Array> {
  const head = await readAt(device, offset, FRAME_BYTES);
  if (!hasMagic(head)) return head;
  return await readAt(device, offset, Math.min(SLOT_BYTES, FRAME_BYTES + readFrame(head).length));
}

function frame<T>(schema: Schema<T>, value: T): Uint8Array {
  const body = encode(schema, value);
  if (decode(schema, body) === null) throw new Error("The catalog would exceed its limits");
  return concat(MAGIC, encode(u32, crc32(body)), encode(u32, body.length), body);
}

function unframe<T>(schema: Schema<T>, record: Uint8Array): T | null {
  if (!hasMagic(record)) return null;
  const { checksum, length } = readFrame(record);
  const body = record.subarray(FRAME_BYTES, FRAME_BYTES + length);
  return crc32(body) === checksum ? decode(schema, body) : null;
}

function readFrame(record: Uint8Array): { checksum: number; length: number } {
  const numberAt = (at: number) => decode(u32, record.subarray(at, at + 4)) ?? 0;
  return { checksum: numberAt(MAGIC.length), length: numberAt(MAGIC.length + 4) };
}

function hasMagic(record: Uint8Array): boolean {
  return equalBytes(record.subarray(0, MAGIC.length), MAGIC);
}
