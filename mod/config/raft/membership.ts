/**
 * Changes to the members and their votes. One member changes at a time, and the leader first
 * commits an entry of its own term (Ongaro, raft-dev, 10 July 2015). A change is refused if the
 * currently responding voters could not commit it. A cluster spec is in force as soon as it is in
 * the log.
 *
 * This file also maintains the witness register: as soon as both data nodes hold the whole log, the
 * leader makes the register name both of them again.
 *
 * @module
 */
import {
  type ClusterSpec,
  haveSameVotes,
  type Member,
  memberOf,
  specFault,
  voters,
} from "../../base/cluster/cluster.ts";
import { describeUnheard, lagOf, tendCatchUp } from "./learner.ts";
import { electorateOf, isMajority, needsBoth } from "./quorum.ts";
import { NODE_ID_MAX, type NodeId, nodeId } from "../../base/id.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import { after, type Instant, NEVER } from "../../base/time.ts";
import type { Fact, SpecChange, WitnessRegister } from "../../streams.ts";
import { onWitnessVote } from "./election.ts";
import { isBlind } from "./replication.ts";
import type { Raft } from "./state.ts";
import type { SpecAt } from "./specs.ts";
import type { Message } from "../wire/messages.ts";
import { sameSet, widened } from "./witness.ts";
import { witnessFault } from "./witness_change.ts";

/** Builds the next cluster spec, or returns the reason why the change is refused. */
export function changeSpec(raft: Raft, change: SpecChange): SpecAt | Problem {
  if (raft.commit < raft.termStart || raft.specAt.index > raft.commit) {
    return problem("config.membership-busy", "another change is not committed yet");
  }
  if (raft.witness.isEarly) return problem("config.membership-busy", "a tie-break is imminent");
  if (raft.leadTransfer !== null) {
    return problem("config.membership-busy", "a leadership transfer is in progress");
  }
  const { spec, highest } = raft.specAt;
  const index = raft.log.last + 1;
  const next = (changed: Partial<ClusterSpec>, top = highest): SpecAt | Problem => {
    const whole = { ...spec, ...changed };
    const fault = specFault(whole);
    if (fault !== null) return problem("join.refused", fault);
    return hasty(raft, whole) ?? carried(raft, whole) ?? refuseLossOfQuorum(raft, whole) ??
      { spec: whole, index, highest: top, forced: false };
  };
  switch (change.change) {
    case "add-learner": {
      if (highest >= NODE_ID_MAX) return problem("join.refused", "there are no free node ids left");
      const { name, links, peer } = change;
      const id = nodeId(highest + 1);
      const member: Member = { id, name, links, peer, role: "learner", votes: 1 };
      return next({ members: [...spec.members, member] }, id);
    }
    case "promote": {
      const member = memberOf(spec, change.node);
      if (member === undefined) return problem("ha.no-such-node", `node ${change.node}`);
      const lag = member.role === "voter" ? null : lagOf(raft, member);
      return lag ?? next({ members: withRole(spec, change.node, "voter") });
    }
    case "remove": {
      const member = memberOf(spec, change.node);
      if (member === undefined) return problem("ha.no-such-node", `node ${change.node}`);
      if (member.role === "voter" && voters(spec).length === 1) {
        return problem("config.last-voter", `"${member.name}" is the last voter`);
      }
      return next({ members: spec.members.filter(({ id }) => id !== change.node) });
    }
    case "rename":
    case "readdress": {
      const { change: _kind, node, ...changed } = change;
      if (memberOf(spec, node) === undefined) return problem("ha.no-such-node", `node ${node}`);
      const members = spec.members.map((each) => each.id === node ? { ...each, ...changed } : each);
      return next({ members });
    }
    case "profile":
      return next({ profile: change.profile });
    case "witness": {
      const witness = change.disk === null ? null : { disk: change.disk };
      return witnessFault(raft, { ...spec, witness }) ?? next({ witness });
    }
  }
}

/**
 * Refuses a change of votes until a majority has applied the previous change. A node's other cores
 * count votes by the newest cluster spec that it knows to be committed. If two changes followed
 * each other too quickly, a node could be two specs behind, and a majority under its spec might
 * share no node with a majority under the newest one.
 */
function hasty(raft: Raft, next: ClusterSpec): Problem | null {
  if (haveSameVotes(raft.spec, next)) return null;
  const index = raft.specs.votesIndex;
  const goes = (id: NodeId) => id === raft.self || (raft.progress.get(id)?.applied ?? 0) >= index;
  if (isMajority([electorateOf(raft.spec)], goes, raft.witness.solo && raft.witness.held)) {
    return null;
  }
  return problem("config.membership-busy", "the last change has not reached a majority yet");
}

/** Refuses a change that the currently responding voters could not commit. */
function carried(raft: Raft, spec: ClusterSpec): Problem | null {
  const answers = (id: NodeId) => id === raft.self || isFresh(raft, id);
  const why = shortOf(raft, spec, answers);
  if (why === null) return null;
  const may = (id: NodeId) => answers(id) || isAwaited(raft, id);
  return shortOf(raft, spec, may) === null
    ? problem(
      "config.membership-busy",
      "the leader is new, and not every voter has answered yet",
    )
    : problem("config.unsafe-membership", why);
}

/**
 * Refuses a change of votes after which the quorum would depend on a voter that is not heard. Raft
 * could commit that change, because it runs over TCP, and the services would then stop.
 */
function refuseLossOfQuorum(raft: Raft, next: ClusterSpec): Problem | null {
  const { heard } = raft;
  if (!heard?.quorate || haveSameVotes(raft.spec, next)) return null;

  const isHeard = (id: NodeId) => heard.online.includes(id);
  if (isMajority([electorateOf(next)], isHeard, false)) return null;
  const names = voters(next).filter(({ id }) => !isHeard(id)).map(({ name }) => `"${name}"`);
  const why = `the cluster would lose its quorum, because ${describeUnheard(names.join(", "))}`;
  return problem("config.unsafe-membership", why);
}

/**
 * Why the currently responding voters could not commit a membership change, as a message fragment;
 * null if they could.
 */
function shortOf(
  raft: Raft,
  spec: ClusterSpec,
  answers: (node: NodeId) => boolean,
): string | null {
  const next = electorateOf(spec);
  if (!isMajority([next], answers, false)) {
    const reachable = next.voters.filter(answers).length;
    return `the change needs ${next.majority} voters, and only ${reachable} can be reached`;
  }
  const both = needsBoth(raft.spec, spec);
  if (both && !isMajority(raft.electorates, answers, raft.witness.solo && raft.witness.held)) {
    return "the change adds or removes the witness's vote, so a majority of the current " +
      "voters must also respond";
  }
  return null;
}

function withRole(spec: ClusterSpec, node: NodeId, role: Member["role"]): readonly Member[] {
  return spec.members.map((member) => member.id === node ? { ...member, role } : member);
}

function isFresh(raft: Raft, node: NodeId): boolean {
  return mayBeFresh(raft, node) && hasAnswered(raft, node);
}

/**
 * True if a voter has not answered this leader yet. Such a voter only appears to be alive, because
 * its `ackedAt` is initialized to the time of the election; it may have been dead for a long time.
 */
function isAwaited(raft: Raft, node: NodeId): boolean {
  return mayBeFresh(raft, node) && !hasAnswered(raft, node);
}

function mayBeFresh(raft: Raft, node: NodeId): boolean {
  const progress = raft.progress.get(node);
  return progress !== undefined && !isBlind(raft, node, progress) &&
    raft.now - progress.ackedAt < raft.timing.electionMinMs;
}

function hasAnswered(raft: Raft, node: NodeId): boolean {
  const { match = 0, applied = 0 } = raft.progress.get(node) ?? {};
  return match > 0 || applied > 0;
}

function holdsAll(raft: Raft, node: NodeId): boolean {
  const { match, recovery = null } = raft.progress.get(node) ?? {};
  return isFresh(raft, node) && recovery === null && match === raft.log.last;
}

/** Returns a learner that keeps up with the log and may get a vote; null if there is none. */
export function readyLearner(raft: Raft): Member | null {
  if (raft.role !== "leader" || raft.spec.members.every(({ role }) => role !== "learner")) {
    return null;
  }
  tendCatchUp(raft);
  if (raft.specAt.index > raft.commit || raft.commit < raft.termStart) return null;
  const learners = raft.spec.members.filter(({ role }) => role === "learner");
  return learners.find((member) => lagOf(raft, member) === null) ?? null;
}

/**
 * Called after each event: once both nodes of a pair hold the whole log, the leader lists both as
 * up to date in the witness register. If the witness was removed at a time when the leader was
 * committing entries without the other node, there is no register to write, and the leader only
 * records that it has stopped doing so.
 */
export function tendWitness(raft: Raft): void {
  const { witness } = raft;
  if (raft.role !== "leader" || witness.shared || witness.swap !== null) return;
  if (raft.specAt.index > raft.commit || raft.commit < raft.termStart) return;
  if (!raft.hasWitness && !raft.alone) return;
  if (raft.now < witness.retryAt) return;
  const both = voters(raft.spec).map((member) => member.id);
  const caughtUp = both.every((id) => id === raft.self || holdsAll(raft, id));
  if (!caughtUp) return;
  if (witness.register !== null && witness.register.term > raft.term) return deposed(raft);
  // From here on this leader commits nothing without the other node, whether or not the write to
  // the witness register succeeds.
  witness.solo = false;
  raft.alone = false;
  // Record immediately that this node no longer commits entries without its peer. Otherwise, if it
  // lost its database, it would have to refuse to vote for the peer.
  if (!raft.hasWitness) return raft.persist({ hardState: raft.hardState() });
  const { term } = raft;
  const known = witness.register;
  const leader = { node: raft.self, term, lastTerm: raft.log.lastTerm, lastIndex: raft.log.last };
  const blank: WitnessRegister = {
    ...{ version: 0, term: 0, vote: null, subterm: 0, set: [] },
    ...{ lastTerm: 0, lastIndex: 0 },
  };
  const register = widened(known ?? blank, leader, both);
  // The request's tag includes the index of the cluster spec, so that an answer from the previous
  // witness disk is not mistaken for one from this disk.
  const tag = `config:widen:${term}:${raft.specAt.index}`;
  witness.swap = { tag, register };
  witness.retryAt = after(raft.now, raft.timing.electionMinMs);
  // If the content of the witness register is not known yet, expect version 0, which no disk has:
  // the compare-and-swap then fails and returns the current content.
  const expect = known?.version ?? 0;
  raft.ask({ request: "storage.swap", tag, expect, held: false, register });
}

/**
 * Steps down, because the witness voted in a newer term: another node may lead, and may have
 * committed entries that this node lacks. If this leader now listed itself as up to date in the
 * witness register, the witness could elect it even though it lacks those entries.
 */
function deposed(raft: Raft): void {
  raft.enterTerm(raft.witness.register?.term ?? raft.term + 1);
  raft.persist({ hardState: raft.hardState() });
}

/**
 * Called when a compare-and-swap on the witness register has completed, whether it requested the
 * witness's vote or was meant to list both nodes of the pair as up to date.
 */
export function onSwapped(
  raft: Raft,
  { tag, ok, register }: Extract<Fact, { fact: "storage.swapped" }>,
): void {
  const { witness, term } = raft;
  if (witness.swap?.tag !== tag) return;
  if (tag !== `config:vote:${term}`) return onWidened(raft, ok, register);
  const written = witness.swap.register;
  witness.swap = null;
  if (register !== null) witness.register = register;
  if (!ok) return;
  witness.register = written;
  onWitnessVote(raft);
}

function onWidened(raft: Raft, ok: boolean, register: WitnessRegister | null): void {
  const { witness } = raft;
  witness.swap = null;
  if (register !== null) witness.register = register;
  if (raft.role !== "leader") return;
  const both = voters(raft.spec).map((member) => member.id);
  const shared = register !== null && sameSet(register.set, both);
  if (shared) {
    witness.shared = true;
    raft.tell({ fact: "config.shared" });
    const other = both.find((id) => id !== raft.self) ?? raft.self;
    const because = reason("config.shared", { node: raft.name(other) });
    raft.say(`commit set=${both.map((id) => raft.name(id)).join("+")}`, because);
  } else if (!ok && register !== null) {
    witness.retryAt = raft.now;
  }
}

/**
 * True if a message must be ignored because its sender is a former member. If the message expects
 * an answer, the sender is told about its removal. While a member is being removed, its append
 * replies and forwarded requests are still accepted.
 */
export function isStranger(raft: Raft, from: NodeId, { kind }: Message): boolean {
  const out = raft.outBy(from);
  if (out === null || kind === "removed") return false;
  if (raft.parting.has(from) && (kind === "append-reply" || kind === "forward")) return false;
  const asks = kind === "vote" || kind === "append" || kind === "forward";
  if (asks) raft.send(from, { kind: "removed", index: out.index });
  return true;
}

/**
 * The time of the leader's next attempt to list both nodes of the pair as up to date in the witness
 * register.
 */
export function witnessDeadline(raft: Raft): Instant {
  const { shared, swap, retryAt } = raft.witness;
  const waits = raft.role === "leader" && raft.hasWitness && !shared && swap === null;
  return waits && retryAt > raft.now ? retryAt : NEVER;
}

/**
 * Gives a vote to a learner that keeps up with the log. `accept` appends the change to the log, or
 * returns the reason to refuse it.
 */
export function promoteReady(
  raft: Raft,
  accept: (want: { readonly want: "change"; readonly change: SpecChange }) => Problem | null,
): void {
  const learner = readyLearner(raft);
  if (learner === null) return;
  const change = { change: "promote", node: learner.id } as const;
  if (accept({ want: "change", change }) !== null) return;
  raft.say(`${learner.name} votes`, reason("join.promoted", { node: learner.name }));
}
