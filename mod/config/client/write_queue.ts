/**
 * Writes that a leader has accepted but not appended to its log yet, because the log already
 * contains too many uncommitted bytes or a leadership transfer is in progress. The queue is first
 * come, first served, and its size is limited.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { Transaction } from "../../streams.ts";
import type { FilePatch } from "../state/patch.ts";

/** Maximum size of the uncommitted entries in the log, in bytes; further entries wait. */
export const UNCOMMITTED_BYTES_MAX = 16 * 1024 * 1024;
/** Maximum size of the waiting entries, in bytes; further ones are refused. */
export const BACKLOG_BYTES_MAX = 16 * 1024 * 1024;
/** Maximum number of waiting entries, regardless of their size. */
export const BACKLOG_MAX = 4096;

/**
 * Who is told the outcome of a log entry: a client of this node, or another node that forwarded the
 * request with the given `id`.
 */
export type Requester = { readonly local: number } | Forwarder;
type Forwarder = { readonly node: NodeId; readonly id: number };

/** A transaction on its way into the log, and the node whose client proposed it. */
export interface Write {
  readonly writer: NodeId;
  readonly transaction: Transaction;
  readonly patch?: FilePatch;
}

/** An entry that is waiting to be appended. */
export interface QueuedWrite {
  readonly requester: Requester;
  readonly body: Uint8Array;
  /** Describes the write; logged when the entry is appended. */
  readonly diff: string;
  /** The write that the entry contains; absent if the entry is not a write. */
  readonly write?: Write;
  /**
   * If the entry takes or releases file locks: the member that owns them. If that member is removed
   * in the meantime, its locks are removed too, and the entry is void.
   */
  readonly locksOf?: NodeId;
}

/** The queue of accepted writes. */
export class WriteQueue {
  #waiting: QueuedWrite[] = [];
  readonly #keys = new Set<string>();
  #bytes = 0;
  /** Bytes of this leader's entries that are in the log and not committed. */
  #uncommitted = 0;

  get size(): number {
    return this.#waiting.length;
  }

  /** Adds an entry; returns false if the queue is full. */
  push(waiter: QueuedWrite): boolean {
    if (this.#waiting.length >= BACKLOG_MAX) return false;
    if (this.#bytes + waiter.body.length > BACKLOG_BYTES_MAX) return false;
    this.#waiting.push(waiter);
    if ("node" in waiter.requester) this.#keys.add(keyOf(waiter.requester));
    this.#bytes += waiter.body.length;
    return true;
  }

  /** True if an entry for the same forwarded request is already waiting. */
  has(requester: Forwarder): boolean {
    return this.#keys.has(keyOf(requester));
  }

  /** True if an entry that `node` requested is waiting. */
  hasOf(node: NodeId): boolean {
    return this.#waiting.some(({ requester }) => "node" in requester && requester.node === node);
  }

  /** True if the log has room for another uncommitted entry of this size. */
  fits(bytes: number): boolean {
    return this.#uncommitted === 0 || this.#uncommitted + bytes <= UNCOMMITTED_BYTES_MAX;
  }

  /**
   * Takes the next entry out of the queue and counts it as uncommitted. Returns null if there is
   * none, or if it does not fit into the log yet.
   */
  shift(): QueuedWrite | null {
    const first = this.#waiting[0];
    if (first === undefined || !this.fits(first.body.length)) return null;
    this.#waiting.shift();
    if ("node" in first.requester) this.#keys.delete(keyOf(first.requester));
    this.#bytes -= first.body.length;
    this.added(first.body.length);
    return first;
  }

  /** Called when an entry has been appended to the log: counts its bytes as uncommitted. */
  added(bytes: number): void {
    this.#uncommitted += bytes;
  }

  /**
   * Called when an entry has been committed or dropped: subtracts its size from the uncommitted
   * bytes. The total is clamped at zero, because this is also called for entries from former
   * leaders, which this leader never counted.
   */
  committed(bytes: number): void {
    this.#uncommitted = Math.max(0, this.#uncommitted - bytes);
  }

  /**
   * Called when this node loses leadership: empties the queue. The waiting requests go to the next
   * leader.
   */
  clear(): void {
    this.#waiting = [];
    this.#keys.clear();
    this.#bytes = 0;
    this.#uncommitted = 0;
  }
}

/** Returns a key for a forwarded request, which is the same for its retries. */
export function keyOf({ node, id }: Forwarder): string {
  return `${node} ${id}`;
}
