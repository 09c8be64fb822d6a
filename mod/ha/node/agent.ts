/**
 * The agent carries out the manager's decisions on this node: it starts the resources assigned to
 * the node, stops the others, restarts those that fail, and reports the result. It decides nothing
 * about other nodes.
 *
 * @module
 */
import type { OwnNetwork } from "../../base/cluster/own_network.ts";
import { clipText } from "../../base/codec/bytes.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import {
  endsWithPassedCheck,
  LEFT_DOWN,
  OUTDATED,
  PAUSED,
  UNCHECKED,
} from "../../base/problem/running_faults.ts";
import { pausing } from "../../base/slices.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import { addressesExpire } from "../../base/timing.ts";
import type { FailureScope, ProcessHealth, Stage } from "../../host/ports.ts";
import type { ProtectedService } from "../files/protected_services.ts";
import { kindOf, kindOfAction, startSum } from "../kinds.ts";
import type { StartSpec } from "../agents/agent_driver.ts";
import type { Arrival } from "../agents/migration.ts";
import type { OwnChecks } from "../checks/own_checks.ts";
import { type HaContext, isTold } from "../context.ts";
import {
  freshLocal,
  isDown,
  isGuestRoom,
  isServing,
  type Local,
  reportedState,
} from "./local_resource.ts";
import { type Machines, vmidOf } from "../files/vm_definitions.ts";
import { Migrations } from "./migrations.ts";
import { hasLeft, isSending, Transfers } from "./transfers.ts";
import { type ActionRequest, RequestedActions, RESTARTED } from "./requested_actions.ts";
import { isPaused, PausedResources } from "../pause/paused_resources.ts";
import { remarkOn } from "./remark.ts";
import { RequestedStops } from "./requested_stops.ts";
import { Preparations } from "./preparations.ts";
import { MonitorTimes } from "./monitor_times.ts";
import { type MigrationNews, MIGRATIONS_MAX } from "../migration_wire.ts";
import type { OrderView } from "../ordering/gate.ts";
import { LocalOrder } from "../ordering/local_order.ts";
import { type Definitions, type Resource, spoken, wantedNow } from "../files/resources.ts";
import type { ReadinessFacts } from "../readiness/obstacle.ts";
import type { RuleBook } from "../rules/lookup.ts";
import type { ManagerStatus } from "../files/manager_status.ts";
import { isLeft, STARTED_BY_HAND, Strays } from "./unmanaged.ts";
import { type LocalState, type Report, stateIn } from "../wire.ts";
import type { HaEvent } from "../events.ts";
import {
  awaitsFirstCheck,
  firstCheckLimitMs,
  pollPauseMs,
  reportsBoot,
  unreadyText,
} from "../policy/first_check.ts";
import { EarlyDependents } from "../policy/early_dependents.ts";
import { type Ending, endingOf, Hooks } from "../policy/hooks.ts";
import { isCrashLoop, type Restarts, withCrash } from "../policy/restarts.ts";
import { Stages } from "../policy/stages.ts";
import { PROXMOX_GUEST } from "../../base/problem/proxmox_host.ts";

/** Once a resource has been healthy for this long, its earlier failures are cleared. */
export const STEADY_MS: Millis = 60_000;
/** So many times in a row, a resource may shut down soon after its start without failing. */
const SHORT_RUNS_MAX = 3;
/** A check of a boot starts several programs, which must not slow that boot down. */
const BOOT_POLL_MIN_MS: Millis = 500;
/** Maximum size of a failure description in a report, in bytes. */
const WHY_BYTES_MAX = 300;
/**
 * Maximum number of resources that are stopped at a time: each stop may run a script, and the node
 * must keep sending heartbeats.
 */
const STOPS_MAX = 32;
/**
 * A failed stop is retried only if fewer than this many stops are in progress, so that resources
 * that cannot be stopped do not starve the others.
 */
const STOPS_REPEATED_MAX = 16;

const KILLED: Ending = { reason: "killed", detail: "all resources on this node were killed" };
const VANISHED: Ending = { reason: "killed", detail: "it ended while the daemon was not running" };
const MIGRATED: Ending = { reason: "moved", detail: "it was migrated live" };

/** What the agent may do now, as decided by `core.ts`. */
export interface Permit {
  /**
   * True if the agent may start resources: the node holds its lease, has passed a read barrier
   * since acquiring it, is online according to the manager's decisions, and knows whether it has a
   * watchdog.
   */
  readonly start: boolean;
  /**
   * True if this node holds its lease, but neither it nor any other node is in contact with a
   * majority. Nothing can be decided then, so no other node can take over a resource that fails
   * here. The agent therefore restarts failed resources locally, ignoring their restart limit and
   * the scope of the failure.
   */
  readonly alone: boolean;
  /** True if a resource with a gate may have been taken over before this daemon had a lease. */
  readonly mayHaveLostGated?: boolean;
  /** Tells whether the resource's disk may still be held by the node from which it was taken. */
  readonly mayAwaitWriter?: (id: ResourceId) => boolean;
  /** Tells whether this is a sole owner that cannot commit, and so is about to be {@link alone}. */
  readonly lacksManager?: () => boolean;
  /**
   * True if this node's copy of the manager's decisions is recent enough to justify stopping
   * resources.
   */
  readonly stop: boolean;
  /** True if the node is shutting down, so that every resource must stop. */
  readonly drain: boolean;
  /**
   * True if HA is disarmed: the agent starts, stops and restarts nothing, whatever state it finds.
   */
  readonly hold: boolean;
  readonly status: ManagerStatus;
  readonly definitions: Definitions;
  readonly machines: Machines;
  readonly rules: RuleBook;
  readonly protectedResources?: ReadonlyMap<ResourceId, ProtectedService>;
  /** Another node's latest report since it came online; null if the node is silent. */
  readonly recent: (node: NodeId) => Report | null;
  /** Maximum number of resources that may be starting on this node at a time. */
  readonly maxWorkers: number;
  /** The dedicated migration network; null if there is none. */
  readonly network: OwnNetwork | null;
  /** Returns what a node has reported about live migrations in its current incarnation. */
  readonly news: (node: NodeId) => MigrationNews | null;
}

/** The result of a completed action. */
export interface Ended {
  readonly tag: number;
  readonly failure: string | null;
  readonly scope?: FailureScope;
  /**
   * Where the virtual machine that was created as the target of a live migration listens; set only
   * after a `receive` action.
   */
  readonly arrival?: Arrival;
}

/** Starts, stops and monitors the resources on this node. */
export class Agent {
  readonly #context: HaContext;
  readonly #locals = new Map<ResourceId, Local>();
  readonly monitors = new MonitorTimes(this.#locals);
  readonly paused = new PausedResources(this.#locals);
  readonly requested: RequestedActions;
  readonly #migrations: Migrations;
  /** Null unless this host's driver moves the definitions of guests itself. */
  #transfers: Transfers | null = null;
  readonly #strays: Strays;
  readonly #requestedStops: RequestedStops;
  readonly #order: LocalOrder;
  readonly #preparations: Preparations;
  readonly #hooks: Hooks;
  readonly #checks: OwnChecks;
  readonly #stages: Stages;
  readonly #early: EarlyDependents;
  readonly #restarts: Restarts;
  #services: Permit["protectedResources"];
  /** The state of all resources when {@link Agent.tend} was last called. */
  #view: OrderView | null = null;
  #listed = false;
  #pinsGuests = false;
  /** True if HA was disarmed at the last call to {@link Agent.tend}. */
  #holds = false;
  #mayStart = false;
  /** True if the decisions order a live migration. */
  #isMigrating = false;
  /**
   * Tells whether no manager could move a resource that fails now: see {@link Permit.alone} and
   * {@link Permit.lacksManager}.
   */
  #isAlone = (): boolean => false;
  #mayAwaitWriter: Permit["mayAwaitWriter"];

  constructor(context: HaContext, checks: OwnChecks, restarts: Restarts) {
    this.#context = context;
    this.#checks = checks;
    this.#restarts = restarts;
    this.#migrations = new Migrations(context, this.#locals);
    this.#strays = new Strays(context, this.#locals);
    this.#requestedStops = new RequestedStops(context, this.#locals);
    this.#order = new LocalOrder(context);
    this.#preparations = new Preparations(context, this.#locals);
    this.#hooks = new Hooks(context);
    this.#stages = new Stages(context);
    this.#early = new EarlyDependents(context, this.#locals);
    this.requested = new RequestedActions(context, this.#locals, this.#stages);
  }

  /** True once the agent knows which resources still run here from an earlier incarnation. */
  get ready(): boolean {
    return this.#listed;
  }

  /** True if no resource is running here, or might still be. */
  get empty(): boolean {
    return [...this.#locals.values()].every(isDown);
  }

  /** True if a report may have given a resource away, although the known decisions keep it here. */
  get mayHaveYielded(): boolean {
    return this.#isMigrating ||
      this.#locals.values().some(({ state }) => state === "failed" || state === "invalid");
  }

  /** True while the daemon should not exit, because a hook has just begun. */
  get runsHooks(): boolean {
    return this.#hooks.isBusy;
  }

  /** IDs of resources that use this node's capacity. */
  busy(): ResourceId[] {
    const all = [...this.#locals.values()].filter((local) => !isPaused(local));
    return all.filter((local) => !isDown(local) && !isGuestRoom(local)).map(({ id }) => id);
  }

  /** True if this node keeps the resource running, or starts it again, without a new decision. */
  restartsLocally(id: ResourceId): boolean {
    const local = this.#locals.get(id);
    if (local === undefined || (!this.#mayStart && !local.ranHere)) return false;
    const next = local.state === "stopping" ? local.then : local.state;
    return next === "waiting" || next === "starting" || next === "running";
  }

  /** True while a virtual machine's memory is being sent from here. */
  get sends(): boolean {
    return this.#migrations.sends || this.#transfers?.sends === true;
  }

  /** What this node reports about live migrations. */
  migrations(): Omit<MigrationNews, "version" | "boot"> {
    const told = this.#migrations.told();
    if (this.#transfers === null) return told;
    const own = this.#transfers.told();
    return { ...told, ...own, refused: [...own.refused, ...told.refused].slice(0, MIGRATIONS_MAX) };
  }

  services(): Report["services"] {
    // A virtual machine that is only waiting for an incoming migration does not count as running
    // here.
    const here = [...this.#locals.values()].filter((local) => !isGuestRoom(local));
    const told = here.map((local) => ({
      id: local.id,
      state: reportedState(local),
      why: clipText(this.#remarkOn(local), WHY_BYTES_MAX),
    }));
    const why = STARTED_BY_HAND;
    return [
      ...told,
      ...this.#strays.absent.map(({ id, why: lacks }) => ({
        ...{ id, state: "stopped" as const, why: clipText(lacks, WHY_BYTES_MAX) },
      })),
      ...this.#strays.byHand.map((id) => ({ id, state: "running" as const, why })),
    ];
  }

  #remarkOn(local: Local): string {
    const remark = isPaused(local) ? PAUSED : remarkOn(local);
    const isUp = local.state === "running" || local.state === "starting";
    if (!this.#pinsGuests || !isUp || vmidOf(local.id) === null) return remark;
    // The manager reads this text, so it comes first: the end of a long remark is cut off.
    return remark === "" ? PROXMOX_GUEST : `${PROXMOX_GUEST}; ${remark}`;
  }

  /** True if the resource has been healthy for at least {@link STEADY_MS}. */
  isSteady(id: ResourceId): boolean {
    const local = this.#locals.get(id);
    return local !== undefined && isServing(local) && this.#context.now - local.since >= STEADY_MS;
  }

  /**
   * True if clients should be sent to the resource here, given a lease. `isCurrent`: this node knows
   * the manager's newest decisions.
   */
  serves(id: ResourceId, isCurrent: boolean): boolean {
    const local = this.#locals.get(id);
    if (local === undefined || local.held !== null || local.isLeftDown) return false;
    if (isPaused(local)) return false;
    // Nothing monitors it then, and its data may be half restored.
    if (this.#services?.get(id)?.unmanaged !== undefined) return false;
    if (local.state === "moving") return true;
    const isOurs = this.#view?.entry(id)?.node === this.#context.self;
    return isServing(local) && isOurs && (local.ranHere || isCurrent);
  }

  onListed(listed: Extract<HaEvent, { readonly kind: "listed" }>): void {
    const { running, sums, pinsGuests } = listed;
    // The answer to a repeated request may be older than what this daemon has recorded since.
    const stages = (this.#listed ? null : listed.stages) ?? new Map<ResourceId, Stage>();
    this.#stages.onListed(stages);
    this.#listed = true;
    this.#pinsGuests = pinsGuests === true;
    const inherited = running.filter((id) => !this.#locals.has(id));
    this.#adopt(running, (id) => sums?.get(id) ?? null);
    // An address may expire and go to another node before this daemon gets a lease.
    if (addressesExpire(this.#context.timing)) {
      this.#setRanHere(inherited.filter((id) => kindOf(id)?.name === "ip"), false);
    }
    if (listed.transfersGuests) this.#transfers ??= new Transfers(this.#context, this.#locals);
    for (const [id, stage] of stages) {
      const local = this.#locals.get(id);
      if (local !== undefined && stage === "restarting") this.requested.beginRestart(local);
      if (local !== undefined) continue;
      this.#stages.set(id, null);
      if (stage === "restarting") this.#hooks.onDown(id, RESTARTED);
      if (stage === "started") this.#hooks.onDown(id, VANISHED);
    }
  }

  /** Called when an administrator asks for a restart or a reload. */
  onRequest(request: ActionRequest, permit: Permit, readiness: ReadinessFacts): void {
    this.requested.onRequest(request, {
      mayStart: permit.start,
      view: this.#viewOf(permit),
      readiness,
      fail: (id, why) => this.onLost(id, why, permit.definitions),
      specOf: (each) => this.#specOf(each, permit.machines),
    });
  }

  /** Called with the addresses that were still here when this daemon held a lease. */
  onRenewed(ids: readonly ResourceId[]): void {
    this.#setRanHere(ids, true);
  }

  #setRanHere(ids: readonly ResourceId[], ranHere: boolean): void {
    for (const id of ids) {
      const local = this.#locals.get(id);
      if (local !== undefined) local.ranHere = ranHere;
    }
  }

  #adopt(running: readonly ResourceId[], sumOf: (id: ResourceId) => string | null): void {
    for (const id of running) {
      if (this.#locals.has(id)) continue;
      this.#locals.set(id, {
        ...freshLocal(id, this.#context.now),
        ...{ state: "running", ranHere: true, sum: sumOf(id) },
        isUp: this.#stages.of(id) !== "starting",
      });
      const because = reason("ha.adopted", { id, node: this.#context.name(this.#context.self) });
      this.#context.say(`${spoken(id)} adopted`, because);
    }
  }

  /**
   * Called when an action on a resource has finished. Returns why the node must be fenced because
   * the action failed; null if it need not be fenced.
   */
  onDone({ tag, failure, scope, arrival }: Ended, definitions: Definitions): Reason | null {
    if (this.#hooks.onDone(tag, failure) || this.#preparations.onDone(tag)) return null;
    if (this.requested.onDone(tag, failure)) return null;
    // If a probe finds a resource that was started outside of pentad, assume that it matches the
    // current definition, because the probe used that definition.
    this.#adopt(this.#strays.onDone(tag, failure), (id) => sumIn(definitions.resources.get(id)));
    const local = this.#locals.values().find(({ op }) => op === tag);
    if (local === undefined) return null;
    local.op = null;
    if (local.state === "starting") this.#onStarted(local, { failure, scope }, definitions);
    else if (this.#transfers !== null && isSending(local)) {
      const isOver = this.#transfers.onDone(local, failure);
      if (isOver) this.#stop(local, "gone", definitions);
    } else if (local.state === "moving") {
      if (this.#migrations.onSent(local, failure)) this.#stop(local, "gone", definitions);
    } else if (local.state === "arriving") {
      const ready = this.#migrations.onReceived(local, { failure, ...arrival });
      if (!ready) this.#stop(local, "gone", definitions);
    } else if (local.state === "stopping") return this.#onStopped(local, failure, definitions);
    return null;
  }

  /** True if the action was a search for a stray instance, and its result is no news. */
  confirms({ tag, failure }: Ended): boolean {
    return this.#strays.confirms(tag, failure);
  }

  #onStarted(
    local: Local,
    { failure, scope }: { failure: string | null; scope: FailureScope | undefined },
    definitions: Definitions,
  ): void {
    const node = this.#context.name(this.#context.self);
    const { id } = local;
    if (failure === null) {
      local.state = "running";
      local.ranHere = true;
      local.since = this.#context.now;
      if (this.#stages.of(id) === "starting") {
        local.monitorAt = this.#context.now;
        this.#early.review(local, this.#view);
      } else this.#onUp(local, definitions.resources.get(id));
      return;
    }
    const because = reason("ha.start-failed", { id, node, why: failure });
    this.#context.say(`${spoken(id)} failed to start`, because);
    this.#onFailure(local, { why: failure, scope }, definitions.resources.get(id));
  }

  /** Called when a resource begins to count as running. */
  #onUp(local: Local, resource: Resource | undefined): void {
    const { id } = local;
    local.isUp = true;
    local.isLeftDown = false;
    local.since = this.#context.now;
    local.monitorAt = this.#nextMonitor(resource);
    this.#noteHook(local, resource);
    this.#hooks.onUp(id, local.tries > 0);
    const node = this.#context.name(this.#context.self);
    this.#context.say(`${spoken(id)} started`, reason("ha.started", { id, node }));
  }

  /** Keeps a running resource's `on_stop` hook due even if its definition or this daemon goes. */
  #noteHook(local: Local, resource: Resource | undefined): void {
    local.onStop = resource?.onStop;
    this.#stages.set(local.id, local.onStop === undefined ? null : "started");
  }

  /** Called when no part of a resource is left. */
  #onDown(local: Local, ending: Ending): void {
    if (local.isUp) this.#hooks.onDown(local.id, ending, local.onStop);
    local.isUp = false;
    local.ending = null;
    this.#stages.set(local.id, null);
  }

  #onStopped(local: Local, failure: string | null, definitions: Definitions): Reason | null {
    const node = this.#context.name(this.#context.self);
    const { id } = local;
    if (failure !== null) {
      local.state = "stuck";
      local.why = failure;
      local.notBefore = after(this.#context.now, this.#context.timing.haRoundMs);
      const because = reason("ha.stop-failed", { id, node, why: failure });
      if (isTold(++local.stops)) this.#context.say(`${spoken(id)} failed to stop`, because);
      // Do not fence the node for a resource that is no longer defined: it will not be started
      // elsewhere, so its leftover processes cannot conflict with a second copy.
      const fences = definitions.resources.get(id)?.onStopFailure === "fence";
      return fences ? reason("ha.stop-fenced", { id, node }) : null;
    }
    local.stops = 0;
    this.#onDown(local, local.ending ?? MIGRATED);
    if (local.then !== "gone") local.state = local.then;
    else {
      this.#locals.delete(id);
      if (local.isReleased) {
        this.#context.say(`${spoken(id)} keeps running without HA`, wantedNow(id, undefined));
      } else this.#context.say(`${spoken(id)} stopped`, reason("ha.stopped", { id, node }));
    }
    return null;
  }

  /** Identifies the start of a resource whose processes run here, ready or not; otherwise null. */
  startOf(id: ResourceId): number | null {
    const local = this.#locals.get(id);
    return local?.state === "running" && !isPaused(local) ? local.started : null;
  }

  /** Monitors a resource at once, because the result of one of its own checks has changed. */
  monitorNow(id: ResourceId): void {
    const local = this.#locals.get(id);
    if (local !== undefined) local.monitorAt = this.#context.now;
  }

  onMonitored(tag: number, found: ProcessHealth, definitions: Definitions): void {
    const local = this.monitors.localOf(tag);
    if (local === undefined) return;
    local.monitor = null;
    // A check that began before the resource was restarted says nothing about it now.
    if (local.state !== "running" || local.op !== null || tag < local.started) return;
    const resource = definitions.resources.get(local.id);
    if (found.state === "running" && found.repair !== undefined) {
      this.#context.say(`${spoken(local.id)}: ${found.repair}`, null);
    }
    const isBooting = !local.isUp && resource !== undefined && reportsBoot(resource.action);
    if (isBooting && this.#awaitsBoot(local, resource, found)) return;
    const health = this.#checks.healthOf(local, found);
    local.isLeftDown = health.state === "stopped" ||
      (health.state === "failed" && this.#isLeft(local.id, definitions));
    if (health.state === "running") {
      if (!local.isUp) {
        this.#early.onPassed(local, resource);
        this.#onUp(local, resource);
      }
      local.misses = 0;
      const isUnchecked = health.why?.startsWith(UNCHECKED) === true;
      // What the start has shown about a check does not apply to the one that replaces it.
      if (local.passed !== null && local.passed !== local.check) local.trial = null;
      if (!isUnchecked) local.passed = local.check;
      if (health.why !== undefined) local.why = health.why;
      else if (endsWithPassedCheck(local.why)) local.why = "";
      if (this.#context.now - local.since >= STEADY_MS) local.tries = 0;
      return;
    }
    this.#onFailedCheck(
      local,
      { health, mayPass: !isBooting || found.state === "running" },
      definitions,
    );
  }

  /** Returns true if the boot goes on. One that its administrator has ended counts as complete. */
  #awaitsBoot(local: Local, resource: Resource, found: ProcessHealth): boolean {
    if (found.state === "stopped" && (found.held || found.isOrderly)) this.#onUp(local, resource);
    if (found.state !== "running" || found.booting === undefined) return false;

    const { now } = this.#context;
    const ageMs = now - local.since;
    local.unready = unreadyText(found.booting, ageMs);
    local.monitorAt = after(now, Math.max(BOOT_POLL_MIN_MS, pollPauseMs(resource, ageMs)));
    return true;
  }

  /** `mayPass` is false if the failure counts even before the resource has passed a check. */
  #onFailedCheck(
    local: Local,
    { health, mayPass }: {
      readonly health: Exclude<ProcessHealth, { state: "running" }>;
      readonly mayPass: boolean;
    },
    definitions: Definitions,
  ): void {
    const resource = definitions.resources.get(local.id);
    if (health.state === "stopped" && health.held && local.isUp) {
      return this.#hold(local, health.held);
    }
    const failure = health.state === "failed" ? health : { why: "it is no longer running" };
    if (mayPass && this.#mayStillPass(local, resource, health)) return;
    if (this.#isLeft(local.id, definitions)) {
      return this.#leaveDown(local, failure.why, definitions);
    }
    if (health.state === "stopped" && health.isOrderly && local.isUp) {
      return this.#onShutDown(local, resource);
    }
    if (health.state === "failed" && local.passed !== null && local.passed !== local.check) {
      return this.#leave(
        local,
        `${UNCHECKED} was changed and has not succeeded since: ${health.why}`,
      );
    }
    // Tolerate failed checks up to the failure threshold only if the resource is still running. If
    // it has exited, there is no doubt that it is down.
    if (health.state === "failed" && resource !== undefined) {
      if (++local.misses < resource.failureThreshold) {
        return this.#miss(local, resource, health.why);
      }
    }
    const isLate = mayPass && !local.isUp && health.state === "failed";
    const seconds = Math.round((this.#context.now - local.since) / 1000);
    const why = isLate ? `it passed no check in ${seconds} s: ${failure.why}` : failure.why;
    this.#sayFailed(local.id, why);
    this.#onFailure(local, { ...failure, why }, resource);
  }

  /**
   * Called when a resource has ended without a sign of failure. A container's crash looks the same,
   * so a series of short runs counts as failing.
   */
  #onShutDown(local: Local, resource: Resource | undefined): void {
    local.shortRuns = this.#context.now - local.since < STEADY_MS ? local.shortRuns + 1 : 0;
    if (local.shortRuns <= SHORT_RUNS_MAX) return this.#startAgain(local, resource);
    const why = `it has ended within a minute of its start ${local.shortRuns} times in a row`;
    this.#sayFailed(local.id, why);
    this.#onFailure(local, { why }, resource);
  }

  /** Cleans up after a resource that has shut itself down, and starts it here again. */
  #startAgain(local: Local, resource: Resource | undefined): void {
    const { id } = local;
    const node = this.#context.name(this.#context.self);
    this.#context.say(`${spoken(id)} is restarting`, reason("ha.shut-down", { id, node }));
    local.ending = { reason: "stopped", detail: "it shut itself down" };
    local.why = "";
    local.state = "stopping";
    local.then = "waiting";
    if (this.#view?.rules.hasSuccessors(id) !== true) this.#end(local, resource);
  }

  /** True if a failed check does not count, because the resource still has time to get ready. */
  #mayStillPass(local: Local, resource: Resource | undefined, health: ProcessHealth): boolean {
    if (local.isUp || resource === undefined || health.state !== "failed") return false;
    const { now } = this.#context;
    const ageMs = now - local.since;
    this.#early.review(local, this.#view, health.why);
    if (!this.#early.excuses(local) && ageMs >= firstCheckLimitMs(resource)) return false;
    local.unready = unreadyText(health.why, ageMs);
    local.monitorAt = after(now, pollPauseMs(resource, ageMs));
    return true;
  }

  /**
   * Records a failed check that does not count as a failure yet, because one slow answer does not
   * prove that the resource has failed. The resource is checked again soon.
   */
  #miss(local: Local, { monitorIntervalMs, failureThreshold }: Resource, why: string): void {
    const { now, timing } = this.#context;
    const { id, misses } = local;
    local.monitorAt = after(now, Math.min(monitorIntervalMs, timing.haRoundMs));
    const node = this.#context.name(this.#context.self);
    const because = reason("ha.check-failed", { id, node, misses, max: failureThreshold, why });
    this.#context.say(`${spoken(id)} failed a check`, because);
  }

  /** Shows what a start or a stop is busy with, in place of an earlier failure. */
  onProgress(id: ResourceId, text: string): void {
    const local = this.#locals.get(id);
    if (local?.state !== "starting" && local?.state !== "stopping") return;
    if (local.state === "starting") local.why = "";
    local.unready = text;
    if (text !== "") this.#context.say(text.startsWith(id) ? text : `${spoken(id)}: ${text}`, null);
  }

  onForcedStop(id: ResourceId, why: string): void {
    const node = this.#context.name(this.#context.self);
    const because = reason("ha.stop-forced", { id, node, why });
    this.#context.say(`${spoken(id)} did not stop in time`, because);
  }

  onExited(id: ResourceId, how: string, definitions: Definitions): void {
    this.onLost(id, `its main process is no longer running: ${how}`, definitions);
  }

  /** Called when a resource is known to be gone, so that no check needs to confirm it. */
  onLost(id: ResourceId, why: string, definitions: Definitions): void {
    const local = this.#locals.get(id);
    if (local === undefined || local.state !== "running" || local.op !== null) return;
    local.isLeftDown = true;
    if (this.#isLeft(id, definitions)) return this.#leaveDown(local, why, definitions);
    this.#sayFailed(id, why);
    this.#onFailure(local, { why }, definitions.resources.get(id));
  }

  /** Called when all resources on this node have been killed and have exited, or are paused. */
  onKilled(): void {
    for (const local of this.#locals.values().filter((each) => !isPaused(each))) {
      this.#onDown(local, KILLED);
      this.#locals.delete(local.id);
    }
    this.#strays.onKilled();
  }

  /** Starts, stops and monitors resources as needed. */
  tend(permit: Permit): void {
    // Check all resources when HA is armed again: failures were not handled while it was disarmed.
    if (this.#holds && !permit.hold) this.#lookAtAll();
    this.#holds = permit.hold;
    this.#mayStart = permit.start;
    this.#isAlone = () => permit.alone || permit.lacksManager?.() === true;
    this.#mayAwaitWriter = permit.mayAwaitWriter;
    this.#services = permit.protectedResources;
    this.#hooks.tend(permit.definitions, permit.stop);
    const { services } = permit.status;
    this.#isMigrating = services.values().some(({ live }) => live !== undefined);
    this.#migrations.review(permit.drain ? null : (id) => services.get(id));
    this.#transfers?.review(permit);
    const view = this.#view = this.#viewOf(permit);
    this.#order.begin(permit.alone);
    if (this.#transfers !== null && permit.stop && !permit.hold) {
      this.#requestedStops.tend(permit, (each) => this.#specOf(each, permit.machines));
    }
    if (!permit.hold || permit.drain) this.#stopWhatIsDue(permit, view);
    this.#strays.tend(permit, (each) => this.#specOf(each, permit.machines));
    if (permit.stop) this.#migrate(permit);
    if (permit.stop) this.#transfers?.tend(permit, (each) => this.#specOf(each, permit.machines));
    const hasHeld = (permit.start || permit.alone) && this.#startWhatIsDue(permit, view);
    // A dependent that waits to restart counts as down only now, and a stop may be waiting for that.
    if (hasHeld && !permit.hold) this.#stopWhatIsDue(permit, view);
    this.#preparations.tend(permit, (each) => this.#specOf(each, permit.machines));
    for (const local of this.#locals.values()) {
      this.#compare(local, permit.definitions.resources.get(local.id));
      this.#monitorIfDue(local, permit);
    }
    this.monitors.update(this.#context.now);
  }

  /** Starts the monitors that are due, which needs no review of anything else. */
  monitor(permit: Permit): void {
    for (const local of this.#locals.values()) this.#monitorIfDue(local, permit);
    this.monitors.update(this.#context.now);
  }

  /**
   * Notes whether a running resource was started with an older definition, and logs that once.
   * The resource is not restarted automatically: the administrator decides when to do that.
   */
  #compare(local: Local, resource: Resource | undefined): void {
    const { id, state, sum, why } = local;
    const runs = resource?.wanted === "started" && state === "running";
    const now = runs ? sumIn(resource) : null;
    // Virtual machines have no definition checksum to compare. Instead, their driver detects a
    // changed definition and reports it in `why`.
    const isOutdated = (now !== null && sum !== null && now !== sum) ||
      (runs && why.includes(OUTDATED));
    if (isOutdated && !local.isOutdated) {
      const node = this.#context.name(this.#context.self);
      this.#context.say(`${spoken(id)} has a new definition`, reason("ha.outdated", { id, node }));
    }
    local.isOutdated = isOutdated;
  }

  /** When {@link Agent.tend} has something to do, apart from monitors. */
  deadline(): Instant {
    let next = this.#preparations.deadline();
    for (const local of this.#locals.values()) {
      const at = this.#deadlineOf(local);
      if (at > this.#context.now && at < next) next = at;
    }
    return next;
  }

  #deadlineOf(local: Local): Instant {
    if (local.op !== null) return NEVER;
    if (local.state === "waiting" || local.state === "stuck") return local.notBefore;
    return this.#migrations.deadline(local);
  }

  #viewOf({ status, definitions, rules, recent }: Permit): OrderView {
    const { self } = this.#context;
    const here = (id: ResourceId): LocalState => {
      const local = this.#locals.get(id);
      return local === undefined || isGuestRoom(local) ? "stopped" : reportedState(local);
    };
    return {
      rules,
      definitions,
      protectedResources: this.#services,
      entry: (id) => status.services.get(id),
      stateOn: (id, node) => {
        if (node === self) return here(id);
        const report = recent(node);
        return report === null ? "unknown" : stateIn(report, id).state;
      },
    };
  }

  #stopWhatIsDue(permit: Permit, view: OrderView): void {
    const { definitions, drain } = permit;
    const may = permit.stop || drain;
    const { now } = this.#context;
    const locals = [...this.#locals.values()];
    let stopping = locals.filter(({ op, state }) => op !== null && state === "stopping").length;
    // Resources that have already failed to stop go last; among those, the one that has waited
    // longest is retried first.
    const turnOf = ({ state, notBefore }: Local) => state === "stuck" ? notBefore : -Infinity;
    locals.sort((a, b) => turnOf(a) === turnOf(b) ? 0 : turnOf(a) - turnOf(b));
    const postponed = this.#preparations.postponedStops(permit);
    for (const local of locals) {
      const { id, state } = local;
      if (postponed.has(id)) continue;
      const isStuck = state === "stuck";
      const max = isStuck ? STOPS_REPEATED_MAX : STOPS_MAX;
      if (local.op !== null || (isStuck && (now < local.notBefore || stopping >= max))) continue;
      const keeps = this.#keeps(local, permit);
      const because = keeps && state === "running" && may ? this.#order.endsFor(view, id) : null;
      if (!keeps && isDown(local)) this.#locals.delete(id);
      // The remnants of a failed resource block its next start, so the agent retries the stop.
      else if (keeps && isStuck) {
        stopping++;
        this.#stop(local, local.then, definitions);
      } else if (keeps && state !== "stopping" && because === null) {
        if (state === "running") local.held = null;
      } else if (may || state === "stopping") {
        // While HA is disarmed, do not wait for dependent resources on other nodes to stop first,
        // because those nodes will not stop them.
        const isNew = local.held === null;
        local.held = this.#order.stopsAfter(view, id, { all: drain, alone: permit.hold });
        if (isNew && local.held !== null) {
          this.#context.say(`${spoken(id)} is waiting to stop`, local.held);
        }
        if (local.held !== null || stopping >= max) continue;
        stopping++;
        if (because !== null) this.#context.say(`${spoken(id)} is stopping`, because);
        local.ending ??= endingOf(permit.status.services.get(id), drain);
        const then = state === "stopping" ? local.then : because === null ? "gone" : "waiting";
        this.#stop(local, then, definitions);
      }
    }
  }

  #count(state: Local["state"]): number {
    return [...this.#locals.values()].filter((each) => each.state === state).length;
  }

  /**
   * True if the resource may stay here: it belongs to this node, or the agent must leave it alone.
   */
  #keeps(local: Local, { drain, status, definitions }: Permit): boolean {
    if (drain) return false;
    const entry = status.services.get(local.id);
    if (local.state === "running" && isLeft(entry, local.id, definitions)) return true;
    if (this.#transfers?.keeps(local, entry) === true) return true;
    const ours = entry?.node === this.#context.self;
    if (ours && entry.state === "started") {
      // A halted virtual machine that was created to receive a migration must be removed once the
      // migration is over, or it would block a normal start of that machine here.
      return !isGuestRoom(local) || this.#migrations.keeps(local, entry);
    }
    return (ours && entry.state === "fence") || this.#migrations.keeps(local, entry);
  }

  /** Carries out this node's part of every live migration that the manager has ordered. */
  #migrate({ status, definitions, machines, ...permit }: Permit): void {
    for (const [id, entry] of status.services) {
      const { live } = entry;
      const resource = live === undefined ? undefined : definitions.resources.get(id);
      if (live === undefined || resource === undefined) continue;
      const spec = this.#specOf(resource, machines);
      this.#migrations.tend({ ...entry, live }, { ...permit, resource, spec });
    }
  }

  /**
   * Starts the resources that are due, highest priority first, because only `maxWorkers` may be
   * starting at a time. Returns true if it has begun to hold back a restart.
   */
  #startWhatIsDue(permit: Permit, view: OrderView): boolean {
    const { status, definitions, machines, maxWorkers } = permit;
    const due: Resource[] = [];
    let hasHeld = false;
    for (const [id, { state, node }] of pausing(status.services)) {
      if (state !== "started" || node !== this.#context.self) continue;
      const local = this.#locals.get(id);
      if (local !== undefined && (local.state !== "waiting" || local.op !== null)) continue;
      // Without contact with a majority, only restart resources that were running here. Any other
      // resource may have been assigned elsewhere without this node's knowledge.
      if (!permit.start && !local?.ranHere) continue;
      const resource = definitions.resources.get(id);
      if (resource?.wanted !== "started") continue;
      if (!permit.start && resource.hasGate && permit.mayHaveLostGated) continue;
      const held = this.#order.startsAfter(view, resource);
      hasHeld ||= held !== null && local?.held === null;
      if (held !== null) this.#wait(id, held);
      else if (local === undefined || this.#context.now >= local.notBefore) due.push(resource);
      else local.held = null;
    }
    due.sort((a, b) => b.priority - a.priority);
    for (const each of due.slice(0, Math.max(0, maxWorkers - this.#count("starting")))) {
      this.#start(each, machines);
    }
    return hasHeld;
  }

  #wait(id: ResourceId, held: Reason): void {
    const local = this.#locals.get(id) ?? freshLocal(id, this.#context.now);
    this.#locals.set(id, local);
    local.held = held;
    local.ranHere = false;
  }

  #start(resource: Resource, machines: Machines): void {
    const local = this.#locals.get(resource.id) ?? freshLocal(resource.id, this.#context.now);
    this.#locals.set(resource.id, local);
    local.state = "starting";
    local.held = null;
    local.misses = 0;
    local.passed = null;
    local.unready = "";
    local.trial = null;
    const isChecked = awaitsFirstCheck(resource) || this.#checks.has(resource.id);
    this.#stages.set(resource.id, isChecked ? "starting" : null);
    local.sum = sumIn(resource);
    local.graceMs = resource.stopTimeoutMs;
    local.op = local.started = this.#context.tag();
    const isMove = this.#preparations.takeMove(resource.id);
    const spec = { ...this.#specOf(resource, machines), ...(isMove && { isMove }) };
    this.#context.do({ kind: "start", tag: local.op, spec });
  }

  #specOf(
    { id, action, startTimeoutMs: timeoutMs, former, hasGate }: Resource,
    machines: Machines,
  ): StartSpec {
    const node = this.#context.name(this.#context.self);
    const sum = startSum(action);
    const service = this.#services?.get(id);
    return {
      ...{ id, action: machines.complete(action), timeoutMs, node },
      ...(former && { former }),
      ...(hasGate && { hasGate }),
      ...(action.kind === "systemd" && service?.units?.includes(action.unit) && { service }),
      ...(action.kind === "server" && service?.server && { service }),
      ...(sum !== null && { sum }),
    };
  }

  #stop(local: Local, then: Local["then"], definitions: Definitions): void {
    // Clear any error from when the resource was running: if the stop is slow, users would mistake
    // that error for the cause.
    if (local.state === "running") local.why = "";
    const entry = this.#view?.entry(local.id);
    const hasArrived = local.state === "arrived" && entry?.node === this.#context.self;
    if ((local.state === "running" || hasArrived) && entry?.ending === "release") {
      local.isReleased = true;
      // No `on_stop` hook is due.
      local.isUp = false;
    }
    local.state = "stopping";
    local.then = then;
    local.held = null;
    this.#end(local, definitions.resources.get(local.id));
  }

  /**
   * Stops a resource. If its definition was removed, the stop timeout of its last definition
   * applies.
   */
  #end(local: Local, resource: Resource | undefined): void {
    const tag = local.op = this.#context.tag();
    const asked = this.#view?.entry(local.id)?.ending;
    const graceMs = typeof asked === "number" ? asked : resource?.stopTimeoutMs ?? local.graceMs;
    const defined = resource?.action;
    const { id, isReleased: release, unrecorded } = local;
    const how = { ...(release && { release }), ...(unrecorded && { unrecorded }) };
    this.#context.do({ kind: "stop", tag, id, graceMs, defined, ...how });
  }

  /**
   * Cleans up a failed resource. The agent then either restarts it or gives up on running it on
   * this node.
   */
  #onFailure(
    local: Local,
    { why, scope = "once" }: { readonly why: string; readonly scope?: FailureScope | undefined },
    resource: Resource | undefined,
  ): void {
    const { now, timing } = this.#context;
    local.tries++;
    local.ending = { reason: "failed", detail: why };
    local.why = why;
    const isAtOnce = local.isUp && local.tries === 1 && restartsAtOnce(resource);
    local.notBefore = after(now, isAtOnce ? 0 : Math.min(local.tries, 8) * timing.haRoundMs);
    const max = resource?.maxRestart ?? 0;
    const mayRestart = scope === "once" && local.tries <= max;
    if (local.isUp) local.crashes = withCrash(local.crashes, now);
    // Quick failures use up `max_restart`. This is for those that are too far apart for that.
    const isLoop = mayRestart && resource !== undefined && isCrashLoop(local.crashes, resource);
    this.#restarts.onFailure(local.id, local.isUp ? resource : undefined);
    if (isLoop) this.#sayLoop(local);
    const isEarly = !local.isUp && scope === "once" && this.#mayAwaitWriter?.(local.id) === true;
    const again = (mayRestart && !isLoop) || isEarly || this.#isAlone();
    if (!again && resource !== undefined) this.#restarts.onGivenUp(resource);
    local.state = "stopping";
    local.then = again ? "waiting" : scope === "everywhere" ? "invalid" : "failed";
    // Resources that need the failed one must stop before it is cleaned up: they might still be
    // using a file system that it has mounted.
    const waits = this.#view?.rules.hasSuccessors(local.id) === true;
    if (!waits) this.#end(local, resource);
    if (scope === "once") this.#escalate(local.id, why);
    if (!again) return;
    const { id, tries } = local;
    const node = this.#context.name(this.#context.self);
    const code = mayRestart
      ? "ha.restarted"
      : isEarly
      ? "ha.restarted-early"
      : "ha.restarted-alone";
    this.#context.say(`${spoken(id)} is restarting`, reason(code, { id, node, tries, max }));
  }

  /** Passes a failure on to the resources that rules with `escalate` hold responsible for it. */
  #escalate(id: ResourceId, cause: string): void {
    if (this.#view === null) return;
    const { rules, definitions } = this.#view;
    for (const { id: first, by } of rules.escalations(id)) {
      const local = this.#locals.get(first);
      if (local === undefined || local.op !== null) continue;
      if (local.state !== "running" || this.#isLeft(first, definitions)) continue;
      const why = `rule "${by}" passes on the failure of ${id}: ${cause}`;
      this.#sayFailed(first, why);
      this.#onFailure(local, { why }, definitions.resources.get(first));
    }
  }

  #monitorIfDue(local: Local, permit: Permit): void {
    const { now } = this.#context;
    const { definitions: { resources }, machines } = permit;
    if (local.state !== "running" || local.op !== null || local.monitor !== null) return;
    if (this.#transfers?.suspendsChecks(local.id, permit.status.services.get(local.id))) return;
    const resource = resources.get(local.id);
    const isDue = this.monitors.isDue(local, resource?.monitorIntervalMs ?? 0, now);
    // A resource that is ignored while it starts is still checked: others may be waiting for it.
    if (!isDue || (resource?.wanted === "ignored" && local.isUp)) return;
    local.monitorAt = this.#nextMonitor(resource);
    if (resource === undefined) return;
    if (local.isUp) this.#noteHook(local, resource);
    local.graceMs = resource.stopTimeoutMs;
    local.monitor = this.#context.tag();
    local.check = checkOf(resource);
    const { monitorTimeoutMs: timeoutMs, monitorIntervalMs: intervalMs } = resource;
    const spec = {
      ...this.#specOf(resource, machines),
      timeoutMs,
      intervalMs,
      ...(permit.hold && { isReadOnly: true }),
    };
    // A gate may appear or go only under decisions that would allow a start.
    if (kindOf(local.id)?.findExit) {
      spec.hasGate = permit.start ? resource.hasGate === true : undefined;
    }
    // Somebody else is migrating the guest. Its new node adopts it once it has ended here.
    if (this.#transfers !== null && hasLeft(spec)) {
      local.monitorAt = after(now, this.#context.timing.haRoundMs);
    }
    this.#context.do({ kind: "monitor", tag: local.monitor, spec });
  }

  #nextMonitor(resource: Resource | undefined): Instant {
    return after(this.#context.now, resource?.monitorIntervalMs ?? STEADY_MS);
  }

  #lookAtAll(): void {
    for (const local of this.#locals.values()) local.monitorAt = this.#context.now;
  }

  /** True if the resource must not be restarted even if it fails. */
  #isLeft(id: ResourceId, { resources }: Definitions): boolean {
    return this.#holds || resources.get(id)?.wanted === "ignored";
  }

  /**
   * Leaves a failed resource as it is until HA is armed, or the resource is no longer ignored. Logs
   * the failure once.
   */
  #leave(local: Local, why: string, report = why): void {
    if (local.why === report) return;
    local.why = report;
    this.#sayFailed(local.id, why);
  }

  /** The manager still records the resource as started, so the report must say that it is down. */
  #leaveDown(local: Local, why: string, { resources }: Definitions): void {
    const isWanted = resources.get(local.id)?.wanted === "started";
    this.#leave(local, why, isWanted ? `${LEFT_DOWN}: ${why}` : why);
  }

  #hold(local: Local, why: string): void {
    if (local.why !== why) this.#context.say(`${spoken(local.id)} is held in place: ${why}`, null);
    local.why = why;
    local.misses = 0;
  }

  #sayLoop({ id, crashes: { length: count } }: Local): void {
    const node = this.#context.name(this.#context.self);
    this.#context.say(`${spoken(id)} keeps failing`, reason("ha.crash-loop", { id, node, count }));
  }

  #sayFailed(id: ResourceId, why: string): void {
    const node = this.#context.name(this.#context.self);
    this.#context.say(`${spoken(id)} failed`, reason("ha.monitor-failed", { id, node, why }));
  }
}

function restartsAtOnce(resource: Resource | undefined): boolean {
  if (resource === undefined) return false;
  return kindOfAction(resource.action).restartsAtOnce?.(resource.action) ?? false;
}

function sumIn(resource: Resource | undefined): string | null {
  return resource === undefined ? null : startSum(resource.action);
}

/**
 * Serializes a resource's health check settings, to detect when they are changed on a running
 * resource. If a changed check fails without ever having succeeded, the fault is more likely in the
 * check than in the resource.
 */
function checkOf({ action, monitorTimeoutMs }: Resource): string {
  return JSON.stringify(["monitor" in action ? action.monitor : null, monitorTimeoutMs]);
}
