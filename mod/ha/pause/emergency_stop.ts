/**
 * Stops this node's resources when it loses its lease: those of `pause.ts` are paused, and all others
 * killed. Until the host confirms both, the node gets no new lease, and its watchdog counts down.
 *
 * @module
 */
import { type Reason, reason } from "../../base/reason.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { PauseRecord } from "../../host/ports.ts";
import { type HaContext, isTold } from "../context.ts";
import type { StatusReports } from "../node/reports.ts";
import type { Departure } from "../node/shutdown.ts";
import type { StandingRecord } from "../ownership/standing_record.ts";
import { Pause, type PauseParts } from "./pause.ts";
import type { PauseEvent } from "./pause_driver.ts";

/** If paused services survive their kill for this long, only a reset makes the host useful again. */
const RESET_AFTER_MS: Millis = 60_000;
const NAMES_MAX = 4;

/** The parts of the HA core that the end of a lease concerns. */
export interface EmergencyStopParts extends PauseParts {
  readonly standing: StandingRecord;
  readonly reports: StatusReports;
  readonly departure: Departure;
  /** Called when a tenure of the lease has ended. */
  readonly onLapse: () => void;
}

type OrderKind = "kill-all" | "pause-all" | "pause-resume";

/** Orders the host to kill, pause or resume this node's resources, and takes the results. */
export class EmergencyStop {
  readonly pause: Pause;
  readonly #context: HaContext;
  readonly #parts: EmergencyStopParts;
  /** The order in progress. A newer one replaces it, and its result is then ignored. */
  #order: { readonly kind: OrderKind; readonly tag: number } | null = null;
  #stuckSince: Instant | null = null;
  #cutOffRounds = 0;
  /** When the lease ends under which the previous daemon has left resources running. */
  #inheritedLeaseEnd: Instant = NEVER;

  constructor(context: HaContext, parts: EmergencyStopParts) {
    this.#context = context;
    this.#parts = parts;
    this.pause = new Pause(context, parts);
  }

  /** Stops the resources if the lease has run out. */
  checkLease(): void {
    if (this.#parts.lease.check(this.#context.now) !== "lapsed") return;
    this.#beginPause();
    this.#onLapsed(this.#describeExpiry());
  }

  /** Gives up the lease, pauses what can be paused, and kills the rest. */
  pauseOrKill(because: Reason): void {
    this.#beginPause();
    this.#lapse(because);
  }

  /** Gives up the lease, and kills everything. */
  kill(because: Reason): void {
    this.pause.end("this node has to stop everything");
    this.#lapse(because);
  }

  /** Orders the host to stop everything, unless it is doing so. */
  stopAll(): void {
    const kind = this.pause.isResumable ? "pause-all" : "kill-all";
    if (this.#order?.kind === kind) return;
    this.#parts.standing.onKill();
    this.#give(kind);
    if (this.#parts.lease.dirty) this.pause.checkKill();
  }

  awaits(tag: number): boolean {
    return this.#order?.tag === tag;
  }

  /** Ends or resumes the paused services. `isGuarded`: the watchdog would allow a start. */
  tend(isGuarded: boolean): void {
    if (!this.pause.isResumable || this.#order !== null) return;
    const { draining } = this.#parts.departure;
    const why = draining ? "this node is shutting down" : this.pause.findObstacle();
    if (why !== null) {
      this.pause.end(why);
      return this.#lapse(reason("ha.pause-ended", { why }));
    }

    const because = this.pause.makeWay();
    if (because !== null) this.#lapse(because);
    else if (this.pause.isCleared && isGuarded) this.#give("pause-resume");
  }

  /** Repeats a stop that has failed, and watches over a pause. */
  round(isQuorate: boolean): void {
    const { lease, standing, departure, arming } = this.#parts;
    const { pause } = this;
    if (lease.dirty && this.#order !== null) pause.checkKill();
    if (lease.dirty || standing.isClosing) this.stopAll();
    if (lease.tenure === 0 && !isQuorate) this.#stopInherited();
    pause.check(departure.draining && !isQuorate);

    // A node that is cut off waits: its disks may go on when the network returns.
    const isEnding = pause.isActive && !pause.isResumable;
    const isStuck = pause.isMakingWay || (isEnding && (isQuorate || pause.blocksPeer));
    const { now } = this.#context;
    this.#stuckSince = isStuck ? this.#stuckSince ?? now : null;
    // Without a lease, the watchdog gets no keepalive.
    if (now - (this.#stuckSince ?? now) >= RESET_AFTER_MS) arming.follow(true);
  }

  /** Called when this daemon has found resources of the previous one. */
  onAdopted(leaseEnd: Instant = NEVER): void {
    this.#inheritedLeaseEnd = leaseEnd;
  }

  /**
   * A daemon without a lease sends no keepalive, so its predecessor's watchdog fires at about the end
   * of the inherited lease. Half of that time is for finding a quorum, and half for stopping. This
   * counts rounds, because a slow start is no sign of a cut network.
   */
  #stopInherited(): void {
    const { files, isSoleOwner } = this.#parts;
    const { now, timing } = this.#context;
    const ms = this.#cutOffRounds++ * timing.haRoundMs;
    if (files.mode !== "armed" || isSoleOwner()) return;
    if (ms + timing.beatMs < this.#inheritedLeaseEnd - now) return;

    const because = reason("ha.guard-lapsed", { ms });
    this.#context.say("no quorum in time to renew the previous daemon's lease", because);
    this.pauseOrKill(because);
  }

  onEvent(event: PauseEvent): void {
    if (event.kind === "pause-checked") return this.pause.onChecked(event.isConnected);
    if (event.kind === "pause-changed") return this.onRecord(event.record);
    if (event.kind === "kill-blocked") return this.pause.onKillBlocked(event.disks);
    if (event.kind === "kill-unblocked") return this.pause.onKillUnblocked(event.failure);
    if (!this.awaits(event.tag)) return;

    const wasResuming = this.#order?.kind === "pause-resume";
    this.#order = null;
    if (wasResuming) return this.#onResumed(event.failure);
    this.pause.adopt(event.record);
    if (event.failure !== null) return this.#onFailure(event.failure);
    if (!this.pause.isActive) return this.onKilled(null);
    if (this.pause.isResumable) this.#onPaused();
    else this.stopAll();
  }

  /** Called with the host's record when this daemon starts, and when the keeper has acted by itself. */
  onRecord(record: PauseRecord | null): void {
    if (this.#order !== null || !this.#parts.agent.ready) return;
    const { isActive, isResumable } = this.pause;
    if (isResumable && record?.phase === "paused") return;
    // Only the next `kill-all` completes an ending.
    if (isActive && !isResumable) return;

    this.pause.adopt(record);
    if (isActive || this.pause.isActive) this.#lapse(this.#describeExpiry());
  }

  /** Called with the result of `kill-all`. */
  onKilled(failure: string | null): void {
    this.#order = null;
    if (failure !== null) return this.#onFailure(failure);

    this.pause.adopt(null);
    this.#onStopped();
    const { lease, arming } = this.#parts;
    if (lease.tenure === 0) arming.release();
    else if (!lease.held) arming.close();
    this.#context.tell({ fact: "ha.empty", boot: this.#context.boot });
    this.#parts.reports.tellVitals();
  }

  #onPaused(): void {
    this.#onStopped();
    this.#parts.arming.release();
    this.#context.say("resources are paused", reason("ha.paused", { ids: this.#names }));
    // `ha.empty` would leave a shutdown marker, which invites the takeover.
    this.#context.tell({ fact: "ha.clear", hasPaused: true });
    this.#parts.reports.tellVitals();
    this.pause.check(false);
  }

  #onResumed(failure: string | null): void {
    // The host has already restored the addresses, so it must confirm the pause again.
    if (failure !== null) return this.#lapse(reason("ha.resume-failed", { why: failure }));

    this.#context.say("resources have resumed", reason("ha.resumed", { ids: this.#names }));
    this.pause.onResumed();
    this.#parts.reports.tellVitals();
  }

  #onStopped(): void {
    const { agent, standing, lease } = this.#parts;
    agent.onKilled();
    standing.onKilled();
    this.pause.onKillFinished();
    lease.clean();
  }

  /** Each round tries again. Until that succeeds, the watchdog gets no keepalive. */
  #onFailure(failure: string): void {
    if (!isTold(this.#parts.lease.failed(failure))) return;
    const text = `some killed resources are still running: ${failure}`;
    this.#context.say(text, reason("ha.guard-stuck"));
  }

  #beginPause(): void {
    if (this.#order?.kind !== "kill-all") this.pause.begin();
  }

  #lapse(because: Reason): void {
    this.#inheritedLeaseEnd = NEVER;
    if (this.#parts.lease.lapse(this.#context.now) === "lapsed") this.#onLapsed(because);
    else this.stopAll();
  }

  #onLapsed(because: Reason): void {
    const { lease, agent, standing, arming, reports, onLapse } = this.#parts;
    const spared = this.pause.isResumable ? `; pausing, not killing, ${this.#names}` : "";
    this.#context.say(`lease expired${spared}`, because);
    // Stop all resources first, and only then publish that the lease has lapsed.
    this.stopAll();
    if (agent.ready && agent.empty && !standing.listsGuests) arming.close();
    this.#context.tell({ fact: "ha.guard", state: "lapsed", until: lease.until, because });
    onLapse();
    reports.tellVitals();
  }

  #give(kind: OrderKind): void {
    this.#order = { kind, tag: this.#context.tag() };
    this.#context.do(this.#order);
  }

  #describeExpiry(): Reason {
    const ms = Math.round(this.#context.now - this.#parts.lease.provenAt);
    return reason("ha.guard-lapsed", { ms });
  }

  get #names(): string {
    return firstOf(this.pause.members, NAMES_MAX);
  }
}
