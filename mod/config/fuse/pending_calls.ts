/**
 * Kernel requests in progress, each with a deadline by which it is guaranteed a reply. An
 * unresponsive mount hangs every program that so much as touches it.
 *
 * @module
 */
import { after, earliest, earliestOf, type Instant, NEVER } from "../../base/time.ts";
import type { MountOutput, MountParts, StepClock } from "./context.ts";
import {
  CALLS_MAX,
  LOCK_WAITERS_MAX,
  OTHERS_CALLS_MAX,
  OTHERS_LOCK_WAITERS_MAX,
  SIGNAL_RATIO,
} from "./limits.ts";
import { BUSY, UNKNOWN_OUTCOME } from "./protocol/refusal.ts";
import type { Caller, Errno, FuseReply, FuseRequest } from "./protocol/requests.ts";

/** A waiting request. */
export class Call {
  readonly request: FuseRequest;
  /** The deadline for answering the request; `NEVER` if it waits for a lock. */
  deadline: Instant;
  /** Inodes that the kernel keeps locked until the reply. */
  readonly holds: readonly number[];
  /** Withdraws the work in progress. Returns true if it is guaranteed to have had no effect. */
  withdraw: () => boolean = () => true;
  /**
   * The reply to send if the request times out or is interrupted by a signal. If null, the request
   * fails with an error instead.
   */
  late: FuseReply | null = null;
  /** True if a signal arrived, so that the reply at the deadline is EINTR. */
  interrupted = false;
  ended = false;

  constructor(request: FuseRequest, deadline: Instant, holds: readonly number[]) {
    this.request = request;
    this.deadline = deadline;
    this.holds = holds;
  }
}

/** The table of waiting requests. */
export class Calls {
  readonly #parts: MountParts;
  readonly #clock: StepClock;
  readonly #open = new Map<number, Call>();
  readonly #held = new Map<number, number>();
  /** The postponed request that {@link resume} is currently reprocessing; null if there is none. */
  #resumed: Call | null = null;
  #out: MountOutput[] = [];

  constructor(parts: MountParts, clock: StepClock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  /** Answers a request. */
  reply(request: FuseRequest, reply: FuseReply): void {
    this.#out.push({ output: "reply", request, reply });
  }

  /** Answers a request with an error. */
  refuse(request: FuseRequest, errno: Errno): void {
    this.reply(request, { reply: "error", errno });
  }

  /**
   * Registers a request that will be answered later. If too many are waiting, answers it with an
   * error and returns null.
   */
  open(request: FuseRequest, holds: readonly number[] = []): Call | null {
    // Non-root users have a lower limit on waiting requests. Checking it means scanning all waiting
    // requests, so skip the check for root, which makes most calls.
    const { uid } = request.caller;
    const full = this.#open.size >= CALLS_MAX ||
      (uid !== 0 && ofOthers(this.#open.values()) >= OTHERS_CALLS_MAX);
    if (full || this.#open.has(request.unique)) {
      this.refuse(request, BUSY);
      return null;
    }
    const deadline = this.#resumed?.deadline ?? after(this.#clock.now, this.#parts.callMs());
    const call = new Call(request, deadline, holds);
    call.interrupted = this.#resumed?.interrupted ?? false;
    this.#open.set(request.unique, call);
    for (const node of holds) this.#held.set(node, (this.#held.get(node) ?? 0) + 1);
    return call;
  }

  /** Answers a waiting request, unless it has been answered already. */
  end(call: Call, reply: FuseReply): void {
    if (call.ended) return;
    this.#close(call);
    this.reply(call.request, reply);
  }

  /**
   * Removes a request from the table of waiting requests and calls `again` to reprocess it. The
   * request keeps its original deadline.
   */
  resume(call: Call, again: () => void): void {
    if (call.ended) return;
    this.#close(call);
    this.#resumed = call;
    again();
    this.#resumed = null;
  }

  /** Answers a waiting request with an error. */
  fail(call: Call, errno: Errno): void {
    this.end(call, { reply: "error", errno });
  }

  /**
   * Called when a signal has arrived for a waiting program. Any signal counts, even SIGCHLD. But
   * programs do not expect EINTR from mkdir(2), rename(2) or close(2): a program that takes a lock
   * with mkdir(2) and retries after EINTR would be locked out by the directory that it has just
   * created. So an interrupted request gets a short grace period in which to complete. A wait for
   * another program's lock is aborted immediately.
   */
  interrupt(unique: number): void {
    const call = this.#open.get(unique);
    if (call === undefined) return;
    call.interrupted = true;
    if (call.late !== null || call.request.call === "setlk") return this.#giveUp(call);
    const soon = after(this.#clock.now, this.#parts.callMs() * SIGNAL_RATIO);
    call.deadline = earliest(call.deadline, soon);
  }

  /**
   * Aborts a request that has timed out. A transaction that was sent for it may still be committed.
   */
  #giveUp(call: Call): void {
    if (call.late !== null) return this.end(call, call.late);
    if (!call.interrupted) return this.fail(call, call.withdraw() ? BUSY : UNKNOWN_OUTCOME);
    // Let an interrupted FLUSH continue, so that a killed program's writes are still committed.
    if (call.request.call !== "flush") call.withdraw();
    this.fail(call, "EINTR");
  }

  /** Answers requests that have timed out. */
  expire(): void {
    for (const call of this.#open.values()) {
      if (call.deadline <= this.#clock.now) this.#giveUp(call);
    }
  }

  /** True if the limits allow this user one more request that waits indefinitely for a lock. */
  canWait({ uid }: Caller): boolean {
    const endless = [...this.#open.values()].filter(({ deadline }) => deadline === NEVER);
    if (endless.length >= LOCK_WAITERS_MAX) return false;
    return uid === 0 || ofOthers(endless) < OTHERS_LOCK_WAITERS_MAX;
  }

  /** Returns when the next request must be answered. */
  deadline(): Instant {
    return earliestOf(this.#open, (call) => call.deadline);
  }

  /** True if the kernel keeps this inode locked until we have answered. */
  holds(node: number): boolean {
    return this.#held.has(node);
  }

  /** Drops all requests, because the mount is gone. */
  clear(): void {
    for (const call of this.#open.values()) {
      call.ended = true;
      call.withdraw();
    }
    this.#open.clear();
    this.#held.clear();
  }

  /** Returns and clears the replies that are waiting to be sent to the kernel. */
  take(): MountOutput[] {
    const out = this.#out;
    this.#out = [];
    return out;
  }

  #close(call: Call): void {
    call.ended = true;
    this.#open.delete(call.request.unique);
    for (const node of call.holds) {
      const left = (this.#held.get(node) ?? 0) - 1;
      if (left > 0) this.#held.set(node, left);
      else this.#held.delete(node);
    }
  }
}

/**
 * Number of requests from non-root users. It is limited, so that root can always send
 * requests.
 */
function ofOthers(calls: Iterable<Call>): number {
  let count = 0;
  for (const { request } of calls) if (request.caller.uid !== 0) count++;
  return count;
}
