/**
 * Reads the event record, from the newest event to older ones. Runs in a Worker or in a command,
 * never on the node's thread. The file may belong to a dead node, or may be written to
 * concurrently.
 *
 * @module
 */
import { type Frame, framesIn, HEADER_BYTES, headIn, SEGMENT_BYTES } from "./frames.ts";

/** Which frames to read: those recorded between two times, in milliseconds since 1970. */
export interface FrameRange {
  readonly from: number;
  readonly to: number;
  /** Only frames with a sequence number below this one are read. */
  readonly below: number;
}

/** Returns the frames of a file in this range, newest first. */
export function* framesOf(file: Deno.FsFile, range: FrameRange): Generator<Frame> {
  const heads = headsOf(file);
  for (const [at, head] of heads.entries()) {
    // The first timestamp in the file's next segment is only an approximate upper bound for the
    // timestamps in this segment, because the clock can be set back.
    const end = (heads[at - 1]?.ms ?? Infinity) + CLOCK_MS;
    if (head.seq >= range.below || head.ms - CLOCK_MS > range.to || end < range.from) continue;
    const { frames } = framesIn(readAt(file, head.at, SEGMENT_BYTES));
    for (const frame of frames.reverse()) {
      if (frame.seq < range.below && frame.ms >= range.from && frame.ms <= range.to) yield frame;
    }
  }
}

/** How far a clock may be set back without hiding events from a search by time: an hour. */
const CLOCK_MS = 3_600_000;

/** The first frame of each segment, newest first. */
function headsOf(file: Deno.FsFile) {
  const { size } = file.statSync();
  const heads: { readonly at: number; readonly seq: number; readonly ms: number }[] = [];
  for (let at = 0; at + SEGMENT_BYTES <= size; at += SEGMENT_BYTES) {
    const head = headIn(readAt(file, at, HEADER_BYTES));
    if (head !== null) heads.push({ at, seq: head.seq, ms: head.ms });
  }
  return heads.sort((a, b) => b.seq - a.seq);
}

function readAt(file: Deno.FsFile, at: number, length: number): Uint8Array {
  file.seekSync(at, Deno.SeekMode.Start);
  const bytes = new Uint8Array(length);
  let filled = 0;
  while (filled < length) {
    const count = file.readSync(bytes.subarray(filled));
    if (count === null) break;
    filled += count;
  }
  return bytes.subarray(0, filled);
}
