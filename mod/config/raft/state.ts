/**
 * The state that election, replication, membership and the witness share, with the few operations
 * that keep it consistent: appending to the log, writing to the database, changing term and role.
 *
 * The rules of Raft are in the other files of this directory, each named after its subject.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { type ClusterSpec, nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import type { Prng } from "../../base/prng.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, NEVER } from "../../base/time.ts";
import { type Timing, timingOf } from "../../base/timing.ts";
import type {
  DatabaseBatch,
  LogBase,
  SealedSpec,
  StoredEntry,
  StoredRecovery,
  StoredSpec,
} from "../../host/ports.ts";
import type { Fact, Request, View } from "../../streams.ts";
import { type Electorate, electorateOf, electoratesOf } from "./quorum.ts";
import type { ConfigEffect } from "../events.ts";
import type { Barrier, Doubt, LeadTransfer, Progress, WitnessState } from "./progress.ts";
import type { Log } from "./log.ts";
import { type SpecAt, specAtOf, Specs, storedSpecOf } from "./specs.ts";
import { encodeEntry, encodeMessage, type Entry, type Message } from "../wire/messages.ts";

/**
 * How long a leader tries to tell a removed member about its removal, in minimum election timeouts.
 */
const PARTING_ELECTIONS = 20;
const NOTHING_KNOWN = { solo: false, register: null, swap: null };

/** A `precandidate` asks the voters whether it could win, without raising the term (pre-vote). */
export type Role = "follower" | "precandidate" | "candidate" | "leader";

/** The Raft state of one node. */
export class Raft {
  readonly self: NodeId;
  readonly log: Log;
  readonly prng: Prng;
  now: Instant;
  timing: Timing;
  term: number;
  vote: NodeId | null;
  role: Role = "follower";
  leader: NodeId | null = null;
  commit: number;
  /** The commit index that a leader has last announced; it may lie beyond this node's log. */
  leaderCommit = 0;
  /** Index of the last log entry that was applied to the file tree; set by the config core. */
  applied: number;
  /**
   * Rolling CRC of all changes to the file tree, up to the last applied log entry; set by the
   * config core.
   */
  stateCrc = 0;
  /**
   * Content hash of the replicated file tree and its locks after the last applied entry; set by the
   * config core.
   */
  content = 0;
  /** This node's log is durable up to this index. */
  durable: number;
  /**
   * True if this replica was found to differ from its peers, or to be damaged, and has not been
   * rebuilt yet.
   */
  diverged: boolean;
  /**
   * Set while another replica and this one differ, and no majority shows which is wrong
   * (`divergence_verdict.ts`).
   */
  doubt: Doubt | null = null;
  /**
   * The newest term whose leader lacks something that this replica has committed; null if there was
   * none. This replica accepts nothing from that leader and does not reply to it.
   */
  contradictedIn: number | null = null;
  /**
   * The newest term whose leader was seen to have everything that this replica has committed; null
   * if there was none.
   */
  continuedIn: number | null = null;
  /**
   * True if this node became leader by the witness's vote, and does not know yet whether the other
   * node of the pair has received the entries that were committed without it.
   */
  alone: boolean;
  /**
   * The member that reported this node's removal from the cluster, and the log index of the
   * removal. Null if no member has, or if this node is in contact with a leader.
   */
  removedBy: { readonly node: NodeId; readonly index: number } | null = null;
  /** Set if this node lost data, until it has all of it back. */
  recovery: StoredRecovery | null;
  electionAt: Instant;
  heardLeaderAt: Instant = EPOCH;
  /** When this node last asked for pre-votes. */
  askedAt: Instant = EPOCH;
  granted = new Set<NodeId>();
  /** True once the candidate's vote for itself is durable; until then it does not count. */
  voteDurable = false;
  readonly progress = new Map<NodeId, Progress>();
  /** Index of the no-op entry that began this leader's term. */
  termStart = 0;
  beatAt: Instant = EPOCH;
  /** When the leader last sent its heartbeats. */
  sentBeatAt: Instant = EPOCH;
  /** When the leader sends the commit index to the members, unless a write carries it earlier. */
  spreadAt: Instant = NEVER;
  /** How many commit indexes in a row another message has carried before `spreadAt`. */
  carried = 0;
  /** When the leader last appended entries. */
  wroteAt: Instant = EPOCH;
  /** How many times in a row it did so without a pause (`batching.ts`). */
  series = 0;
  /**
   * When a follower should apply committed entries; `NEVER` if nothing has been deferred. A
   * follower that receives new entries starts writing them to disk first, and sets this to the
   * current time so that it applies the committed ones right afterwards.
   */
  applyAt: Instant = NEVER;
  round = 0;
  barriers: Barrier[] = [];
  /**
   * The leadership transfer in progress; until it finishes, the leader accepts no new
   * entries.
   */
  leadTransfer: LeadTransfer | null = null;
  /**
   * True if this node is shutting down: it hands over leadership if it can, and leaves
   * campaigning to others.
   */
  leaving = false;
  /**
   * Members that have two instances running: neither instance knows how the other has voted or what
   * it has acknowledged.
   */
  readonly twins = new Set<NodeId>();
  /**
   * The members with which this node exchanges heartbeats; null until the heartbeat core has
   * reported. The quorum counts only those, however well the others answer over TCP.
   */
  heard: Pick<View, "online" | "quorate"> | null = null;
  /**
   * Former members that must still be told about their removal, each with the time at which the
   * leader stops trying.
   */
  readonly parting = new Map<NodeId, Instant>();
  readonly witness: WitnessState = {
    held: false,
    isEarly: false,
    register: null,
    solo: false,
    shared: false,
    swap: null,
    retryAt: EPOCH,
  };
  effects: ConfigEffect[] = [];
  readonly #specs: Specs;
  #number = 0;
  /** What was last recorded in the seal file, a small file that survives a loss of the database. */
  #sealed: Omit<SealedSpec, "spec"> & { readonly index: number };
  #pending: { number: number; last: number; done: (() => void) | null }[] = [];

  constructor(
    parts: {
      readonly self: NodeId;
      readonly log: Log;
      readonly prng: Prng;
      readonly spec: ClusterSpec;
      readonly term: number;
      readonly vote: NodeId | null;
      readonly applied: number;
      /** The spec in force at the last compacted entry; absent if no spec was compacted away. */
      readonly stored?: StoredSpec | null;
      readonly diverged?: boolean;
      readonly recovery?: StoredRecovery | null;
      readonly sealed?: SealedSpec | null;
    },
    now: Instant,
  ) {
    const { self, log, prng, spec, term, vote, applied, stored = null } = parts;
    this.self = self;
    this.log = log;
    this.prng = prng;
    this.now = now;
    this.term = term;
    this.vote = vote;
    this.commit = applied;
    this.applied = applied;
    this.durable = log.last;
    this.diverged = parts.diverged ?? false;
    this.recovery = parts.recovery ?? null;
    const { sealed = null } = parts;
    const { settled = false, alone = false } = sealed ?? {};
    this.#sealed = { index: sealed?.spec?.index ?? 0, settled, alone };
    this.alone = alone;
    const highest = Math.max(...spec.members.map((member) => member.id));
    const first = { spec, index: 0, highest, forced: false };
    this.#specs = new Specs(stored === null ? first : specAtOf(stored), log.last);
    for (let index = log.base.index + 1; index <= log.last; index++) {
      this.#specs.note(log.at(index));
    }
    if (this.recovery !== null && sealed !== null) {
      this.#specs.setLost({ at: sealed.spec === null ? first : specAtOf(sealed.spec), settled });
    }
    this.timing = timingOf(this.spec.profile);
    this.electionAt = after(now, this.#electionDelay());
  }

  /**
   * The cluster spec in force: the newest in the log, committed or not (Ongaro's dissertation,
   * 4.1).
   */
  get spec(): ClusterSpec {
    return this.specAt.spec;
  }

  /** The cluster spec in force, with its position in the log. */
  get specAt(): SpecAt {
    return this.#specs.newest;
  }

  /**
   * True if the newest spec is known to be committed and has two voters (and perhaps a witness).
   */
  get isSettledPair(): boolean {
    return this.#specs.isSettled(this.commit) && this.electorates[0]?.voters.length === 2;
  }

  /** The newest cluster spec that this node considers committed. */
  get committedSpec(): SpecAt {
    return this.#specs.committed(this.commit);
  }

  /** All cluster specs that the log holds. */
  get specs(): Pick<Specs, "before" | "mayHaveVote" | "open" | "votesIndex"> {
    return this.#specs;
  }

  /**
   * The cluster spec that proves that a node was permanently removed; null if there is none.
   */
  outBy(node: NodeId): SpecAt | null {
    return this.#specs.outBy(node, this.commit);
  }

  /** True if this node has a vote. */
  get isVoter(): boolean {
    return electorateOf(this.spec).voters.includes(this.self);
  }

  /**
   * The sets of voters in which a majority is currently required: normally one, but two (Raft's
   * joint consensus) during a change of several votes at once.
   */
  get electorates(): readonly Electorate[] {
    const { spec, index } = this.specAt;
    if (index <= this.commit) return electoratesOf(spec);
    return this.#specs.inForce(this.commit).map(electorateOf);
  }

  /** True if the witness has a vote. */
  get hasWitness(): boolean {
    return this.electorates.some((each) => each.witness);
  }

  /** The voters of all specs in force, including this node if it is one. */
  get electors(): readonly NodeId[] {
    return [...new Set(this.electorates.flatMap((each) => each.voters))];
  }

  /** The members to which a leader sends the log: all but this node. */
  get others(): readonly NodeId[] {
    const specs = this.#specs.inForce(this.commit);
    const ids = specs.flatMap((spec) => spec.members.map((member) => member.id));
    return [...new Set(ids)].filter((id) => id !== this.self);
  }

  /** Returns a node's name for log and error messages; `node N` if the node is not a member. */
  name(node: NodeId): string {
    return nameOf(this.spec, node);
  }

  /** Adds entries to the log; the caller writes them to the database. */
  append(entries: readonly { readonly term: number; readonly body: Uint8Array }[]): StoredEntry[] {
    const added: StoredEntry[] = [];
    for (const { term, body } of entries) {
      const entry = this.log.append(term, body);
      this.#noteSpec(entry);
      added.push(entry);
    }
    return added;
  }

  /** Drops the entry at index `from` and all later ones. They were never committed. */
  truncate(from: number): void {
    assert(from > this.commit, "A committed entry is never dropped");
    this.log.truncate(from);
    this.#specs.truncate(from);
    this.durable = Math.min(this.durable, from - 1);
    for (const pending of this.#pending) pending.last = Math.min(pending.last, from - 1);
    this.timing = timingOf(this.spec.profile);
  }

  /** Drops the log up to an applied index, in memory and in the database. */
  compact(index: number): void {
    assert(index <= this.applied, "Only applied entries are compacted");
    this.log.compact(index);
    const first = this.#specs.compact(index);
    this.persist({ compact: { base: this.log.base, spec: storedSpecOf(first) } }, { lazy: true });
  }

  /**
   * Resets the Raft state to a snapshot from another replica, which the caller writes to the
   * database. `base` is the last entry that the snapshot covers. The entries after it stay if this
   * log matches at `base`; otherwise none of them was committed, and they are dropped.
   */
  restart(base: LogBase, spec: SpecAt | null): { readonly keepLog: boolean } {
    const { log } = this;
    const keepLog = log.termAt(base.index) === base.term && log.chainAt(base.index) === base.chain;
    log.restart(base, keepLog);
    this.#specs.restart(base.index, spec, { keepLog, last: log.last });
    this.commit = base.index;
    this.applied = base.index;
    this.durable = Math.min(this.durable, log.last);
    for (const pending of this.#pending) pending.last = Math.min(pending.last, log.last);
    this.timing = timingOf(this.spec.profile);
    return { keepLog };
  }

  /**
   * Emits an effect that writes to the database. `done` runs once this write and all before it are
   * durable.
   */
  persist(
    batch: DatabaseBatch,
    options: { lazy?: boolean; polled?: boolean; done?: () => void } = {},
  ): void {
    const number = ++this.#number;
    const { lazy = false, polled = false, done = null } = options;
    this.#pending.push({ number, last: this.log.last, done });
    const sealed = this.#sealChange();
    const whole = sealed === null ? batch : { ...batch, sealed };
    this.effects.push({ kind: "persist", number, batch: whole, lazy, polled });
  }

  /**
   * Returns the cluster spec and flags to record in the seal file, a small file that survives a
   * loss of the database; null if they have not changed.
   */
  #sealChange(): SealedSpec | null {
    const committed = this.committedSpec;
    const { index } = committed;
    const { alone } = this;
    const settled = this.#specs.isSettled(this.commit);
    const before = this.#sealed;
    const same = index === before.index && settled === before.settled && alone === before.alone;
    if (same) return null;
    this.#sealed = { index, settled, alone };
    return { spec: storedSpecOf(committed), settled, alone };
  }

  /** Ends the recovery: this node again has all the data that it had lost. */
  endRecovery(): void {
    this.recovery = null;
    this.#specs.setLost(null);
    this.timing = timingOf(this.spec.profile);
  }

  /**
   * Called when the database reports that all writes up to and including sequence number `upTo` are
   * durable.
   */
  persisted(upTo: number): void {
    const open = this.#pending.findIndex((each) => each.number > upTo);
    const ready = this.#pending.splice(0, open < 0 ? this.#pending.length : open);
    for (const { last, done } of ready) {
      this.durable = Math.max(this.durable, last);
      done?.();
    }
  }

  /** The term, vote and diverged flag, in the form in which the database stores them. */
  hardState(): NonNullable<DatabaseBatch["hardState"]> {
    return { term: this.term, vote: this.vote ?? 0, diverged: this.diverged };
  }

  /** Sends a message. An `eager` one does not wait until earlier writes are durable. */
  send(to: NodeId, message: Message, eager = false): void {
    this.effects.push({ kind: "frame", to, bytes: encodeMessage(message), eager });
  }

  tell(fact: Fact): void {
    this.effects.push({ kind: "tell", fact });
  }

  ask(request: Request): void {
    this.effects.push({ kind: "ask", request });
  }

  say(text: string, because: Reason | null): void {
    this.effects.push({ kind: "say", saying: { stream: "config", text, routine: false, because } });
  }

  /**
   * Enters a newer term as a follower. The caller writes the term to the database before it answers
   * any node.
   */
  enterTerm(term: number): void {
    assert(term > this.term, "The term only increases");
    this.term = term;
    this.vote = null;
    this.becomeFollower(null, reason("config.deposed", { node: this.name(this.self), term }));
  }

  /**
   * Makes this node a follower, whatever its role was; `leader` is the node to follow, if known.
   */
  becomeFollower(leader: NodeId | null, because: Reason): void {
    if (this.role === "leader") this.say(`${this.name(this.self)} no longer leads`, because);
    if (this.role !== "follower") this.resetElection();
    this.role = "follower";
    this.leader = leader;
    this.granted.clear();
    this.progress.clear();
    this.parting.clear();
    for (const { answer } of this.barriers.splice(0)) answer(false, 0);
    Object.assign(this.witness, { solo: false, shared: false, swap: null });
  }

  /** Picks a new random election timeout, between one and two times the minimum. */
  resetElection(): void {
    this.electionAt = after(this.now, this.#electionDelay());
  }

  #electionDelay(): number {
    return this.timing.electionMinMs * (1 + this.prng.fraction());
  }

  #noteSpec(stored: StoredEntry): void {
    const disk = this.spec.witness?.disk;
    const noted = this.#specs.note(stored);
    if (noted === null) return;
    this.timing = timingOf(noted.spec.profile);
    // After a spec change, the witness register may no longer name the current voters. If the
    // witness disk has changed too, forget everything about the old disk's register.
    this.witness.shared = false;
    if (noted.spec.witness?.disk !== disk) Object.assign(this.witness, NOTHING_KNOWN);
    if (this.role === "leader") this.noteParting();
  }

  /**
   * Makes the leader keep contacting the members that were just removed, for a limited time, so
   * that they learn of their removal.
   */
  noteParting(): void {
    const until = after(this.now, PARTING_ELECTIONS * this.timing.electionMinMs);
    for (const node of this.#specs.removedLast) {
      if (node !== this.self) this.parting.set(node, until);
    }
    this.alignProgress();
  }

  /**
   * As leader, tracks the progress of the members of the specs in force and of those that must be
   * told about their removal, and of no others.
   */
  alignProgress(): void {
    const members = new Set([...this.others, ...this.parting.keys()]);
    for (const node of this.progress.keys()) if (!members.has(node)) this.progress.delete(node);
    for (const node of members) if (!this.progress.has(node)) this.follow(node);
  }

  /** On the leader, starts tracking a member's progress. */
  follow(node: NodeId): void {
    const { last } = this.log;
    this.progress.set(node, {
      ...{
        next: last + 1,
        floor: last,
        appends: [],
        told: 0,
        match: 0,
        ackedAt: this.now,
        round: 0,
      },
      ...{ sentAt: EPOCH, spare: false, batchAt: NEVER },
      ...{ diverged: false, divergedAt: 0, differs: false, confessed: false, agreed: 0 },
      ...{ behind: false, transfer: null },
      ...{ recovery: null, loss: null, catchUp: null, applied: 0 },
    });
  }
}

/** Creates a log entry of the current term. */
export function entryOf(raft: Raft, entry: Entry): { term: number; body: Uint8Array } {
  return { term: raft.term, body: encodeEntry(entry) };
}
