/**
 * The cluster spec: the cluster's members, their votes and their addresses. The config core
 * replicates it.
 *
 * @module
 */
import { isWildcard } from "../address.ts";
import { type ClusterId, isNodeName, MEMBERS_MAX, type NodeId } from "../id.ts";
import {
  choice,
  hex,
  type Infer,
  list,
  option,
  type Schema,
  struct,
  text,
  u16,
  u8,
} from "../codec/schema.ts";
import { PROFILE_NAMES, type ProfileName } from "../timing.ts";

/** Maximum number of links between two nodes. */
export const LINKS_MAX = 8;

/** One member. A learner receives the log but has no vote. */
export interface Member {
  readonly id: NodeId;
  readonly name: string;
  readonly role: "voter" | "learner";
  /**
   * Number of votes that the member has when the heartbeat core computes the quorum. In Raft, each
   * voter always has one vote.
   */
  readonly votes: number;
  /** The member's UDP heartbeat addresses (`HOST:PORT`), one per link. */
  readonly links: readonly string[];
  /** TCP address `HOST:PORT` for connections from peers. */
  readonly peer: string;
}

/** Identifies the witness, which has a vote in clusters with two voters. */
export interface WitnessSpec {
  /** The uuid in the label of the witness disk: 32 hex digits. */
  readonly disk: string;
}

/** The complete description of a cluster, replicated as one value. */
export interface ClusterSpec {
  readonly id: ClusterId;
  readonly name: string;
  readonly profile: ProfileName;
  readonly members: readonly Member[];
  readonly witness: WitnessSpec | null;
}

/** A change to the cluster spec, which affects at most one member. */
export type SpecChange =
  | {
    readonly change: "add-learner";
    readonly name: string;
    readonly links: readonly string[];
    readonly peer: string;
  }
  | { readonly change: "promote"; readonly node: NodeId }
  | { readonly change: "remove"; readonly node: NodeId }
  | { readonly change: "rename"; readonly node: NodeId; readonly name: string }
  | {
    readonly change: "readdress";
    readonly node: NodeId;
    readonly links: readonly string[];
    readonly peer: string;
  }
  | { readonly change: "profile"; readonly profile: ClusterSpec["profile"] }
  | { readonly change: "witness"; readonly disk: string | null };

const MEMBER = struct({
  id: u16,
  name: text(63),
  role: choice(["voter", "learner"]),
  votes: u8,
  links: list(text(255), LINKS_MAX),
  peer: text(255),
});

const SPEC = struct({
  id: hex(16),
  name: text(63),
  profile: choice(PROFILE_NAMES),
  members: list(MEMBER, MEMBERS_MAX),
  witness: option(struct({ disk: hex(16) })),
});

/** The wire layout of a {@link ClusterSpec}. Check {@link specFault} after decoding. */
export const CLUSTER_SPEC = SPEC as unknown as Schema<ClusterSpec>;
/** Does not compile if the wire layout and {@link ClusterSpec} differ. */
type Same = Infer<typeof SPEC> extends Omit<ClusterSpec, "id" | "members"> ? true : never;
const _same: Same = true;

/** Returns the voters, in the order of the spec. */
export function voters(spec: ClusterSpec): readonly Member[] {
  return spec.members.filter((member) => member.role === "voter");
}

/** True if the cluster has a witness and exactly two voters, in which case the witness votes. */
export function witnessVotes(spec: ClusterSpec): boolean {
  return spec.witness !== null && voters(spec).length === 2;
}

/** True if both specs give the same members the same number of votes. */
export function haveSameVotes(a: ClusterSpec, b: ClusterSpec): boolean {
  const [ours, theirs] = [voters(a), voters(b)];
  const isTheirs = ({ id, votes }: Member) =>
    theirs.some((each) => each.id === id && each.votes === votes);
  return witnessVotes(a) === witnessVotes(b) && ours.length === theirs.length &&
    ours.every(isTheirs);
}

/** The member with this id, or undefined. */
export function memberOf(spec: ClusterSpec, id: NodeId): Member | undefined {
  return spec.members.find((member) => member.id === id);
}

/** Returns a member's name for display; `node N` if it is not a member. */
export function nameOf(spec: ClusterSpec | null, id: NodeId): string {
  return (spec && memberOf(spec, id)?.name) ?? `node ${id}`;
}

/**
 * Returns the display name of a removed node: its name or, if another member now has that name, its
 * number followed by the former name in parentheses.
 */
export function formerName(spec: ClusterSpec, id: NodeId, name: string): string {
  return spec.members.some((member) => member.name === name) ? `${id} (formerly ${name})` : name;
}

/**
 * Returns the addresses at which a node accepts connections from peers: its `peer` address,
 * followed by the IP address of each of its `links` with the same port, in case the first network
 * fails.
 */
export function peerWays({ links, peer }: Pick<Member, "links" | "peer">): readonly string[] {
  const [own = "", ...hosts] = [peer, ...links].map((each) => each.replace(/:\d+$/, ""));
  if (isWildcard(own)) return [peer];
  const others = new Set(hosts.filter((host) => host !== own && !isWildcard(host)));
  return [peer, ...[...others].map((host) => host + peer.slice(own.length))];
}

/** The peer addresses of all other members. */
export function peersOf(spec: ClusterSpec, self: NodeId): ReadonlyMap<NodeId, readonly string[]> {
  const others = spec.members.filter(({ id }) => id !== self);
  return new Map(others.map((member) => [member.id, peerWays(member)] as const));
}

/**
 * Returns a clause that describes what is wrong with a cluster spec that was received or read from
 * a file; null if it is valid.
 */
export function specFault(spec: ClusterSpec): string | null {
  const { members } = spec;
  if (members.length === 0 || members.length > MEMBERS_MAX) {
    return "a cluster must have 1 to 64 members";
  }
  if (new Set(members.map((m) => m.id)).size !== members.length) return "two members share an id";
  if (new Set(members.map((m) => m.name)).size !== members.length) {
    return "two members share a name";
  }
  const addresses = members.flatMap((m) => [...m.links.map((l) => `udp ${l}`), `tcp ${m.peer}`]);
  if (new Set(addresses).size !== addresses.length) return "two members share an address";
  for (const member of members) {
    if (member.id < 1) return "a node id must be 1 to 65535";
    if (!isNodeName(member.name)) return `"${member.name}" is not a valid node name`;
    if (member.links.length === 0) return `${member.name} has no heartbeat link`;
  }
  return members.some((m) => m.role === "voter") ? null : "there is no voter";
}
