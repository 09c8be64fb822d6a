/**
 * Holds connections that have not yet proved that they know a volume's secret. A new connection is
 * always admitted: if there are too many, the source with the most connections loses its oldest
 * one. So a flood from a few addresses displaces only its own connections.
 *
 * @module
 */
import { toHex } from "../../../base/codec/bytes.ts";
import { parseIp } from "../../../base/ip.ts";

/** IPv6 connections are counted per /64 network, in which one host can use any address. */
const NETWORK_BYTES = 8;

/** Limits the number of connections that have not yet proved that they know a volume's secret. */
export class WaitingRoom<T> {
  readonly #max: number;
  readonly #bySource = new Map<string, Set<T>>();
  #count = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Admits a connection; returns the one that must be closed to make room, or null. */
  enter(address: string, guest: T): T | null {
    const source = sourceOf(address);
    const there = this.#bySource.get(source) ?? new Set();
    this.#bySource.set(source, there.add(guest));
    this.#count += 1;
    if (this.#count <= this.#max) return null;
    let [crowd, from] = [there, source];
    for (const [name, each] of this.#bySource) {
      if (each.size > crowd.size) [crowd, from] = [each, name];
    }
    const [oldest = guest] = crowd;
    this.#remove(from, oldest);
    return oldest;
  }

  /** Removes a connection that has proved that it knows a volume's secret, or that has ended. */
  leave(address: string, guest: T): void {
    this.#remove(sourceOf(address), guest);
  }

  #remove(source: string, guest: T): void {
    const there = this.#bySource.get(source);
    if (there?.delete(guest)) this.#count -= 1;
    if (there?.size === 0) this.#bySource.delete(source);
  }
}

function sourceOf(address: string): string {
  const bytes = parseIp(address);
  return bytes?.length === 16 ? toHex(bytes.subarray(0, NETWORK_BYTES)) : address;
}
