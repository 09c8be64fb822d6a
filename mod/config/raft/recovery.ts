/**
 * Recovery of a replica that lost data: its database was damaged, missing, or an older copy of
 * itself. Such a replica must not vote, because it no longer knows what it helped to commit. With
 * an empty log it would vote for any candidate, even for one that lacks those entries.
 *
 * It has no vote until the leader has restored all of its data. If its term and vote are known from
 * the seal file (a small file beside the database that keeps a copy of them), its acknowledgements
 * of restored entries count. If they are not, it may have forgotten a promise to a newer leader,
 * and none of its replies count.
 *
 * The leader ends the recovery, and must be sure that it leads: after it heard of the loss, a
 * majority *without* this replica must have answered it (if term and vote are lost: every other
 * voter, because this replica may have voted for any of them in a newer term). The leader must also
 * have committed an entry of its own term, because only then does it know everything that was ever
 * committed.
 *
 * @module
 */
import { type ClusterSpec, voters } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import type { ProblemCode } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import type { DatabaseBeginning, DatabaseDamage } from "../../host/ports.ts";
import { isMajority } from "./quorum.ts";
import type { Progress, Recovery } from "./progress.ts";
import type { Raft } from "./state.ts";
import { decodeEntry, type MessageOf } from "../wire/messages.ts";

/** What a node with a lost database does: start with an empty one and recover, or not start. */
export type LossVerdict =
  | { readonly beginning: DatabaseBeginning }
  | { readonly code: ProblemCode; readonly why: string };

/**
 * Decides what to do with a database that could not be opened. `spec` is the cluster spec in the
 * node's identity; `nonce` is random.
 */
export function judgeLoss(
  { damaged: why, kind, rescued }: DatabaseDamage,
  { self, spec, nonce }: {
    readonly self: NodeId;
    readonly spec: ClusterSpec;
    readonly nonce: number;
  },
): LossVerdict {
  if (kind === "newer") return { code: "node.database-newer", why };
  if (kind === "unwritable") return { code: "node.database-failed", why };
  const { term, vote, known, sealed } = rescued;
  const entry = sealed?.spec ? decodeEntry(sealed.spec.body) : null;
  const members = entry?.kind === "spec" ? entry.spec : spec;
  // Recovery needs another voter to copy the data from. Prefer the member list in the seal file (a
  // small file beside the database) to the one in the node's identity file, which lists no other
  // node if this node created the cluster.
  if (!voters(members).some(({ id }) => id !== self)) return { code: "node.database-lost", why };
  return { beginning: { term, vote, sealed, recovery: { nonce, known, why } } };
}

/** True if this replica, which is recovering from data loss, is allowed to vote for `candidate`. */
export function maySecond(raft: Raft, candidate: NodeId): boolean {
  return raft.recovery?.known === true && isHeir(raft, candidate);
}

/**
 * True if this node can vote for `candidate` without comparing logs. In a pair whose cluster spec
 * is committed, the other node has every committed entry, unless this node committed some without
 * it. The other node needs this node's vote to become leader, because the witness votes only when
 * one of the two is silent.
 */
export function isHeir(raft: Raft, candidate: NodeId): boolean {
  return raft.isSettledPair && !raft.alone && raft.electors.includes(candidate);
}

/** If this node is recovering lost data, reports that to the node `to`; called before replying. */
export function sayRecovery(raft: Raft, to: NodeId): void {
  if (raft.recovery === null) return;
  const { nonce, known } = raft.recovery;
  raft.send(to, { kind: "recovery", term: raft.term, nonce, known });
}

/** Called at startup: logs that this node is recovering. */
export function announceRecovery(raft: Raft): void {
  if (raft.recovery === null) return;
  raft.say("recovering", reason("config.recovering", { why: raft.recovery.why }));
}

/**
 * Called at startup if the database is sound but its seal file is damaged. That file, kept beside
 * the database, is what reveals an outdated copy, so the database may be outdated. The database is
 * kept, and this node has no vote until a leader has confirmed that nothing is missing. Without
 * peers the node continues: its database is intact, and there is no other node to ask.
 */
export function onUnproven(raft: Raft, why: string): void {
  const others = raft.electors.some((id) => id !== raft.self);
  // A file beside the database records whether this node committed entries without its peer, but
  // that file is damaged. Assume that the node did, so that it compares logs before voting for the
  // peer.
  raft.alone ||= others && raft.hasWitness;
  if (others) raft.recovery ??= { nonce: 1 + raft.prng.u32(), known: true, why };
  raft.say("database seal damaged", reason("config.unproven", { why }));
  raft.persist({ recovery: raft.recovery });
}

/**
 * Handles the messages by which a leader and a recovering member agree that data was lost, or that
 * all of it has been restored.
 */
export function onRecoveryWord(
  raft: Raft,
  from: NodeId,
  message: MessageOf<"recovery" | "recovered" | "lost">,
): void {
  if (message.kind === "recovery") return onRecovery(raft, from, message);
  return message.kind === "lost" ? onLost(raft, from, message) : onRecovered(raft, from, message);
}

/** Called when the leader reports that this node acknowledged entries that it does not hold. */
function onLost(raft: Raft, from: NodeId, { term }: MessageOf<"lost">): void {
  if (term !== raft.term || from !== raft.leader || raft.recovery !== null) return;
  const why = "it lacks entries that it had acknowledged";
  // The database is outdated, yet at startup it agreed with the file that keeps a separate copy of
  // the term and vote. That file must therefore be outdated as well, so treat the term and vote as
  // lost too.
  raft.recovery = { nonce: 1 + raft.prng.u32(), known: false, why };
  announceRecovery(raft);
  raft.persist({ recovery: raft.recovery });
}

/**
 * Called when the leader reports that it has restored all data: this node has recovered once it
 * has committed all entries up to the index `commit`.
 */
function onRecovered(raft: Raft, from: NodeId, message: MessageOf<"recovered">): void {
  const { term, nonce, commit } = message;
  if (term !== raft.term || from !== raft.leader) return;
  const { recovery } = raft;
  if (recovery === null) return raft.send(from, { kind: "recovery", term, nonce: 0, known: true });
  if (nonce !== recovery.nonce || raft.commit < commit) return;
  // If this node has forgotten how it voted in this term, record a vote for the current leader, so
  // that it cannot vote for another node in the same term.
  if (!recovery.known) raft.vote ??= from;
  raft.endRecovery();
  raft.persist({ hardState: raft.hardState(), recovery: null });
  raft.say("recovered", reason("config.recovered", { node: raft.name(from), index: commit }));
  raft.send(from, { kind: "recovery", term, nonce: 0, known: true });
}

/**
 * Called when a member reports that it is recovering, or (nonce 0) that it has all its data again.
 */
function onRecovery(raft: Raft, from: NodeId, message: MessageOf<"recovery">): void {
  const { term, nonce, known } = message;
  const progress = raft.progress.get(from);
  if (raft.role !== "leader" || term !== raft.term || progress === undefined) return;
  if (nonce === (progress.recovery?.nonce ?? 0)) return;
  if (nonce === 0) {
    progress.recovery = null;
    return raft.say(`${raft.name(from)} has recovered`, null);
  }
  const round = ++raft.round;
  // The member no longer holds what it had acknowledged, so track its progress from the start.
  const begin = { match: 0, agreed: 0, next: raft.log.last + 1, floor: raft.log.last };
  Object.assign(progress, { ...begin, diverged: false, differs: false, confessed: false });
  Object.assign(progress, { behind: false, transfer: null, loss: null });
  progress.recovery = { nonce, known, round, confirmed: false };
  raft.beatAt = raft.now;
  const because = reason("config.peer-recovers", { node: raft.name(from) });
  raft.say(`${raft.name(from)} recovers`, because);
}

/**
 * Called at each heartbeat: tells a member that it has all its data again, or that it has lost
 * data.
 */
export function tendRecovery(raft: Raft, node: NodeId, progress: Progress): void {
  const { recovery, loss, match } = progress;
  const { term, commit } = raft;
  if (loss?.certain === true) raft.send(node, { kind: "lost", term }, true);
  if (recovery === null) return;
  recovery.confirmed ||= isConfirmed(raft, node, recovery);
  if (!recovery.confirmed || commit < raft.termStart || match < commit) return;
  raft.send(node, { kind: "recovered", term, nonce: recovery.nonce, commit }, true);
}

function isConfirmed(raft: Raft, node: NodeId, { round, known }: Recovery): boolean {
  // In a pair, this node needs no further proof that it is still the leader: the only possible
  // rival is the node that lost its data, which is already following it.
  if (raft.isSettledPair && (known || !raft.hasWitness)) return true;
  const answered = (id: NodeId) => {
    if (id === raft.self) return true;
    const progress = raft.progress.get(id);
    return progress !== undefined && progress.recovery === null && progress.round >= round;
  };
  const { electors, electorates, witness } = raft;
  const witnessed = witness.solo && witness.held;
  if (!known && electors.includes(node)) {
    // The witness might have elected the node that lost its data, in a newer term that only the
    // witness register records. To rule that out, this leader must hold the witness's vote, if
    // there is a witness.
    const sure = !raft.hasWitness || witnessed;
    return sure && electors.every((id) => id === node || answered(id));
  }
  const agrees = (id: NodeId) => id !== node && answered(id);
  return isMajority(electorates, agrees, witnessed);
}

/**
 * Called when a member rejects an append although it had acknowledged the preceding entry. The
 * rejection may be a delayed old message, so the leader asks again in a new heartbeat round, whose
 * replies cannot be stale. Returns true if the member lost data.
 */
export function noteLoss(
  raft: Raft,
  from: NodeId,
  { index, round }: { readonly index: number; readonly round: number },
): boolean {
  const progress = raft.progress.get(from);
  if (progress === undefined || progress.recovery !== null || progress.diverged) return false;
  const { loss, match } = progress;
  if (loss?.certain === true) return false;
  if (loss !== null && round >= loss.round && index <= loss.match) {
    progress.loss = { ...loss, certain: true };
    Object.assign(progress, { match: 0, agreed: 0 });
    raft.beatAt = raft.now;
    const args = { node: raft.name(from), match: loss.match, index: index - 1 };
    raft.say(`${raft.name(from)} lost acknowledged entries`, reason("config.lost", args));
    return true;
  }
  if (index > match || loss !== null) return false;
  progress.loss = { round: ++raft.round, match, certain: false };
  raft.beatAt = raft.now;
  return false;
}

/**
 * Clears the suspicion that a member lost data, if its new answer shows that it still holds all
 * that it had acknowledged.
 */
export function endSuspicion(
  progress: Progress,
  { index, round }: { readonly index: number; readonly round: number },
): void {
  const { loss } = progress;
  if (loss?.certain === false && round >= loss.round && index >= loss.match) progress.loss = null;
}
