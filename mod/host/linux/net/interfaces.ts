/** Finds the interface for each of this host's addresses, and whether it has a carrier. @module */
import { parseAddress } from "../../../base/address.ts";
import { formatIp, parseIp } from "../../../base/ip.ts";
import { linksByIndex, readAll } from "./virtual_address.ts";

/** An address that this node listens on, and the interface that has it. */
export interface OwnInterface {
  /** `HOST:PORT`, as it was passed to {@link OwnInterfaces}. */
  readonly address: string;
  /** Name of the interface; null if no interface has that address. */
  readonly name: string | null;
  /** True if the interface is enabled and has a carrier. */
  readonly up: boolean;
}

/**
 * How long the kernel's list of interfaces is cached. Every status request needs it, and links
 * rarely change.
 */
const FRESH_MS = 1000;

/**
 * Returns the IP address in `HOST:PORT`; null for a host name, a wildcard or a loopback address.
 */
function outwardIp(address: string): Uint8Array | null {
  const ip = parseIp(parseAddress(address)?.hostname ?? "");
  if (ip === null || ip.every((byte) => byte === 0)) return null;
  const isLoopback = ip.length === 4 ? ip[0] === 127 : formatIp(ip) === "::1";
  return isLoopback ? null : ip;
}

/** The interfaces that have the given addresses, as they were at most {@link FRESH_MS} ago. */
export class OwnInterfaces {
  readonly #wanted: readonly { readonly address: string; readonly ip: string }[];
  /**
   * The interface that last had each address. This must be remembered, because some hosts remove an
   * address when its interface loses the carrier.
   */
  readonly #last = new Map<string, number>();
  #found: readonly OwnInterface[] = [];
  #lookedAt = -Infinity;

  constructor(addresses: readonly string[]) {
    this.#wanted = addresses.flatMap((address) => {
      const ip = outwardIp(address);
      return ip === null ? [] : [{ address, ip: formatIp(ip) }];
    });
  }

  get now(): readonly OwnInterface[] {
    if (performance.now() - this.#lookedAt < FRESH_MS) return this.#found;
    this.#lookedAt = performance.now();
    return this.#found = this.#wanted.length === 0 ? [] : this.#look();
  }

  #look(): readonly OwnInterface[] {
    const [links, all] = [linksByIndex(), readAll("addresses")];
    // If the kernel query fails, report nothing: no interface is known to be down.
    if (typeof links === "number" || typeof all === "number") return [];
    const owners = new Map(all.addresses.map((each) => [formatIp(each.address), each.index]));
    return this.#wanted.map(({ address, ip }) => {
      const at = owners.get(ip);
      if (at !== undefined) this.#last.set(ip, at);
      const link = links.get(at ?? this.#last.get(ip) ?? -1);
      if (link?.up === false) return { address, name: link.name, up: false };
      return { address, name: at === undefined ? null : link?.name ?? null, up: at !== undefined };
    });
  }
}
