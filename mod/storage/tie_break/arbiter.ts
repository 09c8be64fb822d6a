/**
 * The tie-break between two voters when one of them is silent on the network and on the disk: which
 * one should win, and how to claim a single disk (`race.ts` claims all of them).
 *
 * The disk decides which node may continue. PREEMPT AND ABORT removes the other's registration, and
 * the target serves one of two such commands first, after which the sender of the second is no
 * longer registered. This file decides beforehand which node *should* continue: the other one
 * waits, which gives that node a head start.
 *
 * A target without ABORT also serves the commands one by one, but may still carry out what it
 * accepted from the loser before, such as a write to the register. Such a disk is won only after
 * the loser's key has been gone for `fenceWaitMs` and no other node has registered in that time
 * (see DESIGN.md).
 *
 * @module
 */
import { counted } from "../../base/text/counted.ts";
import { memberOf, voters, witnessVotes } from "../../base/cluster/cluster.ts";
import { SOLE_COPY_WEIGHT } from "../../base/cluster/vitals.ts";
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { after, type Instant, type Millis } from "../../base/time.ts";
import type { ReservationState } from "../../host/ports.ts";
import type { StorageContext } from "../context.ts";
import { eject, type PendingAborts } from "../disk/preempt.ts";
import {
  failureText,
  isConflict,
  isState,
  type Procedure,
  readReservations,
} from "../procedure.ts";
import {
  classifyKeys,
  isForgotten,
  isHolder,
  isProtected,
  WRITE_EXCLUSIVE_REGISTRANTS,
} from "../reservation_keys.ts";

/**
 * Maximum number of rounds in an attempt to claim a witness disk. Each round preempts the other
 * nodes and then reads the registrations again.
 */
export const CLAIM_ROUNDS = 3;

/** The inputs of a tie-break, as both nodes knew them before they lost contact. */
export interface Scales {
  readonly self: NodeId;
  readonly peer: NodeId;
  /**
   * The latest count of our disk locks (the weight of our running resources in the tie-break) that
   * the peer is known to have received.
   */
  readonly ours: number;
  readonly theirs: number;
  /** True if this node already holds the witness vote. */
  readonly held: boolean;
}

/** The node that may claim the witness vote first, and why. */
export interface Verdict {
  readonly first: NodeId;
  readonly why: "holds" | "copy" | "locks" | "tie";
}

/**
 * Picks the node that claims the witness vote first: its current holder, else the one with the
 * only current copy of some data, else the one with more
 * disk locks (the weight of its running resources), else the one with the lower node id.
 */
export function judge({ self, peer, ours, theirs, held }: Scales): Verdict {
  if (held) return { first: self, why: "holds" };
  if (hasSoleCopy(ours) !== hasSoleCopy(theirs)) {
    return { first: hasSoleCopy(ours) ? self : peer, why: "copy" };
  }
  if (ours !== theirs) return { first: ours > theirs ? self : peer, why: "locks" };
  return { first: self < peer ? self : peer, why: "tie" };
}

function hasSoleCopy(weight: number): boolean {
  return weight >= SOLE_COPY_WEIGHT;
}

/**
 * Combines a node's weight in its last pulse with that in its last heartbeat. Pulses on a remote
 * witness are rare, and which copies are current changes only while the two nodes hear each other.
 */
export function mergeWeights(pulsed: number | null | undefined, heard: number | null): number {
  if (heard === null) return pulsed ?? 0;
  // A heartbeat has no room for the locks beside that weight, and both nodes must judge alike.
  const told = Math.min(heard, SOLE_COPY_WEIGHT);
  return hasSoleCopy(told) === hasSoleCopy(pulsed ?? told) ? pulsed ?? told : told;
}

/** Returns a sentence that says which node would win the tie-break, and why. */
export function verdictText(
  scales: Scales,
  names: { readonly self: string; readonly peer: string },
): string {
  const { first, why } = judge(scales);
  const name = first === scales.self ? names.self : names.peer;
  const other = first === scales.self ? names.peer : names.self;
  const [more, fewer] = first === scales.self
    ? [scales.ours, scales.theirs]
    : [scales.theirs, scales.ours];
  if (why === "holds") return `${name} goes first: it holds the witness vote`;
  if (why === "copy") {
    return `${name} goes first: it has the only current copy of a database or disk`;
  }
  if (why === "locks") {
    return `${name} goes first: it holds ${count(more)}, and ${other} holds ${count(fewer)}`;
  }
  return `${name} goes first: both hold ${count(more)}, and it has the lower node id`;
}

/**
 * Returns the warning that is appended to the predicted tie-break result if a SCSI target does not
 * support PREEMPT AND ABORT.
 */
export function slowText(path: string, ms: Millis): string {
  return `, but running services will be stopped first: ${path} has no PREEMPT AND ABORT, ` +
    `and the vote counts only ${ms} ms after a claim`;
}

/** The other voter, if this node is a voter and the witness has a vote; else null. */
export function opponent(context: StorageContext): NodeId | null {
  return witnessVotes(context.spec) ? partner(context) : null;
}

/** The other voter, if the cluster has exactly two and this node is one of them; else null. */
export function partner({ spec, self }: StorageContext): NodeId | null {
  if (voters(spec).length !== 2 || memberOf(spec, self)?.role !== "voter") return null;
  return voters(spec).find(({ id }) => id !== self)?.id ?? null;
}

/**
 * Returns the earliest time at which this node may claim the witness vote if the peer has been
 * silent since `since`.
 */
export function claimAt(scales: Scales, since: Instant, headStartMs: Millis): Instant {
  // A node that runs nothing has no lease to save, so it leaves the only copy all the time it has.
  if (scales.ours === 0 && judge(scales).why === "copy") return after(since, 2 * headStartMs);
  return judge(scales).first === scales.self ? since : after(since, headStartMs);
}

/** The result of claiming one disk. */
export type ClaimEnd =
  | {
    readonly end: "held";
    readonly state: ReservationState;
    /** True if claiming the disk required removing another registration from it. */
    readonly ejected: boolean;
  }
  /** Our own key was missing in two consecutive reads: the other side won. */
  | { readonly end: "ejected"; readonly state: ReservationState }
  | { readonly end: "failed"; readonly why: string };

/** The disk to claim, and whether to keep claiming it. */
export interface ClaimOptions {
  /** This node's key on the disk. */
  readonly key: string;
  /** True if the target supports PREEMPT AND ABORT. */
  readonly aborts: boolean;
  readonly pending: PendingAborts;
  /** The path of the disk, for messages. */
  readonly path: string;
  /**
   * Returns false once this node no longer needs to claim the disk; called after each wait, and
   * before another node's key is preempted.
   */
  readonly wanted: () => boolean;
}

/**
 * Claims a disk on which this node is registered as `key`: preempts all other nodes of this
 * cluster, then makes sure that only this node is registered and that the disk is reserved.
 */
export function* claim(context: StorageContext, ask: ClaimOptions): Procedure<ClaimEnd> {
  const { key } = ask;
  let ejected = false;
  let { aborts } = ask;
  /**
   * The target's generation counter when this node began to wait for the preempted nodes' pending
   * writes; null before any such wait. If the counter is the same after the wait, no node has
   * registered in the meantime.
   */
  let waited: number | null = null;
  for (let round = 0; round <= CLAIM_ROUNDS; round++) {
    const looked = yield* lookTwice(context, key);
    if (looked.end !== "there") return looked;
    const { former, others, strangers } = classifyKeys(looked.state.keys, {
      cluster: context.spec.id,
      self: context.self,
      key,
    });
    if (strangers.length > 0) {
      return failed(`the key 0x${strangers[0]} does not belong to a member`);
    }
    const victims = [...former, ...[...others.values()].flat()];
    // Abandon the claim if the other node is heard from again: it must not be removed from any more
    // disks.
    if ((waited !== null || victims.length > 0) && !ask.wanted()) {
      return failed("the other node has been heard from again");
    }
    if (victims.length === 0) {
      if (isHolder(looked.state, key)) {
        const { state } = looked;
        const isFinal = aborts && !ask.pending.any;
        if (isFinal || waited === state.generation) return { end: "held", state, ejected };
        // Wait before treating the disk as won: a node that was preempted, even by an earlier
        // incarnation of this one, may still have writes pending in the target.
        const ms = context.timing.fenceWaitMs;
        context.say(`claim: waiting ${ms} ms`, reason("storage.no-abort", { disk: ask.path }));
        waited = state.generation;
        yield { call: "pause", ms };
        continue;
      }
      const result = yield { call: "reserve", key, type: WRITE_EXCLUSIVE_REGISTRANTS };
      if (result.result !== "done" && !isConflict(result)) return failed(failureText(result));
      continue;
    }
    for (const victim of victims) {
      const end = yield* eject({ key, victim });
      ask.pending.onEnd(victim, end);
      if (end.end === "failed") return failed(end.why);
      if (end.end === "conflict") break;
      ejected = true;
      aborts &&= end.aborted;
    }
  }
  return failed("other nodes registered during each attempt");
}

type Look =
  | { readonly end: "there"; readonly state: ReservationState }
  | Exclude<ClaimEnd, { end: "held" }>;

/** Checks whether our key is registered. A missing key counts as gone only after a second read. */
function* lookTwice(context: StorageContext, key: string): Procedure<Look> {
  const state = yield* readReservations();
  if (!isState(state)) return failed(failureText(state));
  if (state.keys.includes(key)) return { end: "there", state };
  yield { call: "pause", ms: context.timing.beatMs };
  const again = yield* readReservations();
  if (!isState(again)) return failed(failureText(again));
  if (again.keys.includes(key)) return { end: "there", state: again };
  return isForgotten(state) || isForgotten(again)
    ? failed("the disk has lost all registrations")
    : { end: "ejected", state: again };
}

/**
 * The result of preempting a node. `proven` is true if none of its writes can reach the disk any
 * more.
 */
export type EjectEnd =
  | { readonly end: "gone"; readonly proven: boolean }
  | { readonly end: "failed"; readonly why: string };

/**
 * Preempts every key of `node`. On a target without PREEMPT AND ABORT, or while such a command is
 * pending, the result does not prove that the node's writes have stopped.
 */
export function* ejectNode(
  context: StorageContext,
  { key, node, aborts, pending }: Pick<ClaimOptions, "key" | "aborts" | "pending"> & {
    readonly node: NodeId;
  },
): Procedure<EjectEnd> {
  let proven = aborts;
  for (let round = 0; round <= CLAIM_ROUNDS; round++) {
    const state = yield* readReservations();
    if (!isState(state)) return failed(failureText(state));
    if (!isProtected(state, key)) return failed("this node is no longer registered");
    const us = { cluster: context.spec.id, self: context.self, key };
    const victims = classifyKeys(state.keys, us).others.get(node) ?? [];
    if (victims.length === 0) return { end: "gone", proven: proven && !pending.any };
    for (const victim of victims) {
      const end = yield* eject({ key, victim });
      pending.onEnd(victim, end);
      if (end.end === "failed") return failed(end.why);
      if (end.end === "ejected") proven &&= end.aborted;
    }
  }
  return failed("the other node registered again after each attempt");
}

function failed(why: string): { readonly end: "failed"; readonly why: string } {
  return { end: "failed", why };
}

function count(locks: number): string {
  return counted(locks % SOLE_COPY_WEIGHT, "disk lock");
}
