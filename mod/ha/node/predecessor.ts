/**
 * Decides whether this node's previous incarnation can still be running resources on another host,
 * as it does if this host is a clone. The other members answer that by accepting this incarnation.
 * A node that holds its lease only through a disk or the witness has no such answer, and waits.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";

/** Tracks whether the previous incarnation is known to have ended. */
export class Predecessor {
  readonly #context: HaContext;
  readonly #files: HaFiles;
  #hasEnded = false;
  #majoritySince: Instant | null = null;
  #witnessIdleMs: Millis = 0;
  #isLogged = false;

  constructor(context: HaContext, files: HaFiles) {
    this.#context = context;
    this.#files = files;
  }

  get isUnconfirmed(): boolean {
    return !this.#hasEnded;
  }

  /**
   * Called when a member has accepted this incarnation, or when resources of the previous one are
   * found on this host.
   */
  onEnded(): void {
    this.#hasEnded = true;
  }

  /** Called when a lease tenure begins. */
  onTenure(): void {
    this.#majoritySince = null;
  }

  /** Called with the time that another host may need to notice that it has lost the witness. */
  onWitness(idleMs: Millis): void {
    this.#witnessIdleMs = idleMs;
  }

  /**
   * True if this node may start resources. Call it only while the node holds its lease. Two hosts
   * with one identity keep taking a disk from each other, so neither has a majority for long.
   */
  hasEnded(isHeardByMajority: boolean): boolean {
    if (this.#hasEnded) return true;
    const { now, self, spec, timing } = this.#context;
    this.#majoritySince = isHeardByMajority ? this.#majoritySince ?? now : null;
    const waitedMs = now - (this.#majoritySince ?? now);
    const ms = this.#witnessIdleMs + timing.leaseMs + timing.watchdogMs + timing.slackMs;
    const isOnlyVoter = spec.members.every(({ id, role }) => id === self || role !== "voter");
    // The other node may have removed this one by force while the witness could not record that.
    if (!isOnlyVoter && this.#files.status.nodes.get(self)?.unwitnessed) return false;
    this.#hasEnded = isOnlyVoter || waitedMs >= ms;
    // In an ordinary start, a member accepts this incarnation within a round.
    if (!this.#hasEnded && !this.#isLogged && waitedMs >= timing.haRoundMs) {
      this.#isLogged = true;
      this.#context.say("starts are delayed", reason("ha.unconfirmed-restart", { ms }));
    }
    return this.#hasEnded;
  }
}
