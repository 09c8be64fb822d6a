/**
 * This node's part in an announced restart of its daemon. The daemon that is about to exit asks the
 * manager to mark the node, and then prolongs its lease and its watchdog once, so that the resources
 * keep running until the next daemon adopts them. See "Restart of the daemon" in `DESIGN.md`.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import { after, earliest, EPOCH, type Instant, type Millis, NEVER } from "../../base/time.ts";
import { RESTART_MS, restartSilenceMs } from "../../base/timing.ts";
import type { Outcome } from "../../streams.ts";
import type { HaContext } from "../context.ts";
import { type Clerk, orderOf } from "../manager/transactions.ts";
import type { DutyParts } from "./lease_suspension.ts";

/** The tag of the transaction that announces the restart. */
export const RESTART_TAG = "ha:restart";
/** How long the daemon waits for the mark, which takes two commits on disks that may be saturated. */
const ANSWER_MS: Millis = 30_000;

/** What decides whether a restart can be announced, and needs to be. */
export interface RestartPermit {
  /** True if this node holds its lease, and has passed a read barrier in this tenure. */
  readonly isFresh: boolean;
  readonly isQuorate: boolean;
  /** True if no other node relies on this node's lease. */
  readonly isSoleOwner: boolean;
  readonly isEmpty: () => boolean;
}

/** Announces a restart, and watches over the one that began this incarnation. */
export class Restart {
  readonly #context: HaContext;
  readonly #parts: DutyParts;
  readonly #clerk: Clerk;
  readonly #startedAt: Instant;
  #phase: "none" | "asking" | "over" = "none";
  /** The log index at which the announcement was committed. */
  #askedIndex = Infinity;
  #askAt: Instant = NEVER;
  #until: Instant = NEVER;
  #hasAdopted = false;
  #isPublished = false;

  constructor(context: HaContext, parts: DutyParts, clerk: Clerk) {
    this.#context = context;
    this.#parts = parts;
    this.#clerk = clerk;
    this.#startedAt = context.now;
  }

  /**
   * True if the node may start nothing, and must keep its mark: either its daemon is about to exit,
   * or the resources of the previous one are not on this host. This may be a clone, and they may
   * still run on the original under the prolonged lease.
   */
  get isPending(): boolean {
    if (this.#phase !== "none") return true;
    const { now, timing } = this.#context;
    return this.#isSuccessor && !this.#hasAdopted &&
      now - this.#startedAt < restartSilenceMs(timing);
  }

  /** True while the node carries the mark of an earlier incarnation. */
  get #isSuccessor(): boolean {
    const mark = this.#mark;
    return mark !== undefined && mark !== this.#context.boot;
  }

  get #mark(): string | undefined {
    return this.#parts.files.status.nodes.get(this.#context.self)?.restart;
  }

  /** Called when resources of the previous incarnation are found on this host. */
  onAdopted(): void {
    this.#hasAdopted = true;
  }

  begin(): void {
    if (this.#phase !== "none") return;
    this.#phase = "asking";
    this.#askAt = EPOCH;
    this.#until = after(this.#context.now, ANSWER_MS);
  }

  /** The announcement is refused if another command is written at the same time. */
  onOutcome(outcome: Outcome): void {
    const { now, timing } = this.#context;
    if (this.#phase !== "asking") return;
    if (outcome.ok) this.#askedIndex = outcome.index;
    else this.#askAt = after(now, timing.beatMs);
  }

  tend({ isFresh, isQuorate, isSoleOwner, isEmpty }: RestartPermit): void {
    this.#publish();
    if (this.#phase !== "asking") return;
    const { files, lease, arming } = this.#parts;
    const { now, boot, self } = this.#context;
    const line = `restart ${this.#context.name(self)} ${boot}`;
    if (lease.suspended || isEmpty()) return this.#end();
    if (lease.held && isSoleOwner) return arming.isOpening ? undefined : this.#prolong();
    if (!lease.held || !isQuorate) return this.#giveUp("this node has no quorum");
    if (now >= this.#until) return this.#giveUp("the manager did not answer in time");
    if (this.#mark === boot) {
      if (isFresh && !arming.isOpening) this.#prolong();
    } else if (files.index >= this.#askedIndex && !files.commands.includes(line)) {
      this.#giveUp("the manager runs an older version, or HA is being armed");
    } else if (now >= this.#askAt) {
      this.#askAt = NEVER;
      const transaction = orderOf(this.#clerk, files, line);
      this.#context.ask({ request: "config.propose", tag: RESTART_TAG, transaction });
    }
  }

  deadline(): Instant {
    const { now } = this.#context;
    const next = earliest(this.#until, this.#askAt > now ? this.#askAt : NEVER);
    return next > now ? next : NEVER;
  }

  /** A released version announces nothing, but HA is disarmed while it is replaced. */
  #publish(): void {
    const { files, lease } = this.#parts;
    if (this.#isPublished || lease.tenure > 0) return;
    this.#isPublished = files.status.nodes.get(this.#context.self)?.unguarded === true;
    if (this.#isPublished) this.#context.tell({ fact: "ha.restarted" });
  }

  #prolong(): void {
    const { lease, arming } = this.#parts;
    const until = after(this.#context.now, RESTART_MS);
    lease.prolong(until);
    // The next daemon may be of a version that renews neither lifetimes nor gates.
    this.#context.do({ kind: "guard-until", until, keepsAddresses: true, liftsGates: true });
    arming.prolong(RESTART_MS);
    const node = this.#context.name(this.#context.self);
    const because = reason("ha.restart-announced", { node, ms: RESTART_MS });
    this.#context.say("lease prolonged", because);
    this.#context.tell({ fact: "ha.guard", state: "held", until, because });
    this.#end();
  }

  #giveUp(why: string): void {
    this.#context.say("lease not prolonged", reason("ha.restart-unannounced", { why }));
    this.#end();
  }

  #end(): void {
    this.#phase = "over";
    this.#askAt = this.#until = NEVER;
    this.#context.tell({ fact: "ha.restartable" });
  }
}
