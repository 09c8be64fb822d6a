/**
 * Leadership transfer (Ongaro's dissertation, 3.10): the leader accepts no new entries, brings one
 * voter fully up to date, and tells it to campaign immediately, without pre-vote and in spite of
 * vote withholding. If that voter does not take over within an election timeout, the leader
 * continues as if nothing had happened.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import { after } from "../../base/time.ts";
import { campaign, mayStand } from "./election.ts";
import type { LeadTransfer } from "./progress.ts";
import type { Raft } from "./state.ts";
import type { MessageOf } from "../wire/messages.ts";

/**
 * Time limit for a leadership transfer, in minimum election timeouts. It equals the longest
 * election timeout.
 */
const LIMIT_ELECTIONS = 2;

/**
 * Returns the most up-to-date voter that could take over leadership;
 * null if there is none.
 */
export function bestSuccessor(raft: Raft): NodeId | null {
  const fit = raft.electors.filter((id) => id !== raft.self && unfit(raft, id) === null);
  const match = (id: NodeId) => raft.progress.get(id)?.match ?? 0;
  return fit.sort((a, b) => match(b) - match(a) || a - b)[0] ?? null;
}

/**
 * Among the voters that could take over leadership, returns the first one after `last` in node id
 * order, wrapping around at the end; null if there is none.
 */
export function nextSuccessor(raft: Raft, last: number): NodeId | null {
  const fit = raft.electors.filter((id) => id !== raft.self && unfit(raft, id) === null);
  const ring = fit.sort((a, b) => a - b);
  return ring.find((id) => id > last) ?? ring[0] ?? null;
}

/** Starts transferring leadership to the voter `to`; if `to` is null, to the best successor. */
export function startTransfer(
  raft: Raft,
  to: NodeId | null,
  answer: LeadTransfer["answer"],
): void {
  const refuse = (why: string) => answer(problem("config.cannot-transfer", why));
  if (to === raft.self) return answer(null);
  const target = to ?? bestSuccessor(raft);
  if (target === null) return refuse("no other voter is responding");
  const why = unfit(raft, target);
  if (why !== null) return refuse(why);
  if (raft.leadTransfer !== null) return refuse("another transfer is in progress");
  const until = after(raft.now, LIMIT_ELECTIONS * raft.timing.electionMinMs);
  raft.leadTransfer = { to: target, until, toldAt: null, answer };
  const because = reason("config.hands-over", { node: raft.name(target) });
  raft.say(`leadership → ${raft.name(target)}`, because);
  tendTransfer(raft);
}

/**
 * Called after each event: tells the target of a leadership transfer to campaign once it holds the
 * whole log, and aborts a transfer that took too long.
 */
export function tendTransfer(raft: Raft): void {
  const transfer = raft.leadTransfer;
  if (transfer === null) return;
  const { to } = transfer;
  if (raft.role !== "leader" && raft.leader !== null) {
    const won = raft.leader === to;
    const why = `"${raft.name(raft.leader)}" has become the leader instead`;
    return end(raft, won ? null : problem("config.cannot-transfer", why));
  }
  if (raft.now >= transfer.until) {
    const name = raft.name(to);
    const rest = raft.role === "leader"
      ? `"${raft.name(raft.self)}" is still the leader`
      : "the cluster has no leader now";
    const why = `"${name}" did not take over in time; ${rest}`;
    if (raft.role === "leader") {
      raft.say("leadership kept", reason("config.kept-lead", { node: name }));
    }
    return end(raft, problem("config.cannot-transfer", why));
  }
  if (raft.role !== "leader") return;
  const match = raft.progress.get(to)?.match ?? 0;
  const { last: lastIndex, lastTerm } = raft.log;
  if (match < lastIndex) return;
  const { toldAt } = transfer;
  // Keep telling the intended new leader to campaign until it does, because a message may be
  // lost.
  if (toldAt !== null && raft.now < after(toldAt, raft.timing.raftBeatMs)) return;
  transfer.toldAt = raft.now;
  raft.send(to, { kind: "timeout-now", term: raft.term, lastIndex, lastTerm });
}

function end(raft: Raft, refused: Problem | null): void {
  const transfer = raft.leadTransfer;
  raft.leadTransfer = null;
  transfer?.answer(refused);
}

/** Called when the leader tells this node to take over. */
export function onTimeoutNow(raft: Raft, from: NodeId, message: MessageOf<"timeout-now">): void {
  const { term, lastIndex, lastTerm } = message;
  if (raft.role !== "follower" || raft.leader !== from || raft.term !== term) return;
  // Do not campaign if this node's log is behind the leader's: it would unseat the leader and then
  // fail to win the election.
  if (raft.log.last < lastIndex || raft.log.lastTerm < lastTerm) return;
  if (!mayStand(raft)) return;
  raft.say("starting an election", reason("config.asked-to-lead", { node: raft.name(from) }));
  campaign(raft, true);
  // Extend this node's election timeout, so that it does not expire in the middle of the campaign.
  raft.electionAt = after(raft.now, LIMIT_ELECTIONS * raft.timing.electionMinMs);
}

/** Why a node cannot take over leadership, as a message fragment; null if it can. */
function unfit(raft: Raft, node: NodeId): string | null {
  const name = memberOf(raft.spec, node)?.name;
  if (name === undefined) return `node ${node} is not a member`;
  if (!raft.electors.includes(node)) return `"${name}" has no vote`;
  const progress = raft.progress.get(node);
  const answers = progress !== undefined &&
    raft.now - progress.ackedAt < raft.timing.electionMinMs;
  if (!answers) return `"${name}" is not responding`;
  if (progress.diverged) return `"${name}" differs from its peers`;
  if (progress.recovery !== null) return `"${name}" is recovering lost data`;
  return progress.behind ? `"${name}" is waiting for a snapshot` : null;
}
