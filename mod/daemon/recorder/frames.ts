/**
 * The format of the event record, the node's persistent event log. The file is a ring buffer of
 * fixed-size segments. Each segment holds consecutive entries, called frames, starting at its first
 * byte. Stale frames after the newest frame of a segment are recognized by their sequence numbers,
 * so stored frames are never rewritten, and a torn write loses only its own data. Pure.
 *
 * @module
 */
import { crc32 } from "../../base/codec/checksum.ts";

/** Size of a segment. */
export const SEGMENT_BYTES = 64 * 1024;
/** Maximum size of the content of a frame. */
export const CONTENT_BYTES_MAX = 8 * 1024;
/** Size of a frame's header: u32 magic, CRC, length and zero; f64 sequence number and time. */
export const HEADER_BYTES = 32;
/** The magic number of a frame: `PREC` in ASCII. */
const MAGIC = 0x43455250;
/** Offset at which a frame's CRC field ends; the CRC covers everything from here on. */
const CRC_END = 8;

/** One entry in the event record. */
export interface Frame {
  /** Increases by one from frame to frame. */
  readonly seq: number;
  /** When it was recorded: milliseconds since 1970. */
  readonly ms: number;
  readonly content: Uint8Array;
}

/** Encodes a frame. */
export function encodeFrame({ seq, ms, content }: Frame): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(HEADER_BYTES + content.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint32(8, content.length, true);
  view.setFloat64(16, seq, true);
  view.setFloat64(24, ms, true);
  bytes.set(content, HEADER_BYTES);
  view.setUint32(4, crc32(bytes.subarray(CRC_END)), true);
  return bytes;
}

/** Reads the header of a frame, without checking its CRC; null if there is none. */
export function headIn(bytes: Uint8Array): (Omit<Frame, "content"> & { length: number }) | null {
  if (bytes.length < HEADER_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const length = view.getUint32(8, true);
  const [seq, ms] = [view.getFloat64(16, true), view.getFloat64(24, true)];
  const isWhole = view.getUint32(0, true) === MAGIC && length <= CONTENT_BYTES_MAX &&
    Number.isSafeInteger(seq) && Number.isSafeInteger(ms);
  return isWhole ? { seq, ms, length } : null;
}

/** Returns the frames of a segment, and the offset at which the next one belongs. */
export function framesIn(segment: Uint8Array): { readonly frames: Frame[]; readonly end: number } {
  const frames: Frame[] = [];
  let end = 0;
  for (;;) {
    const head = headIn(segment.subarray(end));
    const last = frames.at(-1);
    if (head === null || (last !== undefined && head.seq !== last.seq + 1)) break;
    const next = end + HEADER_BYTES + head.length;
    if (next > segment.length) break;
    const view = new DataView(segment.buffer, segment.byteOffset + end);
    if (view.getUint32(4, true) !== crc32(segment.subarray(end + CRC_END, next))) break;
    const content = segment.slice(end + HEADER_BYTES, next);
    frames.push({ seq: head.seq, ms: head.ms, content });
    end = next;
  }
  return { frames, end };
}
