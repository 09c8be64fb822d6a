/**
 * The transfer of one snapshot to one member. A few chunks are in flight at a time, and are kept
 * until they are acknowledged. After a loss, the transfer continues from the first missing chunk. A
 * member that lost everything, because its daemon died, gets all chunks again.
 *
 * @module
 */
import type { Instant } from "../../base/time.ts";
import { type Chunk, type Snapshot, SnapshotEncoder } from "./encoder.ts";

/**
 * Maximum number of chunks that are sent and not acknowledged. Together they total about a
 * megabyte, which is enough to keep a connection busy.
 */
export const WINDOW_CHUNKS = 4;

/** Maximum number of times that the wait before a resend is doubled. */
const RESENDS_MAX = 3;

/** The options of a {@link Transfer}. */
export interface TransferOptions {
  /** Number of the transfer; the leader never uses a number twice in a term. */
  readonly number: number;
  readonly snapshot: Snapshot;
  readonly chunkBytes: number;
  /** True if the receiver must install the snapshot regardless of its current state. */
  readonly forced: boolean;
}

/** A snapshot on its way to one member. */
export class Transfer {
  readonly number: number;
  readonly snapshot: Snapshot;
  readonly forced: boolean;
  /** When the receiver last made progress, or when chunks were last sent again. */
  movedAt: Instant;
  readonly #chunkBytes: number;
  #encoder: SnapshotEncoder;
  /** Chunks that are encoded and not acknowledged, in order. */
  #window: Chunk[] = [];
  /** How many of the chunks in `#window` have been sent. */
  #sent = 0;
  #acknowledged = 0;
  /** One more than the highest chunk number that was ever sent. */
  #most = 0;
  /**
   * Chunks up to this number were sent twice. Duplicates cause repeated replies, so a repeated
   * request for one of these chunks does not prove that it was lost.
   */
  #doubled = -1;
  /** How many times in a row chunks were sent again without progress. */
  #resends = 0;

  constructor({ number, snapshot, chunkBytes, forced }: TransferOptions, now: Instant) {
    this.number = number;
    this.snapshot = snapshot;
    this.forced = forced;
    this.movedAt = now;
    this.#chunkBytes = chunkBytes;
    this.#encoder = new SnapshotEncoder(snapshot, chunkBytes);
  }

  /** Number of chunks that have arrived. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /**
   * Backoff multiplier for the delay before chunks are resent; frequent resends would not help a
   * receiver that is merely slow.
   */
  get patience(): number {
    return 2 ** Math.min(this.#resends, RESENDS_MAX);
  }

  /**
   * Returns the chunks that may be sent now. Each chunk is returned once, unless it must be sent
   * again.
   */
  due(): readonly Chunk[] {
    while (this.#window.length < WINDOW_CHUNKS) {
      const chunk = this.#encoder.next();
      if (chunk === null) break;
      this.#window.push(chunk);
    }
    const due = this.#window.slice(this.#sent);
    this.#sent = this.#window.length;
    this.#most = Math.max(this.#most, this.#acknowledged + this.#sent);
    return due;
  }

  /** Called when the receiver reports which chunk it needs next. */
  acknowledge(next: number, now: Instant): void {
    if (next === 0 && this.#acknowledged > 0) return this.#begin(now);
    const arrived = next - this.#acknowledged;
    // A reply that acknowledges nothing new means that a later chunk arrived first. The chunk that
    // the receiver needs was lost or overtaken, so resend it.
    if (arrived === 0 && next > this.#doubled) this.#repeat();
    // Ignore stale replies, and replies that acknowledge a chunk that was never sent.
    if (arrived <= 0 || next > this.#most) return;
    // If the transfer was restarted although the receiver still had its chunks, the receiver may
    // acknowledge chunks that have not been re-encoded yet. Skip over them in the encoder.
    for (let at = this.#acknowledged + this.#window.length; at < next; at++) this.#encoder.next();
    this.#window.splice(0, arrived);
    this.#sent = Math.max(0, this.#sent - arrived);
    this.#acknowledged = next;
    this.#resends = 0;
    this.movedAt = now;
  }

  /** Schedules all unacknowledged chunks to be resent. */
  resend(now: Instant): void {
    this.#repeat();
    this.#resends++;
    this.movedAt = now;
  }

  #repeat(): void {
    if (this.#sent === 0) return;
    this.#doubled = this.#acknowledged + this.#sent;
    this.#sent = 0;
  }

  #begin(now: Instant): void {
    this.#encoder = new SnapshotEncoder(this.snapshot, this.#chunkBytes);
    this.#window = [];
    this.#sent = 0;
    this.#acknowledged = 0;
    this.#doubled = -1;
    this.movedAt = now;
  }
}
