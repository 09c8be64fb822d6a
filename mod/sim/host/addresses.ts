/**
 * The addresses that a host's kernel has, with their lifetimes: whole seconds, which the kernel
 * enforces late. An address also goes with its resource.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import { draw, type Range } from "../options.ts";
import type { HostProcesses } from "../plant.ts";
import { Happening, type World } from "../world.ts";
import type { HostClock } from "./clock.ts";
import type { Proc } from "./proc.ts";

/** Linux expires an address up to 20 ms early, or a second and a step of its timer wheel late. */
const LATE_MS: Range = [-20, 1080];
/** How often an address goes as late as it can. */
const LATEST_CHANCE = 0.3;
/** An address that a renewal has created answers unless it is removed again within this time. */
const UNSEEN_MS: Millis = 1;

/** The addresses of one host. They outlive daemons and keepers, but not a power cut. */
export class HostAddresses {
  readonly #world: World;
  readonly #clock: HostClock;
  readonly #processes: HostProcesses;
  readonly #prng: Prng;
  readonly #expiries = new Map<string, Happening>();
  /** The addresses that a renewal has created, and that no running resource stands for. */
  readonly #revived = new Set<string>();
  /** Called once, between the daemon's look at its addresses and its next renewal of them. */
  beforeRenewal: (() => void) | null = null;
  /** If set, renewals fail, as when the daemon is out of file descriptors. */
  refusesRenewals = false;
  /** Called when an address has expired or has been removed. */
  onRemoved: () => void = () => {};
  /** Called when an address that a renewal has created begins to answer. */
  onRevived: (address: string) => void = () => {};
  /** Number of addresses that have expired. */
  expired = 0;

  constructor(world: World, parts: { name: string; clock: HostClock; processes: HostProcesses }) {
    this.#world = world;
    this.#clock = parts.clock;
    this.#processes = parts.processes;
    this.#prng = world.prng(`addresses ${parts.name}`);
  }

  has(address: string): boolean {
    return this.#revived.has(address) || this.#procOf(address)?.halted === false;
  }

  /** Adds the address of a resource, which may have lost it before. */
  add(address: string, seconds: number): void {
    const proc = this.#procOf(address);
    if (proc !== undefined) this.#processes.halt(proc, false);
    this.replace(address, seconds);
  }

  /** Sets the lifetime of an address. Like Linux, it creates one that is missing. */
  replace(address: string, seconds: number): void {
    assert(seconds >= 1 && seconds === Math.floor(seconds), "A lifetime is whole seconds");
    if (!this.has(address)) {
      this.#revived.add(address);
      this.#world.after(UNSEEN_MS, () => this.#revived.has(address) && this.onRevived(address));
    }
    const expiry = this.#expiries.get(address) ?? new Happening(() => this.#expire(address));
    this.#expiries.set(address, expiry);
    const lateMs = this.#prng.chance(LATEST_CHANCE) ? LATE_MS[1] : draw(this.#prng, LATE_MS);
    this.#world.move(expiry, this.#world.now + this.#clock.worldSpan(1000 * seconds + lateMs));
  }

  remove(address: string, how = "its address was removed"): void {
    if (!this.has(address)) return;
    this.#revived.delete(address);
    const proc = this.#procOf(address);
    if (proc !== undefined) this.#processes.halt(proc, true, how);
    this.onRemoved();
  }

  powerOff(): void {
    this.#revived.clear();
    for (const expiry of this.#expiries.values()) this.#world.cancel(expiry);
  }

  #expire(address: string): void {
    if (this.has(address)) this.expired++;
    this.remove(address, "its address expired");
  }

  #procOf(address: string): Proc | undefined {
    const mark = `"address":"${address}"`;
    return this.#processes.all().find(({ note }) => note?.includes(mark) === true);
  }
}
