/**
 * Decides when a pair may add, remove or replace its witness. A witness on another disk is
 * another voter: {A,B,W1} → {A,B,W2} would change two votes, and {A,W1} and {B,W2} are majorities
 * that share no node. So W1 is removed first and W2 added afterwards, one vote at a time. Two
 * things must be true before W2 is added:
 *
 * - No node commits alone through W1 any more. Otherwise it would continue to do so under W2, whose
 *   register does not show which entries that node committed alone.
 * - The other voter uses the spec without a witness, not only in its log but also in its other
 *   cores, which follow what is known to be committed. If the other voter lagged behind, it could
 *   hold W1 while the first node holds W2, and each would consider itself the majority.
 *
 * @module
 */
import { type ClusterSpec, voters, witnessVotes } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import type { Raft } from "./state.ts";

/**
 * Why the change of witness in the cluster spec `next` must be refused for now; null if it is
 * allowed.
 */
export function witnessFault(raft: Raft, next: ClusterSpec): Problem | null {
  const { spec, index } = raft.specAt;
  const [before, after] = [spec, next].map((each) =>
    witnessVotes(each) ? each.witness?.disk : null
  );
  if (before === after) return null;
  if (before !== null && after !== null) {
    const why = "a witness cannot be replaced in one step: " +
      "remove the old witness first, then set the new one";
    return problem("config.unsafe-membership", why);
  }
  if (after === null) {
    if (!raft.witness.solo && !raft.alone) return null;
    const why =
      "the other node may still lack changes that this node committed with only the witness's vote";
    return problem("config.membership-busy", why);
  }
  const late = voters(spec).find(({ id }) => id !== raft.self && !goesBy(raft, id, index));
  if (late === undefined) return null;
  return problem("config.membership-busy", `"${late.name}" has not received the last change yet`);
}

/**
 * True if all cores of another node have adopted the cluster spec at log index `index`, and cannot
 * revert to an older spec.
 */
function goesBy(raft: Raft, node: NodeId, index: number): boolean {
  const progress = raft.progress.get(node);
  return progress !== undefined && progress.recovery === null && progress.applied >= index;
}
