/**
 * A host's own clock: it starts at a different value from other hosts' clocks, and runs at a
 * slightly different rate. Timers fire late by a random time, never early.
 *
 * @module
 */
import type { Prng } from "../../base/prng.ts";
import { type Instant, instant, NEVER } from "../../base/time.ts";
import type { ClockPort, TimerHandle } from "../../host/ports.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw } from "../options.ts";
import { Happening, type World } from "../world.ts";

/** Unix time in seconds at which a simulation starts. */
const WALL_START_SECONDS = 1_750_000_000;
/**
 * Added when a host's time is converted to virtual time, so that rounding never makes a timer fire
 * early. It is more than the rounding error, and too short to matter.
 */
const ROUNDING_MS = 1e-6;

/** A host's clock. It outlives daemons; {@link restart} simulates a reboot. */
export class HostClock {
  /** Milliseconds that pass on this host's clock per millisecond of virtual time. */
  readonly rate: number;
  readonly #world: World;
  readonly #prng: Prng;
  readonly #wallSkew: number;
  #offset = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#prng = world.prng(`clock ${name}`);
    const { clockRate, wallSkewSeconds } = world.options;
    this.rate = 1 + draw(this.#prng, [-clockRate, clockRate]);
    this.#wallSkew = draw(this.#prng, wallSkewSeconds);
    this.restart();
  }

  /** Restarts CLOCK_BOOTTIME, as a reboot does. */
  restart(): void {
    this.#offset = draw(this.#prng, this.#world.options.clockStartMs) -
      this.rate * this.#world.now;
  }

  now(): Instant {
    return instant(this.#offset + this.rate * this.#world.now);
  }

  wallSeconds(): number {
    return WALL_START_SECONDS + this.#wallSkew + this.#world.now / 1000;
  }

  /** The earliest virtual time at which {@link now} is at least `at`. */
  worldTime(at: Instant): number {
    if (at === -Infinity) return this.#world.now;
    return at === NEVER ? Infinity : (at - this.#offset) / this.rate + ROUNDING_MS;
  }

  /** Converts a duration on this host's clock to virtual time. */
  worldSpan(ms: number): number {
    return ms / this.rate;
  }
}

/** The clock as a daemon on this host sees it. */
export class SimClock implements ClockPort {
  readonly #world: World;
  readonly #host: HostClock;
  readonly #incarnation: Incarnation;
  readonly #prng: Prng;

  constructor(world: World, parts: { host: HostClock; incarnation: Incarnation; prng: Prng }) {
    this.#world = world;
    this.#host = parts.host;
    this.#incarnation = parts.incarnation;
    this.#prng = parts.prng;
  }

  now(): Instant {
    return this.#host.now();
  }

  wallSeconds(): number {
    return this.#host.wallSeconds();
  }

  timer(fire: () => void): TimerHandle {
    const late = () => draw(this.#prng, this.#world.options.timerLateMs);
    return new SimTimer(
      this.#world,
      { host: this.#host, incarnation: this.#incarnation, late },
      fire,
    );
  }
}

class SimTimer implements TimerHandle {
  readonly #world: World;
  readonly #parts: {
    readonly host: HostClock;
    readonly incarnation: Incarnation;
    readonly late: () => number;
  };
  readonly #fire: () => void;
  readonly #wake = new Happening(() => this.#parts.incarnation.deliver(this.#deliver));
  readonly #deliver = () => this.#ring();
  #at: Instant = NEVER;

  constructor(
    world: World,
    parts: { host: HostClock; incarnation: Incarnation; late: () => number },
    fire: () => void,
  ) {
    this.#world = world;
    this.#parts = parts;
    this.#fire = fire;
  }

  set(at: Instant): void {
    if (at === this.#at || !this.#parts.incarnation.alive) return;
    this.#at = at;
    if (at === NEVER) return this.#world.cancel(this.#wake);
    const { host, late } = this.#parts;
    this.#world.move(this.#wake, Math.max(host.worldTime(at), this.#world.now) + late());
  }

  #ring(): void {
    // If the daemon was paused, this callback was queued behind others. One of them may have
    // postponed or cancelled the timer, which must then not fire.
    if (this.#parts.host.now() < this.#at || this.#wake.scheduled) return;
    this.#at = NEVER;
    this.#fire();
  }
}
