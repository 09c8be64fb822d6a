/**
 * Elections: Raft with pre-vote, check-quorum and vote withholding (Ongaro's dissertation, 3.4,
 * 4.2.3, 9.6). A node first asks the voters whether it could win, and no voter helps to unseat a
 * leader that it still hears from.
 *
 * A candidate's vote for itself counts only once it is durable, and the witness is asked only then.
 * Otherwise a node could lead, crash, forget its vote, and vote for another node in the same term.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { after, EPOCH, latest } from "../../base/time.ts";
import type { WitnessRegister } from "../../streams.ts";
import { isMajority } from "./quorum.ts";
import { entryOf, type Raft } from "./state.ts";
import { isHeir, maySecond, sayRecovery } from "./recovery.ts";
import { replicateAll } from "./replication.ts";
import { askWitness, type Candidate } from "./witness.ts";
import type { MessageOf } from "../wire/messages.ts";

/**
 * A node that is shutting down does not campaign unless there has been no leader for this many
 * minimum election timeouts.
 */
const LEAVING_ELECTIONS = 10;

/**
 * True if this node is allowed to campaign. A node that is shutting down leaves campaigning to the
 * others, but not forever: they might be unable to win because only this node has the newest log
 * entries. If it wins, it hands over leadership immediately.
 *
 * A node is also allowed to campaign if its log contains its own removal, as long as the removal is
 * not known to be committed. If no other node has that entry, this node's longer log prevents it
 * from voting for any of them, so it might be the only node that can win (Ongaro's dissertation,
 * 4.2.2). It does not count its own vote, and leads until the removal is committed.
 */
export function mayStand(raft: Raft): boolean {
  const missing = raft.now - raft.heardLeaderAt > LEAVING_ELECTIONS * raft.timing.electionMinMs;
  const votes = raft.specs.mayHaveVote(raft.self, raft.commit);
  const able = votes && !raft.diverged && raft.recovery === null;
  return able && (!raft.leaving || missing);
}

/** Called after each event: campaigns if the election timeout has expired. */
export function tickElection(raft: Raft): void {
  if (raft.role === "leader" || raft.now < raft.electionAt) return;
  raft.resetElection();
  if (raft.leader !== null) {
    const ms = Math.round(raft.now - raft.heardLeaderAt);
    raft.say("no leader", reason("config.no-leader", { ms }));
  }
  raft.leader = null;
  // A replica that diverged or lost data must not lead, and a node that is shutting down should
  // not.
  if (!mayStand(raft)) return;
  raft.role = "precandidate";
  raft.askedAt = raft.now;
  raft.granted = new Set([raft.self]);
  if (wouldWin(raft)) return campaign(raft);
  ask(raft, raft.term + 1, { pre: true, transfer: false });
}

/**
 * Called when this node has gained or lost the witness vote. A node that has gained it may now be
 * able to win an election.
 */
export function onWitness(raft: Raft, held: boolean, register: WitnessRegister | null): void {
  raft.witness.held = held;
  raft.witness.isEarly = false;
  if (register !== null) raft.witness.register = register;
  if (!held) {
    raft.witness.swap = null;
    if (raft.role === "leader" && raft.witness.solo && !raft.witness.shared) {
      raft.becomeFollower(null, noMajority(raft));
    }
  } else if (raft.role !== "leader") {
    // Campaign immediately: the tie-break has already given this node the witness vote.
    raft.electionAt = raft.now;
    tickElection(raft);
  }
}

/**
 * Called when this node may ask the witness before a tie-break, or no longer may. A change of votes
 * waits for the tie-break, because the heartbeat core gives up the former votes only with its result.
 */
export function onEarlyVote(raft: Raft, register: WitnessRegister | null): void {
  if (register !== null && raft.specAt.index > raft.commit) return;
  onWitness(raft, register !== null, register);
  raft.witness.isEarly = register !== null;
}

/** Called when another node asks for this node's vote or pre-vote. */
export function onVote(raft: Raft, from: NodeId, message: MessageOf<"vote">): void {
  const { term, pre, transfer, lastIndex, lastTerm } = message;
  const reply = (granted: boolean) => {
    raft.send(from, { kind: "vote-reply", term: granted && pre ? term : raft.term, pre, granted });
  };
  const leaderLives = raft.role === "leader" ||
    (raft.leader !== null && raft.now - raft.heardLeaderAt < raft.timing.electionMinMs);
  if (raft.twins.has(from)) return reply(false);
  // Refuse while the leader is alive, unless it asked the candidate to take over (`transfer`).
  if ((leaderLives && !transfer) || term < raft.term) return reply(false);
  const upToDate = mayVote(raft, from, raft.log.isUpToDate(lastTerm, lastIndex));
  // If this node lost data, it has no vote. Report this to a candidate whose log is at least as up
  // to date as this node's: an administrator may want that candidate to continue alone
  // (`force_single.ts`).
  const behind = raft.recovery !== null && raft.log.isUpToDate(lastTerm, lastIndex);
  if (pre && behind) sayRecovery(raft, from);
  if (pre) {
    const good = upToDate && term > raft.term && !isAhead(raft, from, message);
    // After granting a pre-vote, postpone this node's own election: the candidate is about to
    // campaign, and a second candidate would only split the vote.
    if (good) raft.electionAt = latest(raft.electionAt, after(raft.now, raft.timing.raftBeatMs));
    return reply(good);
  }
  if (term > raft.term) raft.enterTerm(term);
  const granted = upToDate && (raft.vote === null || raft.vote === from);
  if (granted) {
    raft.vote = from;
    raft.resetElection();
  }
  // Persist even if the vote was refused: the new term must be durable before this node answers.
  raft.persist({ hardState: raft.hardState() });
  reply(granted);
}

/**
 * True if this node's own request for pre-votes takes precedence over that of another node. Two
 * nodes that ask at the same moment would split the votes and waste an election timeout, so the
 * lower node id goes first if their logs are equal. The precedence lasts for only one heartbeat
 * interval, because the node with the lower id may be unable to win.
 */
function isAhead(raft: Raft, from: NodeId, { lastIndex, lastTerm }: MessageOf<"vote">): boolean {
  const { last, lastTerm: ownTerm } = raft.log;
  const asks = raft.role === "precandidate" && raft.now - raft.askedAt < raft.timing.raftBeatMs;
  return asks && raft.self < from && last === lastIndex && ownTerm === lastTerm;
}

/**
 * True if this node may vote for a candidate. A diverged replica votes only for the other node of a
 * pair: without that vote no node could lead, and so none could rebuild the replica. A diverged
 * replica cannot lead itself, so it votes even if its own log has uncommitted entries that the
 * candidate lacks.
 */
function mayVote(raft: Raft, candidate: NodeId, upToDate: boolean): boolean {
  // A replica that is recovering from data loss does not compare logs, because its log might end
  // with entries that the candidate lacks and that were never committed.
  if (raft.recovery !== null) return maySecond(raft, candidate);
  if (!raft.diverged) return upToDate;
  return isHeir(raft, candidate) || (upToDate && raft.electors.length <= 2);
}

/** Called when a voter has answered this node's request for a vote or pre-vote. */
export function onVoteReply(raft: Raft, from: NodeId, message: MessageOf<"vote-reply">): void {
  const { term, pre, granted } = message;
  if (!granted) {
    if (term > raft.term) {
      raft.enterTerm(term);
      raft.persist({ hardState: raft.hardState() });
    }
    return;
  }
  if (!raft.electors.includes(from) || raft.twins.has(from)) return;
  if (pre && raft.role === "precandidate" && term === raft.term + 1) {
    raft.granted.add(from);
    if (wouldWin(raft)) campaign(raft);
  } else if (!pre && raft.role === "candidate" && term === raft.term) {
    raft.granted.add(from);
    winIfElected(raft);
  }
}

/**
 * Called when the witness has voted for this node: its candidacy has been written to the witness
 * register.
 */
export function onWitnessVote(raft: Raft): void {
  if (raft.role !== "candidate") return;
  raft.witness.solo = true;
  raft.alone = true;
  winIfElected(raft);
}

/**
 * Explains in one sentence why the witness would not vote for this node: another node may hold
 * committed entries that this node lacks. Returns null if that is not the case.
 */
export function cascade(raft: Raft): string | null {
  const { held, register } = raft.witness;
  if (!held || register === null || raft.role === "leader" || !raft.hasWitness) return null;
  const verdict = askWitness(register, candidacy(raft, raft.term + 1));
  if (verdict.granted || verdict.why !== "cascade") return null;
  const set = register.set.map((node) => raft.name(node)).join(" and ");
  return `only ${set} is certain to have every committed transaction; bring ${set} back`;
}

/** Starts an election. `transfer` is set if the leader asked this node to take over. */
export function campaign(raft: Raft, transfer = false): void {
  raft.enterTerm(raft.term + 1);
  raft.role = "candidate";
  raft.vote = raft.self;
  raft.granted = new Set();
  raft.voteDurable = false;
  const { term } = raft;
  raft.persist({ hardState: raft.hardState() }, {
    done: () => {
      if (raft.role !== "candidate" || raft.term !== term) return;
      raft.voteDurable = true;
      raft.granted.add(raft.self);
      // In a leadership transfer the old leader votes for this node, so the witness vote is
      // not needed.
      if (!transfer) askTheWitness(raft);
      winIfElected(raft);
    },
  });
  ask(raft, term, { pre: false, transfer });
}

function ask(
  raft: Raft,
  term: number,
  { pre, transfer }: { readonly pre: boolean; readonly transfer: boolean },
): void {
  const { last: lastIndex, lastTerm } = raft.log;
  for (const id of raft.electors) {
    if (id === raft.self) continue;
    raft.send(id, { kind: "vote", term, pre, transfer, lastIndex, lastTerm });
  }
}

/** True if this pre-candidate would win with the answers so far. */
function wouldWin(raft: Raft): boolean {
  return isMajority(raft.electorates, (id) => raft.granted.has(id), wouldWitnessVote(raft));
}

/**
 * True if the witness would vote for this node: the node has won the tie-break, and the witness
 * register does not rule it out as a candidate.
 */
export function wouldWitnessVote(raft: Raft): boolean {
  const { held, register } = raft.witness;
  // A witness that was away during `force-single` would still elect the node that it removed.
  if (raft.removedBy !== null) return false;
  return raft.hasWitness && held && register !== null &&
    askWitness(register, candidacy(raft, Math.max(raft.term, register.term) + 1)).granted;
}

function askTheWitness(raft: Raft): void {
  const { held, register } = raft.witness;
  if (!raft.hasWitness || !held || register === null) return;
  const verdict = askWitness(register, candidacy(raft, raft.term));
  if (!verdict.granted) {
    // The witness register has a newer term than this node, so adopt that term: the next campaign
    // must use a higher one.
    if (verdict.why === "term") {
      raft.enterTerm(register.term);
      raft.persist({ hardState: raft.hardState() });
      raft.electionAt = raft.now;
    }
    return;
  }
  const tag = `config:vote:${raft.term}`;
  raft.witness.swap = { tag, register: verdict.register };
  const { register: next } = verdict;
  raft.ask({ request: "storage.swap", tag, expect: register.version, held: true, register: next });
}

function winIfElected(raft: Raft): void {
  if (!raft.voteDurable || raft.role !== "candidate") return;
  const { solo } = raft.witness;
  if (!isMajority(raft.electorates, (id) => raft.granted.has(id), solo)) return;
  const names = [...raft.granted].map((node) => raft.name(node));
  if (solo) names.push("the witness");
  raft.role = "leader";
  raft.leader = raft.self;
  raft.heardLeaderAt = raft.now;
  raft.witness.swap = null;
  raft.witness.shared = false;
  raft.progress.clear();
  raft.noteParting();
  raft.beatAt = EPOCH;
  const [first] = raft.append([entryOf(raft, { kind: "noop" })]);
  assert(first !== undefined, "A new leader starts its term by appending an entry");
  raft.termStart = first.index;
  const because = reason("config.elected", {
    node: raft.name(raft.self),
    term: raft.term,
    votes: names.join(", "),
  });
  raft.say(`leader=${raft.name(raft.self)}, term=${raft.term}`, because);
  replicateAll(raft);
  raft.persist({ entries: [first] });
  raft.beatAt = after(raft.now, raft.timing.raftBeatMs);
}

function candidacy(raft: Raft, term: number): Candidate {
  return { node: raft.self, term, lastTerm: raft.log.lastTerm, lastIndex: raft.log.last };
}

function noMajority(raft: Raft) {
  return reason("config.no-majority", {
    node: raft.name(raft.self),
    ms: Math.round(raft.timing.electionMinMs),
  });
}
