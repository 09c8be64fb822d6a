/**
 * The manager (DC) takes the cluster-wide manager lock, makes plans, and writes each plan as one
 * transaction. The transaction succeeds only if the lock's version (its epoch) and the status that
 * the plan started from are both unchanged. Only one transaction is in flight at a time.
 *
 * Transactions that a former manager still has in flight fail these checks and are refused.
 *
 * @module
 */
import { equalBytes } from "../../base/codec/bytes.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import type { BootId, NodeId, ResourceId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import type { Sliced } from "../../base/slices.ts";
import { after, earliest, EPOCH, formatMillis, type Instant } from "../../base/time.ts";
import type { Fact, Outcome, Phases, Position } from "../../streams.ts";
import { parseCommand } from "../files/commands.ts";
import { isLost } from "./death.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { Balancer } from "../load/balancer.ts";
import { lastBattery, stoppedFor } from "../files/power_supply.ts";
import { poweredMembers } from "../power_view.ts";
import { currentSizes } from "../load/current_sizes.ts";
import type { Usages } from "../load/usages.ts";
import { RecordTurns } from "../files/record_turns.ts";
import { LeaselessNodes } from "./leaseless_nodes.ts";
import { FailbackTimers } from "../policy/failback_timers.ts";
import { withStaleLocksRemoved } from "../ownership/stale_locks.ts";
import { planInSlices } from "./plan.ts";
import { proofReason } from "./node_plan.ts";
import { spoken } from "../files/resources.ts";
import { type Plan, remembered, type Situation, type Takeover } from "./plan_input.ts";
import { isSameStatus, printBare, printInSlices } from "../files/manager_status.ts";
import { type Clerk, decisionOf, lockOf, recordsOf, unlockOf } from "./transactions.ts";

/** Maximum number of invalid commands that are logged one by one. */
const TOLD_MAX = 8;
/** Maximum length of a command in the log, in characters. */
const LINE_MAX = 100;

/** What the HA core tells the manager about the cluster. */
export type Knowledge =
  & Omit<
    Situation,
    | "self"
    | "spec"
    | "timing"
    | "status"
    | "statusVersion"
    | "definitions"
    | "removed"
    | "rules"
    | "machines"
    | "scheduling"
    | "mode"
    | "commands"
    | "out"
    | "fencedSince"
    | "goneFor"
    | "leaseless"
    | "unsteady"
    | "unseenFor"
    | "sizes"
  >
  & {
    /** The CPU and memory usage that the nodes have measured. */
    readonly usages?: Usages;
  };

interface PendingDecision {
  readonly tag: string;
  readonly kind: "lock" | "decision";
  readonly plan: Plan | null;
  readonly since: Instant;
  /** Log index of the newest change that this node had applied when it created the transaction. */
  readonly index: number;
}

interface Claim extends Takeover {
  readonly lastHeard: Instant;
  readonly downAt: Instant;
  readonly provenAt: Instant;
  readonly claimedAt: Instant;
}

/** Decides for the whole cluster while this node holds the manager lock. */
export class Manager {
  /**
   * A node that reaches more members than this node does, and so would make a better manager; null
   * if there is none.
   */
  wider: NodeId | null = null;
  /**
   * Silent nodes that must be proven dead before some resource can start elsewhere, according to
   * the manager's newest plan.
   */
  awaited: ReadonlySet<NodeId> = new Set();
  readonly #context: HaContext;
  readonly #files: HaFiles;
  readonly #clerk: Clerk;
  readonly #claims = new Map<ResourceId, Claim>();
  readonly #downAt = new Map<NodeId, Instant>();
  readonly #leaseless = new LeaselessNodes();
  readonly #records = new RecordTurns();
  readonly #balancer = new Balancer();
  readonly #failbacks = new FailbackTimers();
  /**
   * When each resource began waiting for all nodes to report whether they are already running it.
   */
  #unseenSince: ReadonlyMap<ResourceId, Instant> = new Map();
  /** For each dead node, when the plan that declared it dead was made. */
  readonly #provenAt = new Map<NodeId, Instant>();
  #epoch = 0;
  #pending: PendingDecision | null = null;
  /**
   * The plan that is being computed over several turns of the event loop; see
   * {@link Manager.proceed}.
   */
  #planning: Sliced<void> | null = null;
  /** Log index that this node must have applied before it makes the next plan. */
  #settled = 0;
  #retryAt: Instant = EPOCH;
  /**
   * True if the manager's last transaction was refused because the replicated tree is full. The
   * next one omits the explanatory reasons from `ha/manager_status` to make that file smaller.
   */
  #isTreeFull = false;
  #flights = 0;
  #laggedAt: Instant | null = null;

  constructor(context: HaContext, files: HaFiles, clerk: Clerk) {
    this.#context = context;
    this.#files = files;
    this.#clerk = clerk;
  }

  /** True if this node holds the manager lock, and took it in its current incarnation. */
  get isDc(): boolean {
    const { lock } = this.#files;
    return lock !== null && lock.holder === this.#context.self && lock.epoch === this.#epoch;
  }

  /** Called when a member's state has changed. */
  onMember({ health }: Extract<Fact, { fact: "heartbeat.member" }>): void {
    const isRestarting = this.#files.status.nodes.get(health.node)?.restart !== undefined;
    if (isRestarting) this.#leaseless.noteRestart(health.node);
    if (this.#needsLease(health.node)) this.#leaseless.note(health, this.#context.now);
    else this.#leaseless.forget(health.node);
    if (!isLost(health)) {
      this.#downAt.delete(health.node);
      this.#provenAt.delete(health.node);
    } else if (!this.#downAt.has(health.node)) this.#downAt.set(health.node, this.#context.now);
  }

  onDeparted(node: NodeId, boot: BootId): void {
    this.#leaseless.noteDeparture(node, boot);
  }

  /** Called when this node's own lease has expired. */
  onLapse(): void {
    const { now, timing } = this.#context;
    this.#leaseless.excuse(after(now, -timing.leaseMs));
  }

  /** Records whether this node itself holds no lease although it hears from a majority. */
  noteLease(isLeaseless: boolean): void {
    const { self, now } = this.#context;
    this.#leaseless.set(self, isLeaseless && this.#needsLease(self), now);
  }

  /**
   * True if the node is expected to hold a lease, which is not the case while HA is disarmed or
   * before the node is a voter.
   */
  #needsLease(node: NodeId): boolean {
    const votes = memberOf(this.#context.spec, node)?.role === "voter";
    return votes && this.#files.mode === "armed";
  }

  /**
   * Takes the manager lock or makes the next plan, if that is this node's task, and neither a plan
   * nor a transaction is in progress.
   */
  manage(knowledge: Knowledge, position: Position | null): void {
    const { now } = this.#context;
    if (this.#pending !== null || this.#planning !== null) return;
    if (now < this.#retryAt || this.#files.index < this.#settled) return;
    if (this.#files.damaged) return;
    // If the Raft leader reaches a member that this node does not reach, the leader should be the
    // manager instead.
    const leader = position?.leader ?? null;
    const other = this.isDc && leader !== null && leader !== this.#context.self;
    if (other && (leader === this.wider || this.#isStuck(knowledge, leader))) return this.resign();
    if (this.isDc) return this.#plan(knowledge);
    // If this node held the manager lock before its daemon restarted, it retakes the lock even if
    // it is not the Raft leader. The leader sees that the holder is alive, and so would never take
    // the lock itself.
    const ours = this.#files.lock?.holder === this.#context.self;
    const leads = position?.leader === this.#context.self && position.writable;
    if (ours || (leads && this.#isLockFree(knowledge))) this.#takeLock();
  }

  /**
   * True if the manager is partway through computing a plan and needs another turn of the event
   * loop.
   */
  get isPlanning(): boolean {
    return this.#planning !== null;
  }

  /** True if some resource waits out its `failback_delay`. */
  get delaysFailback(): boolean {
    return !this.#failbacks.isIdle;
  }

  /** Computes the next part of the plan in progress. Discards the plan if `manages` is false. */
  proceed(manages: boolean): void {
    if (!manages || !this.isDc) this.#planning = null;
    if (this.#planning?.next().done === true) this.#planning = null;
  }

  /** Releases the manager lock, so that another node can manage. */
  resign(): void {
    if (!this.isDc) return;
    const transaction = unlockOf(this.#clerk, this.#epoch);
    this.#epoch = 0;
    this.#context.ask({ request: "config.propose", tag: "ha:unlock", transaction });
  }

  /** True if `tag` identifies the manager's transaction that is in flight. */
  awaits(tag: string): boolean {
    return this.#pending?.tag === tag;
  }

  onOutcome(tag: string, outcome: Outcome, knowledge: Knowledge): void {
    const pending = this.#pending;
    if (pending?.tag !== tag) return;
    this.#pending = null;
    this.#isTreeFull = !outcome.ok && outcome.problem.code === "config.full";
    if (!outcome.ok) {
      // A version mismatch means that this node has not applied a newer change yet. Wait until it
      // has: any further transaction would be refused too, and would only add another log entry for
      // this node to catch up on.
      if (outcome.problem.code === "config.version-mismatch") this.#settled = pending.index + 1;
      else this.#records.refused(this.#context.now);
      this.#retryAt = after(this.#context.now, this.#context.timing.beatMs);
      return;
    }
    this.#settled = outcome.index;
    if (pending.kind === "lock") this.#epoch = outcome.index;
    else if (pending.plan !== null) this.#decided(pending, pending.plan, knowledge);
  }

  /**
   * Called when a resource is reported as running, which completes its takeover if there was one.
   */
  onRunning(id: ResourceId, node: NodeId): void {
    const claim = this.#claims.get(id);
    if (claim === undefined) return;
    this.#claims.delete(id);
    if (claim.to !== node) return;
    const { from, to, proof, lastHeard, downAt, provenAt, claimedAt } = claim;
    const phases: Phases = {
      detectMs: downAt - lastHeard,
      fenceMs: provenAt - downAt,
      claimMs: claimedAt - provenAt,
      startMs: this.#context.now - claimedAt,
    };
    const names = { from: this.#context.name(from), to: this.#context.name(to) };
    const because = reason("ha.takeover", {
      id,
      from: names.from,
      node: names.to,
      to: names.to,
      why: "node_fail",
    });
    this.#context.tell({ fact: "ha.takeover", id, from, to, proof, phases, because });
    const { detectMs, fenceMs, claimMs, startMs } = phases;
    this.#context.say(
      `takeover: ${spoken(id)}, reason=node_fail, from=${names.from}, to=${names.to}, ` +
        `proof=${proof}, detect=${seconds(detectMs)} fence=${seconds(fenceMs)} ` +
        `claim=${seconds(claimMs)} start=${seconds(startMs)}`,
      because,
    );
  }

  #isLockFree({ health, present }: Knowledge): boolean {
    const { lock } = this.#files;
    if (lock === null || lock.holder === this.#context.self) return true;
    if (memberOf(this.#context.spec, lock.holder) === undefined) return true;
    if (present(lock.holder)?.departure === "over") return true;
    const known = health(lock.holder);
    return isLost(known) || known?.state === "isolated";
  }

  /**
   * True if a member that this node hears from has been using an outdated `ha/manager_status` for
   * `deadMs`, which means that the Raft leader does not reach it.
   */
  #isStuck({ health, report, present }: Knowledge, leader: NodeId): boolean {
    const { spec, self, now, timing } = this.#context;
    const lags = health(leader)?.state === "online" && present(leader)?.departure === "none" &&
      spec.members.some(({ id }) =>
        id !== self && health(id)?.state === "online" && report(id) === null
      );
    if (!lags) this.#laggedAt = null;
    else this.#laggedAt ??= now;
    return this.#laggedAt !== null && now - this.#laggedAt >= timing.deadMs;
  }

  #takeLock(): void {
    this.#failbacks.clear();
    this.#propose("lock", null, lockOf(this.#clerk, this.#files));
  }

  #plan(knowledge: Knowledge): void {
    if (this.#records.isOwed) return this.#record();
    this.#planning = this.#decide(knowledge);
    this.proceed(true);
  }

  /**
   * Makes a plan and proposes it. With thousands of resources, the plan is made in many slices.
   * Resources that users define in the meantime are left to the next plan. If a decision or a
   * command arrives in the meantime, this plan is dropped.
   */
  *#decide(knowledge: Knowledge): Sliced<void> {
    const { spec } = this.#context;
    const { status, machines, locks, mode, out, commands: lines } = this.#files;
    const former = this.#files.former(spec);
    const read = lines.map((line) => ({ line, command: parseCommand(line, spec, former) }));
    const unread = read.filter(({ command }) => command === null).map(({ line }) => line);
    const seen = this.#seen();
    const unseen = new Map<ResourceId, Instant>();
    const asked = read.flatMap(({ command }) => command ?? []);
    for (const each of asked) if (each.order === "migrate") this.#leaseless.trust(each.node);
    const print = this.#isTreeFull ? printBare : printInSlices;
    const situation = this.#situation(knowledge, asked, unseen);
    const next = yield* planInSlices(this.#balanced(situation, knowledge));
    // Write `ha/manager_status` only if it changes. Compare the old and new versions in encoded
    // form too: encoding may shorten explanatory reasons, which must not count as a change.
    let bytes = isSameStatus(next.status, status) ? null : yield* print(next.status);
    const isSame = bytes === null || equalBytes(bytes, yield* print(status));
    // Always rewrite `ha/manager_status` when HA is armed or disarmed, so that any node that
    // reports the new version of that file is known to have seen the change.
    const turned = next.mode !== mode;
    if (turned) bytes ??= yield* print(next.status);
    if (this.#seen() !== seen || spec !== this.#context.spec) return;
    this.#unseenSince = unseen;
    this.#failbacks.prune(next.status);
    this.awaited = next.awaited;
    for (const [node, disks] of next.eject) {
      this.#context.ask({ request: "storage.fence", node, disks });
    }
    if (isSame && !turned && lines.length === 0) return this.#record();
    const said = [...next.said, ...unread.flatMap(droppedLine)];
    const decided = isSame && !turned ? null : bytes;
    // Check only now which last good definitions need to be recorded, because a `.good` file may
    // have been deleted while the plan was being computed.
    const { due } = this.#files.sections;
    const moves = machines.moves(spec, status, next.status);
    const change = { spec, before: status, next: next.status, machines, locks };
    const transaction = decisionOf(this.#clerk, this.#files, {
      epoch: this.#epoch,
      bytes: decided,
      records: this.#records.next(due, decided?.length ?? 0, this.#context.now),
      mode: turned ? next.mode : null,
      ignores: asked.some((each) => each.order === "disarm" && each.ignore === true),
      out: next.out.size === out.size ? null : next.out,
      moves: withStaleLocksRemoved(moves, change),
      said: said.map(({ because }) => because),
    });
    this.#propose("decision", { ...next, said }, transaction);
  }

  /** Adds the move that balances the load, if one is due and no user command is pending. */
  #balanced(situation: Situation, { usages }: Knowledge): Situation {
    if (usages === undefined || situation.commands.length > 0) return situation;
    const { rebalancing: settings } = this.#files.datacenter;
    const { now } = this.#context;
    const move = this.#balancer.next(situation, { settings, usages, now });
    return move === null ? situation : { ...situation, commands: [move] };
  }

  /**
   * Returns the versions of all files that the manager's transaction will overwrite, so that a
   * change during planning can be detected.
   */
  #seen(): string {
    const { statusVersion, commandsVersion, modeVersion, outVersion } = this.#files;
    return [this.#epoch, statusVersion, commandsVersion, modeVersion, outVersion].join();
  }

  /**
   * Returns everything that a plan depends on, as of now. `unseen` collects the resources that are
   * waiting for all nodes to report whether they are already running them.
   */
  /** What a plan would start from now. Any node may ask, whether or not it is the manager. */
  outlook(knowledge: Knowledge): Situation {
    return remembered(this.#situation(knowledge, [], new Map()));
  }

  #situation(
    knowledge: Knowledge,
    commands: Situation["commands"],
    unseen: Map<ResourceId, Instant>,
  ): Situation {
    const { spec, self, timing, now } = this.#context;
    const { status, statusVersion, sections, removed, machines, mode, out } = this.#files;
    const { definitions: defined, rules } = sections;
    const low = lastBattery(this.#files.power, poweredMembers(this.#context, knowledge.health));
    const definitions = low === null
      ? defined
      : stoppedFor(defined, ({ id }) => reason("ha.power-low", { id, node: low }));
    const { scheduling, rebalancing } = this.#files.datacenter;
    const files = { status, statusVersion, definitions, rules, scheduling, commands };
    const sizes = currentSizes(this.#files, knowledge);
    return {
      ...(sizes && { sizes }),
      ...(this.#files.isPaddingOff && { isPaddingOff: true }),
      ...(rebalancing.onStart && { rebalanceOnStart: true }),
      ...{ ...knowledge, ...files, self, spec, timing, machines, removed, mode, out },
      protectedResources: this.#files.protectedResources,
      isUnpadded: (id) => this.#files.isUnpadded(id),
      handedOver: this.#files.handedOver,
      goneFor: (node) => this.#context.goneFor(node),
      leaseless: (node) => this.#leaseless.for(node, now),
      unsteady: (node) => this.#leaseless.isUnsteady(node, now),
      fencedSince: (node) => this.#files.fenceTimes.since(node),
      failbackPossibleFor: (failback) => this.#failbacks.note(failback, now),
      instanceAge: (id, node) => now - (this.#files.instanceAges.since(id, node) ?? now),
      unseenFor: (id) => {
        const since = this.#unseenSince.get(id) ?? now;
        unseen.set(id, since);
        return now - since;
      },
    };
  }

  /**
   * Saves the last valid definitions from each HA configuration file to its `.good` file, unless
   * that is already up to date.
   */
  #record(): void {
    const records = this.#records.next(this.#files.sections.due, 0, this.#context.now);
    if (records.length === 0) return;
    const what = { epoch: this.#epoch, records };
    this.#propose("decision", null, recordsOf(this.#clerk, this.#files, what));
  }

  #propose(
    kind: PendingDecision["kind"],
    next: Plan | null,
    transaction: ReturnType<typeof lockOf>,
  ): void {
    const tag = `ha:dc:${++this.#flights}`;
    this.#pending = { tag, kind, plan: next, since: this.#context.now, index: this.#files.index };
    this.#context.ask({ request: "config.propose", tag, transaction });
  }

  #decided(
    { since }: PendingDecision,
    { said, takeovers, status }: Plan,
    knowledge: Knowledge,
  ): void {
    const { now } = this.#context;
    for (const [node, { state }] of status.nodes) {
      if (state === "dead" && !this.#provenAt.has(node)) this.#provenAt.set(node, since);
    }
    for (const { text, because } of said) this.#context.say(text, because);
    for (const takeover of takeovers) {
      const health = knowledge.health(takeover.from);
      // If a minority of members still hears from the failed node, date the start of its outage to
      // when a majority last heard from it.
      const lastHeard = health?.state === "unheard"
        ? after(health.silentUntil, -health.silentMs)
        : health?.lastHeard ?? since;
      const downAt = this.#downAt.get(takeover.from) ?? since;
      const isOld = status.nodes.get(takeover.from)?.proof === takeover.proof;
      this.#claims.set(takeover.id, {
        ...takeover,
        // Use the earlier time as the start of the outage: a node that could send but no longer
        // receive was cut off before its last heartbeat arrived.
        lastHeard: earliest(lastHeard, downAt),
        downAt,
        // If an earlier plan already proved the node dead, fencing ended at the time of that plan.
        // Since then, the resource has only been waiting for a node that could take it, which must
        // not be reported as fencing time.
        provenAt: isOld ? this.#provenAt.get(takeover.from) ?? since : since,
        claimedAt: now,
      });
      const known = { spec: this.#context.spec, health: knowledge.health };
      const why = proofReason(known, takeover.from, takeover.proof);
      this.#context.say(`takeover: ${spoken(takeover.id)}, reason=node_fail`, why);
    }
    for (const [id, claim] of this.#claims) {
      if (status.services.get(id)?.node !== claim.to) this.#claims.delete(id);
    }
  }
}

/**
 * Returns the log message for a command that is ignored because it is malformed (written by hand)
 * or names a node that is no longer a member.
 */
function droppedLine(line: string, at: number): Plan["said"] {
  if (at >= TOLD_MAX) return [];
  const because = reason("ha.order-dropped", {
    order: line.slice(0, LINE_MAX),
    why: "it is not a valid command, or names a node that is not a member",
  });
  return [{ text: "command ignored", because }];
}

function seconds(ms: number): string {
  return Number.isFinite(ms) ? `${(ms / 1000).toFixed(2)}s` : formatMillis(ms);
}
