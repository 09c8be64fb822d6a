/**
 * A witness volume: a small shared disk with persistent reservations, held as a single value. A
 * witness that is not a disk stores such a value, so that the storage core can use it like a LUN.
 *
 * Only non-empty blocks are stored. Each change produces a new value with the next revision. To
 * store it, the whole value is replaced, and only if the stored revision is still the one that was
 * read.
 *
 * @module
 */
import { decodeText, encodeText, equalBytes } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { bytes, decode, encode, list, struct, text, u32, u64 } from "../../base/codec/schema.ts";
import type { DiskAnswer, DiskRequest } from "../linux/disk/worker_messages.ts";
import { ALIGNMENT as BLOCK_BYTES, transferFault } from "../linux/disk/direct_io.ts";
import {
  allows,
  apply,
  FRESH,
  type LunState,
  parseState,
  printState,
  registrations,
  report,
  STATE_BYTES_MAX,
} from "../linux/disk/fake_lun_state.ts";
import type { DiskFailure } from "../ports.ts";

/**
 * Size of a witness volume: the same as the area that pentad uses on a shared disk
 * (`storage/layout/layout.ts`).
 */
export const VOLUME_BYTES = (16 + 1024) * BLOCK_BYTES;
/**
 * Maximum number of non-empty blocks: enough for the disk label, the witness register, the nodes'
 * problem reports ("distress messages"), and the pulses of 64 members.
 */
export const BLOCKS_MAX = 80;
/**
 * Number of the first block that holds the nodes' pulses, which are rewritten at each beat. Writes
 * to these blocks need not be durable, because the next pulse overwrites them.
 */
export const SLOTS_FROM_BLOCK = 16;
/** Maximum length of a volume as encoded by {@link printVolume}. */
export const VOLUME_TEXT_MAX = STATE_BYTES_MAX + (BLOCKS_MAX + 1) * (BLOCK_BYTES + 16);

/** The contents of a witness volume. */
export interface Volume {
  readonly revision: number;
  readonly reservations: LunState;
  readonly blocks: ReadonlyMap<number, Uint8Array>;
}

/** A volume to which nothing has been written yet. */
export const EMPTY_VOLUME: Volume = { revision: 0, reservations: FRESH, blocks: new Map() };

/** An operation on a witness volume: any disk request except `open`. */
export type VolumeCall = Exclude<DiskRequest["call"], { readonly kind: "open" }>;
type Result = DiskAnswer["result"];

/** The result of a call. `volume` is the same object if nothing changed. */
export interface Performed {
  readonly volume: Volume;
  readonly result: Result;
  /** True if the volume must be saved durably before the call is answered. */
  readonly durable: boolean;
}

/**
 * Carries out one call from the client identified by `nexus` (16 hex digits). `model` names the
 * kind of storage in reports.
 */
export function perform(
  volume: Volume,
  call: VolumeCall,
  { nexus, model }: { readonly nexus: string; readonly model: string },
): Performed {
  const { reservations: state } = volume;
  const same = (result: Result): Performed => ({ volume, result, durable: false });
  switch (call.kind) {
    case "read":
      if (!allows(state, nexus, "read")) return same(failed(RESERVED));
      return same(read(volume, call));
    case "tryWrite":
      return same(allows(state, nexus, "write") ? DONE : failed(NOT_ALLOWED));
    case "write":
      if (!allows(state, nexus, "write")) return same(failed(NOT_ALLOWED));
      return write(volume, call);
    case "exchange": {
      if (!allows(state, nexus, "write")) return same(failed(NOT_ALLOWED));
      const there = read(volume, { offset: call.offset, length: call.expect.length });
      if (there.kind !== "bytes") return same(there);
      return equalBytes(there.bytes, call.expect) ? write(volume, call) : same(failed(DIFFERS));
    }
    case "drain":
      return same(DONE);
    case "reservations":
      return same({ kind: "reservations", ...report(state) });
    case "inspect":
      return same({ kind: "report", ...inspect(state, model) });
    case "command": {
      const next = apply(state, nexus, call.command);
      if ("failure" in next) return same(failed(next));
      return next === state ? same(DONE) : changed(volume, { reservations: next }, true);
    }
  }
}

function read(
  { blocks }: Volume,
  { offset, length }: { readonly offset: number; readonly length: number },
): Result {
  const fault = transferFault(offset, length, VOLUME_BYTES);
  if (fault !== null) return failed(fault);
  const all = new Uint8Array(length);
  for (const [number, block] of blocks) {
    const at = number * BLOCK_BYTES - offset;
    if (at >= 0 && at < length) all.set(block, at);
  }
  return { kind: "bytes", bytes: all };
}

function write(
  volume: Volume,
  { offset, bytes: all }: { readonly offset: number; readonly bytes: Uint8Array },
): Performed {
  const fault = transferFault(offset, all.length, VOLUME_BYTES);
  if (fault !== null) return { volume, result: failed(fault), durable: false };
  const blocks = new Map(volume.blocks);
  for (let at = 0; at < all.length; at += BLOCK_BYTES) {
    const block = all.slice(at, at + BLOCK_BYTES);
    const number = (offset + at) / BLOCK_BYTES;
    if (block.some((byte) => byte !== 0)) blocks.set(number, block);
    else blocks.delete(number);
  }
  if (blocks.size > BLOCKS_MAX) return { volume, result: failed(FULL), durable: false };
  return changed(volume, { blocks }, offset < SLOTS_FROM_BLOCK * BLOCK_BYTES);
}

function changed(volume: Volume, what: Partial<Volume>, durable: boolean): Performed {
  return { volume: { ...volume, ...what, revision: volume.revision + 1 }, result: DONE, durable };
}

function inspect(state: LunState, model: string) {
  return {
    ...{ name: null, model, through: "file" as const, paths: [], state: report(state) },
    capabilities: {
      ...{ allTargetPorts: false, initiatorPorts: false, persist: true, persistActive: true },
      types: [1, 3, 5, 6, 7, 8] as const,
    },
    registrations: registrations(state),
    compareBlocks: 0,
    raw: { keys: null, reservation: null, capabilities: null, fullStatus: null },
  };
}

const VOLUME = struct({
  form: text(32),
  revision: u64,
  reservations: bytes(STATE_BYTES_MAX),
  blocks: list(struct({ number: u32, head: bytes(BLOCK_BYTES), tail: u32 }), BLOCKS_MAX),
});
const FORM = "pentad.witness-volume/1";
const CRC_BYTES = 4;
const TAIL_OFFSET = BLOCK_BYTES - 4;

/** Encodes the volume, with a checksum at the end. */
export function printVolume({ revision, reservations, blocks }: Volume): Uint8Array {
  const body = encode(VOLUME, {
    ...{ form: FORM, revision, reservations: encodeText(printState(reservations)) },
    blocks: [...blocks].map(([number, block]) => ({ number, ...shortened(block) })),
  });
  const all = new Uint8Array(body.length + CRC_BYTES);
  all.set(body);
  new DataView(all.buffer).setUint32(body.length, crc32(body));
  return all;
}

/** Decodes the output of {@link printVolume}; null for anything else. */
export function parseVolume(all: Uint8Array): Volume | null {
  if (all.length < CRC_BYTES || all.length > VOLUME_TEXT_MAX) return null;
  const body = all.subarray(0, all.length - CRC_BYTES);
  const sum = new DataView(all.buffer, all.byteOffset + body.length).getUint32(0);
  const value = sum === crc32(body) ? decode(VOLUME, body) : null;
  if (value === null || value.form !== FORM) return null;
  const reservations = parseState(decodeText(value.reservations) ?? "");
  if (reservations === null) return null;
  const blocks = new Map<number, Uint8Array>();
  for (const { number, head, tail } of value.blocks) {
    if (number * BLOCK_BYTES >= VOLUME_BYTES || head.length > TAIL_OFFSET) return null;
    const block = new Uint8Array(BLOCK_BYTES);
    block.set(head);
    new DataView(block.buffer).setUint32(TAIL_OFFSET, tail);
    blocks.set(number, block);
  }
  return { revision: value.revision, reservations, blocks };
}

/**
 * Strips the zero padding from a block. A block consists of a short text, padding and a checksum.
 */
function shortened(block: Uint8Array): { readonly head: Uint8Array; readonly tail: number } {
  let end = TAIL_OFFSET;
  while (end > 0 && block[end - 1] === 0) end -= 1;
  const tail = new DataView(block.buffer, block.byteOffset).getUint32(TAIL_OFFSET);
  return { head: block.subarray(0, end), tail };
}

const DONE: Result = { kind: "done" };
const RESERVED: DiskFailure = { failure: "conflict", detail: "The witness is reserved" };
const NOT_ALLOWED: DiskFailure = { failure: "conflict", detail: "This node is not registered" };
const DIFFERS: DiskFailure = {
  failure: "differs",
  detail: "The block has changed since this node read it",
};
const FULL: DiskFailure = { failure: "io", detail: "The witness supports at most 64 members" };

function failed({ failure, detail }: DiskFailure): Result {
  return { kind: "failed", failure, detail };
}
