/**
 * This node's lease (`guard` in facts and codes), which is its right to run resources. The node
 * holds it until `provenAt + leaseMs`, where `provenAt` is the send time of its newest heartbeat
 * that no majority can have missed (`heartbeat.lease`).
 *
 * When the lease lapses, its tenure is permanently over. A new tenure begins only when everything
 * that ran is known to be gone, and only with a heartbeat that was sent after the lapse.
 *
 * While HA is disarmed, the lease is suspended: it is not held, and it does not lapse either.
 *
 * @module
 */
import { after, earliest, EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import type { Millis } from "../../base/time.ts";

/** How a call changed the lease. */
export type LeaseTurn = "none" | "began" | "advanced" | "lapsed";

/** Tracks whether this node holds its lease. */
export class Guard {
  #held = false;
  #until: Instant = EPOCH;
  #provenAt: Instant = EPOCH;
  #lapsedAt: Instant = EPOCH;
  /** True until everything that was killed is known to be gone. */
  #dirty = false;
  #suspended = false;
  #failures = 0;
  #left: string | null = null;
  #tenure = 0;

  get held(): boolean {
    return this.#held;
  }

  /** When the current tenure ends, or the last one ended. */
  get until(): Instant {
    return this.#until;
  }

  /** Send time of the newest heartbeat that no majority can have missed. */
  get provenAt(): Instant {
    return this.#provenAt;
  }

  /** Number of the current or last tenure; 0 before the first. */
  get tenure(): number {
    return this.#tenure;
  }

  /** True from a lapse until {@link clean} is called. */
  get dirty(): boolean {
    return this.#dirty;
  }

  /**
   * Describes what survived the last kill of all resources; null if nothing did, or if no kill has
   * completed yet.
   */
  get left(): string | null {
    return this.#left;
  }

  /**
   * True while HA is disarmed: resources keep running here without a lease, and none is started.
   */
  get suspended(): boolean {
    return this.#suspended;
  }

  /**
   * Records that no majority can have missed a heartbeat sent at `provenAt`. Call {@link check}
   * first.
   */
  prove(provenAt: Instant, leaseMs: Millis, now: Instant): LeaseTurn {
    this.#provenAt = latest(this.#provenAt, provenAt);
    const until = after(this.#provenAt, leaseMs);
    if (this.#held) {
      if (until <= this.#until) return "none";
      this.#until = until;
      return "advanced";
    }
    if (this.#suspended) {
      this.#until = latest(this.#until, until);
      return "none";
    }
    if (this.#dirty || this.#provenAt <= this.#lapsedAt || until <= now) return "none";
    this.#held = true;
    this.#until = until;
    this.#tenure++;
    return "began";
  }

  /** Called when the profile has changed: the lease must not last longer than the new one allows. */
  limit(leaseMs: Millis): void {
    this.#until = earliest(this.#until, after(this.#provenAt, leaseMs));
  }

  /** Ends the tenure without a lapse: resources keep running. */
  suspend(): void {
    this.#held = false;
    this.#suspended = true;
  }

  /**
   * Ends a suspension: begins a new tenure on the basis of the newest proven heartbeat. Returns
   * false if the lease that follows from that heartbeat has already expired.
   */
  resume(now: Instant): boolean {
    if (!this.#suspended || this.#until <= now) return false;
    this.#suspended = false;
    this.#held = true;
    this.#tenure++;
    return true;
  }

  /** Returns `lapsed` once, when the lease has expired by `now`. */
  check(now: Instant): LeaseTurn {
    return this.#held && now >= this.#until ? this.lapse(now) : "none";
  }

  /** Ends the tenure immediately, even if the lease has not expired. */
  lapse(now: Instant): LeaseTurn {
    this.#lapsedAt = now;
    // Set this even if no tenure is in progress: the next one must not begin until the kill
    // requested here has completed.
    this.#dirty = true;
    this.#suspended = false;
    if (!this.#held) return "none";
    this.#held = false;
    this.#until = now;
    return "lapsed";
  }

  /**
   * Called if something (`left`) still runs after a kill of all resources. Returns the number of
   * consecutive kills that failed this way.
   */
  failed(left: string): number {
    this.#left = left;
    return ++this.#failures;
  }

  /** Records that nothing runs on this node any more, so that a new tenure may begin. */
  clean(): void {
    this.#failures = 0;
    this.#left = null;
    this.#dirty = false;
  }

  /** Returns when {@link check} will report a lapse; `NEVER` if the node holds no lease. */
  deadline(): Instant {
    return this.#held ? this.#until : NEVER;
  }
}
