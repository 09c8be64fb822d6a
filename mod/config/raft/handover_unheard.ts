/**
 * Hands over leadership if no majority receives the leader's heartbeats although its TCP frames
 * arrive, for example because a packet filter drops its datagrams. The leader also manages HA and
 * must be heard, so leadership goes to the next voter by node id. If the new leader is not
 * heard either, it hands over in turn: leadership rotates, and never bounces back and forth
 * between two nodes. A voter that did not take over is skipped.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import { after, earliest, EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import { isMajority } from "./quorum.ts";
import { nextSuccessor, startTransfer } from "./leader_transfer.ts";
import type { View } from "../../streams.ts";
import { Narrow } from "./handover_reach.ts";
import type { Raft } from "./state.ts";

/**
 * The delay between attempts to hand over leadership doubles each time all other voters have been
 * tried without success, but at most this many times.
 */
const DOUBLINGS_MAX = 6;

/** Hands over leadership when this leader's heartbeats do not reach a majority. */
export class Unheard {
  readonly #raft: Raft;
  readonly #narrow: Narrow;
  /**
   * True if the heartbeat core sees no majority; false until it has reported for the first time.
   */
  #alone = false;
  /** Send time of this node's newest heartbeat that a majority received. */
  #provenAt: Instant = EPOCH;
  /**
   * When this node became leader or last tried to hand over leadership; null if this node is not
   * the leader.
   */
  #since: Instant | null = null;
  /**
   * The voter to which this node last tried to hand over leadership; this node's own id before the
   * first attempt.
   */
  #tried: number;
  /** Number of attempts to hand over leadership since a majority last heard from this node. */
  #tries = 0;

  constructor(raft: Raft) {
    this.#raft = raft;
    this.#narrow = new Narrow(raft);
    this.#tried = raft.self;
  }

  onView({ quorate, wider }: View): void {
    this.#alone = !quorate;
    this.#narrow.onWider(wider ?? null);
  }

  onProof(provenAt: Instant): void {
    this.#provenAt = provenAt;
    this.#tries = 0;
  }

  /**
   * Called after each event: hands over leadership if no majority has heard from this leader
   * for long enough, or if another voter reaches more members.
   */
  tend(): void {
    this.#narrow.tend();
    this.#tend();
  }

  deadline(): Instant {
    return earliest(this.#narrow.deadline(), this.#deadline());
  }

  #tend(): void {
    const raft = this.#raft;
    if (raft.role !== "leader") {
      this.#since = null;
      this.#tried = raft.self;
      return;
    }
    this.#since ??= raft.now;
    if (raft.now < this.#deadline()) return;
    const ms = Math.round(raft.now - latest(this.#since, this.#provenAt));
    this.#since = raft.now;
    const next = nextSuccessor(raft, this.#tried);
    if (next === null) return;
    this.#tried = next;
    this.#tries++;
    const node = raft.name(raft.self);
    const text = `${node}'s heartbeats are not reaching a majority`;
    raft.say(text, reason("config.unheard", { node, ms }));
    startTransfer(raft, next, () => {
      if (this.#since !== null) this.#since = raft.now;
    });
  }

  #deadline(): Instant {
    const raft = this.#raft;
    // If a leadership transfer is under way, perhaps to a node that an administrator chose, let it
    // finish first.
    if (!this.#alone || this.#since === null || raft.leadTransfer !== null) return NEVER;
    // In a pair without a witness neither node has a majority without the other, so a hand-over
    // would not help.
    if (!isMajority(raft.electorates, (id) => id !== raft.self, true)) return NEVER;
    const rounds = Math.floor(this.#tries / Math.max(1, raft.electors.length - 1));
    const waitMs = raft.timing.deadMs * 2 ** Math.min(rounds, DOUBLINGS_MAX);
    return after(latest(this.#since, this.#provenAt), waitMs);
  }
}
