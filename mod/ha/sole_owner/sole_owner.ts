/**
 * The node's part: a sole owner renews its own lease when no majority does. The invariant: whenever
 * its lease rests on such a renewal, the newest committed decisions mark it `unguarded`. The proof is
 * in `DESIGN.md`.
 *
 * @module
 */
import { voters, witnessVotes } from "../../base/cluster/cluster.ts";
import { reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";

/** The name of the boot note that passes the right on to the next daemon. */
export const SOLE_OWNER_NOTE = "sole-owner";
/** A proof that is older than this many heartbeat intervals is overdue. */
const OVERDUE_BEATS = 3;

/** Takes, uses and gives up this node's right to renew its own lease. */
export class SoleOwner {
  readonly #context: HaContext;
  readonly #files: Pick<HaFiles, "status">;
  #hasRight: boolean;
  #isPublished = false;
  /** The send time of the newest heartbeat that no majority can have missed. */
  #provenAt: Instant = EPOCH;
  #renewedAt: Instant = EPOCH;

  /** `hasNote` is true if an earlier daemon had the right, and did not give it up. */
  constructor(context: HaContext, files: Pick<HaFiles, "status">, hasNote: boolean) {
    this.#context = context;
    this.#files = files;
    this.#hasRight = hasNote;
  }

  /** True if this node may renew its own lease. */
  get hasRight(): boolean {
    return this.#hasRight && this.#isGranted;
  }

  /** True if the other node of a pair takes nothing over, however long this one is silent. */
  get excludesTakeover(): boolean {
    const { spec } = this.#context;
    return this.hasRight || (voters(spec).length === 2 && !witnessVotes(spec));
  }

  /** True until the others may rely on this node's lease again. */
  get needsMark(): boolean {
    return this.#isGranted || this.#hasRight || this.#provenAt < this.#renewedAt;
  }

  get #isGranted(): boolean {
    return this.#files.status.nodes.get(this.#context.self)?.sole === "granted";
  }

  onProof(provenAt: Instant): void {
    this.#provenAt = latest(this.#provenAt, provenAt);
  }

  /**
   * Follows the manager's mark. `isConfirmed` says whether this daemon has passed a read barrier, and
   * is no clone: a mark in an outdated replica may have been removed long ago.
   */
  tend(isConfirmed: () => boolean): void {
    const hasRight = this.#isGranted && (this.#hasRight || isConfirmed());
    if (hasRight !== this.#hasRight) this.#context.do({ kind: "note-sole-owner", hasRight });
    this.#hasRight = hasRight;
    if (hasRight === this.#isPublished) return;

    this.#isPublished = hasRight;
    this.#context.tell({ fact: "ha.sole-owner", hasRight });
    const node = this.#context.name(this.#context.self);
    if (hasRight) this.#context.say("sole owner", reason("ha.sole-owner", { node }));
    else this.#context.say("no longer sole owner", reason("ha.sole-owner-ended", { node }));
  }

  /** Returns a renewal of the lease if one is due; `majority` is as in `heartbeat.lease`. */
  renew(): { readonly provenAt: Instant; readonly majority: boolean } | null {
    const { now, timing } = this.#context;
    if (now < this.deadline()) return null;
    this.#renewedAt = now;
    return { provenAt: now, majority: now - this.#provenAt < timing.leaseMs };
  }

  deadline(): Instant {
    if (!this.hasRight) return NEVER;
    const { now, timing: { beatMs } } = this.#context;
    const overdueAt = after(this.#provenAt, OVERDUE_BEATS * beatMs);
    return latest(now, overdueAt, after(this.#renewedAt, beatMs));
  }
}
