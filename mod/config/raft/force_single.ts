/**
 * Lets one node continue alone, without a majority, on an administrator's command, when the other
 * voters are lost for good. Committed entries that only they hold are lost with them, so the
 * command is refused unless a majority really is missing. The node first asks every voter whether
 * it would vote for it. If a majority answers, or a single voter objects (it is in contact with a
 * leader, or holds newer entries), the command is refused.
 *
 * Otherwise the node writes only itself into the witness register (if there is a witness, and its
 * disk answers), so that no other node can win with the witness. Then it appends to the log a
 * cluster spec that names only itself. From that moment, messages from former members are ignored
 * (`Specs.outBy`). This cannot keep an administrator from forcing both halves of a cluster, or a
 * majority from continuing elsewhere; the administrator is warned about this beforehand.
 *
 * @module
 */
import { voters, witnessVotes } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, NEVER } from "../../base/time.ts";
import type { ForceReport } from "../../base/cluster/force.ts";
import type { Fact, Request, WitnessRegister } from "../../streams.ts";
import { isMajority } from "./quorum.ts";
import { wouldWitnessVote } from "./election.ts";
import type { Raft } from "./state.ts";
import { encodeEntry, type MessageOf } from "../wire/messages.ts";

type ForceSingleRequest = Extract<Request, { request: "config.force-single" }>;
type Swapped = Extract<Fact, { fact: "storage.swapped" }>;

/**
 * How long the node waits for the voters' answers, and then for the witness disk, in
 * minimum election timeouts.
 */
const ASK_ELECTIONS = 2;
/**
 * Maximum number of attempts to replace the content of the witness register. The answer to a failed
 * attempt contains the current content, which the next attempt needs.
 */
const SWAPS_MAX = 3;

const READ_TAG = "config:force:read";
/**
 * A version that the witness register never has, so a compare-and-swap that expects it always
 * fails.
 */
const NO_VERSION = -1;

/**
 * What the `force-single` command is waiting for. `asking`: the answers of the voters; `claiming`:
 * the witness register; `writing`: the new cluster spec is in the log, and the result is reported
 * once it is applied.
 */
type Phase = "idle" | "asking" | "claiming" | "writing";

/** Carries out `pentad config force-single`, which lets this node continue without a majority. */
export class Force {
  readonly #raft: Raft;
  #phase: Phase = "idle";
  #ask: ForceSingleRequest | null = null;
  #until: Instant = EPOCH;
  readonly #answered = new Set<NodeId>();
  readonly #against = new Set<NodeId>();
  /** Voters that are alive but cannot vote, because they lost their databases. */
  readonly #recovering = new Set<NodeId>();
  /** Voters that are alive and report that this node has been removed from their cluster. */
  readonly #without = new Set<NodeId>();
  #swaps = 0;
  #swapTag = "";
  #isWitnessed = false;
  #index = 0;
  /**
   * The report on the risks of continuing alone, created once the voters have had time to answer;
   * null until then.
   */
  #report: ForceReport | null = null;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /**
   * Called when an administrator tells this node to continue alone, without a majority, or asks for
   * a report on the risks of doing so.
   */
  onRequest(ask: ForceSingleRequest): void {
    if (this.#phase !== "idle") {
      return this.#tell(ask, problem("api.busy", "another force-single command is still running"));
    }
    const refused = this.#refusal();
    if (refused !== null) return this.#tell(ask, refused);
    const raft = this.#raft;
    this.#ask = ask;
    this.#report = null;
    this.#isWitnessed = false;
    this.#answered.clear();
    this.#against.clear();
    this.#recovering.clear();
    this.#without.clear();
    this.#enter("asking");
    this.#readRegister();
    const { last: lastIndex, lastTerm } = raft.log;
    for (const id of raft.electors) {
      if (id === raft.self) continue;
      const term = raft.term + 1;
      raft.send(id, { kind: "vote", term, pre: true, transfer: false, lastIndex, lastTerm });
    }
  }

  /** Records a voter's reply to this node's vote request. Even a refusal shows that it is alive. */
  onVoteReply(from: NodeId, { granted }: MessageOf<"vote-reply">): void {
    if (this.#phase !== "asking" || !this.#raft.electors.includes(from)) return;
    this.#answered.add(from);
    if (granted) this.#against.delete(from);
    else this.#against.add(from);
  }

  /**
   * Called when a voter answers that it lost its database. Such a voter holds nothing that this
   * node lacks, and can neither vote for a leader nor object. So it counts like a dead voter, and
   * is removed like one.
   */
  onRecovering(from: NodeId, { nonce }: MessageOf<"recovery">): void {
    if (this.#phase === "asking" && nonce !== 0) this.#recovering.add(from);
  }

  /**
   * Called when a voter answers that this node was removed. The voter is still in a cluster that
   * excludes this node, so forcing would create two clusters.
   */
  onRemoved(from: NodeId): void {
    if (this.#phase === "asking" && this.#raft.electors.includes(from)) this.#without.add(from);
  }

  /**
   * Called when a compare-and-swap on the witness register has completed. Returns true if
   * `force-single` requested it.
   */
  onSwapped({ tag, ok, register }: Swapped): boolean {
    if (tag === READ_TAG) {
      if (register !== null) this.#raft.witness.register = register;
      return true;
    }
    if (this.#phase !== "claiming" || tag !== this.#swapTag) return false;
    if (register !== null) this.#raft.witness.register = register;
    this.#isWitnessed = ok;
    if (!ok && register !== null && this.#swaps < SWAPS_MAX) this.#swap(register);
    else this.#write();
    return true;
  }

  /**
   * Advances a running `force-single` command after each event; `applied` is the index of the last
   * applied entry.
   */
  tend(applied: number): void {
    const ask = this.#ask;
    if (ask === null) return;
    if (this.#phase === "writing") {
      if (applied >= this.#index) this.#end(null, this.#index);
    } else if (this.#phase === "asking") {
      const refused = this.#refusal();
      if (refused !== null) this.#end(refused);
      else if (this.#raft.now >= this.#until) this.#judge(ask);
    } else if (this.#phase === "claiming" && this.#raft.now >= this.#until) this.#write();
  }

  deadline(): Instant {
    return this.#phase === "asking" || this.#phase === "claiming" ? this.#until : NEVER;
  }

  /** Why `force-single` is refused without asking the other nodes; null if it is not. */
  #refusal(): Problem | null {
    const raft = this.#raft;
    const { role, leader, now, heardLeaderAt, timing } = raft;
    const refuse = (why: string) => problem("config.force-refused", why);
    if (role === "leader") {
      return refuse("this node is the leader, so the cluster still accepts changes");
    }
    if (!raft.isVoter) return refuse("this node has no vote, so its data may be incomplete");
    if (raft.diverged) return refuse("this replica differs from its peers");
    if (raft.recovery !== null) {
      return refuse(`this replica lost its database: ${raft.recovery.why}`);
    }
    if (leader !== null && now - heardLeaderAt < 2 * timing.electionMinMs) {
      return refuse(`this node is in contact with the leader, "${raft.name(leader)}"`);
    }
    return null;
  }

  /**
   * Called when the voters have had time to answer: decides whether this node may continue alone.
   */
  #judge(ask: ForceSingleRequest): void {
    const raft = this.#raft;
    const here = (id: NodeId) =>
      id === raft.self || (this.#answered.has(id) && !this.#recovering.has(id));
    const names = (ids: Iterable<NodeId>) => [...ids].map((id) => raft.name(id)).join(" and ");
    if (isMajority(raft.electorates, here, wouldWitnessVote(raft))) {
      const why = `enough votes are present to elect a leader (${
        names(raft.electors.filter(here))
      })`;
      return this.#end(problem("config.force-refused", why));
    }
    const against = [...this.#against].filter((id) => !this.#recovering.has(id));
    if (against.length > 0) {
      const why = `${names(against)} would not vote for this node: ` +
        "there is a leader, or this node lacks newer entries";
      return this.#end(problem("config.force-refused", why));
    }
    if (this.#without.size > 0) {
      const why = `the cluster has continued on ${names(this.#without)} without this node: ` +
        "on this node, run pentad leave, then join again; if this node should continue instead, " +
        "permanently power off the others first";
      return this.#end(problem("config.force-refused", why));
    }
    this.#report = reportOf(raft, this.#answered);
    if (!ask.ask.commit) return this.#end(null);
    const { register } = raft.witness;
    if (!witnessVotes(raft.spec)) return this.#write();
    this.#enter("claiming");
    this.#swaps = 0;
    this.#swap(register);
  }

  /**
   * Reads the witness register: requests a compare-and-swap that is bound to fail, because a failed
   * one returns the register's content.
   */
  #readRegister(): void {
    const raft = this.#raft;
    if (!witnessVotes(raft.spec)) return;
    const register = { version: 0, term: 0, vote: null, subterm: 0, set: [] };
    raft.ask({
      ...{ request: "storage.swap", tag: READ_TAG, expect: NO_VERSION, held: false },
      register: { ...register, lastTerm: 0, lastIndex: 0 },
    });
  }

  /**
   * Replaces the content of the witness register, so that the witness can elect no node but this
   * one.
   */
  #swap(known: WitnessRegister | null): void {
    const raft = this.#raft;
    const { last: lastIndex, lastTerm } = raft.log;
    const version = known?.version ?? 0;
    const term = Math.max(raft.term, known?.term ?? 0) + 1;
    const register = { version: version + 1, term, vote: raft.self, subterm: 0, set: [raft.self] };
    this.#swapTag = `config:force:${++this.#swaps}:${raft.term}`;
    raft.ask({
      ...{ request: "storage.swap", tag: this.#swapTag, expect: version, held: false },
      register: { ...register, lastTerm, lastIndex },
    });
  }

  /**
   * Appends to the log a cluster spec in which this node is the only member. This cannot be undone.
   */
  #write(): void {
    const raft = this.#raft;
    const ask = this.#ask;
    const refused = this.#refusal();
    if (ask === null || refused !== null) return this.#end(refused);
    const { spec, highest } = raft.specAt;
    const out = spec.members.filter(({ id }) => id !== raft.self).map(({ id, name }) => ({
      id,
      name,
    }));
    const members = spec.members.filter(({ id }) => id === raft.self);
    raft.enterTerm(Math.max(raft.term, raft.witness.register?.term ?? 0) + 1);
    raft.vote = raft.self;
    const { id: request, author, reason: why, time } = ask.ask;
    const body = encodeEntry({
      kind: "forced",
      spec: { ...spec, members, witness: null },
      ...{ highest, writer: raft.self, out, request, author, reason: why, time },
    });
    const added = raft.append([{ term: raft.term, body }]);
    this.#index = raft.log.last;
    this.#enter("writing");
    raft.persist({ hardState: raft.hardState(), entries: added });
    // This node is the only voter now, so it holds an election immediately.
    raft.electionAt = raft.now;
    const because = reason("config.forced", { author, node: raft.name(raft.self) });
    raft.say(`force-single: removed ${out.map(({ name }) => name).join("+")}`, because);
  }

  #enter(phase: Phase): void {
    this.#phase = phase;
    this.#until = after(this.#raft.now, ASK_ELECTIONS * this.#raft.timing.electionMinMs);
  }

  #end(refused: Problem | null, index: number | null = null): void {
    const ask = this.#ask;
    this.#phase = "idle";
    this.#ask = null;
    if (ask !== null) this.#tell(ask, refused, index);
  }

  #tell({ tag }: ForceSingleRequest, refused: Problem | null, index: number | null = null): void {
    const report = this.#report ?? reportOf(this.#raft, this.#answered);
    const witnessed = this.#isWitnessed && { isWitnessed: true } as const;
    this.#raft.tell({ fact: "config.forced", tag, report, index, problem: refused, ...witnessed });
  }
}

/** Reports the risks of continuing alone, based on what this node knows. */
function reportOf(raft: Raft, answered: ReadonlySet<NodeId>): ForceReport {
  const { last: lastIndex, lastTerm } = raft.log;
  const others = voters(raft.spec).filter(({ id }) => id !== raft.self)
    .map(({ id, name }) => ({ node: id, name, answers: answered.has(id) }));
  const { register } = raft.witness;
  const names = others.map(({ name }) => name);
  const warnings: string[] = [];
  const { majority, voters: all } = raft.electorates.at(-1) ?? { majority: 1, voters: [] };
  if (others.length >= majority) {
    warnings.push(
      `${names.join(" and ")} form a majority without this node: if they are still running, ` +
        "two separate clusters will both accept changes",
    );
  }
  if (register !== null && !register.set.includes(raft.self)) {
    const set = register.set.map((id) => raft.name(id)).join(" and ");
    warnings.push(`according to the witness, only ${set} has all committed data`);
  }
  if (raft.hasWitness && register?.set.includes(raft.self)) {
    warnings.push(
      "the witness should vote for this node even without this command " +
        "(see pentad storage show)",
    );
  }
  if (raft.hasWitness && register === null) {
    warnings.push(
      "this node cannot read the witness: another node that can reach the witness may also " +
        "keep running",
    );
  }
  if (raft.hasWitness) {
    warnings.push(
      `unless the witness answers now, it can still elect ${names.join(" or ")}, which would ` +
        "start every service a second time: keep that host off the network until you have " +
        "erased it, or run pentad leave --removed on it",
    );
  }
  warnings.push(
    `this node's log ends at index ${lastIndex} of term ${lastTerm}; anything ` +
      `${names.join(" or ") || "another node"} committed after that is permanently lost`,
  );
  for (const { name } of others) {
    warnings.push(
      `${name} is removed from the cluster; before it can return, log in to it, run pentad ` +
        "leave --removed, and let it join again",
      `if ${name} is alive and only cut off, it is still running its services: make sure ` +
        `that it is powered off`,
    );
  }
  if (all.length > 1) {
    warnings.push(
      "no resource starts here until you confirm that each removed member is dead " +
        "(pentad node confirm-dead)",
    );
  }
  return { lastIndex, lastTerm, applied: raft.applied, others, register, warnings };
}
