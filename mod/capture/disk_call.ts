/**
 * The encoding of shared-disk operations in a capture. Unlike network messages, they have no wire
 * format of their own.
 *
 * @module
 */
import { clipText } from "../base/codec/bytes.ts";
import {
  choice,
  encode,
  f64,
  type Infer,
  list,
  struct,
  text,
  u16,
  u32,
  u64,
} from "../base/codec/schema.ts";
import { nodeId } from "../base/id.ts";
import {
  BLOCK_BYTES,
  decodePulse,
  DISK_NODE_MAX,
  type DiskCall,
  type DiskResult,
  DISTRESS_BLOCK,
  LABEL_BLOCK,
  REGISTER_BLOCK,
  SLOT_BLOCK,
} from "../storage/mod.ts";

const CALLS = [
  ...["open", "read", "write", "compare-and-write", "drain", "register", "replace"] as const,
  ...["unregister", "reserve", "preempt", "try-write", "traits", "reservations"] as const,
  "answer",
] as const;
const RESULT_BYTES_MAX = 300;

export const DISK_MESSAGE = struct({
  call: choice(CALLS),
  /** Identifies the disk operation; its result has the same tag. */
  tag: u64,
  /** Human-readable name of the disk area that the operation accesses. */
  area: text(63),
  offset: f64,
  length: u32,
  /**
   * SCSI reservation keys in hex: `key` is the one that the operation uses (in a result, the
   * reservation holder's), and `victim` is the one that it removes or replaces.
   */
  key: text(16),
  victim: text(16),
  /** Number of reservation keys that are registered on the disk. */
  keys: u32,
  /** In a result, `done` or the reason why the operation failed; empty in a request. */
  result: text(RESULT_BYTES_MAX),
  /** The pulses that are written or read. */
  pulses: list(
    struct({ node: u16, seq: u64, guardMarginMs: u32, words: text(31) }),
    DISK_NODE_MAX,
  ),
});

/** A request for a disk operation, or its result. */
export type DiskMessage = Infer<typeof DISK_MESSAGE>;

const NOTHING: Omit<DiskMessage, "call" | "tag"> = {
  ...{ area: "", offset: 0, length: 0, key: "", victim: "", keys: 0, result: "", pulses: [] },
};

/** Encodes a request for a disk operation. */
export function encodeCall(tag: number, call: DiskCall): Uint8Array {
  const written = "bytes" in call ? call.bytes : new Uint8Array(0);
  return encode(DISK_MESSAGE, {
    ...{ ...NOTHING, call: call.call, tag },
    ...("offset" in call && {
      ...{ offset: call.offset, area: areaAt(call.offset) },
      length: "length" in call ? call.length : written.length,
      pulses: pulsesIn(call.offset, written),
    }),
    ...("key" in call && { key: call.key }),
    ...("victim" in call && { victim: call.victim }),
    ...("old" in call && { victim: call.old }),
  });
}

/** Encodes the result of a disk operation; for a read, `offset` is where the read started. */
export function encodeResult(tag: number, answer: DiskResult, offset: number): Uint8Array {
  const message: DiskMessage = { ...NOTHING, call: "answer", tag, result: "done" };
  if (answer.result === "failed") {
    const { failure, detail } = answer.failure;
    const result = clipText(`${failure}: ${detail}`, RESULT_BYTES_MAX);
    return encode(DISK_MESSAGE, { ...message, result });
  }
  if (answer.result === "bytes") {
    const { bytes } = answer;
    const place = { offset, area: areaAt(offset), length: bytes.length };
    return encode(DISK_MESSAGE, { ...message, ...place, pulses: pulsesIn(offset, bytes) });
  }
  if (answer.result === "reservations") {
    const { holder, keys } = answer.state;
    return encode(DISK_MESSAGE, { ...message, key: holder ?? "", keys: keys.length });
  }
  return encode(DISK_MESSAGE, message);
}

function areaAt(offset: number): string {
  const block = Math.floor(offset / BLOCK_BYTES);
  if (block === LABEL_BLOCK) return "label";
  if (block === REGISTER_BLOCK) return "witness register";
  if (block >= DISTRESS_BLOCK && block < SLOT_BLOCK) return "last words";
  return block <= SLOT_BLOCK + DISK_NODE_MAX ? "pulses" : "data";
}

/**
 * Returns the pulses in `blocks`, the disk data at `offset`; nodes that never wrote a pulse are
 * omitted.
 */
function pulsesIn(offset: number, blocks: Uint8Array): DiskMessage["pulses"] {
  const pulses: DiskMessage["pulses"][number][] = [];
  for (let at = 0; at + BLOCK_BYTES <= blocks.length; at += BLOCK_BYTES) {
    const node = (offset + at) / BLOCK_BYTES - SLOT_BLOCK;
    if (node < 1 || node > DISK_NODE_MAX || !Number.isInteger(node)) continue;
    const block = blocks.subarray(at, at + BLOCK_BYTES);
    const found = decodePulse(block, { node: nodeId(node), uuid: null });
    if (found.found !== "ok") continue;
    const { seq, guardMarginMs, words } = found.value;
    pulses.push({ node, seq, guardMarginMs, words });
  }
  return pulses;
}
