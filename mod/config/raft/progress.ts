/**
 * What a leader knows in addition to its log: the progress of each member, waiting read barriers,
 * and the state of the witness.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { Problem } from "../../base/problem/problem.ts";
import type { Instant } from "../../base/time.ts";
import type { WitnessRegister } from "../../streams.ts";
import type { Transfer } from "../snapshot/sender.ts";

/** What a leader knows about a recovering member (`recovery.ts`). */
export interface Recovery {
  readonly nonce: number;
  readonly known: boolean;
  /**
   * Number of a heartbeat round (Raft's ReadIndex) that began after the leader learned that the
   * member is recovering.
   */
  readonly round: number;
  /**
   * True once enough members have answered round `round`, which proves that the leader was
   * still the leader after it heard of the recovery.
   */
  confirmed: boolean;
}

/** What a leader knows about another member. */
export interface Progress {
  next: number;
  /**
   * The log index after which the leader last started or restarted sending to this member. It
   * expects no answer for entries up to this index.
   */
  floor: number;
  /**
   * For each append message that contained entries and has not been answered yet: the index of its
   * last entry.
   */
  appends: number[];
  /** The commit index that was last sent to this member. */
  told: number;
  /** Index up to which this member is known to have stored the log durably. */
  match: number;
  ackedAt: Instant;
  /** The newest ReadIndex round that this member has answered. */
  round: number;
  /**
   * True if this member's log or tree differs from the leader's, so that its answers do not count.
   */
  diverged: boolean;
  /** The log index at which this member was found to differ from the leader. */
  divergedAt: number;
  /**
   * True if the leader itself found that this member's log or tree differs; false if only the
   * member reports it.
   */
  differs: boolean;
  /**
   * True if the member itself reports that its replica is wrong: a majority disagreed with it, or
   * it found damage.
   */
  confessed: boolean;
  /**
   * The highest index at which this member's tree was compared with the leader's and was the same.
   */
  agreed: number;
  /** True if this member's log ends before the leader's begins, so that it needs a snapshot. */
  behind: boolean;
  /** The snapshot that is being sent to this member; null if there is none. */
  transfer: Transfer | null;
  /** Set while this member is recovering from a loss of data. */
  recovery: Recovery | null;
  /**
   * Set if this member may have lost data: it rejected an append although it had acknowledged the
   * log up to the index `match`. The rejection may be a delayed old message, so the loss is
   * `certain` only if the member also rejects an append in the heartbeat round `round` or later.
   */
  loss: { readonly round: number; readonly match: number; readonly certain: boolean } | null;
  /** How well this member keeps up with the log, if it is a learner. */
  catchUp: CatchUp | null;
  /** Index up to which this member holds and has applied all entries. */
  applied: number;
}

/**
 * A difference between this replica and another one, while it is unknown which of them is wrong.
 */
export interface Doubt {
  /** The node whose replica differs from this node's. */
  readonly node: NodeId;
  /** The log index at which the two replicas differ. */
  readonly index: number;
  /** When the difference was last reported. */
  readonly at: Instant;
}

/** A read barrier that is waiting for a majority to answer its heartbeat round. */
export interface Barrier {
  readonly round: number;
  readonly index: number;
  readonly answer: (ok: boolean, index: number) => void;
}

/** What this node knows about the witness and its register. */
export interface WitnessState {
  /** True if this node holds the witness vote. */
  held: boolean;
  /** The last known content of the witness register. */
  register: WitnessRegister | null;
  /**
   * True if the witness elected this leader, which may commit alone, because the witness register
   * names only this leader.
   */
  solo: boolean;
  /** True if this leader knows that the witness register names both nodes of the pair. */
  shared: boolean;
  /**
   * The tag and new content of the compare-and-swap in progress on the witness register; null if
   * there is none.
   */
  swap: { readonly tag: string; readonly register: WitnessRegister } | null;
  /** No new compare-and-swap on the witness register begins before this time. */
  retryAt: Instant;
}

/** How far a learner has caught up. */
export interface CatchUp {
  readonly round: number;
  /** The current round ends when the learner holds the log up to this index. */
  readonly target: number;
  /** When the current round began. */
  readonly since: Instant;
  /** The log index that the learner had to reach, and did reach, in its last round. */
  readonly reached: number;
  /** True if the learner finished its last catch-up round quickly enough to be given a vote. */
  readonly ready: boolean;
  /** True if the learner has been too slow in too many consecutive catch-up rounds. */
  readonly slow: boolean;
}

/** A leadership transfer that is under way. */
export interface LeadTransfer {
  readonly to: NodeId;
  readonly until: Instant;
  /** When the target was last told to campaign; null until it holds the whole log. */
  toldAt: Instant | null;
  /**
   * Called once, when the transfer has finished: with null if it succeeded, and otherwise with the
   * reason.
   */
  readonly answer: (refused: Problem | null) => void;
}
