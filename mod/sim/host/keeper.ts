/**
 * A host's keeper: a process beside the daemon that kills all resources when the node's lease ends
 * by the host's own clock, whether or not a daemon is running. A renewal that arrives after the
 * lease has expired does not prevent this.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { PausePlan, PauseRecord } from "../../host/ports.ts";
import type { Prng } from "../../base/prng.ts";
import { type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { HostClock } from "./clock.ts";
import { draw } from "../options.ts";
import type { HostProcesses } from "../plant.ts";
import { Happening, type World } from "../world.ts";

/** The keeper of one host. It outlives daemons, but not a power cut. */
export class HostKeeper {
  readonly #world: World;
  readonly #clock: HostClock;
  readonly #processes: HostProcesses;
  readonly #prng: Prng;
  readonly #due = new Happening(() => this.#lapse());
  readonly #unattended = new Happening(() => this.#giveUpPause());
  #pause: PauseRecord | null = null;
  /** If set, nothing can be frozen, and no pause is ever confirmed. */
  isFreezerStuck = false;
  /** If set, a new daemon does not learn when the lease ends, as with a keeper of an older version. */
  hidesLease = false;
  /** Tells the current daemon that a pause has begun or ended. */
  onPauseChange: () => void = () => {};
  /** Called when the daemon fails the blocked requests of a replicated disk. */
  onAbandon: (minor: number) => void = () => {};
  #lease: Instant | null = null;
  /** True once the keeper has started to kill the resources because the lease has ended. */
  #lapsed = false;
  #wanted = 0;
  #killed = 0;
  #sweeping = false;
  /** Virtual time until which the keeper does nothing, because the host is hung. */
  #hungUntil = 0;
  /**
   * Number of power cuts so far. The result of a kill that began before the last power cut is
   * ignored.
   */
  #power = 0;

  constructor(
    world: World,
    parts: { name: string; clock: HostClock; processes: HostProcesses },
  ) {
    this.#world = world;
    this.#clock = parts.clock;
    this.#processes = parts.processes;
    this.#prng = world.prng(`keeper ${parts.name}`);
  }

  /** The lease expiry time that the daemon last reported; null before the first report. */
  get lease(): Instant | null {
    return this.#lease;
  }

  /** True if resources are allowed to run: the lease is valid, and no kill is pending. */
  get held(): boolean {
    return this.#lease !== null && this.#clock.now() < this.#lease &&
      this.#wanted === this.#killed;
  }

  /** Called when the daemon reports that it holds the lease until `until`. */
  tell(until: Instant): void {
    const now = this.#clock.now();
    const late = this.#lease !== null && now >= this.#lease;
    if (late && !this.#lapsed) this.#wanted++;
    this.#lapsed = late && until <= now;
    this.#lease = until;
    if (this.#lapsed || until === NEVER) this.#world.cancel(this.#due);
    else {
      const end = Math.max(this.#world.now, this.#clock.worldTime(until));
      this.#world.move(this.#due, end + draw(this.#prng, this.#world.options.keeperLateMs));
    }
    this.#sweep();
  }

  /**
   * Called when a resource has been started. If the lease is not held, the resource is killed,
   * because it may have started after the keeper killed all the others.
   */
  started(): void {
    if (this.held) return;
    this.#wanted++;
    this.#sweep();
  }

  /** Kills all resources. `done` gets null when all are gone, or the reason why some are not. */
  killAll(done: (failure: string | null) => void): void {
    this.#endPause();
    this.pauseAll(done);
  }

  /** Freezes the planned services, and kills all other resources. */
  pauseAll(done: (failure: string | null) => void): void {
    this.#wanted++;
    this.#sweep();
    const power = this.#power;
    this.#stopAll((failure) => {
      if (power === this.#power) done(failure);
    });
  }

  get pause(): PauseRecord | null {
    return this.#pause;
  }

  plan(plan: PausePlan | null): void {
    if (!this.held || (this.#pause?.phase ?? "planned") !== "planned") return;
    this.#pause = plan && { phase: "planned", plan };
  }

  resume(done: (failure: string | null) => void): void {
    const pause = this.#pause;
    const isAllowed = this.held && pause?.phase === "paused";
    if (isAllowed) {
      for (const id of this.#listPaused()) this.#processes.freeze(id, false);
      this.#pause = { ...pause, phase: "planned" };
    }
    this.#world.after(0, () => done(isAllowed ? null : "the keeper has refused"));
  }

  drop(id: ResourceId): void {
    if (this.#pause === null || !this.#listPaused().includes(id)) return;
    const { plan } = this.#pause;
    const services = plan.services.filter(({ members }) => !members.includes(id));
    if (services.length === 0) return;

    this.#pause = { ...this.#pause, plan: { ...plan, services } };
    this.#wanted++;
    this.#sweep();
  }

  attend(): void {
    if (this.#pause?.phase !== "paused") return;
    this.#world.move(this.#unattended, this.#world.now + this.#pause.plan.patienceMs);
  }

  #giveUpPause(): void {
    if (this.#pause?.phase !== "paused") return;
    this.killAll(() => {});
    this.onPauseChange();
  }

  #endPause(): void {
    if (this.#pause?.phase === "planned") this.#pause = null;
    this.#pause &&= { ...this.#pause, phase: "ending" };
  }

  #listPaused(): readonly ResourceId[] {
    if (this.#pause?.phase !== "paused") return [];
    return this.#pause.plan.services.flatMap(({ members }) => members);
  }

  #stopAll(done: (failure: string | null) => void): void {
    if (this.#pause?.phase === "planned") {
      this.#pause = { ...this.#pause, phase: "paused" };
      this.attend();
      this.#world.after(0, () => this.onPauseChange());
    }

    const pause = this.#pause;
    const spared = this.#listPaused();
    const isStuck = this.isFreezerStuck && spared.length > 0;
    for (const id of isStuck ? [] : spared) this.#processes.freeze(id, true);
    this.#processes.killAll((failure) => {
      const isOver = pause?.phase === "ending" && this.#pause?.phase === "ending";
      if (failure === null && isOver) this.#pause = null;
      done(isStuck ? "some processes are not frozen" : failure);
    }, spared);
  }

  /** Makes the keeper hang for `ms`, like everything on its host except the resources. */
  hang(ms: Millis): void {
    this.#hungUntil = Math.max(this.#hungUntil, this.#world.now + ms);
  }

  powerOff(): void {
    this.#hungUntil = 0;
    this.#world.cancel(this.#due);
    this.#lease = null;
    this.#pause = null;
    this.#lapsed = false;
    this.#killed = this.#wanted;
    this.#sweeping = false;
    this.#power++;
  }

  #lapse(): void {
    if (this.#world.now < this.#hungUntil) {
      return this.#world.move(this.#due, this.#hungUntil);
    }
    this.#lapsed = true;
    this.#wanted++;
    this.#sweep();
  }

  #sweep(): void {
    if (this.#sweeping || this.#wanted === this.#killed) return;
    this.#sweeping = true;
    const wanted = this.#wanted;
    const power = this.#power;
    this.#stopAll((failure) => {
      if (power !== this.#power) return;
      this.#sweeping = false;
      if (failure === null) this.#killed = wanted;
      this.#sweep();
    });
  }
}
