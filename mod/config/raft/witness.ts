/**
 * The witness as a voter: which node it votes for, and which entries it lets a leader commit. These
 * are pure functions of the witness register, which holds a term, a vote and a replication set (the
 * nodes that have every committed entry), as in "extended Raft".
 *
 * - The witness votes only for a node in the replication set, and only once per term. So a node
 *   that it elects has every committed entry.
 * - A vote narrows the set to the elected node in the same write. From then on the elected node
 *   commits alone, and the other node cannot be elected without the elected node's vote.
 * - A leader widens the set again only after it has resumed waiting for both nodes before each
 *   commit.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { WitnessRegister } from "../../streams.ts";

/** A node that is asking for the witness's vote. */
export interface Candidate {
  readonly node: NodeId;
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/**
 * The content to write to the witness register if the vote is granted, or the reason why it is
 * refused.
 */
export type WitnessVerdict =
  | { readonly granted: true; readonly register: WitnessRegister }
  /**
   * The vote is refused. The reason `cascade` means that another node might hold committed entries
   * that the candidate lacks.
   */
  | { readonly granted: false; readonly why: "cascade" | "term" | "voted" | "log" };

/** Decides whether the witness votes for this candidate. */
export function askWitness(register: WitnessRegister, candidate: Candidate): WitnessVerdict {
  const { node, term, lastTerm, lastIndex } = candidate;
  if (!register.set.includes(node)) return { granted: false, why: "cascade" };
  if (term < register.term) return { granted: false, why: "term" };
  if (term === register.term && register.vote !== null && register.vote !== node) {
    return { granted: false, why: "voted" };
  }
  const older = lastTerm < register.lastTerm ||
    (lastTerm === register.lastTerm && lastIndex < register.lastIndex);
  if (older) return { granted: false, why: "log" };
  const subterm = term > register.term ? 0 : register.subterm + 1;
  const version = register.version + 1;
  return {
    granted: true,
    register: { version, term, vote: node, subterm, set: [node], lastTerm, lastIndex },
  };
}

/**
 * The content that a leader writes to the witness register once it has brought the other node up to
 * date.
 */
export function widened(
  register: WitnessRegister,
  leader: Candidate,
  set: readonly NodeId[],
): WitnessRegister {
  const newer = leader.term > register.term;
  return {
    version: register.version + 1,
    term: Math.max(leader.term, register.term),
    vote: newer ? leader.node : register.vote,
    subterm: newer ? 0 : register.subterm + 1,
    set: [...set].sort((a, b) => a - b),
    lastTerm: leader.lastTerm,
    lastIndex: leader.lastIndex,
  };
}

/** True if both lists name the same nodes. */
export function sameSet(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
