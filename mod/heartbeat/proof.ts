/**
 * Records which of this node's heartbeats the others are known to have heard, by send time. It
 * gives two answers: {@link Proof.provenAt}, the newest heartbeat that a majority has heard, and
 * {@link Proof.unmissedAt}, the newest that no majority can have missed. For the latter, exactly
 * half of the votes is enough, because every majority overlaps that half.
 *
 * An echo proves that its sender received our heartbeat, and we sent that at a known time by our
 * own clock, so no other clock is involved. An echo names our incarnation by the first bytes of its
 * boot ID: what a peer heard from an earlier incarnation proves nothing about this one.
 *
 * @module
 */
import { type ClusterSpec, voters, witnessVotes } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import { EPOCH, type Instant, latest } from "../base/time.ts";
import {
  blockingVotes,
  type DatedVotes,
  expectedVotes,
  majorityInstant,
  neededVotes,
  votesOf,
} from "./quorum.ts";

/**
 * Number of recent heartbeats for which this node remembers the send time. An acknowledgement of an
 * older one cannot renew the lease.
 */
export const SENT_MAX = 256;

/**
 * A heartbeat of ours that a peer heard, and the index of the newest cluster spec in that peer's
 * log at that time.
 */
interface Heard {
  readonly sentAt: Instant;
  readonly description: number;
}

/** Tracks what the voters and the witness have heard from this node. */
export class Proof {
  readonly #sent = new Map<number, Instant>();
  #lastSentAt: Instant = EPOCH;
  readonly #heardBy = new Map<NodeId, Instant>();
  readonly #heardUnder = new Map<NodeId, Heard>();
  #witnessAt: Instant = EPOCH;

  /** Records when this node sent its heartbeat number `seq`. */
  recordSent(seq: number, at: Instant): void {
    this.#sent.set(seq, at);
    this.#lastSentAt = at;
    if (this.#sent.size > SENT_MAX) {
      for (const oldest of this.#sent.keys()) {
        this.#sent.delete(oldest);
        break;
      }
    }
  }

  /**
   * Returns when this node sent its heartbeat number `seq`; null if it was never sent, or so long
   * ago that the time is no longer stored.
   */
  sentAt(seq: number): Instant | null {
    return this.#sent.get(seq) ?? null;
  }

  /** Records that the peer `by` has acknowledged a sign of life that this node sent at `sentAt`. */
  recordAck(by: NodeId, sentAt: Instant): void {
    this.#heardBy.set(by, latest(this.#heardBy.get(by) ?? EPOCH, sentAt));
  }

  /**
   * Records that a peer has heard our heartbeat, and which cluster spec was the newest in its log
   * at that time.
   */
  recordAckUnder(by: NodeId, heard: Heard): void {
    const before = this.#heardUnder.get(by);
    if (before === undefined || heard.sentAt >= before.sentAt) this.#heardUnder.set(by, heard);
  }

  /** When this node began its newest write that reached the witness; `EPOCH` if none has. */
  get witnessAt(): Instant {
    return this.#witnessAt;
  }

  /** Records that a write that this node issued at `issuedAt` has reached the witness. */
  witnessHeard(issuedAt: Instant): void {
    this.#witnessAt = latest(this.#witnessAt, issuedAt);
  }

  /**
   * Called when this node loses the witness vote. Its earlier writes to the witness no longer count
   * toward its lease.
   */
  forgetWitness(): void {
    this.#witnessAt = EPOCH;
  }

  /**
   * Send time of our newest heartbeat that a majority, this node included, is known to have heard.
   */
  provenAt(spec: ClusterSpec, self: NodeId, now: Instant): Instant {
    const dated: DatedVotes[] = voters(spec).map((member) => ({
      votes: member.votes,
      at: member.id === self ? now : this.#heardBy.get(member.id) ?? EPOCH,
    }));
    if (witnessVotes(spec)) dated.push({ votes: 1, at: this.#witnessAt });
    const proven = majorityInstant(dated, neededVotes(spec));
    // A node without a vote, such as a learner or a removed member, never counts as heard by a
    // majority.
    return votesOf(spec, self) > 0 ? proven : EPOCH;
  }

  /**
   * Send time of our newest heartbeat that is known to have reached voters with at least half of
   * the votes, so that every majority contains one of them. Applies only if the total number of
   * votes is even. A voter counts only if the newest cluster spec in its log is the same as ours,
   * at index `description`. This rules out a newer spec having been committed unnoticed: that takes
   * a majority of the current voters, which would include one of those counted (DESIGN.md, "Half of
   * the votes").
   */
  unmissedAt(spec: ClusterSpec, self: NodeId, description: number): Instant {
    if (expectedVotes(spec) % 2 === 1 || votesOf(spec, self) === 0) return EPOCH;
    const dated = voters(spec).map(({ id, votes }): DatedVotes => {
      const heard = this.#heardUnder.get(id);
      const agrees = heard?.description === description;
      return { votes, at: id === self ? this.#lastSentAt : agrees ? heard.sentAt : EPOCH };
    });
    return majorityInstant(dated, blockingVotes(spec));
  }
}
