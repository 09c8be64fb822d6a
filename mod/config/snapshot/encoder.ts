/**
 * Encodes a replica's state as a sequence of chunks, for another replica that cannot catch up from
 * the log. A snapshot only references the rows of the file tree (one per file or directory) instead
 * of copying them, because rows are immutable. A chunk is encoded when it is sent, so the event
 * loop is never blocked for long, however large the tree is.
 *
 * @module
 */
import { crc32 } from "../../base/codec/checksum.ts";
import type { LogBase, StoredRow, StoredSpec } from "../../host/ports.ts";
import type { ReplicaState } from "../state/state_machine.ts";
import { encodeParts, type Part } from "../wire/messages.ts";

/** A replica's state at one log index, with everything that another replica needs to install it. */
export interface Snapshot extends ReplicaState {
  /** The last log entry whose effect the snapshot includes. */
  readonly base: LogBase;
  /**
   * The cluster spec in force when the snapshot was taken; null for the initial spec, which is not
   * in any log.
   */
  readonly spec: StoredSpec | null;
}

/** One chunk of a snapshot; the fields are those of the `snapshot` message. */
export interface Chunk {
  readonly at: number;
  readonly last: boolean;
  readonly crc: number;
  readonly whole: number;
  readonly body: Uint8Array;
}

/**
 * Maximum number of parts (rows, for example) in a chunk. With many small files, a chunk would
 * otherwise take too long to encode and decode, even within the byte limit.
 */
export const CHUNK_PARTS_MAX = 512;
/**
 * Maximum encoded size in bytes of one item in a chunk (a row, for example), excluding its strings
 * and file data.
 */
const PART_BYTES = 64;

/** Splits a snapshot into chunks, one at a time; the same snapshot always gives the same chunks. */
export class SnapshotEncoder {
  readonly #parts: Iterator<Part>;
  readonly #chunkBytes: number;
  /** An item that did not fit into the previous chunk, and so begins the next one. */
  #held: Part | null = null;
  #at = 0;
  #whole = 0;
  #done = false;

  constructor(snapshot: Snapshot, chunkBytes: number) {
    this.#parts = partsOf(snapshot, Math.max(1, chunkBytes - 2 * PART_BYTES));
    this.#chunkBytes = chunkBytes;
  }

  /** Returns the next chunk; null after the last one. */
  next(): Chunk | null {
    if (this.#done) return null;
    const parts: Part[] = [];
    let size = 0;
    for (;;) {
      const part = this.#held ?? this.#take();
      this.#held = null;
      if (part === null) break;
      const next = size + sizeOf(part);
      if (parts.length > 0 && (next > this.#chunkBytes || parts.length === CHUNK_PARTS_MAX)) {
        this.#held = part;
        break;
      }
      parts.push(part);
      size = next;
    }
    const body = encodeParts(parts, size);
    this.#whole = crc32(body, this.#whole);
    this.#done = this.#held === null;
    return { at: this.#at++, last: this.#done, crc: crc32(body), whole: this.#whole, body };
  }

  #take(): Part | null {
    const { done, value } = this.#parts.next();
    return done ? null : value;
  }
}

function* partsOf({ spec, rows, requests, locks }: Snapshot, pieceBytes: number): Iterator<Part> {
  if (spec !== null) yield { kind: "spec", ...spec };
  for (const row of rows) yield* rowParts(row, pieceBytes);
  for (const request of requests) yield { ...request, kind: "request" };
  for (const each of locks) yield { ...each, kind: "locks" };
  yield { kind: "end", rows: rows.length, requests: requests.length };
}

function* rowParts({ data, kind: type, ...row }: StoredRow, pieceBytes: number): Iterable<Part> {
  const first = data.subarray(0, pieceBytes);
  yield { kind: "row", ...row, type, size: data.length, data: first };
  for (let at = pieceBytes; at < data.length; at += pieceBytes) {
    yield { kind: "more", data: data.subarray(at, at + pieceBytes) };
  }
}

function sizeOf(part: Part): number {
  switch (part.kind) {
    case "spec":
    case "locks":
      return PART_BYTES + part.body.length;
    case "row":
      return PART_BYTES + textBytesMax(part.name) + part.data.length;
    case "more":
      return PART_BYTES + part.data.length;
    case "request":
      return PART_BYTES + textBytesMax(part.why);
    case "end":
      return PART_BYTES;
  }
}

/**
 * Returns an upper bound for the UTF-8 size of a text: a UTF-16 code unit takes at most three
 * bytes. An exact count would take as long as encoding the text.
 */
function textBytesMax(text: string): number {
  return 3 * text.length;
}
