/**
 * The HA core: decides where each resource should run and why, and whether this node may run
 * resources at all. Read `DESIGN.md` in this directory first.
 *
 * Each step starts by checking this node's lease (`guard` in facts and codes): if it has lapsed,
 * all resources are killed or paused before anything else happens. Each step ends with the watchdog
 * keepalive, so a step that hangs or fails sends none.
 *
 * @module
 */
import { memberOf } from "../base/cluster/cluster.ts";
import { numberWord } from "./files/commands.ts";
import type { Core } from "../base/core.ts";
import { bootId, isResourceId, type NodeId, requestId, type ResourceId } from "../base/id.ts";
import type { ProblemCode } from "../base/problem/problem.ts";
import { type Reason, reason } from "../base/reason.ts";
import { pause } from "../base/slices.ts";
import { after, earliest, EPOCH, type Instant, latest, type Millis, NEVER } from "../base/time.ts";
import { addressesExpire } from "../base/timing.ts";
import type { Answer, Fact, MemberHealth, Position, Request, WitnessReach } from "../streams.ts";
import { Agent } from "./node/agent.ts";
import { HealthChecks } from "./checks/health_checks.ts";
import { isChecksFrame } from "./checks/wire.ts";
import { Arming } from "./node/watchdog.ts";
import { ResourceBoard } from "./manager/resource_view.ts";
import type { Gate } from "./manager/eligibility.ts";
import { once } from "./manager/plan_input.ts";
import { isOfConcern, isStillHealthy } from "./fact_filter.ts";
import { HaContext } from "./context.ts";
import type { Words } from "./manager/death.ts";
import { Departure } from "./node/shutdown.ts";
import { Restart, RESTART_TAG } from "./node/restart.ts";
import { Duty } from "./node/lease_suspension.ts";
import { Ejections } from "./manager/fenced_disks.ts";
import { Fencing } from "./fencing/fencing.ts";
import type { HaEffect, HaEvent, HaOptions } from "./events.ts";
import { HaFiles } from "./files/ha_files.ts";
import type { FileFault } from "./files/last_good.ts";
import type { Resource } from "./files/resources.ts";
import { mayAwaitWriter } from "./gate/gate_fence.ts";
import { GateReports, isGatesFrame } from "./gate/reports.ts";
import { isAssignedAny, statusOn } from "./instances/entries.ts";
import { ExpiringAddresses, isExpiringFrame } from "./node/expiring_addresses.ts";
import { Guard } from "./node/lease.ts";
import { Predecessor } from "./node/predecessor.ts";
import { StatusReports } from "./node/reports.ts";
import { UnguardedMarks } from "./node/unguarded_marks.ts";
import { StandingRecord } from "./ownership/standing_record.ts";
import { EmergencyStop } from "./pause/emergency_stop.ts";
import { despiteCarrier } from "./readiness/carrier.ts";
import { ClusterReadiness } from "./readiness/readiness.ts";
import { currentSizes } from "./load/current_sizes.ts";
import type { Sizes } from "./load/sizes.ts";
import { isUsage } from "./load/usage_wire.ts";
import { Usages } from "./load/usages.ts";
import { type Knowledge, Manager } from "./manager/manager.ts";
import { type Clerk, orderOf } from "./manager/transactions.ts";
import type { Evidence } from "./policy/given_up.ts";
import { Restarts } from "./policy/restarts.ts";
import { Retries } from "./policy/retries.ts";
import { poweredMembers } from "./power_view.ts";
import { hasWaits, Rest } from "./rest.ts";
import { groupId } from "./rules/resource_groups.ts";
import { SoleOwner } from "./sole_owner/sole_owner.ts";
import { TenureNote } from "./sole_owner/tenure_note.ts";
import { type HaView, viewOf } from "./view.ts";
import { encodeFailure, type Report } from "./wire.ts";
import { blamed } from "./manager/plan_state.ts";

/**
 * With up to this many resources, every resource's actual state is compared with its wanted state
 * after each event, which takes less than a millisecond.
 */
const REVIEWED_AT_ONCE_MAX = 256;
/**
 * With more than {@link REVIEWED_AT_ONCE_MAX} resources, the minimum pause between two
 * reconciliation passes over all resources is this value times the number of resources.
 */
const REST_MS_PER_RESOURCE: Millis = 0.02;
/**
 * If a reconciliation pass over all resources takes longer than this, the next pass is delayed by
 * as long as that one took.
 */
const LONG_REVIEW_MS: Millis = 10;

function reviewRestMs({ status, definitions }: HaFiles): Millis {
  const count = Math.max(status.services.size, definitions.resources.size);
  return count <= REVIEWED_AT_ONCE_MAX ? 0 : count * REST_MS_PER_RESOURCE;
}

/** Maximum number of new errors in the HA files that are logged one by one. */
const FAULTS_TOLD_MAX = 8;

/** The state machine of the HA core. */
export class HaCore implements Core<HaEvent, HaEffect> {
  readonly #context: HaContext;
  readonly #files = new HaFiles();
  readonly #lease = new Guard();
  readonly #arming: Arming;
  readonly #duty: Duty;
  readonly #agent: Agent;
  readonly #standing: StandingRecord;
  readonly #predecessor: Predecessor;
  readonly #soleOwner: SoleOwner;
  readonly #tenure: TenureNote;
  #witnessReach: WitnessReach = null;
  readonly #manager: Manager;
  readonly #board: ResourceBoard;
  readonly #retries: Retries;
  readonly #restarts: Restarts;
  readonly #reports: StatusReports;
  readonly #clerk: Clerk;
  readonly #knowledge: Knowledge;
  readonly #healths = new Map<NodeId, MemberHealth>();
  readonly #words = new Map<NodeId, Words>();
  readonly #ejected = new Ejections();
  readonly #usages: Usages;
  readonly #checks: HealthChecks;
  readonly #readiness: ClusterReadiness;
  readonly #marks = new UnguardedMarks();
  readonly #expiring: ExpiringAddresses;
  readonly #gates: GateReports;
  readonly #recent = (node: NodeId) => this.#valid(this.#reports.recent(node));
  /**
   * The memory and CPU needs of each resource. Computed lazily, because few callers need them, and
   * computing them for thousands of resources is slow.
   */
  readonly #sizes = () => this.#known ??= currentSizes(this.#files, this.#knowledge);
  #known: Sizes | null = null;
  readonly #fencing: Fencing;
  #position: Position | null = null;
  /** The errors in user-edited files that have already been logged. */
  #faults: ReadonlySet<string> = new Set();
  /** The paths of the misnamed files that have already been logged. */
  #misnamed: ReadonlySet<string> = new Set();
  #quorate = false;
  #holdsStarts = false;
  /** True while the gates have no deadline, because this node is a sole owner. */
  #areGatesLifted = false;
  /** True if the nodes that hear from this node have more than half of the votes. */
  #heardByMajority = false;
  #roundAt: Instant;
  /**
   * Earliest time at which the actual state of every resource is next compared with its wanted
   * state; see {@link HaCore.#review}.
   */
  #reviewAt: Instant;
  #reviewedAt: Instant = EPOCH;
  /**
   * True if events have arrived since the last reconciliation pass over all resources, but the next
   * pass was postponed.
   */
  #isReviewDue = false;
  readonly #rest = new Rest();
  /** The agent's deadline, as of the last review; only a review or what causes one moves it. */
  #agentAt: Instant = NEVER;
  #view: HaView | null = null;
  #sampling = false;
  readonly #stop: EmergencyStop;
  /**
   * Number of the last lease tenure (an uninterrupted period of holding the lease) in which a Raft
   * read barrier confirmed that this node had applied all of the manager's decisions. It is 0 if
   * that happened before the first tenure, and null if it has not happened yet.
   */
  #barrierTenure: number | null = null;
  #barrierTag: string | null = null;
  /**
   * True once a read barrier has confirmed that this node has applied all committed transactions.
   * Until then, changes may be old ones that this node is catching up with, so they are not logged.
   */
  #isUpToDate = false;
  #barriers = 0;
  readonly #departure: Departure;
  readonly #restart: Restart;
  /**
   * True once this node has tried to transfer Raft leadership since it entered maintenance. The
   * transfer is attempted only once, whether or not it succeeds.
   */
  #handedOver = false;
  #dc = "";
  /**
   * The manager node and its epoch (the version of the manager lock) as last logged, to avoid
   * logging them twice. The values that are loaded at startup count as already logged.
   */
  #dcSaid = "";
  #dcWords: { readonly text: string; readonly because: Reason } | null = null;

  constructor(options: HaOptions, now: Instant) {
    const { self, boot, spec, hasSharedDisks = false } = options;
    this.#context = new HaContext(self, boot, { spec, now });
    this.#usages = new Usages(this.#context);
    this.#checks = new HealthChecks(this.#context, this.#files.sections);
    this.#noteNodes();
    this.#roundAt = now;
    this.#reviewAt = now;
    this.#arming = new Arming(this.#context);
    const watched = { files: this.#files, lease: this.#lease, arming: this.#arming };
    this.#duty = new Duty(this.#context, watched);
    this.#standing = new StandingRecord(this.#context, watched);
    this.#retries = new Retries(this.#context);
    this.#restarts = new Restarts(this.#context, (node) => this.#healths.get(node) ?? null);
    this.#agent = new Agent(this.#context, this.#checks, this.#restarts);
    this.#predecessor = new Predecessor(this.#context, this.#files);
    this.#soleOwner = new SoleOwner(this.#context, this.#files, options.wasSoleOwner === true);
    const noted = { ...watched, agent: this.#agent };
    this.#tenure = new TenureNote(this.#context, noted, options.tenureNote ?? null);
    this.#board = new ResourceBoard(this.#context, this.#retries);
    this.#clerk = this.#makeClerk(options);
    this.#manager = new Manager(this.#context, this.#files, this.#clerk);
    this.#departure = new Departure(this.#context, this.#files, this.#clerk);
    this.#restart = new Restart(this.#context, watched, this.#clerk);
    const health = (node: NodeId) => this.#healths.get(node) ?? null;
    this.#reports = new StatusReports(this.#context, {
      ...watched,
      agent: this.#agent,
      standing: this.#standing,
      departure: this.#departure,
      restart: this.#restart,
      soleOwner: this.#soleOwner,
      health,
    });
    this.#stop = this.#makeStop(hasSharedDisks);
    const surveyed = { files: this.#files, health, hasSharedDisks };
    this.#readiness = new ClusterReadiness(this.#context, surveyed);
    const evidence = { ...surveyed, marks: this.#marks };
    this.#expiring = new ExpiringAddresses(this.#context, evidence);
    this.#gates = new GateReports(this.#context, evidence);
    this.#knowledge = {
      gates: this.#gates,
      readiness: this.#readiness,
      records: this.#files.records,
      survey: (node) => this.#readiness.surveyOf(node),
      mayHaveBeenOff: () => this.#predecessor.isUnconfirmed,
      witnessReach: () => this.#witnessReach,
      usages: this.#usages,
      checks: this.#checks,
      present: (node) => this.#valid(this.#reports.present(node)),
      health,
      news: (node) => this.#reports.news(node),
      vitals: (node) => node === self ? this.#reports.vitals : health(node)?.vitals ?? null,
      report: (node) => {
        const report = this.#recent(node);
        return report !== null && report.status >= this.#files.statusVersion ? report : null;
      },
      expires: (node, id) => this.#expiring.expires(node, id),
      words: (node) => this.#words.get(node) ?? null,
      offAt: (node) => this.#fencing.offAt(node),
      storageFenced: (node, luns) => this.#ejected.covers(node, luns),
      retry: (id) => this.#retries.dueFor(id),
      steady: (id) => this.#board.isSteady(id),
    };
    this.#fencing = this.#makeFencing();
  }

  #makeFencing(): Fencing {
    return new Fencing(this.#context, {
      files: this.#files,
      manages: () => this.#quorate && !this.#reports.leaving && this.#manager.isDc,
      awaited: () => this.#manager.awaited,
      health: this.#knowledge.health,
      words: this.#knowledge.words,
    });
  }

  #makeStop(hasSharedDisks: boolean): EmergencyStop {
    return new EmergencyStop(this.#context, {
      files: this.#files,
      lease: this.#lease,
      arming: this.#arming,
      agent: this.#agent,
      standing: this.#standing,
      reports: this.#reports,
      departure: this.#departure,
      hasSharedDisks,
      isSoleOwner: () => this.isSoleOwner,
      isCurrent: () => this.#isCurrent,
      onLapse: () => {
        this.#barrierTag = null;
        this.#manager.onLapse();
      },
    });
  }

  #makeClerk({ self, boot, wall }: HaOptions): Clerk {
    let ids = 0;
    return {
      // A request ID is the incarnation's random ID plus a counter, so it is unique across
      // restarts.
      nextId: () => {
        const low = (Number.parseInt(boot.slice(8), 16) + ++ids) % 2 ** 32;
        return requestId(boot.slice(0, 8) + low.toString(16).padStart(8, "0"));
      },
      author: () => `ha@${this.#context.name(self)}`,
      base: () => this.#position?.applied ?? 0,
      time: () => wall.at(this.#context.now),
    };
  }

  step(event: HaEvent, now: Instant): HaEffect[] {
    const effects = this.#step(event, now);
    const isInformed = this.#tenure.isInherited ||
      (this.#isFresh && !this.#predecessor.isUnconfirmed);
    const note = this.#tenure.update(isInformed && this.isSoleOwner && !this.#departure.draining);
    return note === null ? effects : [note, ...effects];
  }

  #step(event: HaEvent, now: Instant): HaEffect[] {
    const isRoutine = this.#isRoutine(event, now) && now < this.#workAt();
    const isRound = now >= this.#roundAt;
    this.#context.now = now;
    this.#view = null;
    this.#known = null;
    this.#stop.checkLease();
    const awaits = (tag: string) => tag === RESTART_TAG || this.#manager.awaits(tag);
    const known = { position: this.#position, awaits };
    const idle = event.kind === "fact" && !isOfConcern(event.fact, known);
    if (event.kind === "fact") this.#onFact(event.fact, idle);
    else this.#consume(event);
    if (idle && !isRound) return this.#context.take();
    const renewal = this.#soleOwner.renew();
    if (renewal !== null) this.#onLease(renewal);
    if (isRound) this.#round();
    const isSlice = event.kind === "tick" && this.#manager.isPlanning;
    if (isSlice) this.#manager.proceed(this.#manages);
    const hasNewResults = this.#checks.tend();
    // The slices of a plan are no change: otherwise each plan would cause the next one.
    const isChange = !isRoutine || hasNewResults || (!isSlice && !this.#isCalm);
    if (isChange) this.#rest.onChange(now);
    const isOwed = isSlice && !this.#manager.isPlanning && this.#rest.isPlanOwed;
    // Even a routine action makes room for the next one.
    if (event.kind === "done") this.#isReviewDue = true;
    if (isChange || isRound || isOwed || this.#isReviewDue) this.#review(event.kind === "tick");
    if (now >= this.#agent.monitors.dueAt) this.#agent.monitor(this.#permit());
    // Do not advance power fencing when a transaction is applied (`config.applied`). The manager
    // logs its decisions only when the transaction's outcome arrives, just afterwards, and the log
    // must show that a node is dead before it shows that the node is being powered on again.
    if (event.kind !== "fact" || event.fact.fact !== "config.applied") this.#fencing.tend();
    this.#standing.tend({ isCurrent: this.#isCurrent && !this.#stop.pause.isActive, isRound });
    this.#arming.pet(this.#lease.held, this.#lease.until);
    return this.#context.take();
  }

  /** True for an event that only confirms what this node knows, as most in an idle cluster do. */
  #isRoutine(event: HaEvent, now: Instant): boolean {
    if (event.kind === "tick" || event.kind === "sampled") return true;
    // New results of health checks cause a review of their own.
    if (event.kind === "probed" || event.kind === "links-changed") return true;
    if (event.kind === "frame" && isChecksFrame(event.bytes)) return true;
    if (event.kind === "frame") {
      if (isExpiringFrame(event.bytes) || isGatesFrame(event.bytes)) return true;
      if (this.#restarts.repeats(event.from, event.bytes)) return true;
      return isUsage(event.bytes) || this.#reports.repeats(event.from, event.bytes);
    }
    if (event.kind === "monitored") {
      return this.#agent.monitors.confirms(event.tag, event.health, now) && !this.#checks.hasDoubts;
    }
    if (event.kind === "done") return this.#agent.confirms(event);
    if (event.kind === "reached") return this.#readiness.reach.confirms(event.tag, event.isReached);
    if (event.kind === "guests-recorded") return this.#standing.confirms(event);
    if (event.kind !== "fact") return false;
    const { fact } = event;
    if (fact.fact === "heartbeat.lease") {
      return this.#lease.held && fact.majority === this.#heardByMajority;
    }
    if (fact.fact === "heartbeat.member") {
      return isStillHealthy(this.#healths.get(fact.health.node), fact.health);
    }
    return fact.fact === "storage.pulse" && fact.words === "none" && !this.#words.has(fact.node);
  }

  /**
   * True if every member is online and this node holds its lease. No takeover is then waiting for
   * time to pass, so a routine event can leave the review to the next round.
   */
  get #isCalm(): boolean {
    const awaits = this.#manager.isDc && this.#manager.awaited.size > 0;
    if (!this.#isFresh || this.#departure.begun || awaits) return false;
    const { self, spec } = this.#context;
    return spec.members.every(({ id }) => id === self || this.#healths.get(id)?.state === "online");
  }

  /** True if there are so many resources that a reconciliation pass over all of them is slow. */
  get isLarge(): boolean {
    return reviewRestMs(this.#files) > 0;
  }

  /**
   * Rises whenever this core may have learnt something about a resource, and with each measurement
   * of their usage, so at least once a minute.
   */
  get revision(): number {
    return this.#rest.revision + this.#usages.revision + this.#expiring.revision +
      this.#gates.revision;
  }

  /**
   * Called after processing an event, which started at `began`. If that included a slow
   * reconciliation pass over all resources, the next pass is delayed by as long as this one took.
   */
  settled(began: Instant, now: Instant): void {
    const tookMs = now - began;
    if (this.#reviewedAt !== began || tookMs < LONG_REVIEW_MS) return;
    this.#reviewAt = latest(this.#reviewAt, after(now, tookMs));
  }

  /**
   * Compares the actual state of every resource with the desired one. With many resources this is
   * slow, so it runs only on ticks, covers everything since the last review, and is followed by a
   * pause in which heartbeats, the lease and the API get their turns.
   */
  #review(isTick: boolean): void {
    const { now } = this.#context;
    const restMs = reviewRestMs(this.#files);
    this.#isReviewDue = now < this.#reviewAt || (restMs > 0 && !isTick);
    if (this.#isReviewDue) return;
    this.#reviewedAt = now;
    this.#reviewAt = after(now, restMs);
    this.#stop.tend(this.#isGuarded);
    if (this.#duty.tend(this.#isCurrent && !this.#departure.draining)) this.#onHeld();
    this.#departure.tend(this.#agent.ready && this.#agent.empty, this.#agent.sends);
    this.#drainIfAsked();
    this.#followNeed();
    const isEmpty = () => this.#isEmpty;
    const isConfirmed = () => this.#isFresh && this.#predecessor.hasEnded(this.#heardByMajority);
    // The first steps of a daemon precede the tree, and with it the mark.
    if (this.#agent.ready) this.#soleOwner.tend(isConfirmed);
    const isSoleOwner = this.#soleOwner.hasRight;
    if (this.#areGatesLifted && !isSoleOwner && this.#lease.held) this.#passLeaseOn();
    this.#restart.tend({ isFresh: this.#isFresh, isQuorate: this.#quorate, isSoleOwner, isEmpty });
    if (!this.#retries.isIdle) this.#retries.tend(this.#files, this.#gate());
    if (this.#restarts.forgive(() => this.#evidence())) this.#rest.onChange(now);
    this.#restarts.tend(this.#files.definitions);
    this.#agent.tend(this.#permit());
    this.#stop.pause.updatePlan();
    this.#checks.followStarts(this.#agent);
    this.#readiness.followAddresses(this.#recent);
    this.#agentAt = this.#agent.deadline();
    if (restMs > 0 && !this.#rest.isDue(now, this.#context.timing.haRoundMs)) {
      return this.#reports.report(false);
    }
    if (!this.#manager.isPlanning) {
      this.#rest.onPlan(now, restMs === 0 || this.#manager.delaysFailback || hasWaits(this.#files));
    }
    pause();
    this.#manager.noteLease(this.#quorate && !this.#lease.held);
    if (this.#manages) this.#manager.manage(this.#knowledge, this.#position);
    pause();
    this.#reports.report(false);
    pause();
    this.#board.refresh(this.#files, this.#knowledge, {
      gate: this.#gate(),
      vitals: () => this.#reports.vitalsText(),
      onRunning: (id, node) => this.#manager.onRunning(id, node),
      isNews: this.#isFresh || this.#lease.suspended,
    });
  }

  /**
   * True if this node may act as the manager. A node that is shutting down remains the manager
   * until it runs nothing: its resources may take a long time to stop, and failovers on other nodes
   * must not wait for that.
   */
  get #manages(): boolean {
    return this.#quorate && !this.#reports.leaving;
  }

  deadline(): Instant {
    return earliest(
      this.#roundAt,
      this.#workAt(),
      this.#manager.isPlanning ? this.#context.now : NEVER,
      this.#isReviewDue ? this.#reviewAt : NEVER,
      this.#agent.monitors.dueAt,
      this.#checks.deadline(),
      this.#arming.deadline(this.#lease.held),
    );
  }

  /** When a wait ends, which counts as a change. What recurs at rest does not belong here. */
  #workAt(): Instant {
    return earliest(
      this.#lease.deadline(),
      this.#soleOwner.deadline(),
      this.#isReviewDue ? NEVER : this.#agentAt,
      this.#departure.deadline(),
      this.#restart.deadline(),
      this.#fencing.deadline(),
    );
  }

  /**
   * Returns the final messages to send to the other members after this node has failed and its
   * cores have stopped. The first gives the cause of the failure, for display. If no resource runs
   * here any more (`isEmpty`), a second message reports that.
   */
  lastWords(code: ProblemCode, isEmpty: boolean): readonly Uint8Array[] {
    const failure = encodeFailure({ boot: this.#context.boot, code });
    const last = isEmpty ? this.#reports.last() : null;
    return last === null ? [failure] : [failure, last];
  }

  /** Returns a read-only view of the HA state, which is cached until the next step. */
  view(): HaView {
    return this.#view ??= viewOf({
      files: this.#files,
      guard: this.#lease,
      duty: this.#duty,
      paused: this.#stop.pause.isResumable ? this.#stop.pause.members : [],
      restartsLocally: (id) => this.#agent.restartsLocally(id),
      listsGuests: this.#standing.listsGuests,
      arming: this.#arming,
      board: this.#board,
      fencing: this.#fencing,
      reports: this.#reports,
      sizes: this.#sizes,
      situation: () => this.#manager.outlook(this.#knowledge),
      retries: this.#retries,
      restarts: this.#restarts,
      gate: this.#gate(),
      members: poweredMembers(this.#context, this.#knowledge.health),
    });
  }

  /** True if the other node of a pair takes nothing over, however long this one is silent. */
  get isSoleOwner(): boolean {
    return this.#soleOwner.excludesTakeover;
  }

  /** True if the manager has proof that nothing runs on a node. */
  isDead(node: NodeId): boolean {
    return this.#files.status.nodes.get(node)?.state === "dead";
  }

  /** Says what is paused on this node. */
  get pause(): Pick<EmergencyStop["pause"], "members" | "isAbandoning"> {
    return this.#stop.pause;
  }

  /** Returns the definition of a resource that is in force. */
  definitionOf(id: ResourceId): Resource | undefined {
    return this.#files.definitions.resources.get(id);
  }

  /** Returns the definitions of all resources that are in force. */
  listDefinitions(): readonly Resource[] {
    return [...this.#files.definitions.resources.values()];
  }

  /** Returns the members of a group, or the resource itself; none if neither is defined. */
  listMembers(id: string): readonly ResourceId[] {
    if (isResourceId(id) && this.definitionOf(id) !== undefined) return [id];
    return this.#files.sections.resourceGroups.find(({ name }) => groupId(name) === id)?.members ??
      [];
  }

  /**
   * True if a service, group or resource runs here under a lease that is valid at `now`, which may be
   * long after the last step. While the lease is suspended, no other node starts anything.
   */
  serves(name: string, now: Instant): boolean {
    const { held, until, suspended, provenAt } = this.#lease;
    if (!suspended && !(held && now < until)) return false;
    const named = [name, groupId(name), `ocf:${name}`, `systemd:${name}`]
      .map((id) => this.listMembers(id)).filter((members) => members.length > 0);
    const isProtected = (id: ResourceId) => this.#files.protectedResources.has(id);
    const members = named.find((each) => each.some(isProtected)) ?? named[0];
    // A takeover that only locks this node out of the storage does not wait for its lease.
    const mayBeLockedOut = !suspended && now - provenAt >= this.#context.timing.deadMs;
    return members?.every((id) =>
      this.#agent.serves(id, this.#isCurrent) &&
      !(mayBeLockedOut && this.definitionOf(id)?.recoverOn === "storage")
    ) ?? false;
  }

  /** The node on which the manager has a resource started; null if none, or if HA is disarmed. */
  findHost(id: ResourceId): NodeId | null {
    const entry = this.#files.status.services.get(id);
    // A new daemon without a majority passes no read barrier, but knows what runs under its lease.
    const isKnown = this.#isFresh || (this.#lease.held && this.#agent.serves(id, false));
    const isManaged = isKnown && this.#files.mode !== "disarmed" &&
      this.definitionOf(id)?.wanted === "started";
    return isManaged && entry?.state === "started" ? entry.node : null;
  }

  /** True while the manager avoids a node, because the resource has failed there. */
  hasFailedOn(id: ResourceId, node: NodeId): boolean {
    return blamed(this.#files.status.services.get(id)).includes(node);
  }

  /** True if the manager's decisions leave a resource running on this node. */
  isPlacedHere(id: ResourceId): boolean {
    const { node, state } = this.#files.status.services.get(id) ?? {};
    return node === this.#context.self && (state === "started" || state === "fence");
  }

  /** Says whether resources that were restarted on this node are running again. */
  restartProgress(ids: readonly ResourceId[]): Answer {
    return this.#agent.requested.progressOf(ids);
  }

  /** What decides where a resource may run, as of now. */
  #evidence(): Evidence {
    const { status, protectedResources } = this.#files;
    return {
      gate: this.#gate(),
      status,
      isSteady: (id) => this.#agent.isSteady(id),
      isUnmanaged: (id) => protectedResources.get(id)?.unmanaged !== undefined,
    };
  }

  #gate(): Gate {
    return {
      ...this.#knowledge,
      spec: this.#context.spec,
      definitions: this.#files.definitions,
      present: once(this.#knowledge.present),
    };
  }

  #consume(event: Exclude<HaEvent, { readonly kind: "fact" }>): void {
    const { definitions } = this.#files;
    switch (event.kind) {
      case "tick":
        return;
      case "request":
        return this.#onRequest(event.request);
      case "frame":
        return this.#onFrame(event.from, event.bytes);
      case "sampled":
        this.#sampling = false;
        if (event.sizes !== undefined) this.#usages.onSample(event.sizes);
        return this.#reports.tellVitals(event);
      case "done":
        if (this.#stop.awaits(event.tag)) return this.#stop.onKilled(event.failure);
        return this.#fence(this.#agent.onDone(event, definitions));
      case "monitored": {
        const health = despiteCarrier(event.health, () => this.#readiness.allReport());
        return this.#agent.onMonitored(
          event.tag,
          this.#stop.pause.excuse(event.tag, health),
          definitions,
        );
      }
      case "listed":
        return this.#onListed(event);
      case "guests-recorded":
        return this.#standing.onRecorded(event);
      case "exited":
        return this.#agent.onExited(event.id, event.how, definitions);
      case "lost":
        return this.#agent.onLost(event.id, event.why, definitions);
      case "start-progress":
        return this.#agent.onProgress(event.id, event.text);
      case "forced-stop":
        return this.#agent.onForcedStop(event.id, event.why);
      case "expiring":
        this.#agent.onRenewed(event.ids);
        return this.#expiring.onOwn(event.ids);
      case "gates":
        return this.#gates.onOwn(event.gates);
      case "suspected":
        return this.#agent.monitorNow(event.id);
      case "watchdog":
        this.#arming.onOpened(event.identity, event.why, event.proof);
        return this.#reports.tellVitals();
      case "probed":
        return this.#checks.onProbed(event.tag, event.outcome, this.#agent);
      case "links-changed":
        return this.#checks.onLinksChanged();
      case "reached":
        return this.#readiness.reach.onProbed(event.tag, event.isReached);
      case "inspected":
        return this.#readiness.onInspected(event);
      case "fence-device":
        return this.#fencing.onEnd(event.tag, event.result);
      default:
        return this.#stop.onEvent(event);
    }
  }

  #onListed(event: Extract<HaEvent, { readonly kind: "listed" }>): void {
    if (event.running.length > 0 || event.standing === "inherited") {
      this.#predecessor.onEnded();
      if (!this.#agent.ready) {
        this.#restart.onAdopted();
        this.#stop.onAdopted(event.leaseEnd);
      }
    } else if (!this.#agent.ready) {
      this.#context.tell({ fact: "ha.clear" });
      this.#arming.release();
    }
    if (!this.#agent.ready) this.#tenure.inherit();
    this.#standing.onListed(event);
    this.#board.uptimes.onListed(event.ages);
    this.#agent.onListed(event);
    if (event.pause !== undefined) this.#stop.onRecord(event.pause);
  }

  /** True if nothing runs here that must end with the lease. */
  get #isEmpty(): boolean {
    return this.#agent.ready && this.#agent.empty && !this.#standing.listsGuests;
  }

  /**
   * Discards a node's report of its resources if the report is based on a version of
   * `ha/manager_status` that has since been deleted. That node may still be acting on the deleted
   * decisions, and start resources that the report does not list.
   */
  #valid(report: Report | null): Report | null {
    return report !== null && this.#files.wasRemoved(report.status) ? null : report;
  }

  #onHealth(health: MemberHealth): void {
    const { node, state, boot } = health;
    const isBack = state === "online" && this.#healths.get(node)?.state !== "online";
    this.#healths.set(node, health);
    this.#checks.onMember(health);
    if (health.isReturning) this.#stop.pause.onPeerReturning();
    if (isBack) this.#readiness.onMemberBack();
    if (state === "online") this.#predecessor.onEnded();
    if (state !== "down") this.#ejected.forget(node);
    if (state !== "online") this.#board.uptimes.onLost(node);
    if (state !== "online") this.#reports.onLost(node);
    else if (boot !== null) this.#reports.onHeard(node, boot);
  }

  /** `idle` is true if the fact cannot change any decision (`fact_filter.ts`). */
  #onFact(fact: Fact, idle: boolean): void {
    switch (fact.fact) {
      case "heartbeat.view":
        this.#quorate = fact.view.quorate;
        return void (this.#manager.wider = fact.view.wider ?? null);
      case "heartbeat.member":
        this.#onHealth(fact.health);
        this.#fencing.onMember(fact.health);
        return this.#manager.onMember(fact);
      case "heartbeat.lease":
        this.#soleOwner.onProof(fact.provenAt);
        return this.#onLease(fact);
      case "config.spec":
      case "heartbeat.agreed": {
        const { profile } = this.#context.timing;
        this.#context.note(fact);
        if (profile !== this.#context.timing.profile) this.#onProfile();
        this.#noteNodes();
        return this.#readiness.onMembers();
      }
      case "config.position":
        this.#position = fact.position;
        return;
      case "config.applied":
        this.#files.apply(fact, this.#context.now);
        this.#marks.onApplied(this.#files, fact.whole);
        this.#gates.onApplied();
        if (idle) return;
        this.#stop.pause.onApplied(fact.whole);
        this.#readiness.onApplied(fact);
        this.#reports.onApplied();
        this.#shortenWatchdog();
        this.#tellFaults();
        this.#tellMisnamed();
        this.#ejected.keepFenced(this.#files.status);
        return this.#tellDc(fact.whole);
      case "config.outcome":
        if (fact.tag === RESTART_TAG) return this.#restart.onOutcome(fact.outcome);
        return this.#manager.onOutcome(fact.tag, fact.outcome, this.#knowledge);
      case "config.barrier":
        this.#fencing.onBarrier(fact.tag, fact.ok);
        if (fact.tag !== this.#barrierTag) return;
        this.#barrierTag = null;
        if (fact.ok && this.#needsBarrier) this.#barrierTenure = this.#lease.tenure;
        if (fact.ok && !this.#isUpToDate) {
          this.#isUpToDate = true;
          this.#tellFaults();
          this.#tellMisnamed();
          this.#sayDc();
        }
        return;
      default:
        return this.#onStorageFact(fact);
    }
  }

  #onStorageFact(fact: Fact): void {
    switch (fact.fact) {
      case "storage.witness-reach":
        return void (this.#witnessReach = fact.reach);
      case "storage.pulse": {
        const { node, words, boot, seenAt: at } = fact;
        if (words === "none") this.#words.delete(node);
        else this.#words.set(node, { words, boot, at });
        return;
      }
      case "storage.witness":
        if (fact.held) this.#predecessor.onWitness(fact.idleMs ?? 0);
        return;
      case "storage.lost":
        return this.#stop.pauseOrKill(reason("ha.guard-storage-lost"));
      case "storage.fenced":
        this.#ejected.add(fact.node, fact.disks);
        return this.#ejected.keepFenced(this.#files.status);
      default:
        return;
    }
  }

  /**
   * Logs each new error in user-edited files once, and logs a message when all errors have been
   * fixed.
   */
  #tellFaults(): void {
    if (!this.#isUpToDate) return;
    const { faults } = this.#files;
    // Identify an error without its line number, which changes when the lines above it are edited.
    const known = (each: FileFault) => `${each.file}: ${each.why}`;
    const isNew = faults.filter((each) => !this.#faults.has(known(each)));
    for (const { file, line, why } of isNew.slice(0, FAULTS_TOLD_MAX)) {
      this.#context.say(`${file} has an error`, reason("ha.file-fault", { file, line, why }));
    }
    const more = isNew.length - FAULTS_TOLD_MAX;
    if (more > 0) this.#context.say(`${more} more errors; to list them, run pentad ha list`, null);
    if (faults.length === 0 && this.#faults.size > 0) {
      this.#context.say("the HA files are valid again", reason("ha.files-sound"));
    }
    this.#faults = new Set(faults.map(known));
  }

  /** Warns once about each file that is ignored because it is misnamed. */
  #tellMisnamed(): void {
    if (!this.#isUpToDate) return;
    const { misnamed } = this.#files;
    for (const { file, meant } of misnamed.slice(0, FAULTS_TOLD_MAX)) {
      if (this.#misnamed.has(file)) continue;
      this.#context.say(`${file} has no effect`, reason("ha.misnamed-file", { file, meant }));
    }
    this.#misnamed = new Set(misnamed.map(({ file }) => file));
  }

  #noteNodes(): void {
    this.#files.sections.setNodes(this.#context.spec.members.map(({ name }) => name));
  }

  #onRequest(request: Request): void {
    if (request.request === "ha.shutdown") {
      this.#departure.begin(request.how ?? "stop");
      // The daemon repeats its shutdown request if a later stage of the shutdown fails. If this
      // node has already announced that it runs no resources (`ha.empty`), announce it again.
      if (this.#reports.leaving) this.#context.tell({ fact: "ha.empty", boot: this.#context.boot });
    } else if (request.request === "ha.restart") this.#restart.begin();
    else if (request.request === "ha.hold-starts") {
      this.#holdsStarts = request.isHeld;
    } else if (request.request === "ha.restart-resources" || request.request === "ha.reload") {
      this.#agent.onRequest(request, this.#permit(), this.#readiness);
    } else if (request.request === "ha.confirm-dead") {
      const { node, tag, author = this.#clerk.author() } = request;
      const word = memberOf(this.#context.spec, node)?.name ?? numberWord(node);
      const transaction = { ...orderOf(this.#clerk, this.#files, `confirm-dead ${word}`), author };
      this.#context.ask({ request: "config.propose", tag, transaction });
    }
  }

  #onFrame(from: NodeId, bytes: Uint8Array): void {
    if (isChecksFrame(bytes)) return this.#checks.onFrame(from, bytes);
    if (isExpiringFrame(bytes)) return this.#expiring.onFrame(from, bytes);
    if (isGatesFrame(bytes)) return this.#gates.onFrame(from, bytes);
    if (this.#usages.onFrame(from, bytes)) return;
    if (this.#restarts.onFrame(from, bytes)) return;
    if (this.#readiness.onFrame(from, bytes)) return;
    if (this.#board.uptimes.onFrame(from, bytes)) return;
    const report = this.#reports.onFrame(from, bytes);
    this.#board.uptimes.onReport(from, report);
    if (report?.departure !== "over") return;
    const words = { words: "clean-stop", boot: bootId(report.boot) } as const;
    this.#words.set(from, { ...words, at: this.#context.now });
    this.#manager.onDeparted(from, words.boot);
    this.#context.tell({ fact: "ha.departed", node: from, boot: words.boot });
  }

  // ------------------------------------------------------------------------------- the lease

  #onLease({ provenAt, majority }: Omit<Extract<Fact, { fact: "heartbeat.lease" }>, "fact">): void {
    const { now, timing } = this.#context;
    const wasHeard = this.#heardByMajority;
    this.#heardByMajority = majority;
    if (this.#duty.waits) return;
    const turn = this.#lease.prove(provenAt, timing.leaseMs, now);
    if (turn === "began") return this.#onHeld();
    if (turn !== "advanced") return;
    const because = this.#tellHeld();
    // Users expect a node that loses its majority to stop its resources, so log why this node still
    // holds its lease.
    if (wasHeard && !majority) this.#context.say("lease held", because);
  }

  #passLeaseOn(): void {
    const { until } = this.#lease;
    const keeps = addressesExpire(this.#context.timing) ? null : { keepsAddresses: true } as const;
    this.#areGatesLifted = this.#soleOwner.hasRight && this.#gates.isUsed;
    const lifts = this.#areGatesLifted ? { liftsGates: true } as const : null;
    this.#context.do({ kind: "guard-until", until, ...keeps, ...lifts });
  }

  #tellHeld(): Reason {
    const { until, provenAt } = this.#lease;
    this.#passLeaseOn();
    const alone = this.#soleOwner.hasRight ? "ha.guard-sole-owner" : "ha.guard-half";
    const why = this.#heardByMajority ? "ha.guard-held" : alone;
    const because = reason(why, { ms: Math.round(this.#context.now - provenAt) });
    this.#context.tell({ fact: "ha.guard", state: "held", until, because });
    return because;
  }

  /** The manager omits the padding only for a node that has announced a short watchdog. */
  #shortenWatchdog(): void {
    const { isPaddingOff, hasUnpaddedServices } = this.#files;
    if (!(isPaddingOff || hasUnpaddedServices) || this.#arming.isShort) return;
    this.#arming.shorten();
    this.#reports.tellVitals();
  }

  /**
   * Called when the timing profile has changed, which happens only while HA is disarmed. Applies
   * the new timeouts to the watchdog and to any lease that this node holds. A node that was lagging
   * behind may have missed the disarming and still hold a lease with the old timeout; that lease
   * must not outlast the new timeout, which the manager relies on.
   */
  #onProfile(): void {
    this.#lease.limit(this.#context.timing.leaseMs);
    if (this.#lease.held) this.#tellHeld();
    this.#arming.reopen();
  }

  /** Called when this node acquires its lease, for the first time or after it had expired. */
  #onHeld(): void {
    this.#context.say("lease held", this.#tellHeld());
    this.#predecessor.onTenure();
    this.#arming.lookAgain();
    this.#followNeed();
    this.#askBarrier();
  }

  /** Lets the watchdog run only while a resource runs on this node, or is about to. */
  #followNeed(): void {
    if (!this.#lease.held || !this.#agent.ready || this.#departure.draining) return;
    // Paused services that must end after all may take longer to die than the watchdog allows.
    if (this.#stop.pause.isActive && !this.#stop.pause.isCleared) return;
    const mayStart = () =>
      !this.#restart.isPending && isAssignedAny(this.#files.status, this.#context.self);
    this.#arming.follow(!this.#agent.empty || mayStart() || this.#standing.needsWatchdog);
  }

  /**
   * Fences this node because a resource could not be stopped: the node gives up its lease and kills
   * all its resources. A node without a watchdog does not do this: other nodes could not be sure
   * that the kill succeeds, and it would only cost this node its other resources.
   */
  #fence(because: Reason | null): void {
    if (because === null || !this.#arming.isRunning || this.#files.mode === "disarmed") return;
    this.#stop.kill(because);
  }

  get #needsBarrier(): boolean {
    return this.#lease.held || this.#duty.waits;
  }

  #askBarrier(): void {
    this.#barrierTag = `ha:barrier:${this.#lease.tenure}:${++this.#barriers}`;
    this.#context.ask({ request: "config.barrier", tag: this.#barrierTag });
  }

  // ------------------------------------------------------------------------------- the agent

  /**
   * True if this node holds its lease, and has applied everything that was committed before it
   * acquired the lease.
   */
  get #isFresh(): boolean {
    return this.#lease.held && this.#isCurrent;
  }

  /**
   * True if this node has applied everything that was committed before it last acquired its lease.
   */
  get #isCurrent(): boolean {
    return this.#agent.ready && !this.#files.damaged && this.#barrierTenure === this.#lease.tenure;
  }

  /**
   * A node without a watchdog runs nothing until the manager has recorded that fact. Otherwise the
   * manager would take a long silence as proof that the node's resources have stopped.
   */
  get #isGuarded(): boolean {
    const self = this.#files.status.nodes.get(this.#context.self);
    const isExempt = self?.armed === false || this.#soleOwner.hasRight;
    return this.#arming.isRunning || (this.#arming.isMissing && isExempt);
  }

  #permit() {
    const { status, definitions, mode, out, outDamaged } = this.#files;
    const self = status.nodes.get(this.#context.self);
    const hold = mode === "disarmed";
    const isPaused = this.#stop.pause.isActive;
    const fresh = this.#isFresh && !hold && !isPaused;
    // A node that was removed by force may still run any resource, so nothing starts here until its
    // death is confirmed.
    const unique = out.size === 0 && !outDamaged;
    const may = this.#isGuarded && unique && self?.state === "online" &&
      !this.#departure.draining &&
      !this.#holdsStarts && !this.#restart.isPending && !isPaused;
    const known = this.#agent.ready && !this.#files.damaged;
    const alone = this.#lease.held && !this.#heardByMajority && !hold && may && known;
    const continues = alone && this.#tenure.isInherited;
    return {
      start: (fresh && may && this.#predecessor.hasEnded(this.#heardByMajority)) || continues,
      alone,
      mayHaveLostGated: !this.#isUpToDate && !this.isSoleOwner,
      mayAwaitWriter: (id: ResourceId) => mayAwaitWriter(this.#files, id),
      lacksManager: () => this.isSoleOwner && this.#position?.writable === false,
      stop: (fresh && self !== undefined && self.state !== "fence") || continues,
      drain: this.#departure.draining && this.#agent.ready,
      hold,
      status: statusOn(status, this.#context.self),
      definitions,
      machines: this.#files.machines,
      rules: this.#files.rules,
      protectedResources: this.#files.protectedResources,
      recent: this.#recent,
      maxWorkers: this.#files.datacenter.maxWorkers,
      network: this.#files.datacenter.migrationNetwork,
      news: this.#knowledge.news,
    };
  }

  #round(): void {
    const { now, timing } = this.#context;
    this.#roundAt = after(now, timing.haRoundMs);
    if (!this.#agent.ready) this.#context.do({ kind: "list" });
    if (!this.#sampling) {
      this.#sampling = true;
      this.#context.do({ kind: "sample" });
    }
    this.#stop.round(this.#quorate);
    const asked = this.#barrierTag !== null || this.#barrierTenure === this.#lease.tenure;
    if (this.#needsBarrier && !asked) this.#askBarrier();
    this.#handOver();
    this.#readiness.round();
    this.#expiring.send();
    this.#gates.send();
    this.#reports.report(true);
  }

  /**
   * Transfers Raft leadership once this node is in maintenance and runs nothing, because an
   * administrator is about to work on its host.
   */
  #handOver(): void {
    const { self } = this.#context;
    const maintained = this.#files.status.nodes.get(self)?.maintenance === true;
    if (!maintained) this.#handedOver = false;
    const leads = this.#position?.leader === self && this.#position.writable;
    if (!maintained || this.#handedOver || !leads || !this.#agent.empty) return;
    this.#handedOver = true;
    this.#context.ask({ request: "config.transfer", tag: "ha:transfer", to: null });
  }

  /**
   * Completes a shutdown once no resource runs here any more: reports that to the other nodes,
   * releases the manager lock and disarms the watchdog.
   */
  #drainIfAsked(): void {
    const busy = !this.#agent.ready || !this.#agent.empty || this.#lease.dirty;
    if (!this.#departure.draining || this.#reports.leaving || busy) return;
    if (this.#agent.runsHooks) return;
    if (this.#quorate && !this.#departure.isSettled(this.#knowledge.present)) return;
    // The shutdown marker also vouches for the guests that pentad has not started.
    if (this.#standing.close()) this.#stop.stopAll();
    if (this.#standing.isClosing) return;
    this.#reports.leaving = true;
    this.#manager.resign();
    this.#arming.close();
    this.#reports.report(true);
    this.#context.tell({ fact: "ha.empty", boot: this.#context.boot });
  }

  /**
   * Publishes which node is the manager, if that has changed. `old` is true if the change comes
   * from loading the full configuration rather than from a new transaction; it is then not logged.
   */
  #tellDc(old: boolean): void {
    const { lock } = this.#files;
    const now = lock === null ? "" : `${lock.holder} ${lock.epoch}`;
    if (now === this.#dc) return;
    this.#dc = now;
    if (old) this.#dcSaid = now;
    const [node, epoch] = [lock?.holder ?? null, lock?.epoch ?? 0];
    const name = node === null ? "nobody" : this.#context.name(node);
    const because = reason(node === null ? "ha.lost-dc" : "ha.elected-dc", { node: name, epoch });
    this.#context.tell({ fact: "ha.dc", node, epoch, because });
    this.#dcWords = { text: `dc=${name}, epoch=${epoch}`, because };
    this.#sayDc();
  }

  /** Logs which node is the manager, unless that was already logged. */
  #sayDc(): void {
    if (!this.#isUpToDate || this.#dcWords === null || this.#dc === this.#dcSaid) return;
    this.#dcSaid = this.#dc;
    this.#context.say(this.#dcWords.text, this.#dcWords.because);
  }
}
