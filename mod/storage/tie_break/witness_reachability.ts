/**
 * Decides whether the witness has a vote. A witness that is not a disk has a vote while both voters
 * can reach it. In a two-node cluster, an unreachable witness is worse than no witness: if one node
 * dies, the other has only one of three votes, and must stop its services too. Without a witness it
 * has one of two, and may keep its resources running. So a witness that one of the voters cannot
 * reach is removed from the cluster spec, as an administrator would do, and is added again
 * automatically.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, latest, type Millis, NEVER } from "../../base/time.ts";
import type { StorageContext } from "../context.ts";
import type { Lun } from "../disk/lun.ts";

/** The witness loses its vote if a voter has not reached it for this long while both are online. */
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
      this.#ask(null, timing.beatMs);
      const seconds = ABSENT_MS / 1000;
      const disk = isOther ? named : home.path;
      this.#context.say(
        `the witness's vote no longer counts`,
        reason("storage.witness-out", { disk, seconds }),
      );
    } else if (named === null && home.uuid !== null && this.#isBack()) {
      this.#ask(home.uuid, timing.beatMs);
      const because = reason("storage.witness-in", { disk: home.path });
      this.#context.say(`the witness now counts`, because);
    }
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
