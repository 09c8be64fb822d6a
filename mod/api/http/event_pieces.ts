/**
 * The event log in chunks, in the format in which it is sent. Readers at the same position in the
 * log share a chunk: however many readers there are, the node is asked once and the text is
 * formatted and encoded once.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { EventLine } from "../../node/view.ts";
import type { StreamName } from "../../streams.ts";
import type { RunningNode } from "../node/running_node.ts";

/** Maximum number of events in one chunk. */
const PIECE_LINES_MAX = 256;
/** Maximum number of chunks that are stored; each is about 64 KiB. */
const PIECES_MAX = 16;

/** Which events a reader wants, and the reader's position in the log. */
export interface PieceOptions {
  readonly after: number;
  /** The core whose events are wanted; null for the events of all cores. */
  readonly stream: StreamName | "node" | null;
  /** True to include routine events, such as those that every heartbeat causes. */
  readonly routine: boolean;
}

/** A chunk of the log: the next events after a reader's position. */
export interface Piece {
  /** The events as server-sent events; empty if the reader wants none of them. */
  readonly bytes: Uint8Array;
  /** Number of the first event in the chunk; null if there is none. */
  readonly first: number | null;
  /** The position in the event log after which the next chunk begins. */
  readonly last: number;
  /** True if the client has missed events before this chunk, because they are no longer stored. */
  readonly gap: boolean;
  /** True if there may be more events after this chunk. */
  readonly more: boolean;
}

/** Creates chunks of the event log, and shares them between readers. */
export class EventPieces {
  readonly #node: Pick<RunningNode, "eventsAfter">;
  readonly #incarnation: string;
  readonly #pieces = new Map<string, Promise<Piece>>();

  /** `incarnation` identifies this run of the daemon in event IDs. */
  constructor(node: Pick<RunningNode, "eventsAfter">, incarnation: string) {
    this.#node = node;
    this.#incarnation = incarnation;
  }

  /** Returns the chunk of the event log that follows the position `ask.after`. */
  async next(ask: PieceOptions): Promise<Piece> {
    const key = `${ask.after} ${ask.stream} ${ask.routine}`;
    const known = this.#pieces.get(key);
    if (known !== undefined) return await known;
    const making = this.#make(ask);
    this.#pieces.set(key, making);
    let isFull = false;
    try {
      const piece = await making;
      isFull = piece.more;
      return piece;
    } finally {
      // Cache a chunk of events for other clients only if it is full. A partial chunk would become
      // stale as soon as a new event arrives.
      if (!isFull) this.#pieces.delete(key);
      const [oldest] = this.#pieces.keys();
      if (oldest !== undefined && this.#pieces.size > PIECES_MAX) this.#pieces.delete(oldest);
    }
  }

  async #make({ after, stream, routine }: PieceOptions): Promise<Piece> {
    const { lines, gap } = await this.#node.eventsAfter(after, PIECE_LINES_MAX);
    const isWanted = (line: EventLine) =>
      (stream === null || line.stream === stream) && (!line.routine || routine);
    const text = lines.filter(isWanted)
      .map((line) => `id: ${this.#incarnation}.${line.seq}\ndata: ${JSON.stringify(line)}\n\n`)
      .join("");
    const [first = null, last = after] = [lines[0]?.seq, lines.at(-1)?.seq];
    return { bytes: encodeText(text), first, last, gap, more: lines.length === PIECE_LINES_MAX };
  }
}
