/**
 * Requests pending on this node: transactions, membership changes, leadership transfers and read
 * barriers. A follower forwards them to the leader. A transaction can safely be resent, because its
 * request id ensures that it is applied only once. Membership changes and transfers have no such id
 * and are sent once.
 *
 * @module
 */
import { clipText } from "../../base/codec/bytes.ts";
import { type NodeId, nodeId, type RequestId } from "../../base/id.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { ShortLivedMap } from "../../base/short_lived_map.ts";
import { after, earliest, type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { Outcome, SpecChange, Tag, Transaction } from "../../streams.ts";
import type { LaterForm } from "../state/dialect.ts";
import { type FilePatch, planOf } from "../state/patch.ts";
import { type Answer, type ForwardedRequest, WHY_BYTES_MAX } from "../wire/messages.ts";

/** Maximum number of requests that may be pending on this node at the same time. */
export const WAITING_MAX = 4096;

/** A client request. */
export type ClientRequest =
  /**
   * A write request. If `patch` (a delta to one file) is set, the leader derives the transaction's
   * operations from it. The transaction still contains operations of its own, in case the leader
   * runs an older version that cannot read patches.
   */
  | { readonly want: "propose"; readonly transaction: Transaction; readonly patch?: FilePatch }
  | { readonly want: "change"; readonly change: SpecChange }
  | { readonly want: "transfer"; readonly to: NodeId | null }
  | { readonly want: "barrier" };

/** A client's request that is under way. */
export interface PendingRequest {
  readonly id: number;
  readonly tag: Tag;
  readonly want: ClientRequest;
  readonly deadline: Instant;
  /**
   * The number of attempts that might have put this request into some node's Raft log. Unless this
   * is 0, this node alone cannot tell the outcome of the request.
   */
  sent: number;
  /**
   * The node to which the request was last sent (or this node, if it is the leader); null if it
   * still has to be sent or resent.
   */
  to: NodeId | null;
  /** When the request was last forwarded to another node. */
  sentAt: Instant;
  /**
   * For a read barrier: the log index in the leader's answer. This node answers the client once it
   * has applied the log up to this index.
   */
  readIndex: number | null;
  /**
   * The leader's answer. The client gets it once this node has applied the log up to the answer's
   * index, so that the client can read its own write on this node.
   */
  done: Extract<Outcome, { ok: true }> | null;
}

/** A request that has expired. `problem` is null if the leader had already answered the request. */
export interface Given {
  readonly waiting: PendingRequest;
  readonly problem: Problem | null;
}

/** The requests pending on this node. */
export class PendingRequests {
  readonly #waiting = new ShortLivedMap<number, PendingRequest>();
  /**
   * The requests that must be checked whenever the core handles an event. All other pending
   * requests are already in this node's own log, and are answered when their entry is applied.
   */
  readonly #open = new ShortLivedMap<number, PendingRequest>();
  #next: number;
  /** No request expires before this time. */
  #due: Instant = NEVER;

  /**
   * `first` is the number of the first request. It is chosen at random for each incarnation of a
   * node, so that an answer to a request of an earlier incarnation is not mistaken for the answer
   * to a new request.
   */
  constructor(first: number) {
    this.#next = first;
  }

  /** Adds a request; returns null if too many are already waiting. */
  add(
    tag: Tag,
    want: ClientRequest,
    timing: { now: Instant; waitMs: Millis },
  ): PendingRequest | null {
    if (this.#waiting.size >= WAITING_MAX) return null;
    const waiting: PendingRequest = {
      id: this.#next++,
      tag,
      want,
      deadline: after(timing.now, timing.waitMs),
      sent: 0,
      to: null,
      sentAt: timing.now,
      readIndex: null,
      done: null,
    };
    this.#waiting.set(waiting.id, waiting);
    this.#open.set(waiting.id, waiting);
    this.#due = earliest(this.#due, waiting.deadline);
    return waiting;
  }

  /** Returns the request with this number, if it is still waiting. */
  get(id: number): PendingRequest | undefined {
    return this.#waiting.get(id);
  }

  /** Records that a request was added to this node's own log, if it is still waiting. */
  noteSent(id: number): void {
    const waiting = this.#waiting.get(id);
    if (waiting !== undefined) waiting.sent++;
  }

  /** Removes a request that was answered. */
  remove(id: number): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#waiting.delete(id);
    this.#open.delete(id);
    if (this.#waiting.size === 0) this.#due = NEVER;
  }

  /**
   * Withdraws a request that has not been sent to any node, and therefore cannot be in any log.
   * Returns false if it has already been sent, or is not pending.
   */
  withdraw(tag: Tag): boolean {
    const waiting = this.all().find((each) => each.tag === tag);
    if (waiting === undefined || waiting.sent > 0) return false;
    this.remove(waiting.id);
    return true;
  }

  /** Drops requests that no client is waiting for any longer, so that they are not sent again. */
  abandon(tags: readonly Tag[]): void {
    for (const { id, tag } of this.all()) if (tags.includes(tag)) this.remove(id);
  }

  /** Sets whether a request must be checked whenever the core handles an event. */
  setOpen(waiting: PendingRequest, open: boolean): void {
    const { id } = waiting;
    if (open && this.#waiting.get(id) !== undefined) this.#open.set(id, waiting);
    else this.#open.delete(id);
  }

  /** Number of waiting requests. */
  get size(): number {
    return this.#waiting.size;
  }

  /** True if any request must be checked whenever the core handles an event. */
  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  /** The tags by which clients identify their requests, for all pending requests. */
  tags(): ReadonlySet<Tag> {
    return new Set(this.all().map(({ tag }) => tag));
  }

  /** The requests to check whenever the core handles an event, oldest first. */
  open(): readonly PendingRequest[] {
    return this.#open.values();
  }

  /** All waiting requests, oldest first. */
  all(): readonly PendingRequest[] {
    return this.#waiting.values();
  }

  /** Removes and returns the requests that have expired. */
  expired(now: Instant): readonly Given[] {
    if (now < this.#due) return [];
    const over = this.all().filter((waiting) => waiting.deadline <= now);
    const given = over.map((waiting) => this.#give(waiting));
    this.#due = earliest(...this.all().map((waiting) => waiting.deadline));
    return given;
  }

  /** No request expires before this time. */
  deadline(): Instant {
    return this.#due;
  }

  #give(waiting: PendingRequest): Given {
    this.remove(waiting.id);
    const why = "no leader answered in time";
    if (waiting.done !== null) return { waiting, problem: null };
    return waiting.sent > 0
      ? { waiting, problem: problem("config.unknown-outcome", why) }
      : { waiting, problem: problem("config.no-quorum", why) };
  }
}

/**
 * Converts a request into the message that is forwarded to the leader. `isRead` reports whether the
 * leader, which might run an older version of pentad, understands a given newer message format.
 */
export function askOf(want: ClientRequest, isRead: (form: LaterForm) => boolean): ForwardedRequest {
  switch (want.want) {
    case "propose": {
      const { transaction, patch } = want;
      return patch !== undefined && isRead("patch")
        ? { kind: "patch", ...transaction, patch }
        : { kind: "propose", transaction: transaction as never };
    }
    case "change":
      return { kind: "change", change: { kind: want.change.change, ...want.change } as never };
    case "transfer":
      return { kind: "transfer", to: want.to };
    case "barrier":
      return { kind: "barrier" };
  }
}

/** Converts a message that a follower has forwarded to the leader back into a client request. */
export function wantOf(ask: ForwardedRequest): ClientRequest {
  switch (ask.kind) {
    case "propose":
      return { want: "propose", transaction: ask.transaction as unknown as Transaction };
    case "patch": {
      const { request, base, patch, author, reason, time } = ask;
      const head = { request: request as RequestId, base, author, reason, time };
      return { want: "propose", transaction: { ...head, ...planOf(patch, patch.seen) }, patch };
    }
    case "change": {
      const { kind, ...fields } = ask.change;
      return { want: "change", change: { change: kind, ...fields } as unknown as SpecChange };
    }
    case "transfer":
      return { want: "transfer", to: ask.to === null ? null : nodeId(ask.to) };
    case "barrier":
      return { want: "barrier" };
  }
}

/**
 * The problem to report for an expired request. A write that was still waiting in this node's own
 * queue is definitely not in any log.
 */
export function whyExpired(
  { sent, to, want }: PendingRequest,
  why: Problem,
  self: NodeId,
): Problem {
  const queued = sent === 0 && to === self && want.want === "propose";
  return queued
    ? problem("api.busy", "the request waited too long for its turn; nothing was written")
    : why;
}

/**
 * True for a request that is safe to resend, either because it is applied only once or because it
 * changes nothing.
 */
export function isRepeatable({ want }: ClientRequest): boolean {
  return want === "propose" || want === "barrier";
}

/** Describes each operation in one line, for display: for example `create a` or `write b +120`. */
export function diffOf({ operations }: Pick<Transaction, "operations">): readonly string[] {
  return operations.map((operation) => {
    switch (operation.op) {
      case "write":
        return `write ${operation.path} +${operation.data.length}`;
      case "truncate":
        return `truncate ${operation.path} ${operation.size}`;
      case "rename":
        return `rename ${operation.path} ${operation.to}`;
      default:
        return `${operation.op} ${operation.path}`;
    }
  });
}

/** Converts a problem into the outcome of a request. */
export function refusedBy(refused: Problem): Outcome {
  return { ok: false, problem: refused };
}

/** Converts an outcome into the answer that the leader sends to the forwarding node. */
export function answerOf(outcome: Outcome): Answer {
  if (!outcome.ok) return refusalOf(outcome.problem);
  return { kind: "done", index: outcome.index, crc32: outcome.crc32 };
}

/** Converts a refusal into the answer that the leader sends to the forwarding node. */
export function refusalOf({ code, why }: Problem): Answer {
  return { kind: "refused", code, why: clipText(why, WHY_BYTES_MAX) };
}
