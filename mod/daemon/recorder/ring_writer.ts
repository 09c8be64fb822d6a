/**
 * Appends frames to the event record. The file grows piece by piece up to its maximum, and each
 * piece is filled with zeros first, so there is room for the next events even if the disk fills up
 * in the meantime. If the file cannot grow, the oldest events are overwritten.
 *
 * @module
 */
import { concat } from "../../base/codec/bytes.ts";
import { CONTENT_BYTES_MAX, encodeFrame, framesIn, HEADER_BYTES, headIn } from "./frames.ts";
import { SEGMENT_BYTES } from "./frames.ts";

/** The file grows by this number of bytes at a time. */
export const GROWTH_BYTES = 16 * SEGMENT_BYTES;

/** The file operations that {@link RingWriter} needs. Any method may have to wait for the disk. */
export interface RingFile {
  size(): Promise<number>;
  read(at: number, length: number): Promise<Uint8Array>;
  write(at: number, bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
}

/** What is recorded: the content of a frame, and its time in milliseconds since 1970. */
export interface Entry {
  readonly ms: number;
  readonly content: Uint8Array;
}

/** Tracks the end of the event record, and appends frames there. */
export class RingWriter {
  readonly #file: RingFile;
  readonly #bytesMax: number;
  #size: number;
  #at: number;
  #seq: number;

  private constructor(
    file: RingFile,
    bytesMax: number,
    end: { readonly size: number; readonly at: number; readonly seq: number },
  ) {
    this.#file = file;
    this.#bytesMax = bytesMax;
    [this.#size, this.#at, this.#seq] = [end.size, end.at, end.seq];
  }

  /** Finds the newest frame of an existing file. */
  static async open(file: RingFile, bytesMax: number): Promise<RingWriter> {
    const size = Math.floor(await file.size() / SEGMENT_BYTES) * SEGMENT_BYTES;
    const heads: { readonly at: number; readonly seq: number }[] = [];
    for (let at = 0; at < size; at += SEGMENT_BYTES) {
      // deno-lint-ignore no-await-in-loop -- a thousand reads at once would fill the thread pool
      const head = headIn(await file.read(at, HEADER_BYTES));
      if (head !== null) heads.push({ at, seq: head.seq });
    }
    // Try the segments newest first until one has a valid frame: a segment's first frame may be
    // torn, or damaged so that its sequence number is too high.
    for (const { at } of heads.sort((a, b) => b.seq - a.seq)) {
      // deno-lint-ignore no-await-in-loop -- nearly always the first segment is the right one
      const { frames, end } = framesIn(await file.read(at, SEGMENT_BYTES));
      const last = frames.at(-1);
      if (last !== undefined) {
        return new RingWriter(file, bytesMax, { size, at: at + end, seq: last.seq });
      }
    }
    return new RingWriter(file, bytesMax, { size, at: 0, seq: 0 });
  }

  /** Appends entries. Those that are too long are left out. */
  async append(entries: readonly Entry[]): Promise<void> {
    let [start, frames]: [number, Uint8Array[]] = [this.#at, []];
    const write = async () => {
      if (frames.length > 0) await this.#file.write(start, concat(...frames));
    };
    for (const { ms, content } of entries) {
      if (content.length > CONTENT_BYTES_MAX) continue;
      const frame = encodeFrame({ seq: this.#seq + 1, ms, content });
      const room = SEGMENT_BYTES - this.#at % SEGMENT_BYTES;
      const isFull = this.#at >= this.#size || frame.length > room;
      if (isFull) {
        // deno-lint-ignore no-await-in-loop -- frames are written in order
        await write();
        // deno-lint-ignore no-await-in-loop -- the remaining frames need the next segment's offset
        [start, frames] = [this.#at = await this.#nextSegment(), []];
      }
      frames.push(frame);
      this.#at += frame.length;
      this.#seq++;
    }
    await write();
  }

  /** Makes sure that everything that was appended survives a power cut. */
  sync(): Promise<void> {
    return this.#file.sync();
  }

  async #nextSegment(): Promise<number> {
    const next = Math.ceil(this.#at / SEGMENT_BYTES) * SEGMENT_BYTES;
    if (next < this.#size) return next;
    if (this.#size + GROWTH_BYTES <= this.#bytesMax || this.#size === 0) {
      try {
        await this.#file.write(this.#size, new Uint8Array(GROWTH_BYTES));
        const at = this.#size;
        this.#size += GROWTH_BYTES;
        return at;
      } catch (error) {
        if (this.#size === 0) throw error;
      }
    }
    return 0;
  }
}
