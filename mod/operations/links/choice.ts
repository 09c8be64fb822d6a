/** Chooses the addresses between which a disk or a database is replicated. Pure. @module */
import * as z from "zod";
import { hostOf } from "../../base/address.ts";
import type { Member } from "../../base/cluster/cluster.ts";
import {
  hostIn,
  isInNetwork,
  isPublicAddress,
  migrationNetworkIn,
  type OwnNetwork,
  parseNetwork,
} from "../../base/cluster/own_network.ts";
import { ask, type Asking } from "../calls.ts";
import { allDisks, mustBeMembers, usage } from "../disks/stored.ts";
import type { Cluster, Ground } from "../operation.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type Addresses, findLink, findOldNode, whyUnaskable } from "./search.ts";

type Host = Pick<Member, "name" | "peer" | "links">;

export interface Link {
  /** The address of every node. */
  readonly hosts: Addresses;
  /** For the record. Empty if they are the nodes' own, so that they follow `node readdress`. */
  readonly addresses: Addresses;
}

export interface LinkRequest {
  readonly kind: "disk" | "database";
  readonly nodes: readonly string[];
  /** A network, or an interface or address of one of the nodes. */
  readonly link?: string | undefined;
}

export function linkText() {
  return z.string().regex(/^[\w.:@-]{1,45}(\/\d{1,3})?$/).meta({
    description: "Replicate over this interface or network, such as wg0 or 10.1.0.0/24",
  });
}

/** Throws if the request names a link that does not connect its nodes. */
export function* chooseLink(request: LinkRequest, cluster: Ground): Asking<Link> {
  const { kind, nodes, link } = request;
  const members = (yield* ask("memberAddresses")).filter(({ name }) => nodes.includes(name));
  const own = Object.fromEntries(members.map(({ name, peer }) => [name, hostOf(peer)]));
  // Any older daemon would drop the addresses from the record of a database.
  const old = kind === "database" ? findOldNode(cluster.status.nodes) : null;
  if (link !== undefined) {
    mustBeMembers(members.map(({ name }) => name), nodes);
    if (old !== null) throw new ProblemError("storage.no-link", old);
  }
  const network = kind === "disk" ? migrationNetworkIn(cluster.files.text("datacenter.cfg")) : null;
  const named = link === undefined
    ? network && (yield* findMigrationLink(network, members, cluster))
    : yield* findNamed(link, members, cluster);
  const found = named ??
    (old === null && isPublic(own) ? yield* findPrivate(members, cluster) : null);
  const hosts = found ?? own;
  // A cluster file compares a disk's `network` with its record.
  const isPinned = (kind === "disk" && named !== null) ||
    nodes.some((node) => hosts[node] !== own[node]);
  return { hosts, addresses: isPinned ? hosts : {} };
}

/** For a command without a plan: chooses the link, notes it, and returns what the record needs. */
export function* announceLink(request: LinkRequest, cluster: Cluster): Asking<Addresses> {
  const link = yield* chooseLink(request, cluster);
  describeLink(link, request.kind).forEach((line) => cluster.note(line));
  return link.addresses;
}

/** Returns what the user should know before any data is sent; nothing for the usual private link. */
export function describeLink({ hosts, addresses }: Link, kind: LinkRequest["kind"]): string[] {
  const ends = Object.values(hosts).join(" and ");
  if (!isPublic(hosts)) {
    return Object.keys(addresses).length === 0 ? [] : [`the data is replicated between ${ends}`];
  }
  const unless = kind === "database" ? " unless the servers use TLS" : "";
  return [
    `the data crosses a public network between ${ends}, UNENCRYPTED${unless}; to avoid that, ` +
    "first connect the hosts by a private network or WireGuard (docs/reference/encryption.md)",
  ];
}

export function isPublic(hosts: Addresses): boolean {
  return Object.values(hosts).some(isPublicAddress);
}

function* findNamed(link: string, members: readonly Host[], cluster: Ground): Asking<Addresses> {
  const nodes = members.map(({ name }) => name);
  const network = parseNetwork(link);
  if (network === null && link.includes("/")) {
    throw usage(`"${link}" is not a valid network (for example, 10.1.0.0/24)`);
  }
  const found = network === null
    ? yield* findLink(nodes, { name: link }, cluster)
    : pickHosts(members, (member) => hostIn(network, member)) ??
      (yield* findLink(nodes, { allows: (address) => isInNetwork(address, network) }, cluster));
  if (found !== null) return found;
  throw new ProblemError(
    "storage.no-link",
    whyUnaskable(nodes, cluster) ??
      `${nodes.join(" and ")} do not reach each other over ${link}; compare ip address on ` +
        "these hosts, and try ping",
  );
}

function* findMigrationLink(
  network: OwnNetwork,
  members: readonly Host[],
  cluster: Ground,
): Asking<Addresses | null> {
  return pickHosts(members, (member) => hostIn(network, member)) ??
    (yield* findAllowed(members, (address) => isInNetwork(address, network), cluster));
}

function* findPrivate(members: readonly Host[], cluster: Ground): Asking<Addresses | null> {
  const found = yield* findAllowed(members, (address) => !isPublicAddress(address), cluster);
  if (found !== null) return found;
  // Heartbeat links with the same number are connected, and even an older node has told them.
  return members[0]?.links
    .map((_, at) => pickHosts(members, ({ links }) => links[at] && hostOf(links[at])))
    .find((hosts) => hosts !== null && !isPublic(hosts)) ?? null;
}

/** The link of another disk counts even while it is down, or data would go in clear just then. */
function* findAllowed(
  members: readonly Host[],
  allows: (address: string) => boolean,
  cluster: Ground,
): Asking<Addresses | null> {
  const used = allDisks(cluster.files)
    .map(({ addresses }) => pickHosts(members, ({ name }) => addresses[name]))
    .find((hosts) => hosts !== null && Object.values(hosts).every(allows));
  return used ?? (yield* findLink(members.map(({ name }) => name), { allows }, cluster));
}

/** Null unless every member has an address. */
function pickHosts(
  members: readonly Host[],
  pick: (member: Host) => string | null | undefined,
): Addresses | null {
  const entries = members.map((member) => [member.name, pick(member) ?? ""] as const);
  return entries.every(([, host]) => host !== "") ? Object.fromEntries(entries) : null;
}
