/**
 * Hands over leadership if another voter reaches more members than the leader does. Example:
 * one cable of a ring is broken, and the leader is out of touch with a member that another voter
 * still reaches. That member gets no log entries and no HA commands, although it is part of a
 * majority and keeps running. So leadership goes to a voter that reaches every member that the
 * leader reaches, and at least one more. Each new leader reaches more members than the one before,
 * so the hand-overs eventually stop.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import { startTransfer } from "./leader_transfer.ts";
import type { Raft } from "./state.ts";

/**
 * Limit of the exponential backoff between failed attempts to hand over leadership: the delay
 * doubles at most this many times.
 */
const DOUBLINGS_MAX = 6;

/**
 * Hands over leadership when another voter reaches more members than this leader.
 */
export class Narrow {
  readonly #raft: Raft;
  #wider: NodeId | null = null;
  #since: Instant = NEVER;
  #leads = false;
  #tries = 0;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /**
   * Called when the heartbeat core has determined which other voter reaches more members than this
   * node; `node` is null if none does.
   */
  onWider(node: NodeId | null): void {
    if (node === this.#wider) return;
    this.#wider = node;
    this.#since = this.#raft.now;
    this.#tries = 0;
  }

  /**
   * Called after each event: hands over leadership if another voter reaches more members and
   * the wait before the next attempt is over.
   */
  tend(): void {
    const raft = this.#raft;
    const leads = raft.role === "leader";
    // A new leader does not hand over immediately: the voter that reaches more members may be the
    // previous leader, which is shutting down, or an administrator may have chosen this node.
    if (leads && !this.#leads) this.#since = raft.now;
    this.#leads = leads;
    const to = this.#wider;
    if (to === null || raft.now < this.deadline()) return;
    this.#since = raft.now;
    this.#tries++;
    const names = { node: raft.name(raft.self), to: raft.name(to) };
    raft.say(`${names.to} reaches more members`, reason("config.narrow", names));
    startTransfer(raft, to, () => {});
  }

  deadline(): Instant {
    const raft = this.#raft;
    if (this.#wider === null || raft.role !== "leader" || raft.leadTransfer !== null) return NEVER;
    return after(this.#since, this.#waitMs());
  }

  /**
   * How long to wait before the next attempt to hand over leadership to a voter that reaches more
   * members. It is at least `deadMs`: nodes notice a dead member at different times, so another
   * voter may appear to reach more members for up to that long.
   */
  #waitMs(): Millis {
    return this.#raft.timing.deadMs * 2 ** Math.min(this.#tries, DOUBLINGS_MAX);
  }
}
