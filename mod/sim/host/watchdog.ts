/**
 * A host's watchdog device: once armed, it resets the host if it gets no keepalive within its
 * timeout, by the host's own clock. It keeps running while the daemon is dead or paused.
 *
 * @module
 */
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import { needsHolder } from "../../base/timing.ts";
import type { Watchdog, WatchdogPort } from "../../host/ports.ts";
import type { HostClock } from "./clock.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw } from "../options.ts";
import { Happening, type World } from "../world.ts";

const IDENTITY = "simdog";

/** The watchdog device of one host. */
export class HostWatchdog {
  readonly world: World;
  readonly prng: Prng;
  /**
   * False if this host has no watchdog. If the option `watchdogPresent` is false, no host has one.
   */
  isThere = true;
  /** The device rounds shorter timeouts up to this one. */
  minSeconds = 0;
  /** Called for each keepalive, with the virtual time; used by checks. */
  onPet: (at: Millis) => void = nothing;
  readonly #clock: HostClock;
  readonly #bite: Happening;
  #timeoutMs: Millis | null = null;
  /**
   * Sequence number of the newest open handle; only that handle may send keepalives or disarm the
   * watchdog.
   */
  #opening = 0;
  /** True if a daemon has the device open, and no holder has. */
  #closesWithDaemon = false;
  /** The timeout that the last keepalive has asked for. */
  #limitMs: Millis = Infinity;

  constructor(world: World, parts: { name: string; clock: HostClock; reset: () => void }) {
    this.world = world;
    this.prng = world.prng(`watchdog ${parts.name}`);
    this.#clock = parts.clock;
    this.#bite = new Happening(() => {
      this.#timeoutMs = null;
      parts.reset();
    });
  }

  get armed(): boolean {
    return this.#timeoutMs !== null;
  }

  /** The virtual time of the reset; null if the watchdog is not armed. */
  get firesAt(): Millis | null {
    return this.armed ? this.#bite.at : null;
  }

  /** Arms the watchdog, or takes over an armed one. Returns the number of the new open handle. */
  arm(timeoutMs: Millis): number {
    this.#timeoutMs = timeoutMs;
    this.#limitMs = Infinity;
    // Only hardware has a shortest timeout, and it has a holder whenever the proof rests on it.
    this.#closesWithDaemon = !needsHolder(timeoutMs) && this.minSeconds === 0;
    this.#wind();
    return ++this.#opening;
  }

  pet(opening: number, limitMs: Millis = Infinity): void {
    if (opening !== this.#opening || this.#timeoutMs === null) return;
    this.#limitMs = Math.max(limitMs, 1000 * this.minSeconds);
    this.#wind();
    this.world.note("pet");
    this.onPet(this.world.now);
  }

  /** Called when a daemon has died, which closes the device if only that daemon had it open. */
  close(): void {
    if (this.#closesWithDaemon && this.armed && this.world.options.watchdogPetsOnClose) {
      this.#wind();
    }
    this.#closesWithDaemon = false;
  }

  prolong(opening: number, timeoutMs: Millis): void {
    if (opening !== this.#opening || this.#timeoutMs === null) return;
    this.#timeoutMs = timeoutMs;
    this.pet(opening);
    this.#closesWithDaemon = false;
  }

  disarm(opening: number): void {
    if (opening === this.#opening) this.powerOff();
  }

  powerOff(): void {
    this.#timeoutMs = null;
    this.world.cancel(this.#bite);
  }

  #wind(): void {
    const span = this.#clock.worldSpan(Math.min(this.#timeoutMs ?? Infinity, this.#limitMs));
    const late = draw(this.prng, this.world.options.watchdogLateMs);
    this.world.move(this.#bite, this.world.now + span + late);
  }
}

/** Gives one daemon process access to its host's watchdog. */
export class SimWatchdog implements WatchdogPort {
  readonly #device: HostWatchdog;
  readonly #incarnation: Incarnation;

  constructor(device: HostWatchdog, incarnation: Incarnation) {
    this.#device = device;
    this.#incarnation = incarnation;
  }

  open(timeoutMs: Millis, done: (watchdog: Watchdog | null) => void): void {
    if (!this.#incarnation.act()) return;
    const { world, prng, isThere } = this.#device;
    const { watchdogPresent, watchdogOpenMs } = world.options;
    const watchdog = watchdogPresent && isThere ? this.#open(timeoutMs) : null;
    world.after(draw(prng, watchdogOpenMs), () => this.#incarnation.deliver(() => done(watchdog)));
  }

  probe(timeoutMs: Millis, done: (identity: string | null) => void): void {
    if (!this.#incarnation.act()) return;
    const device = this.#device;
    const { world, prng, isThere } = device;
    const { watchdogPresent, watchdogOpenMs } = world.options;
    const identity = watchdogPresent && isThere ? IDENTITY : null;
    if (identity !== null) device.disarm(device.arm(timeoutMs));
    world.after(draw(prng, watchdogOpenMs), () => this.#incarnation.deliver(() => done(identity)));
  }

  mayBeRunning(): boolean {
    return this.#device.armed;
  }

  #open(timeoutMs: Millis): Watchdog {
    const device = this.#device;
    const incarnation = this.#incarnation;
    const opening = device.arm(timeoutMs);
    return {
      identity: IDENTITY,
      pet(limitMs) {
        if (incarnation.act()) device.pet(opening, limitMs);
      },
      prolong(longerMs) {
        if (incarnation.act()) device.prolong(opening, longerMs);
      },
      disarm() {
        if (incarnation.act()) device.disarm(opening);
      },
    };
  }
}

function nothing(): void {
  // Does nothing, because no listener is set by default.
}
