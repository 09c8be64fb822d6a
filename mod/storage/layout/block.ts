/**
 * The frame around the content of every block on a shared disk: magic, kind, version, owner, disk
 * and CRC. A block has 4096 bytes even if the sectors are smaller: a drive that emulates 512-byte
 * sectors rewrites the whole physical sector, so two nodes' blocks in one sector could corrupt each
 * other.
 *
 * Decoding a block never throws. It tells five cases apart: a block that was never written, one
 * from other software, a damaged one (torn write or flipped bits), a valid one that belongs
 * elsewhere (the disk misdirected a read or a write), and a good one.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { Reader, toHex, Writer } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { decode, encode, hex, type Schema } from "../../base/codec/schema.ts";
import { OTHER_FILES } from "../../base/stored/other_files.ts";

/** Size of every block, and alignment of every read and write. */
export const BLOCK_BYTES = 4096;
/** Version of the layout; blocks with another version are refused. */
export const LAYOUT_VERSION = OTHER_FILES.sharedDisk.version;

/** The first four bytes of every block: "PENT". The kind of the block follows. */
const MAGIC = 0x50454e54;
const KINDS = {
  label: 0x4c41424c,
  "label of a group": 0x4c414247,
  register: 0x52454753,
  "register of a group": 0x52454747,
  pulse: 0x50554c53,
  "pulse with mail": 0x50554c4d,
  distress: 0x44495354,
} as const;
const HEADER_BYTES = 32;
const CRC_OFFSET = BLOCK_BYTES - 4;
const BODY_BYTES_MAX = CRC_OFFSET - HEADER_BYTES;

/** The kind of a block. */
export type BlockKind = keyof typeof KINDS;

/** The result of decoding a block. */
export type Decoded<T> =
  | { readonly found: "ok"; readonly value: T }
  | {
    readonly found: "blank" | "foreign" | "damaged" | "misdirected";
    /** Why the block could not be decoded, as a fragment for use in messages. */
    readonly why: string;
  };

/**
 * The position to which a block belongs: a disk and, for a pulse slot, a node. A null uuid accepts
 * any disk.
 */
export interface Place {
  /** The node id for a pulse slot, else 0. */
  readonly number: number;
  readonly uuid: string | null;
}

/** The schema for the content of each kind of block that is acceptable when decoding. */
export type Layouts<T> = { readonly [K in BlockKind]?: Schema<T> };

/** True if every byte is zero. */
export function isBlank(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
}

/** Encodes a block of type `kind` for one position on a disk. */
export function closeBlock<T>(
  place: Place & { readonly uuid: string },
  kind: BlockKind,
  content: { readonly schema: Schema<T>; readonly value: T },
): Uint8Array {
  const body = encode(content.schema, content.value);
  assert(body.length <= BODY_BYTES_MAX, "A body fits in its block");
  const header = new Writer(HEADER_BYTES).u32(MAGIC).u32(KINDS[kind]).u16(LAYOUT_VERSION)
    .u16(place.number);
  hex(16).write(header, place.uuid);
  header.u16(body.length).u16(0);
  const block = new Uint8Array(BLOCK_BYTES);
  block.set(header.finish());
  block.set(body, HEADER_BYTES);
  new DataView(block.buffer).setUint32(CRC_OFFSET, crc32(block.subarray(0, CRC_OFFSET)));
  return block;
}

/** Decodes the block at one position on a disk; it may be of any type in `layouts`. */
export function openBlock<T>(
  place: Place,
  layouts: Layouts<T>,
  block: Uint8Array,
): Decoded<{ readonly body: T; readonly uuid: string }> {
  if (block.length !== BLOCK_BYTES) return { found: "damaged", why: "the block is too short" };
  if (isBlank(block)) return { found: "blank", why: "the block was never written" };
  const reader = new Reader(block);
  if (reader.u32() !== MAGIC) return { found: "foreign", why: "the block contains other data" };
  const stored = new DataView(block.buffer, block.byteOffset).getUint32(CRC_OFFSET);
  if (crc32(block.subarray(0, CRC_OFFSET)) !== stored) {
    return { found: "damaged", why: "the block's CRC-32 does not match" };
  }
  const number = reader.u32();
  const version = reader.u16();
  if (version !== LAYOUT_VERSION) {
    return {
      found: "foreign",
      why: `the block has layout version ${version}, not ${LAYOUT_VERSION}`,
    };
  }
  const owner = reader.u16();
  const uuid = toHex(reader.bytes(16));
  const names = Object.keys(layouts) as BlockKind[];
  const kind = names.find((name) => KINDS[name] === number);
  const schema = kind === undefined ? undefined : layouts[kind];
  if (schema === undefined || owner !== place.number) {
    return { found: "misdirected", why: `found a different block where the ${names[0]} should be` };
  }
  if (place.uuid !== null && uuid !== place.uuid) {
    return { found: "misdirected", why: `the block belongs to the disk ${uuid}` };
  }
  const length = reader.u16();
  const end = HEADER_BYTES + length;
  if (length > BODY_BYTES_MAX || !isBlank(block.subarray(end, CRC_OFFSET))) {
    return { found: "damaged", why: "the block's length is wrong" };
  }
  const body = decode(schema, block.subarray(HEADER_BYTES, end));
  if (body === null) return { found: "damaged", why: "the block's content is malformed" };
  return { found: "ok", value: { body, uuid } };
}
