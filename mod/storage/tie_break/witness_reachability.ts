/**
 * Watches whether both nodes of a pair reach a witness that is not a disk. An unreachable witness
 * would be worse than none: if one node died, the other would have one of three votes, and stop its
 * services too. So this file reports the absence, and the manager makes the nodes sole owners.
 *
 * A node with shared disks cannot be a sole owner, and a witness that was rolled back is accepted only
 * while it has no vote. In these cases the witness is removed from the cluster spec, as an
 * administrator would do, and is added again automatically.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import {
  after,
  earliest,
  EPOCH,
  type Instant,
  latest,
  type Millis,
  NEVER,
} from "../../base/time.ts";
import type { WitnessReach } from "../../streams.ts";
import type { StorageContext } from "../context.ts";
import type { Lun } from "../disk/lun.ts";

/** The witness counts as absent once this node's own calls have failed for this long. */
const FAILING_MS: Millis = 5000;
/** The witness is out if a voter has not reached it for this long while both are online. */
export const ABSENT_MS: Millis = 60_000;
/** A witness that lost its vote gets it back once both voters have reached it for this long. */
export const BACK_MS: Millis = 30_000;
/**
 * A voter that has not been seen at the witness for this many polls counts as unable to reach it.
 */
const LOOKS_MAX = 3;
/** Number of heartbeat intervals before a request to add or remove the witness is repeated. */
const AGAIN_BEATS = 10;

/**
 * Adds the witness to the cluster spec and removes it, depending on whether both voters can reach
 * it.
 */
export class Attendance {
  readonly #context: StorageContext;
  /** The start of the current unbroken period of network contact between the two voters. */
  #togetherSince: Instant = NEVER;
  /** When both voters last reached the witness, or when its location last changed. */
  #reachedAt: Instant = EPOCH;
  /** The start of the current unbroken period in which both voters have reached the witness. */
  #reachedSince: Instant = NEVER;
  /** When the witness last had its vote; `EPOCH` if never since its location was configured. */
  #votedAt: Instant = EPOCH;
  #notBefore: Instant = EPOCH;
  #asked = 0;
  #failingSince: Instant = NEVER;
  /** The start of the period in which this node has both heard its partner and read the witness. */
  #watchingSince: Instant = NEVER;
  #reach: WitnessReach = null;
  /** True if the log says that the witness is out, although it has kept its vote. */
  #isLoggedOut = false;

  constructor(context: StorageContext) {
    this.#context = context;
  }

  /**
   * Called when the location of the witness has changed: forgets what was observed at the previous
   * location.
   */
  reset(): void {
    this.#reachedAt = this.#context.now();
    this.#reachedSince = NEVER;
    this.#votedAt = EPOCH;
  }

  /**
   * Checks the witness of a two-node cluster whose other voter is `partner`, and requests that the
   * witness be added to or removed from the cluster spec if needed. `luns` are all disks of this
   * node, plus the non-disk witness if one is configured.
   */
  tick(luns: readonly Lun[], partner: NodeId | null): void {
    const now = this.#context.now();
    const home = luns.find(({ isHome }) => isHome);
    this.#publishReach(luns.length === 1 ? home : undefined, partner);
    if (home === undefined || partner === null || !this.#context.calm) {
      this.#togetherSince = NEVER;
      return;
    }
    if (this.#togetherSince === NEVER) this.#togetherSince = now;
    const { spec, timing } = this.#context;
    const named = spec.witness?.disk ?? null;
    // True if the witness at the configured location (`home`) is not the one that the cluster spec
    // names, for example because an administrator restored an older location.
    const isOther = named !== null && home.uuid !== null && home.uuid !== named;
    this.#look(home, partner, isOther);
    // Change nothing if the cluster spec names a shared disk as the witness, because an
    // administrator chose it. The same applies if this node has a disk whose label it has not been
    // able to read yet, because that disk may be the witness.
    if (luns.some((lun) => lun !== home && named !== null && (lun.uuid ?? named) === named)) return;
    if (named !== null && !isOther) this.#votedAt = now;
    if (now < this.#notBefore) return;
    if (named !== null && now - latest(this.#reachedAt, this.#togetherSince) >= ABSENT_MS) {
      const disk = isOther ? named : home.path;
      const because = reason("storage.witness-out", { disk, seconds: ABSENT_MS / 1000 });
      const keepsVote = this.#reach !== null && !isOther && !home.isRolledBack;
      if (!keepsVote) {
        this.#ask(null, timing.beatMs);
        this.#context.say(`the witness's vote no longer counts`, because);
      } else if (!this.#isLoggedOut) this.#context.say("the witness is away", because);
      this.#isLoggedOut = keepsVote;
    } else if (named === null && home.uuid !== null && this.#isBack()) {
      this.#ask(home.uuid, timing.beatMs);
      this.#logReturn(home);
    } else if (named !== null && this.#isLoggedOut && this.#reachedAt === now) {
      this.#logReturn(home);
    }
  }

  #logReturn({ path }: Lun): void {
    this.#isLoggedOut = false;
    this.#context.say(`the witness now counts`, reason("storage.witness-in", { disk: path }));
  }

  #publishReach(home: Lun | undefined, partner: NodeId | null): void {
    const reach = home === undefined || partner === null ? null : this.#judgeReach(home, partner);
    if (reach !== this.#reach) this.#context.tell({ fact: "storage.witness-reach", reach });
    this.#reach = reach;
  }

  /** Only evidence of a failure makes the witness absent, because its absence rules out takeovers. */
  #judgeReach(home: Lun, partner: NodeId): WitnessReach {
    const now = this.#context.now();
    const isFailing = home.state === "lost";
    const isWatching = home.state === "ready" && this.#context.calm;
    this.#failingSince = isFailing ? earliest(this.#failingSince, now) : NEVER;
    this.#watchingSince = isWatching ? earliest(this.#watchingSince, now) : NEVER;

    const unseenMs = now - latest(this.#watchingSince, home.pulse.movedAt(partner));
    // A partner that has died must be DOWN first, or it would be made sole owner after its death.
    const limitMs = Math.max(FAILING_MS, LOOKS_MAX * home.idleMs) + this.#context.timing.deadMs;
    const isPartnerMissing = unseenMs > limitMs;
    if (now - this.#failingSince >= FAILING_MS || isPartnerMissing) return "absent";

    // One cause of an absence may replace the other, and each takes time to show.
    const isInDoubt = isFailing || (isWatching && now - home.pulse.movedAt(partner) > limitMs);
    if (this.#reach === "absent" && isInDoubt) return "absent";
    return home.pulse.movedAt(partner) >= this.#watchingSince ? "reached" : "unknown";
  }

  /**
   * Tracks whether both voters can reach the witness. `isOther` is true if the cluster spec names a
   * different witness, which no node can reach.
   */
  #look(home: Lun, partner: NodeId, isOther: boolean): void {
    const now = this.#context.now();
    const seen = home.pulse.movedAt(partner);
    const reached = home.liveKey !== null && now - seen <= LOOKS_MAX * home.paceMs;
    if (!reached) this.#reachedSince = NEVER;
    else {
      if (this.#reachedSince === NEVER) this.#reachedSince = now;
      if (!isOther) this.#reachedAt = now;
    }
  }

  /**
   * True if the witness may be given its vote now. A witness that had a vote before must wait for
   * `BACK_MS`. Otherwise it would regain its vote immediately when an administrator removes the
   * vote in order to replace the witness.
   */
  #isBack(): boolean {
    if (this.#reachedSince === NEVER) return false;
    const since = latest(this.#reachedSince, this.#votedAt);
    return this.#votedAt === EPOCH || this.#context.now() - since >= BACK_MS;
  }

  #ask(disk: string | null, beatMs: Millis): void {
    this.#notBefore = after(this.#context.now(), AGAIN_BEATS * beatMs);
    const change = { change: "witness", disk } as const;
    this.#context.ask({ request: "config.change-spec", tag: `storage:${++this.#asked}`, change });
  }
}
