/**
 * Decides which of two differing replicas is wrong. If a majority agrees with the leader, the other
 * replica is wrong; if most replicas differ from the leader's, the leader's is wrong
 * (`divergence.ts`). Otherwise neither replica is trusted, not even the leader's. Then both nodes
 * verify their data, in memory and on disk, and a node whose verification fails reports its replica
 * as wrong. If both verifications succeed, an administrator decides, and nothing is overwritten
 * until then.
 *
 * A wrong replica stops voting immediately, its acknowledgements no longer count, and it is rebuilt
 * completely.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { isMajority } from "./quorum.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./state.ts";
import type { MessageOf } from "../wire/messages.ts";

/**
 * Two replicas no longer count as differing once the difference has not been reported for this many
 * heartbeats.
 */
const DOUBT_BEATS = 6;

/**
 * Marks this replica as wrong: until it is rebuilt, it neither leads nor votes, and its
 * acknowledgements do not count.
 */
export function condemn(raft: Raft, because: Reason): void {
  if (raft.diverged) return;
  raft.diverged = true;
  raft.doubt = null;
  raft.say("this replica is damaged", because);
  if (raft.role !== "follower") raft.becomeFollower(null, because);
  raft.persist({ hardState: raft.hardState() });
}

/**
 * Called on the leader for each member at every heartbeat. As long as the member's replica differs
 * from the leader's, tells the member so.
 */
export function tendDoubt(raft: Raft, node: NodeId, progress: Progress): void {
  if (raft.role !== "leader" || !progress.diverged || progress.confessed) return;
  const { divergedAt: index } = progress;
  const sure = agreesWithUs(raft, index);
  raft.send(node, { kind: "differs", term: raft.term, index, sure }, true);
  if (!sure) doubt(raft, node, index);
}

/** Called when the leader reports that this replica differs from the leader's. */
export function onDiffers(raft: Raft, from: NodeId, message: MessageOf<"differs">): void {
  const { term, index, sure } = message;
  if (term !== raft.term || from !== raft.leader || raft.diverged || raft.recovery !== null) return;
  // Accept the majority's verdict against this replica only if the leader is known to have
  // everything that was committed here. Otherwise the majority may be the side that lost data.
  const isProven = sure && raft.continuedIn === term;
  if (isProven) condemn(raft, reason("config.told-odd", { node: raft.name(from), index }));
  else doubt(raft, from, index);
}

/**
 * Called when a second instance of a member has started, for example from a copied disk, or has
 * stopped. The two instances count as a single voter with a single log, and each can cast votes or
 * acknowledge entries without the other knowing. So while both are running, their messages are
 * disregarded, including those received earlier.
 */
export function onTwin(raft: Raft, node: NodeId, twin: boolean): void {
  if (twin) raft.twins.add(node);
  else raft.twins.delete(node);
  raft.granted.delete(node);
  if (raft.progress.has(node)) raft.follow(node);
}

/**
 * Called after each event: forgets a difference between two replicas that is no longer reported.
 */
export function endDoubt(raft: Raft): void {
  const { doubt, now, timing } = raft;
  if (doubt !== null && now - doubt.at > DOUBT_BEATS * timing.raftBeatMs) raft.doubt = null;
}

/**
 * Returns a sentence for administrators that states which two replicas differ, and what to do if no
 * majority shows which is wrong; null if no difference is known.
 */
export function doubtText(raft: Raft): string | null {
  const { doubt, self } = raft;
  if (doubt === null) return null;
  return `${raft.name(self)} and ${raft.name(doubt.node)} differ at index ${doubt.index}, and no ` +
    "majority shows which is wrong: compare them (pentad config verify and config export on " +
    "both), stop the wrong node, move its config.db aside, and restart it so that it copies " +
    "the data from the other node";
}

/**
 * Called whenever this replica is found to differ from another and it is unknown which of the two
 * is wrong. While the difference persists, this node reports it and accepts no writes.
 */
export function doubt(raft: Raft, node: NodeId, index: number): void {
  const known = raft.doubt;
  raft.doubt = { node, index, at: raft.now };
  if (known?.node === node) return;
  const args = { node: raft.name(raft.self), other: raft.name(node), index };
  raft.say("two replicas differ", reason("config.undecided", args));
}

/**
 * True if a majority of the voters, this node included, are known to have the same data as this
 * node at log index `index`. The witness does not count, because it holds no data.
 */
function agreesWithUs(raft: Raft, index: number): boolean {
  const agrees = (id: NodeId) => {
    if (id === raft.self) return true;
    const progress = raft.progress.get(id);
    return progress !== undefined && !progress.diverged &&
      progress.agreed >= Math.min(index, raft.applied);
  };
  return isMajority(raft.electorates, agrees, false);
}
