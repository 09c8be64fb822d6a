/**
 * How busy a host is: its CPU load, memory use and I/O delay, which drift slowly, plus the usage of
 * its resources.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { Prng } from "../../base/prng.ts";
import type { HostSizes, LoadPort } from "../../host/ports.ts";
import type { Incarnation } from "./incarnation.ts";
import type { World } from "../world.ts";

/** A host's capacity, and how many of its processors each resource uses while it runs there. */
export interface HostSize {
  /** Total memory, in bytes. */
  readonly memory: number;
  readonly cores: number;
  readonly uses: ReadonlyMap<ResourceId, number>;
}

/** The load of one host; it outlives daemons. */
export class HostLoad {
  /** The host's capacity; null to simulate an older version of pentad that does not report it. */
  size: HostSize | null = null;
  readonly #step: number;
  readonly #prng: Prng;
  #load: number;
  #memory: number;
  #ioDelay = 0;

  constructor(world: World, name: string) {
    this.#step = world.options.loadStep;
    this.#prng = world.prng(`load ${name}`);
    this.#load = this.#prng.fraction() * world.options.loadStart;
    this.#memory = this.#prng.fraction() * world.options.loadStart;
  }

  /**
   * Sets the CPU load, memory use and I/O delay, as fractions; they continue to drift from these
   * values.
   */
  set({ load, memory, ioDelay }: ReturnType<HostLoad["wander"]>): void {
    this.#load = load;
    this.#memory = memory;
    this.#ioDelay = ioDelay;
  }

  /** Returns the next CPU load, memory use and I/O delay, as fractions. */
  wander(): { readonly load: number; readonly memory: number; readonly ioDelay: number } {
    this.#load = this.#next(this.#load);
    this.#memory = this.#next(this.#memory);
    this.#ioDelay = this.#next(this.#ioDelay);
    return { load: this.#load, memory: this.#memory, ioDelay: this.#ioDelay };
  }

  /**
   * Returns the capacity and usage that the host reports while the resources in `running` run; null
   * if it reports none.
   */
  sizes(running: readonly ResourceId[]): HostSizes | null {
    if (this.size === null) return null;
    const { memory, cores, uses } = this.size;
    const resources = running.map((id) => ({ id, memory: 0, cores: uses.get(id) ?? 0 }));
    return { memory, cores, usedMemory: memory * this.#memory, resources };
  }

  #next(value: number): number {
    const next = value + (2 * this.#prng.fraction() - 1) * this.#step;
    return Math.min(1, Math.max(0, next));
  }
}

/** Tells one daemon process how busy its host is. */
export class SimLoad implements LoadPort {
  readonly #world: World;
  readonly #host: HostLoad;
  readonly #incarnation: Incarnation;
  readonly #running: () => readonly ResourceId[];

  constructor(world: World, { host, incarnation, running }: {
    readonly host: HostLoad;
    readonly incarnation: Incarnation;
    readonly running: () => readonly ResourceId[];
  }) {
    this.#world = world;
    this.#host = host;
    this.#incarnation = incarnation;
    this.#running = running;
  }

  sample(done: Parameters<LoadPort["sample"]>[0]): void {
    if (!this.#incarnation.act()) return;
    const values = this.#host.wander();
    const sizes = this.#host.sizes(this.#running());
    const busy = sizes?.resources.reduce((sum, { cores }) => sum + cores / sizes.cores, 0) ?? 0;
    const sample = {
      ...{ ...values, load: Math.min(1, values.load + busy) },
      ...(sizes && { sizes }),
    };
    this.#world.after(0, () => this.#incarnation.deliver(() => done(sample)));
  }
}
