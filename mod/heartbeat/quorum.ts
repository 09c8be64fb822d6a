/** Pure functions that count votes. @module */
import { type ClusterSpec, voters, witnessVotes } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import { EPOCH, type Instant } from "../base/time.ts";

/** All votes in the spec, whether or not their nodes are online. */
export function expectedVotes(spec: ClusterSpec): number {
  const votes = voters(spec).reduce((sum, member) => sum + member.votes, 0);
  return votes + (witnessVotes(spec) ? 1 : 0);
}

/** The number of votes needed for a majority: floor(total / 2) + 1. */
export function neededVotes(spec: ClusterSpec): number {
  return Math.floor(expectedVotes(spec) / 2) + 1;
}

/**
 * The smallest number of votes that can deny the others a majority: half of an even total, or a
 * majority of an odd total.
 */
export function blockingVotes(spec: ClusterSpec): number {
  return expectedVotes(spec) - neededVotes(spec) + 1;
}

/** The votes of one member; 0 for a learner, and for a node that is not a member. */
export function votesOf(spec: ClusterSpec, node: NodeId): number {
  const member = spec.members.find((each) => each.id === node);
  return member?.role === "voter" ? member.votes : 0;
}

/** The votes of the online members, plus the witness vote if this node holds it. */
export function presentVotes(
  spec: ClusterSpec,
  online: Iterable<NodeId>,
  witnessHeld: boolean,
): number {
  let votes = witnessHeld && witnessVotes(spec) ? 1 : 0;
  for (const node of online) votes += votesOf(spec, node);
  return votes;
}

/** A number of votes, and the time up to which they count. */
export interface DatedVotes {
  readonly votes: number;
  readonly at: Instant;
}

/**
 * Each entry of `dated` holds votes that count up to a certain time. Returns the latest time at
 * which at least `needed` votes still count; `EPOCH` if there are too few votes.
 */
export function majorityInstant(dated: readonly DatedVotes[], needed: number): Instant {
  let votes = 0;
  for (const each of [...dated].sort((a, b) => b.at - a.at)) {
    votes += each.votes;
    if (votes >= needed) return each.at;
  }
  return EPOCH;
}
