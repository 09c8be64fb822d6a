/** Limits how fast passwords can be guessed on one node. Pure. @module */
import { toHex } from "../../base/codec/bytes.ts";
import { parseIp } from "../../base/ip.ts";

/** How many wrong passwords in a row one network may send, and all networks for one name. */
export const BURST = { network: 5, name: 20 } as const;
/** After a burst, one more attempt is allowed at this interval. */
export const REFILL_MS = 30_000;
/**
 * Passwords are checked one at a time, so a flood takes longer to push an entry out than the entry
 * takes to expire.
 */
const ENTRIES_MAX = 65_536;
const FAMILIAR_MAX = 1024;

export class Attempts {
  /** For each network and name: when its past attempts will all have been forgiven. */
  readonly #clearAt = new Map<string, number>();
  /** The pairs of a name and a network from which its password has come before. */
  readonly #familiar = new Set<string>();

  /**
   * Counts an attempt and returns 0, or returns how many milliseconds the client must wait. The
   * attempt counts before its password is checked, so that parallel ones gain nothing.
   */
  begin(name: string, address: string, now: number): number {
    const limits = this.#limitsOf(name, address);
    const clearAt = (key: string) => Math.max(now, this.#clearAt.get(key) ?? now);
    const waits = limits.map(([key, burst]) => clearAt(key) - now - (burst - 1) * REFILL_MS);
    if (waits.some((ms) => ms > 0)) return Math.max(...waits);
    for (const [key] of limits) {
      const next = clearAt(key) + REFILL_MS;
      this.#clearAt.delete(key);
      this.#clearAt.set(key, next);
    }
    for (const [key, at] of this.#clearAt) {
      if (at > now && this.#clearAt.size <= ENTRIES_MAX) break;
      this.#clearAt.delete(key);
    }
    return 0;
  }

  /** Forgives this one attempt. A viewer's own password must not buy guesses at another's. */
  succeed(name: string, address: string): void {
    for (const [key] of this.#limitsOf(name, address)) {
      const at = this.#clearAt.get(key);
      if (at !== undefined) this.#clearAt.set(key, at - REFILL_MS);
    }
    this.trust(name, address);
  }

  /** Notes that the name's password has come from this address, on whichever node. */
  trust(name: string, address: string): void {
    if (this.#familiar.size >= FAMILIAR_MAX) this.#familiar.clear();
    this.#familiar.add(`${name} ${networkOf(address)}`);
  }

  /**
   * Guesses from elsewhere do not lock an administrator out of their usual computer, and neither do
   * guesses at other names from behind the same proxy.
   */
  #limitsOf(name: string, address: string): readonly (readonly [string, number])[] {
    const network = networkOf(address);
    const pair = `${name} ${network}`;
    if (this.#familiar.has(pair)) return [[`familiar ${pair}`, BURST.network]];
    return [[`network ${network}`, BURST.network], [`name ${name}`, BURST.name]];
  }
}

/** An IPv4 address, or the /64 of an IPv6 address, because one host can use all of that. */
export function networkOf(address: string): string {
  const ip = parseIp(address.replace(/%.*/, ""));
  return ip === null ? address : toHex(ip.subarray(0, 8));
}
