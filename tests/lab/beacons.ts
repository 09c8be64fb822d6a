/**
 * Records when the service of `beacon.sh` ran on which host. All times are from this machine's
 * clock, because the clocks of lab hosts lag when this machine is busy.
 *
 * @module
 */
import type { Lab } from "../../scripts/lab/lab.ts";
import { promised } from "../support/promised.ts";

/** Default interval at which all beacons are read. */
const LOOK_MS = 50;
/** A service whose beacon has not changed for this long has stopped. */
const OUT_MS = 3000;

/** One run of the service. Times in milliseconds since 1970. */
export interface Incarnation {
  readonly host: string;
  readonly from: number;
  readonly to: number;
}

/** See the module's documentation. The caller must stop it. */
export class Beacons {
  readonly #lab: Lab;
  readonly #lives = new Map<string, { host: string; from: number; to: number; said: string }>();
  readonly #timer: ReturnType<typeof setInterval>;

  constructor(lab: Lab, lookMs = LOOK_MS) {
    this.#lab = lab;
    this.#timer = setInterval(() => this.#look(), lookMs);
  }

  /** All runs so far, in the order in which they began. */
  get lives(): readonly Incarnation[] {
    return [...this.#lives.values()].sort((a, b) => a.from - b.from);
  }

  /** The current run; null if nothing runs. */
  get now(): Incarnation | null {
    const last = this.lives.at(-1);
    return last !== undefined && Date.now() - last.to < OUT_MS ? last : null;
  }

  /** Throws if the service ever ran twice at once. */
  assertAlone(): void {
    for (const [at, next] of this.lives.entries()) {
      const before = this.lives[at - 1];
      if (before === undefined) continue;
      const what = `${before.host} ran until ${before.to}, ${next.host} from ${next.from}`;
      promised(before.to < next.from, `a service ran twice: ${what}`);
    }
  }

  end(): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    const at = Date.now();
    for (const { name: host } of this.#lab.hosts) {
      const [, incarnation, said] = /^(\S+ \d+) (\d+)\n$/.exec(this.#read(host)) ?? [];
      if (incarnation === undefined || said === undefined) continue;
      const known = this.#lives.get(incarnation);
      if (known === undefined) this.#lives.set(incarnation, { host, from: at, to: at, said });
      else if (known.said !== said) Object.assign(known, { to: at, said });
    }
  }

  #read(host: string): string {
    try {
      return Deno.readTextFileSync(`${this.#lab.share}/beacon-${host}`);
    } catch {
      return "";
    }
  }
}
