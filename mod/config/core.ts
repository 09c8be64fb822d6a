/**
 * One replica of the replicated configuration. The core passes each event to the part that handles
 * it, applies what was committed, and answers the clients that waited for it. Read `DESIGN.md` in
 * this directory first.
 *
 * @module
 */
import { formatCrc } from "../base/codec/checksum.ts";
import { Slabs } from "../base/codec/slabs.ts";
import type { Core } from "../base/core.ts";
import { type NodeId, nodeId, txnText } from "../base/id.ts";
import { Prng } from "../base/prng.ts";
import { reason } from "../base/reason.ts";
import { earliest, type Instant, NEVER } from "../base/time.ts";
import type { Fact, Request, Saying } from "../streams.ts";
import { ClientRequests } from "./client/requests.ts";
import { onEarlyVote, onVote, onVoteReply, onWitness, tickElection } from "./raft/election.ts";
import { isMajority } from "./raft/quorum.ts";
import type { ConfigEffect, ConfigEvent, ConfigOptions, ConfigView, FuseEffect } from "./events.ts";
import { compactTo, CONFIG_LIMITS, type ConfigLimits } from "./raft/compaction.ts";
import { Force } from "./raft/force_single.ts";
import { Installer } from "./snapshot/receiver.ts";
import { onTimeoutNow, tendTransfer } from "./raft/leader_transfer.ts";
import { Leaving } from "./raft/leaving.ts";
import { Library, type PathStat } from "./state/tree_reader.ts";
import { Log } from "./raft/log.ts";
import {
  isStranger,
  onSwapped,
  promoteReady,
  tendWitness,
  witnessDeadline,
} from "./raft/membership.ts";
import { MountSeat } from "./fuse/mount_host.ts";
import { Raft } from "./raft/state.ts";
import { appliedOf, Replica } from "./state/state_machine.ts";
import {
  advanceCommit,
  answerBarriers,
  batchDeadline,
  onAppend,
  onAppendReply,
  spreadCommit,
  tickLeader,
} from "./raft/replication.ts";
import { endDoubt, onDiffers, onTwin } from "./raft/divergence_verdict.ts";
import { announceRecovery, onRecoveryWord, onUnproven } from "./raft/recovery.ts";
import { Standing } from "./raft/replica_status.ts";
import { Transfers } from "./snapshot/senders.ts";
import { Twins } from "./raft/divergence.ts";
import { Unheard } from "./raft/handover_unheard.ts";
import { Verification } from "./raft/verification.ts";
import type { Tree, TreeReader } from "./state/tree.ts";
import { messageFault } from "./wire/validate.ts";
import { viewOf } from "./view.ts";
import { decodeEntry, decodeMessage, type MessageOf } from "./wire/messages.ts";
import { assert } from "../base/assert.ts";

/** The state machine of the replicated configuration. */
export class ConfigCore implements Core<ConfigEvent, ConfigEffect> {
  readonly #raft: Raft;
  readonly #replica: Replica;
  readonly #library: Library;
  readonly #clients: ClientRequests;
  readonly #mount: MountSeat;
  readonly #twins = new Twins();
  readonly #limits: ConfigLimits;
  readonly #transfers: Transfers;
  readonly #installer: Installer;
  readonly #standing: Standing;
  readonly #leaving: Leaving;
  readonly #unheard: Unheard;
  readonly #force: Force;
  readonly #verification: Verification;
  /** Why this node's configuration database might be out of date; null if it is known not to be. */
  readonly #unproven: string | null;
  #started = false;
  #leads = false;
  /** True once this node has failed. From then on, it only answers requests to its FUSE mount. */
  #ended = false;
  /** When the mount becomes read-only even with a quorum; see `ha/ownership/DESIGN.md`. */
  #writableUntil: Instant = NEVER;

  constructor(options: ConfigOptions, now: Instant) {
    const { self, spec, stored, seed } = options;
    this.#unproven = stored.unproven ?? null;
    const log = new Log(stored.entries, stored.base);
    this.#limits = options.limits ?? CONFIG_LIMITS;
    this.#replica = new Replica(stored);
    this.#raft = new Raft({
      self,
      log,
      prng: new Prng(seed),
      spec,
      term: stored.term,
      vote: stored.vote === 0 ? null : nodeId(stored.vote),
      applied: stored.applied.index,
      stored: stored.spec,
      diverged: stored.diverged,
      recovery: stored.recovery,
      sealed: stored.sealed,
    }, now);
    const { applied, crc: stateCrc, content } = this.#replica;
    Object.assign(this.#raft, { applied, stateCrc, content });
    this.#twins.note(this.#replica.applied, this.#replica.hashes);
    this.#library = new Library(() => this.#replica.tree);
    this.#transfers = new Transfers({
      raft: this.#raft,
      state: () => this.#replica.state(),
      chunkBytes: this.#limits.chunkBytes,
    });
    this.#installer = new Installer(this.#raft, this.#replica);
    this.#standing = new Standing(this.#raft);
    this.#leaving = new Leaving(this.#raft);
    this.#unheard = new Unheard(this.#raft);
    this.#force = new Force(this.#raft);
    this.#verification = new Verification(this.#raft, this.#replica);
    const frozen = () =>
      this.#ended ? "this node cannot write to its database" : this.#standing.frozen;
    this.#clients = new ClientRequests({
      raft: this.#raft,
      applied: () => this.#replica.applied,
      rows: () => this.#replica.tree.view,
      locks: () => this.#replica.locks,
      frozen,
      toMount: (tag, outcome) => this.#mount.onOutcome(tag, outcome),
      barrierToMount: (tag) => this.#mount.onBarrier(tag),
    });
    const parts = { raft: this.#raft, clients: this.#clients, replica: this.#replica };
    const hasCaughtUp = () => this.#standing.hasCaughtUp;
    const readOnly = () =>
      frozen() ?? (this.#raft.now < this.#writableUntil ? null : "no lease covers its guests");
    this.#mount = new MountSeat({ ...parts, frozen: readOnly, hasCaughtUp, options }, now);
  }

  step(event: ConfigEvent, now: Instant): ConfigEffect[] {
    const raft = this.#raft;
    // Load and health reports arrive with every heartbeat. They affect only the virtual file `.rrd`
    // and leadership handover, so skip the processing that follows other events.
    if (event.kind === "fact" && event.fact.fact === "ha.vitals") {
      this.#mount.onVitals(event.fact.vitals, now);
      return [];
    }
    if (event.kind === "fact" && event.fact.fact === "heartbeat.proof") {
      this.#unheard.onProof(event.fact.provenAt);
      return [];
    }
    const before = raft.now;
    const onlyAppends = this.#leads && isProposal(event) && now < this.deadline();
    raft.now = now;
    raft.effects = [];
    if (!this.#started) this.#start();
    if (event.kind === "fuse" && this.#mount.onFuse(event.bytes, before)) return raft.effects;
    raft.applyAt = NEVER;
    switch (event.kind) {
      case "tick":
        break;
      case "beat":
        raft.beatAt = earliest(raft.beatAt, now);
        break;
      case "frame":
        this.#onFrame(event.from, event.bytes);
        break;
      case "persisted":
        raft.persisted(event.upTo);
        break;
      case "verified":
        this.#verification.onVerified(event.report);
        break;
      case "fact":
        this.#onFact(event.fact);
        break;
      case "request":
        this.#onRequest(event.request);
        break;
    }
    // A write changes nothing but the leader's log until a disk or a peer answers.
    if (onlyAppends) {
      this.#clients.advance();
      spreadCommit(raft);
    } else this.#tend();
    return raft.effects;
  }

  /** Lets each part act on what an event has changed, and on the time that has passed. */
  #tend(): void {
    const raft = this.#raft;
    tickElection(raft);
    tickLeader(raft);
    promoteReady(raft, (want) => this.#clients.accept(want, { local: 0 }, raft.self));
    tendWitness(raft);
    this.#leaving.tend();
    this.#unheard.tend();
    tendTransfer(raft);
    this.#force.tend(this.#replica.applied);
    this.#noteLead();
    this.#settle();
    this.#clients.advance();
    if (raft.role === "leader") this.#settle();
    spreadCommit(raft);
    this.#noteLead();
    this.#transfers.tend();
    this.#installer.tend();
    this.#compact();
    this.#mount.turn();
    endDoubt(raft);
    this.#verification.tend();
    this.#standing.tellPosition(this.#replica.applied, this.#replica.crc);
  }

  deadline(): Instant {
    const raft = this.#raft;
    return earliest(
      raft.role === "leader" ? earliest(raft.beatAt, raft.spreadAt) : raft.electionAt,
      batchDeadline(raft),
      raft.applyAt,
      witnessDeadline(raft),
      this.#clients.deadline(),
      this.#leaving.deadline(),
      this.#unheard.deadline(),
      this.#force.deadline(),
      raft.leadTransfer?.until ?? NEVER,
      this.#mount.deadline(),
      this.#verification.deadline(),
    );
  }

  /**
   * Serves the mount of a node that has stopped because it can no longer write to its database.
   * Programs can read the last tree that this node applied; their writes fail immediately. `bytes`
   * is a request from the kernel, or null if the call is due to a timer. After the first call,
   * `step` must not be called again, because this replica must not accept anything that it cannot
   * store.
   */
  serveEnded(bytes: Uint8Array | null, now: Instant): readonly FuseEffect[] {
    this.#ended = true;
    this.#raft.now = now;
    this.#raft.effects = [];
    this.#mount.serveEnded(bytes);
    return this.#raft.effects.filter((effect) =>
      effect.kind === "fuse-reply" || effect.kind === "fuse-notice"
    );
  }

  /** When {@link serveEnded} must be called next. */
  endedDeadline(): Instant {
    return this.#mount.endedDeadline();
  }

  /** What status and metrics show about this replica. */
  view(): ConfigView {
    return viewOf(this.#raft, {
      applied: this.#replica.applied,
      stateCrc: this.#replica.crc,
      content: this.#replica.content,
      verified: this.#verification.last,
      quorate: this.#standing.writable,
      blocked: this.#standing.blocked,
      removed: this.#standing.removed,
    });
  }

  /** Copies a log line from another core of this node (HA, for example) to `.clusterlog`. */
  note({ stream, text }: Saying, now: Instant): void {
    this.#mount.log(`${stream}: ${text}`, now);
  }

  /** What `.members` and `.clusterlog` show, for readers that do not use the mount. */
  get virtualFiles(): Pick<MountSeat, "members" | "logEntries"> {
    return this.#mount;
  }

  /** True if this node is the Raft leader. */
  get leads(): boolean {
    return this.#leads;
  }

  /** True if committed entries are waiting for the next step to apply them. */
  get isApplyDue(): boolean {
    return this.#raft.applyAt !== NEVER;
  }

  /** Index of the last applied entry. */
  get applied(): number {
    return this.#replica.applied;
  }

  /** Read-only access to the current tree of configuration files. */
  get tree(): TreeReader & Pick<Tree, "all"> {
    return this.#replica.tree;
  }

  /** The content of a file; null if there is no such file. */
  read(path: string): Uint8Array | null {
    return this.#library.read(path);
  }

  /** The attributes of a file or directory; null if the path does not exist. */
  stat(path: string): PathStat | null {
    return this.#library.stat(path);
  }

  /** The children of a directory; null if there is no such directory. */
  list(path: string): readonly PathStat[] | null {
    return this.#library.list(path);
  }

  /**
   * Like {@link list}, but in no particular order, and each child is built only when it is asked
   * for.
   */
  listing(path: string): Iterable<PathStat> | null {
    return this.#library.listing(path);
  }

  /**
   * Stores the tree and the log more compactly in memory, without changing their content. It yields
   * after each file or entry, and events may be processed in between.
   */
  *defragment(): Generator<void> {
    // Log entries are dropped much sooner than files, so the two share no buffer.
    yield* this.#replica.tree.defragment(new Slabs());
    yield* this.#raft.log.defragment(new Slabs());
  }

  #start(): void {
    this.#started = true;
    this.#raft.resetElection();
    const alone = isMajority(this.#raft.electorates, (id) => id === this.#raft.self, false);
    if (alone) this.#raft.electionAt = this.#raft.now;
    if (this.#unproven !== null) onUnproven(this.#raft, this.#unproven);
    announceRecovery(this.#raft);
    this.#standing.tellSpec();
    this.#tellTree();
  }

  /**
   * Files refer to a node by its name, which a new member lacks while it applies the entries from
   * before its admission. So it reports the tree again as soon as it has one.
   */
  #tellSpec(): void {
    const wasNamed = this.#standing.isNamed;
    this.#standing.tellSpec();
    if (this.#standing.isNamed && !wasNamed) this.#tellTree();
  }

  #tellTree(): void {
    const index = this.#replica.applied;
    const { changes } = this.#replica.tree.all();
    this.#raft.tell({ fact: "config.applied", index, whole: true, changes });
  }

  #onFrame(from: NodeId, bytes: Uint8Array): void {
    const message = decodeMessage(bytes);
    if (message === null || messageFault(message) !== null) return;
    if (isStranger(this.#raft, from, message)) return;
    switch (message.kind) {
      case "append":
        return onAppend(this.#raft, from, message);
      case "append-reply":
        return this.#onAppendReply(from, message);
      case "vote":
        return onVote(this.#raft, from, message);
      case "vote-reply":
        this.#force.onVoteReply(from, message);
        return onVoteReply(this.#raft, from, message);
      case "timeout-now":
        return onTimeoutNow(this.#raft, from, message);
      case "removed":
        this.#force.onRemoved(from);
        return this.#standing.onRemoved(from, message.index);
      case "forward":
        return this.#clients.onForward(from, message);
      case "forward-reply":
        return this.#clients.onForwardReply(message);
      case "reads":
        return this.#clients.dialect.onReads(from, message);
      case "unlock":
      case "locks":
      case "log-ask":
      case "log":
        return this.#mount.onMessage(from, message);
      case "snapshot":
        if (this.#installer.onChunk(from, message)) this.#onInstalled();
        return;
      case "snapshot-reply":
        return this.#transfers.onReply(from, message);
      case "recovery":
      case "recovered":
      case "lost":
        if (message.kind === "recovery") this.#force.onRecovering(from, message);
        return onRecoveryWord(this.#raft, from, message);
      case "differs":
        return onDiffers(this.#raft, from, message);
    }
  }

  #onRequest(request: Request): void {
    if (request.request === "ha.shutdown") this.#leaving.onShutdown();
    else if (request.request === "config.force-single") this.#force.onRequest(request);
    else if (request.request === "config.verify") this.#verification.onRequest(request.tag);
    else if (request.request === "config.log") this.#mount.logAll(request.messages);
    else if (request.request === "config.show-status") this.#mount.showStatus(request.status);
    else this.#clients.onRequest(request);
  }

  #onAppendReply(from: NodeId, message: MessageOf<"append-reply">): void {
    const raft = this.#raft;
    const progress = raft.progress.get(from);
    if (raft.role === "leader" && message.term === raft.term && progress) {
      // Check a member for divergence only if it accepted our append message at an index that our
      // log still covers. Otherwise it may hold committed entries that we lack, and a comparison
      // with the majority would wrongly mark it as diverged. In a two-node cluster, always check:
      // no majority can tell which replica is right, so the other replica must be compared before a
      // snapshot overwrites it.
      const continues = message.ok && raft.log.chainAt(message.index) !== undefined;
      if (continues || raft.isSettledPair) this.#twins.judge(raft, from, message);
      if (message.ok && message.index > progress.match) {
        const { index, chain } = message;
        const what = `ack=${txnText(index)}, crc32=${formatCrc(chain)}`;
        raft.say(`${raft.name(from)} ${what}`, null);
      }
    }
    onAppendReply(raft, from, message);
  }

  /** Called when a snapshot has replaced this replica's state. */
  #onInstalled(): void {
    this.#twins.restart(this.#replica.applied, this.#replica.hashes);
    this.#verification.onInstalled();
    this.#standing.tellSpec();
    this.#tellTree();
    this.#mount.onReplaced();
  }

  #onFact(fact: Fact): void {
    switch (fact.fact) {
      case "heartbeat.view":
        this.#standing.viewQuorate = fact.view.quorate;
        this.#raft.heard = fact.view;
        this.#unheard.onView(fact.view);
        return this.#mount.onView(fact.view);
      case "heartbeat.twin":
        return onTwin(this.#raft, fact.node, fact.twin !== null);
      case "heartbeat.member":
        return this.#mount.onMember(fact.health);
      case "ha.writable":
        return void (this.#writableUntil = fact.until);
      case "ha.empty":
        return this.#leaving.onEmpty();
      case "storage.witness":
        return onWitness(this.#raft, fact.held, fact.register);
      case "storage.early-vote":
        return onEarlyVote(this.#raft, fact.register);
      case "storage.swapped":
        return this.#force.onSwapped(fact) ? undefined : onSwapped(this.#raft, fact);
      default:
        return;
    }
  }

  #noteLead(): void {
    const leads = this.#raft.role === "leader";
    if (this.#leads && !leads) this.#clients.onLostLead();
    this.#leads = leads;
  }

  /**
   * Advances the commit index, applies what was committed and answers the requests that waited for
   * it.
   */
  #settle(): void {
    const raft = this.#raft;
    advanceCommit(raft);
    this.#standing.retractSpec();
    this.#apply();
    answerBarriers(raft, this.#replica.applied);
    // A leader that is being removed leads until its removal is committed, without counting its own
    // vote (Ongaro's dissertation, 4.2.2).
    if (raft.role !== "leader" || raft.isVoter || raft.specAt.index > raft.commit) return;
    const args = { node: raft.name(raft.self), term: raft.term };
    raft.becomeFollower(null, reason("config.deposed", args));
  }

  /** Applies committed entries, and notifies the other cores and the waiting clients. */
  #apply(): void {
    const raft = this.#raft;
    if (raft.applyAt !== NEVER) return;
    while (this.#replica.applied < raft.commit) {
      const index = this.#replica.applied + 1;
      const stored = raft.log.at(index);
      const entry = stored === undefined ? null : decodeEntry(stored.body);
      assert(stored !== undefined && entry !== null, "A committed entry is in the log and intact");
      const step = this.#replica.apply(index, entry);
      raft.applied = index;
      const { crc: stateCrc, content } = this.#replica;
      raft.stateCrc = stateCrc;
      raft.content = content;
      this.#twins.note(index, this.#replica.hashes);
      const { changes } = step;
      const applied = appliedOf(step, { index, term: stored.term, stateCrc, content });
      const described = entry.kind === "spec" || entry.kind === "forced";
      // Record on disk immediately that a cluster spec is committed. Otherwise, if the spec changes
      // several votes, this node could restart believing that the change is still in progress, and
      // would then need a majority of both the old and the new voters.
      raft.persist({ applied }, { lazy: !described });
      if (described) {
        this.#tellSpec();
        if (raft.role === "leader") raft.alignProgress();
      }
      if (changes.length > 0) raft.tell({ fact: "config.applied", index, whole: false, changes });
      this.#mount.onApplied(entry, step);
      this.#clients.onApplied(stored, step.outcome);
    }
  }

  /** Drops applied log entries that no member still needs to catch up. */
  #compact(): void {
    const raft = this.#raft;
    const { snapshotBytes } = this.#replica;
    const ask = { log: raft.log, applied: raft.applied, needed: this.#transfers.needed() };
    const index = compactTo({ ...ask, snapshotBytes }, this.#limits);
    if (index !== null) raft.compact(index);
  }
}

function isProposal(event: ConfigEvent): boolean {
  if (event.kind !== "request") return false;
  const { request } = event.request;
  return request === "config.propose" || request === "config.propose-all";
}
