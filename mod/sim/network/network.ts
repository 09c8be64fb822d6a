/**
 * The addresses of hosts, and the state of the network between them. A *path* leads from one host
 * to one interface of another, in one direction: each direction has its own faults. `udp.ts` sends
 * datagrams over it, `tcp.ts` byte streams.
 *
 * @module
 */
import { formatHost, parseAddress } from "../../base/address.ts";
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import { draw, type Range } from "../options.ts";
import type { World } from "../world.ts";

/** The delay and the faults of a path; faults other than `cut` are probabilities. */
export interface PathCondition {
  delayMs: Range;
  loss: number;
  duplicate: number;
  replay: number;
  corrupt: number;
  /** True if nothing gets through: datagrams in flight are lost, and byte streams stall. */
  cut: boolean;
}

/** The path from one host to another over one link, in one direction. */
export interface Path extends PathCondition {
  readonly from: number;
  readonly to: number;
  readonly link: number;
  readonly prng: Prng;
}

/** An address that belongs to a host. */
export interface Place {
  readonly host: number;
  readonly link: number;
  readonly port: number;
  /** The address in canonical form, which is used to look up the sockets that are bound to it. */
  readonly key: string;
}

/** Selects the network paths that a fault affects. If `link` is omitted, all links are affected. */
export interface Way {
  readonly from: number;
  readonly to: number;
  readonly link?: number;
}

/** Maximum number of addresses in the cache. */
const PLACES_MAX = 1024;
const WILDCARDS: readonly string[] = ["0.0.0.0", "::"];

/** All addresses and paths of a simulated network. */
export class SimNetwork {
  readonly world: World;
  /** The IP addresses of each host, one per link. */
  readonly #interfaces: (readonly string[])[] = [];
  readonly #paths: Path[] = [];
  /** All paths, indexed by sending host, receiving host and link. */
  readonly #index: Path[][][] = [];
  readonly #places = new Map<string, Place | null>();
  /** For the key `FROM TO`, the host that gets what host FROM sends to the addresses of host TO. */
  readonly #redirects = new Map<string, number>();
  readonly #listeners: (() => void)[] = [];

  constructor(world: World) {
    this.world = world;
  }

  /**
   * Adds host number `host` (0, 1, …) with one address for each link, for example
   * `["10.0.0.1", "10.1.0.1"]`.
   */
  addHost(host: number, names: readonly string[]): void {
    this.#interfaces[host] = names;
    this.#places.clear();
  }

  /** Number of hosts. */
  get hosts(): number {
    return this.#interfaces.length;
  }

  /** The path from one host to an interface of another. */
  path(from: number, to: number, link: number): Path {
    const known = this.#index[from]?.[to]?.[link];
    if (known !== undefined) return known;
    const prng = this.world.prng(`path ${from} ${to} ${link}`);
    const path: Path = { ...this.#healthy(), cut: false, from, to, link, prng };
    ((this.#index[from] ??= [])[to] ??= [])[link] = path;
    this.#paths.push(path);
    return path;
  }

  /** The host and the link to which `address` belongs; null if no host has it. */
  place(address: string): Place | null {
    const known = this.#places.get(address);
    if (known !== undefined) return known;
    const place = this.#find(address);
    if (this.#places.size >= PLACES_MAX) this.#places.clear();
    this.#places.set(address, place);
    return place;
  }

  /** Where the packets arrive that host `from` sends to `address`; null if no host has it. */
  destination(from: number, address: string): Place | null {
    const place = this.place(address);
    if (place === null || this.#redirects.size === 0) return place;
    const host = this.#redirects.get(`${from} ${place.host}`);
    return host === undefined ? place : this.place(this.nameOf(host, place.link, place.port));
  }

  /**
   * Until {@link heal}, host `instead` gets the packets of `way`, as if it had the same addresses
   * as their receiver and had answered the sender's ARP request.
   */
  redirect(way: Way, instead: number): void {
    this.#redirects.set(`${way.from} ${way.to}`, instead);
    this.cut(way);
  }

  /**
   * The addresses on which a host listens if it binds `local`: all of its addresses for a wildcard,
   * none if `local` belongs to another host.
   */
  localPlaces(host: number, local: string): readonly Place[] {
    const parsed = parseAddress(local);
    const names = this.#interfaces[host] ?? [];
    if (parsed === null) return [];
    const { hostname, port } = parsed;
    if (!WILDCARDS.includes(hostname)) {
      const place = this.place(local);
      return place?.host === host ? [place] : [];
    }
    return names.map((name, link) => ({ host, link, port, key: keyOf(name, port) }));
  }

  /** The sender's address as the receiver sees it. */
  nameOf(host: number, link: number, port: number): string {
    const names = this.#interfaces[host] ?? [];
    return keyOf(names[link] ?? names[0] ?? "", port);
  }

  /** Cuts the network paths that `way` selects. The opposite direction is not affected. */
  cut(way: Way): void {
    for (const path of this.#onWay(way)) path.cut = true;
    this.#changed();
  }

  /** Reconnects the network paths that `way` selects; their other faults remain. */
  mend(way: Way): void {
    for (const path of this.#onWay(way)) path.cut = false;
    this.#changed();
  }

  /**
   * Cuts all paths between different groups and reconnects all others. A host that is not in any
   * group is isolated.
   */
  partition(groups: readonly (readonly number[])[]): void {
    for (let from = 0; from < this.hosts; from++) {
      for (let to = 0; to < this.hosts; to++) {
        const apart = from !== to && !groups.some((g) => g.includes(from) && g.includes(to));
        for (const path of this.#onWay({ from, to })) path.cut = apart;
      }
    }
    this.#changed();
  }

  /** Makes paths worse (or better) than the simulation options specify, until {@link heal}. */
  degrade(way: Way, condition: Partial<Omit<PathCondition, "cut">>): void {
    for (const path of this.#onWay(way)) Object.assign(path, condition);
  }

  /** Resets all paths to the options of the simulation, but with a loss of at most `lossMax`. */
  heal(lossMax = 1): void {
    this.#redirects.clear();
    const healthy = this.#healthy();
    const loss = Math.min(healthy.loss, lossMax);
    for (const path of this.#paths) Object.assign(path, healthy, { loss, cut: false });
    this.#changed();
  }

  /** Calls `listener` whenever paths have been cut or repaired. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Chooses a random transit time for one datagram or segment. */
  delay(path: Path): Millis {
    return draw(path.prng, path.delayMs);
  }

  #healthy(): Omit<PathCondition, "cut"> {
    const { netDelayMs, netLoss, netDuplicate, netReplay, netCorrupt } = this.world.options;
    return {
      delayMs: netDelayMs,
      loss: netLoss,
      duplicate: netDuplicate,
      replay: netReplay,
      corrupt: netCorrupt,
    };
  }

  #onWay({ from, to, link }: Way): Path[] {
    if (link !== undefined) return [this.path(from, to, link)];
    const links = Math.max(1, this.#interfaces[to]?.length ?? 0);
    return Array.from({ length: links }, (_, each) => this.path(from, to, each));
  }

  #find(address: string): Place | null {
    const parsed = parseAddress(address);
    if (parsed === null) return null;
    const { hostname, port } = parsed;
    for (const [host, names] of this.#interfaces.entries()) {
      const link = names.indexOf(hostname);
      if (link >= 0) return { host, link, port, key: keyOf(hostname, port) };
    }
    return null;
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}

function keyOf(name: string, port: number): string {
  return `${formatHost(name)}:${port}`;
}
