/**
 * Tracks whether resources run on this node and whether its peers heard from it recently. This
 * decides whether the node may register again on a disk that has lost its key.
 *
 * The danger: another node may have been told that this one can no longer write, and may have
 * started the same resources. If this node registered again, both could write. So it registers only
 * if that is impossible: because nothing runs here, or because no other node can have taken our
 * resources over.
 *
 * @module
 */
import { type Reason, reason } from "../../base/reason.ts";
import { EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import { RESTART_MS, type Timing } from "../../base/timing.ts";

/**
 * Why our key is not on a disk. `new`: this node was never registered there. `forgotten`: the
 * target lost all registrations. `ejected`: another node removed our key, or may have.
 */
export type Absence = "new" | "forgotten" | "ejected";

/**
 * Number of heartbeat intervals that must remain before another node could declare this one dead.
 * Registering, and checking the result, takes less time than that.
 */
export const ALIVE_BEATS_MIN = 2;

/** The circumstances under which a key is missing from a disk. */
export interface Loss {
  readonly absence: Absence;
  /**
   * When another node removed this daemon's key; `EPOCH` if the key was that of an earlier
   * incarnation, or there was none.
   */
  readonly lostAt: Instant;
  /**
   * True while the other voter of a pair is silent, in which case the witness disks decide which of
   * the two continues.
   */
  readonly inTieBreak: boolean;
  /**
   * True if no other node can have won a tie-break against this one: this node is one of two
   * voters, and on a majority of the witness disks its reservation key has stayed registered
   * throughout, or at least since before any of its running resources started.
   */
  readonly kept: boolean;
}

/**
 * Decides whether this node is allowed to register again on a disk from which its reservation key
 * has disappeared.
 */
export class Standing {
  /**
   * True if this node was confirmed to have no resource processes, and the lease has not expired
   * since.
   */
  #cleared = false;
  #clearedAt: Instant = EPOCH;
  /** The latest time at which no resource had run since that confirmation. */
  #bareAt: Instant = EPOCH;
  #busy = 0;
  /** True from the loss of the lease until the resources are gone. */
  hasLapsed = false;
  /**
   * True if any resource has run here since this node was last confirmed to have no resource
   * processes.
   */
  #ran = false;
  /**
   * The latest time at which this node is known not to have been declared dead by any other node.
   */
  #soundAt: Instant = EPOCH;
  /**
   * True if no other node can have declared this one dead since the last moment at which nothing
   * ran here.
   */
  #unbroken = false;
  /**
   * The start of the current period in which no other node can have declared this one dead; `NEVER`
   * outside of such a period.
   */
  #soundSince: Instant = NEVER;
  /**
   * When this node last held the witness vote. Before then, this node and the witness formed a
   * majority by themselves, so an earlier heartbeat that a majority heard did not necessarily reach
   * the peer.
   */
  #votedUntil: Instant = EPOCH;
  /** When this daemon followed an announced restart; null if it did not, or its lease has expired. */
  #restartedAt: Instant | null = null;
  /** When this node ceased to be a sole owner; `NEVER` while it is one, and null after a lapse. */
  #soleUntil: Instant | null = null;

  /**
   * True if no resource runs on this node. A resource that exited on its own will be restarted
   * here, so in that case the result is true only if no other node can have taken the resource
   * over.
   */
  get idle(): boolean {
    return this.#isBare || (this.#cleared && this.#busy === 0 && this.#unbroken);
  }

  get isSoleOwner(): boolean {
    return this.#soleUntil === NEVER;
  }

  /** True if a resource is known to be running here, or has run here and may still be running. */
  get busy(): boolean {
    return this.#busy > 0 || (this.#ran && !this.idle);
  }

  /**
   * True if this node was confirmed to have no resource processes, and no resource has run since.
   */
  get #isBare(): boolean {
    return this.#cleared && !this.#ran;
  }

  /** When this node was last confirmed to have no resource processes. */
  get clearedAt(): Instant {
    return this.#clearedAt;
  }

  /**
   * Notes whether another node may have declared this one dead since the previous step. Called at
   * the start of each step.
   */
  look(now: Instant, timing: Timing): void {
    const sound = this.isSound(now, timing);
    if (this.#isBare) this.#bareAt = now;
    if (this.#isBare) this.#unbroken = true;
    else if (!sound) this.#unbroken = false;
    if (!sound) this.#soundSince = NEVER;
    // The period begins when the proof arrives, not when the proven heartbeat was sent: until that
    // heartbeat was received, another node may have been fencing this one.
    else if (this.#soundSince === NEVER) this.#soundSince = now;
  }

  /**
   * Called when the HA core reports that this node has no resource processes (`ha.clear`, or
   * `ha.empty` from this incarnation).
   */
  onEmpty(now: Instant): void {
    this.#cleared = true;
    this.hasLapsed = false;
    this.#clearedAt = this.#bareAt = now;
    this.#busy = 0;
    this.#ran = false;
  }

  onResources(count: number): void {
    this.#busy = count;
    this.#ran ||= count > 0;
  }

  /**
   * Called when the lease expired. Until the killed resources are gone, this node does not count as
   * idle.
   */
  onLapse(): void {
    this.#cleared = false;
    this.#restartedAt = null;
    if (this.#soleUntil !== NEVER) this.#soleUntil = null;
    this.hasLapsed = true;
  }

  onSoleOwner(hasRight: boolean, now: Instant): void {
    this.#soleUntil = hasRight ? NEVER : now;
  }

  /**
   * True if an ejection that was noticed at `lostAt` may date from this node's time as sole owner,
   * in which the winner of a tie-break takes nothing over.
   */
  wasSoleOwner(lostAt: Instant): boolean {
    return this.#soleUntil !== null && lostAt < this.#soleUntil + RESTART_MS;
  }

  onRestarted(now: Instant): void {
    this.#restartedAt = now;
  }

  /**
   * True if the other node of a pair may have ejected this one at `lostAt` only to keep its own
   * lease during a restart of this node's daemon.
   */
  wasRestarting(lostAt: Instant): boolean {
    return this.#restartedAt !== null && lostAt < this.#restartedAt + RESTART_MS;
  }

  /**
   * Called when a majority is known to have heard a heartbeat that this node sent at `provenAt`.
   */
  onProof(provenAt: Instant): void {
    if (provenAt > this.#votedUntil) this.#soundAt = latest(this.#soundAt, provenAt);
  }

  /**
   * Records that this node still holds the witness vote. `sole` is true if the witness register
   * also says that only this node may commit.
   */
  onVote(now: Instant, sole: boolean): void {
    this.#votedUntil = latest(this.#votedUntil, now);
    if (sole) this.#soundAt = latest(this.#soundAt, now);
  }

  /**
   * True if this node is allowed to register on a disk from which its reservation key is missing.
   */
  mayRegister(loss: Loss, now: Instant, timing: Timing): boolean {
    const { absence, lostAt, inTieBreak, kept } = loss;
    // A node that lost its key in a tie-break must report that its resources have stopped before it
    // registers again.
    if (this.idle) return !inTieBreak || this.#clearedAt >= lostAt;
    if (!this.isSound(now, timing)) return false;
    if (absence !== "ejected") return true;
    // Another node removed this node's key. Registering again is safe if that node did not win the
    // tie-break (`kept`). It is also safe if all resources now running here were started after the
    // removal, and no other node can have declared this one dead since.
    return kept || (this.#bareAt >= lostAt && this.#unbroken);
  }

  /**
   * True if no other node can have declared this one dead since the target gave the response that
   * arrived at `seenAt`. A response may take as long as a disk call is allowed to.
   */
  heardSince(seenAt: Instant, timing: Timing): boolean {
    return this.#soundSince <= seenAt - timing.diskCallMs;
  }

  /** True if the other node of a pair may have declared this one DOWN by now. */
  mayBeDown(now: Instant, { deadMs }: Timing): boolean {
    return now - this.#soundAt >= deadMs;
  }

  /**
   * True if no other node can be treating this node as dead. This holds if a majority, not counting
   * the witness, has heard a recent heartbeat from this node, because a node that hears from it no
   * longer considers it dead. It also holds if the witness register lets only this node commit,
   * because no resource can be moved without a commit.
   */
  isSound(now: Instant, timing: Timing): boolean {
    if (this.#soleUntil === NEVER) return true;
    return now - this.#soundAt < timing.deadMs - ALIVE_BEATS_MIN * timing.beatMs;
  }
}

/**
 * Describes why this node's reservation key is missing from a disk. `detail` is a short text for
 * display, and `because` is the reason to log for what this node does next.
 */
export function absenceReason(absence: Absence, disk: string): { detail: string; because: Reason } {
  switch (absence) {
    case "ejected":
      return {
        detail: "another node removed this node's registration",
        because: reason("storage.registration-lost", { disk }),
      };
    case "forgotten":
      return {
        detail: "the target lost this node's registration",
        because: reason("storage.forgotten", { disk }),
      };
    case "new":
      return {
        detail:
          "this node will register as soon as no resource runs here, or the other nodes hear " +
          "from it",
        because: reason("storage.unfence-waits", { disk }),
      };
  }
}
