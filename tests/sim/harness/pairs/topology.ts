/** Which parts of a pair are lost, and who can therefore reach whom. Pure. @module */

/** The hosts keep the names of the roles that they have at the start. */
export const ROLES = ["active", "standby"] as const;
export type HostRole = typeof ROLES[number];

/** `link` joins the hosts. The other two links lead from a host to the witness. */
export const LINKS = ["link", "active-link", "standby-link"] as const;
export const PARTS = [...ROLES, "witness", ...LINKS] as const;
export type PairPart = typeof PARTS[number];

/** Ways in which the link between the hosts half works: it drops what one host sends, or all UDP. */
export const LINK_FLAWS = ["mute-active", "mute-standby", "udp"] as const;

/** Each of these names is lost at its first mention, and returns at the next. */
export const TOGGLES = [...PARTS, ...LINK_FLAWS, "switch", "site"] as const;
export type PairToggle = typeof TOGGLES[number];

const GROUPS: Partial<Record<PairToggle, readonly PairPart[]>> = {
  switch: LINKS,
  site: [...ROLES, "witness"],
};

/** Returns the role of the other host. */
export function peerOf(role: HostRole): HostRole {
  return role === "active" ? "standby" : "active";
}

/** One state of a pair's parts. It never changes. */
export class PairTopology {
  readonly hasWitness: boolean;
  readonly lost: ReadonlySet<PairToggle>;

  constructor(hasWitness: boolean, lost: ReadonlySet<PairToggle> = new Set()) {
    this.hasWitness = hasWitness;
    this.lost = lost;
  }

  /** Returns the next state. The switch and the site return only if all their parts are lost. */
  toggle(...names: readonly PairToggle[]): PairTopology {
    let { lost } = this;
    for (const name of names) {
      const parts = new Set<PairToggle>(GROUPS[name] ?? [name]);
      lost = parts.isSubsetOf(lost) ? lost.difference(parts) : lost.union(parts);
    }
    return new PairTopology(this.hasWitness, lost);
  }

  isUp(role: HostRole): boolean {
    return !this.lost.has(role);
  }

  reachesWitness(role: HostRole): boolean {
    const isThere = this.hasWitness && !this.lost.has("witness");
    return isThere && this.isUp(role) && !this.lost.has(`${role}-link`);
  }

  /** True if nothing at all passes between the hosts. */
  get isApart(): boolean {
    return this.lost.has("link") || ROLES.some((role) => !this.isUp(role));
  }

  /** True if everything passes between the hosts. */
  get isTogether(): boolean {
    return !this.isApart && LINK_FLAWS.every((flaw) => !this.lost.has(flaw));
  }

  /** True if either host could take over from the other. */
  get isRedundant(): boolean {
    return this.isTogether && ROLES.every((role) => this.reachesWitness(role));
  }

  /** Two states have the same key if they differ only in links that lead to a part that is off. */
  get key(): string {
    const hosts = ROLES.flatMap((role) => [this.isUp(role), this.reachesWitness(role)]);
    const flaws = LINK_FLAWS.map((flaw) => !this.isApart && this.lost.has(flaw));
    return [...hosts, ...flaws, this.isApart, this.lost.has("witness")].map(Number).join("");
  }
}
