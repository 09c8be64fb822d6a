/**
 * The mount's transactions that are in progress.
 *
 * A transaction completes when its entry is applied here. Only then do programs on this node see
 * what they wrote, and only then does the local tree contain the cause of a conflict, which the
 * next attempt must take into account. The leader's reply alone completes a transaction only if the
 * transaction never reached a log.
 *
 * @module
 */
import type { RequestId } from "../../base/id.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import type { ProblemCode } from "../../base/problem/problem.ts";
import { after, earliestOf, type Instant, NEVER } from "../../base/time.ts";
import type { Expectation, Operation, Outcome, Tag, Transaction } from "../../streams.ts";
import type { FilePatch } from "../state/patch.ts";
import type { MountParts, StepClock } from "./context.ts";
import { RETRIES_MAX } from "./limits.ts";
import { errnoOf, isConflict } from "./protocol/refusal.ts";
import type { Caller, Errno } from "./protocol/requests.ts";
import { Turns } from "./commit_order.ts";

/**
 * The result of planning a change against the current tree: a transaction to send, an error, or
 * `nothing` if there is nothing to change.
 */
export type Plan =
  | {
    readonly expect: readonly Expectation[];
    readonly operations: readonly Operation[];
    readonly reason: string;
    /**
     * The transaction's change to the file as a delta, which the leader can apply to a newer
     * version of the file.
     */
    readonly patch?: Omit<FilePatch, "incarnation">;
  }
  | { readonly errno: Errno }
  | "nothing";

/**
 * The result of a transaction. `unknown`: it may have been committed, or may still be committed.
 */
export type FlightResult =
  | { readonly result: "done"; readonly index: number }
  | { readonly result: "refused"; readonly errno: Errno }
  | { readonly result: "unknown" };

/** A transaction to run for a program, and what to do with its result. */
export interface FlightRequest {
  readonly caller: Caller;
  /** Returns the transaction to send; called again for each attempt. */
  readonly plan: () => Plan;
  /** Called with the result, and a second time if an `unknown` result becomes known later. */
  readonly done: (result: FlightResult) => void;
  /**
   * True if the kernel learns of the changed names from the reply to its own request, so that they
   * need not be invalidated in its cache.
   */
  readonly silent: () => boolean;
  /**
   * True if the transaction should be retried against the updated tree after a conflict with
   * another transaction.
   */
  readonly retry: boolean;
  /**
   * FUSE node ID of the file whose uncommitted changes this transaction commits. The kernel's cache
   * need not be invalidated for this file: the kernel drops the cached size and times of an inode
   * at each write, and the mount does not let it cache new ones until the commit.
   */
  readonly written?: number;
}

/** One transaction in progress. */
export interface Flight {
  readonly ask: FlightRequest;
  transaction: Transaction | null;
  patch: FilePatch | null;
  /**
   * ID of the session under which this node held its file locks when the transaction was first
   * sent; null if it held none.
   */
  incarnation: string | null;
  tag: Tag;
  tries: number;
  /**
   * True if this transaction was sent before with an unknown outcome, in which case it may be
   * committed even if it is refused now.
   */
  isDoubtful: boolean;
  /**
   * Set if the leader reported a conflict before this node applied the transaction's log entry: the
   * reported outcome, and the time until which this node waits for that entry.
   */
  conflict: { readonly outcome: Outcome; readonly until: Instant } | null;
  /** The result of a transaction that is committed but not applied here yet. */
  committed: Extract<Outcome, { ok: true }> | null;
}

/** Sends the mount's transactions, and retries them after a conflict. */
export class Flights {
  readonly #parts: MountParts;
  readonly #clock: StepClock;
  readonly #byTag = new Map<Tag, Flight>();
  readonly #byRequest = new Map<RequestId, Flight>();
  readonly #turns = new Turns<Flight>();
  /**
   * Transactions that are ready to be sent, because no earlier one for the same file is pending.
   */
  readonly #ready: Flight[] = [];
  #passing = false;
  #tags = 0;

  constructor(parts: MountParts, clock: StepClock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  /**
   * Starts a transaction. `done` may be called before this returns, if there is nothing to send.
   */
  start(ask: FlightRequest): Flight {
    const said = { isDoubtful: false, conflict: null, committed: null };
    const flight: Flight = {
      ...{ ask, transaction: null, patch: null, incarnation: null, tag: "", tries: 0 },
      ...said,
    };
    const { written } = ask;
    if (written === undefined || this.#turns.take(written, flight)) this.#launch(flight);
    return flight;
  }

  /** Sends the same transaction again; it is applied only once, however often it is sent. */
  again(flight: Flight): void {
    if (flight.transaction !== null) this.#send(flight, flight.transaction);
  }

  /**
   * Withdraws a transaction. Returns true if it is guaranteed not to be in any log; in that case
   * `done` is not called.
   */
  withdraw(flight: Flight): boolean {
    // Do not withdraw a transaction that is still queued behind another commit of the same file:
    // shells ignore errors from close(2), so their redirected output would be lost silently.
    if (flight.tries === 0 || !this.#parts.withdraw(flight.tag)) return false;
    this.forget(flight);
    return true;
  }

  /** Drops a transaction whose result no longer matters. */
  forget(flight: Flight): void {
    this.#drop(flight);
    this.#pass(flight);
  }

  #drop(flight: Flight): void {
    this.#byTag.delete(flight.tag);
    if (flight.transaction !== null) this.#byRequest.delete(flight.transaction.request);
  }

  /**
   * Starts the next transaction that is queued for the same file. Thousands of waiting transactions
   * may have nothing to do, so this uses a loop rather than recursion.
   */
  #pass(flight: Flight): void {
    const { written } = flight.ask;
    const next = written === undefined ? null : this.#turns.leave(written, flight);
    if (next !== null) this.#ready.push(next);
    if (this.#passing) return;
    this.#passing = true;
    for (let each = this.#ready.shift(); each !== undefined; each = this.#ready.shift()) {
      this.#launch(each);
    }
    this.#passing = false;
  }

  #tell(flight: Flight, result: FlightResult): void {
    flight.ask.done(result);
    this.#pass(flight);
  }

  /** True if this transaction comes from the mount. */
  isOurs(request: RequestId): boolean {
    return this.#byRequest.has(request);
  }

  /**
   * True if the kernel learns of this transaction's name changes from the reply to its own request,
   * so that they need not be invalidated in its cache.
   */
  isSilent(request: RequestId): boolean {
    return this.#byRequest.get(request)?.ask.silent() ?? false;
  }

  /**
   * Returns the FUSE node ID of the file whose changes this transaction commits; null if there is
   * none.
   */
  writtenNode(request: RequestId): number | null {
    return this.#byRequest.get(request)?.ask.written ?? null;
  }

  /** Called with the result of a proposal, as reported by the leader or determined on this node. */
  onOutcome(tag: Tag, outcome: Outcome): void {
    const flight = this.#byTag.get(tag);
    if (flight === undefined) return;
    if (outcome.ok) {
      // If this node has already applied the transaction's log entry, complete the transaction now:
      // an earlier attempt succeeded, and the retry has merely returned that attempt's outcome.
      if (outcome.index <= this.#parts.applied()) this.#end(flight, outcome);
      else flight.committed = outcome;
      return;
    }
    if (!isConflict(outcome.problem.code)) return this.#end(flight, outcome);
    const until = after(this.#clock.now, this.#parts.callMs());
    flight.conflict = { outcome, until };
  }

  /**
   * Completes transactions whose entries were not applied here one by one, because this replica
   * received a snapshot instead.
   */
  expire(): void {
    const applied = this.#parts.applied();
    for (const flight of this.#byTag.values()) {
      const { conflict, committed } = flight;
      if (committed !== null && committed.index <= applied) this.#end(flight, committed);
      else if (conflict !== null && conflict.until <= this.#clock.now) {
        this.#end(flight, conflict.outcome);
      }
    }
  }

  /** When the next transaction times out. */
  deadline(): Instant {
    return earliestOf(this.#byTag, ({ conflict }) => conflict?.until ?? NEVER);
  }

  /** Called when this node has applied the entry with this request ID. */
  onApplied(request: RequestId, outcome: Outcome): void {
    const flight = this.#byRequest.get(request);
    if (flight === undefined) return;
    const conflict = !outcome.ok && flight.ask.retry && isConflict(outcome.problem.code);
    if (!conflict || flight.tries > RETRIES_MAX) return this.#end(flight, outcome);
    this.#drop(flight);
    this.#launch(flight);
  }

  #end(flight: Flight, outcome: Outcome): void {
    if (!outcome.ok && isOpen(outcome.problem.code, flight)) {
      flight.isDoubtful = true;
      // The outcome is unknown, so remove the transaction only from `#byTag`. If it is applied here
      // later, it can still be found by its request ID and completed.
      this.#byTag.delete(flight.tag);
      return this.#tell(flight, { result: "unknown" });
    }
    this.#drop(flight);
    this.#tell(
      flight,
      outcome.ok
        ? { result: "done", index: outcome.index }
        : { result: "refused", errno: errnoOf(outcome.problem.code) },
    );
  }

  #launch(flight: Flight): void {
    const { plan, caller } = flight.ask;
    const { heldIncarnation } = this.#parts.locks;
    if (flight.tries === 0) flight.incarnation = heldIncarnation;
    // If the session ID for this node's file locks has changed since the write was first sent, the
    // cluster has declared the node dead and released its locks. The lock that protected the write
    // may now belong to another node.
    const isLost = flight.incarnation !== null &&
      flight.incarnation !== this.#parts.locks.incarnation;
    const planned = isLost ? { errno: "EIO" } as const : plan();
    flight.tries++;
    flight.isDoubtful = false;
    if (planned === "nothing") {
      return this.#tell(flight, { result: "done", index: this.#parts.applied() });
    }
    if ("errno" in planned) {
      return this.#tell(flight, { result: "refused", errno: planned.errno });
    }
    const { spec } = this.#parts.cluster();
    const user = caller.uid === 0 ? "root" : `uid${caller.uid}`;
    const { patch, ...change } = planned;
    const { incarnation } = flight;
    flight.patch = patch === undefined ? null : { ...patch, incarnation };
    this.#send(flight, {
      ...change,
      request: this.#parts.nextId(),
      base: this.#parts.applied(),
      author: `${user}@${nameOf(spec, this.#parts.self)}`,
      time: this.#parts.wallSeconds(this.#clock.now),
    });
  }

  #send(flight: Flight, transaction: Transaction): void {
    flight.transaction = transaction;
    flight.conflict = null;
    flight.committed = null;
    // The tag is unique, so that the result of an earlier mount's transaction is not mistaken for
    // the result of this one.
    flight.tag = `fuse:${transaction.request}:${++this.#tags}`;
    this.#byTag.set(flight.tag, flight);
    this.#byRequest.set(transaction.request, flight);
    this.#parts.propose({ tag: flight.tag, transaction, patch: flight.patch });
  }
}

/**
 * True if a transaction might still be committed even though it failed with `code`. "No quorum",
 * "busy" and "expired request" apply only to the latest attempt, so an earlier attempt with an
 * unknown outcome may still succeed.
 */
function isOpen(code: ProblemCode, { isDoubtful }: Flight): boolean {
  if (code === "config.unknown-outcome") return true;
  return isDoubtful &&
    (code === "config.no-quorum" || code === "api.busy" || code === "config.expired-request");
}
