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

/** What a leader knows about a member that is recovering from data loss (`recovery.ts`). */
export interface Recovery {
  readonly nonce: number;
  readonly known: boolean;
  /**
   * Number of a heartbeat round (Raft's ReadIndex) that began after the leader learned of the
   * member's data loss. Answers to that round prove that the leader has not been replaced.
   */
  readonly round: number;
  /**
   * True once enough members have answered heartbeat round `round`, which proves that this node was
   * still the leader after it learned that a member had lost data.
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
  /** When the last append message was sent to this member. */
  sentAt: Instant;
  /** True if the last commit did not need this voter (`batching.ts`). */
  spare: boolean;
  /** When the entries that are held back for a batch must be sent; `NEVER` if there are none. */
  batchAt: Instant;
  /** The commit index that was last sent to this member. */
  told: number;
  /** Index up to which this member is known to have stored the log durably. */
  match: number;
  ackedAt: Instant;
  /** The newest ReadIndex round that this member has answered. */
  round: number;
  /**
   * True if this member's log or file tree differs from the leader's, so that its answers do not
   * count.
   */
  diverged: boolean;
  /** The log index at which this member was found to differ from the leader. */
  divergedAt: number;
  /**
   * True if the leader itself found that this member's log or file tree differs from the leader's;
   * false if only the member reports a difference.
   */
  differs: boolean;
  /**
   * True if the member itself reports that its replica is wrong: a majority disagreed with it, or
   * it found damage.
   */
  confessed: boolean;
  /**
   * The highest log index at which this member's file tree was found to match the leader's.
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

/**
 * A linearizable read (Raft's ReadIndex) that is waiting for a majority to confirm the leader by
 * answering a round of heartbeats.
 */
export interface Barrier {
  readonly round: number;
  readonly index: number;
  readonly answer: (ok: boolean, index: number) => void;
}

/** What this node knows about the witness and its register. */
export interface WitnessState {
  /** True if this node holds the witness vote. */
  held: boolean;
  /** True if it has that vote only here, and not yet for its lease or its quorum. */
  isEarly: boolean;
  /** The last known content of the witness register. */
  register: WitnessRegister | null;
  /**
   * True if this leader is allowed to commit entries without the other node of the pair: the
   * witness elected it, and the witness register lists only this leader as up to date.
   */
  solo: boolean;
  /**
   * True if this leader knows that the witness register lists both nodes of the pair as up to date.
   */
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
  /** The current catch-up round ends when the learner holds the log up to this index. */
  readonly target: number;
  /** When the learner's current catch-up round began. */
  readonly since: Instant;
  /** The target log index of the last catch-up round that the learner completed. */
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
  /** When the intended new leader was last told to campaign; null until it holds the whole log. */
  toldAt: Instant | null;
  /**
   * Called once, when the leadership transfer has finished: with null if it succeeded, and
   * otherwise with the reason.
   */
  readonly answer: (refused: Problem | null) => void;
}
