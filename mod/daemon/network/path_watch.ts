/**
 * Detects network paths to other members whose MTU is smaller than the packets that this host
 * sends.
 *
 * @module
 */
import { parseAddress } from "../../base/address.ts";
import type { Member } from "../../base/cluster/cluster.ts";
import { measurePath, type PathSize } from "../../host/linux/net/path_size.ts";
import type { NarrowPathStatus } from "../../node/view.ts";

/** Minimum time between MTU measurements of the network paths to other members. */
const LOOK_MS = 600_000;

/** The input of {@link PathWatch}. */
export interface PathWatchParts {
  /** Returns the members of the cluster other than this node. */
  readonly members: () => readonly Pick<Member, "name" | "links">[];
  /**
   * Called once when a path turns out to be unable to carry this host's largest packets, and once
   * when it can carry them again.
   */
  readonly tell: (text: string) => void;
  readonly measure?: (host: string) => Promise<PathSize | null>;
}

/**
 * Measures the largest packet size that each network path can carry. A measurement starts when a
 * caller asks for the result and the last one is old; the caller gets the old result immediately.
 */
export class PathWatch {
  readonly #parts: PathWatchParts;
  #narrow: readonly NarrowPathStatus[] = [];
  #lookedAt = -Infinity;

  constructor(parts: PathWatchParts) {
    this.#parts = parts;
  }

  /** The paths that could not carry this host's largest packets at the last measurement. */
  get narrow(): readonly NarrowPathStatus[] {
    const members = this.#parts.members();
    if (members.length > 0 && performance.now() - this.#lookedAt > LOOK_MS) {
      this.#lookedAt = performance.now();
      void this.look(members);
    }
    return this.#narrow;
  }

  /** Measures the paths to these members, one after the other. */
  async look(members: ReturnType<PathWatchParts["members"]>): Promise<void> {
    const { measure = measurePath, tell } = this.#parts;
    const found: NarrowPathStatus[] = [];
    const wide: string[] = [];
    const before = new Map(this.#narrow.map((each) => [each.link, each]));
    for (const { name, links } of members) {
      for (const link of links) {
        const host = parseAddress(link)?.hostname;
        const size = host === undefined ? null : await measure(host);
        // If a host does not answer at all, keep the last result for its path. The silence is
        // reported elsewhere.
        if (size === null || size.takes === 0) found.push(...listOf(before.get(link)));
        else if (size.takes >= size.sends) wide.push(link);
        else found.push({ node: name, link, sends: size.sends, takes: size.takes });
      }
    }
    this.#narrow = found;
    for (const { node, link, sends, takes } of found) {
      if (before.get(link)?.takes === takes) continue;
      tell(
        `the path to ${node} over ${link} carries packets of up to ${takes} bytes, but this host sends up to ${sends}`,
      );
    }
    for (const { node, link } of before.values()) {
      if (wide.includes(link)) {
        tell(`the path to ${node} over ${link} can carry full-size packets again`);
      }
    }
  }
}

function listOf<T>(value: T | undefined): T[] {
  return value === undefined ? [] : [value];
}
