/**
 * Computes majorities. Normally a majority is counted among the voters of the newest spec in the
 * log, and one voter changes at a time, so that any two majorities share a node.
 *
 * The witness breaks this rule: it votes only between two voters, so it gains or loses its vote in
 * the same change as a data node ({A,B,witness} → {A,B,C}). Two such majorities may share no node
 * ({A,witness} and {B,C}). Therefore a spec that changes more than one vote is decided jointly
 * until it is known to be committed: elections, commits and reads need a majority of the old voters
 * and a majority of the new (Raft's joint consensus, section 4.3 of Ongaro's dissertation, with one
 * log entry instead of two).
 *
 * @module
 */
import { type ClusterSpec, voters, witnessVotes } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";

/** A group of voters that decides by majority. */
export interface Electorate {
  readonly voters: readonly NodeId[];
  /** True if the witness counts as one more voter. */
  readonly witness: boolean;
  readonly majority: number;
}

/**
 * Caches the voters and the majority size of each cluster spec, because every event needs them and
 * a spec never changes.
 */
const KNOWN = new WeakMap<ClusterSpec, readonly [Electorate]>();

/** Returns the electorate of a cluster spec: its voters, and how many of them are a majority. */
export function electorateOf(spec: ClusterSpec): Electorate {
  return electoratesOf(spec)[0];
}

/** Returns the electorates that decide while a spec is the only one in force. */
export function electoratesOf(spec: ClusterSpec): readonly [Electorate] {
  let known = KNOWN.get(spec);
  if (known === undefined) KNOWN.set(spec, known = [count(spec)]);
  return known;
}

function count(spec: ClusterSpec): Electorate {
  const ids = voters(spec).map((member) => member.id);
  const witness = witnessVotes(spec);
  return { voters: ids, witness, majority: Math.floor((ids.length + (witness ? 1 : 0)) / 2) + 1 };
}

/**
 * True if a change needs a majority of the old voters and a majority of the new ones, because a
 * majority of the new voters alone may share no node with a majority of the old ones, or with
 * exactly half of the old ones. The second case matters because, with an even number of votes, half
 * is enough for a node to keep its resources running (`heartbeat/proof.ts`).
 */
export function needsBoth(before: ClusterSpec, next: ClusterSpec): boolean {
  const [old, young] = [electorateOf(before), electorateOf(next)];
  const gone = old.voters.filter((id) => !young.voters.includes(id)).length;
  const come = young.voters.filter((id) => !old.voters.includes(id)).length;
  const changed = gone + come + (old.witness === young.witness ? 0 : 1);
  const isEven = (old.voters.length + (old.witness ? 1 : 0)) % 2 === 0;
  return changed > 1 || (changed === 1 && isEven);
}

/**
 * True if the nodes that agree, together with the witness if it agrees, are a majority in each of
 * the given sets of voters.
 */
export function isMajority(
  electorates: readonly Electorate[],
  agrees: (node: NodeId) => boolean,
  witnessAgrees: boolean,
): boolean {
  for (const { voters: ids, witness, majority } of electorates) {
    let votes = witness && witnessAgrees ? 1 : 0;
    for (const id of ids) if (agrees(id)) votes++;
    if (votes < majority) return false;
  }
  return true;
}

/**
 * The highest value, for example a log index, that a majority has reached in each of the given sets
 * of voters. `witness` is the value to assume for the witness.
 */
export function reachedBy(
  electorates: readonly Electorate[],
  valueOf: (node: NodeId) => number,
  witness: number,
): number {
  let reached = Infinity;
  for (const each of electorates) {
    const values = each.voters.map(valueOf);
    if (each.witness) values.push(witness);
    reached = Math.min(reached, highestOf(values, each.majority));
  }
  return reached;
}

/** The highest value that `count` of the values reach; for so few, sorting would be slower. */
function highestOf(values: readonly number[], count: number): number {
  let highest = 0;
  for (const value of values) {
    let reaching = 0;
    for (const other of values) if (other >= value) reaching++;
    if (reaching >= count && value > highest) highest = value;
  }
  return highest;
}
