/**
 * Decides which services pause when this node's lease ends, and whether they then resume or end.
 * They resume only if nobody took them over or was cleared to; `DESIGN.md` has the proof.
 *
 * @module
 */
import { voters } from "../../base/cluster/cluster.ts";
import type { ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { after, type Instant } from "../../base/time.ts";
import type { PausableService, PausePlan, PauseRecord, ProcessHealth } from "../../host/ports.ts";
import type { HaContext } from "../context.ts";
import type { Agent } from "../node/agent.ts";
import type { DutyParts } from "../node/lease_suspension.ts";
import { Assignments } from "./assignments.ts";
import { listDisks, listPausableServices, ownsData } from "./services.ts";

/** A lease that has missed this many renewals is probably about to end. */
const STALE_BEATS = 3;
const IN_THE_WAY = "they keep the other node from using their disk";

/** The parts of the HA core that a pause concerns. */
export interface PauseParts extends DutyParts {
  readonly agent: Agent;
  readonly hasSharedDisks: boolean;
  readonly isSoleOwner: () => boolean;
  /** True if this node has passed a read barrier in the present tenure of its lease. */
  readonly isCurrent: () => boolean;
}

/** The state of this node's pause. */
export class Pause {
  readonly #context: HaContext;
  readonly #parts: PauseParts;
  readonly #assignments: Assignments;
  /** What the keeper pauses if the lease ends now. */
  #plan: PausePlan | null = null;
  /** The inputs of that plan, which is made again only when they change. */
  #basis = "";
  /** What is paused, or was and is being killed. */
  #paused: PausePlan | null = null;
  #isEnding = false;
  #isMakingWay = false;
  /** Since when DRBD has been connected to the other copy of a paused disk. */
  #connectedSince: Instant | null = null;
  readonly #abandoned = new Set<string>();
  /** The disks that are abandoned so that a kill can finish. */
  readonly #unblocked = new Set<string>();
  #isUnblocking = false;

  constructor(context: HaContext, parts: PauseParts) {
    this.#context = context;
    this.#parts = parts;
    this.#assignments = new Assignments(context.self);
  }

  /** The resources that are paused, or were and are being killed. */
  get members(): readonly ResourceId[] {
    return listMembers(this.#paused);
  }

  get isActive(): boolean {
    return this.#paused !== null;
  }

  /** True while something is paused that may yet resume. */
  get isResumable(): boolean {
    return this.isActive && !this.#isEnding;
  }

  /** True if a paused disk keeps the other node from becoming its writer. */
  get blocksPeer(): boolean {
    const { now, timing } = this.#context;
    return this.#onDisks.length > 0 && now - (this.#connectedSince ?? now) >= timing.deadMs;
  }

  /** True while the services on disks are being killed, and the others stay paused. */
  get isMakingWay(): boolean {
    return this.#isMakingWay;
  }

  /** True if this node has seen every decision that could have given a paused resource away. */
  get isCleared(): boolean {
    const { files, lease, isCurrent, isSoleOwner } = this.#parts;
    if (!this.isResumable || !lease.held || this.findObstacle() !== null) return false;
    if (this.#paused?.isSoleOwner === true && isSoleOwner()) return true;
    // While the node is in `fence`, a takeover may still be on its way into the log.
    return isCurrent() && files.status.nodes.get(this.#context.self)?.state === "online";
  }

  /** True while this node's copy of the disk must stay detached. */
  isAbandoning(disk: string): boolean {
    return this.#abandoned.has(disk) || this.#unblocked.has(disk);
  }

  onApplied(isSnapshot: boolean): void {
    this.#assignments.onApplied(this.#parts.files, isSnapshot);
  }

  /** Keeps the keeper's plan in line with what runs here. */
  updatePlan(): void {
    const { files, lease, agent } = this.#parts;
    if (this.isActive || !agent.ready || !(lease.held || lease.suspended)) return;

    const { statusVersion: version } = files;
    const running = this.#isPair && !files.records.isEmpty ? agent.busy() : [];
    const isSettled = (id: ResourceId) =>
      agent.paused.isSettled(id) && this.#assignments.isKeptSince(id, version);
    const isSoleOwner = this.#parts.isSoleOwner();
    const basis = `${files.index} ${isSoleOwner} ${running} ${running.map(isSettled)}`;
    if (basis === this.#basis) return;
    this.#basis = basis;

    const here = { node: this.#name, running: new Set(running), isSettled };
    const services = listPausableServices(files, here);
    const patienceMs = this.#context.timing.leaseMs;
    const plan = services.length === 0 ? null : { services, version, isSoleOwner, patienceMs };
    if (JSON.stringify(plan) === JSON.stringify(this.#plan)) return;
    this.#plan = plan;
    this.#context.do({ kind: "pause-plan", plan });
  }

  /**
   * Replaces the result of a check that has failed while the lease runs out. The service's data is
   * blocked then, and a restart would hang and make the pause impossible.
   */
  excuse(tag: number, health: ProcessHealth): ProcessHealth {
    const id = this.#parts.agent.monitors.localOf(tag)?.id;
    if (health.state !== "failed" || id === undefined) return health;
    const { now, timing } = this.#context;
    const isStale = now - this.#parts.lease.provenAt > STALE_BEATS * timing.beatMs;
    return isStale && listMembers(this.#plan).includes(id) ? { state: "running" } : health;
  }

  /** Called when the lease has ended, and the keeper carries out its plan. */
  begin(): void {
    this.#set(this.#paused ?? this.#plan);
  }

  /** Takes on what the host has recorded, which may date from an earlier daemon. */
  adopt(record: PauseRecord | null): void {
    this.#plan = record?.plan ?? null;
    this.#set(record?.phase === "planned" ? null : this.#plan);
    if (record?.phase === "ending") this.end("the keeper could not keep them paused");
  }

  /** Returns why the paused services must end; null if they may still resume. */
  findObstacle(): string | null {
    if (this.#paused === null) return null;
    const { services, version } = this.#paused;
    const { files, agent } = this.#parts;

    const lost = this.members.find((id) => !this.#assignments.isKeptSince(id, version));
    if (lost !== undefined) return `another node may have run ${lost} in the meantime`;
    if (!services.every((each) => ownsData(files.records, this.#name, each))) {
      return "another node has taken over their data";
    }
    const busy = this.members.find((id) => !agent.paused.isSettled(id));
    if (busy !== undefined) return `${busy} was starting or stopping when the lease ended`;
    return this.#mustMakeWay && this.#onDisks.length === services.length ? IN_THE_WAY : null;
  }

  /** Gives up the services on disks, if they block the other node. Returns why, or else null. */
  makeWay(): Reason | null {
    if (!this.#mustMakeWay) return null;
    const members = this.#onDisks.flatMap(({ members }) => members);
    this.#isMakingWay = true;
    this.#connectedSince = null;
    this.#context.do({ kind: "pause-drop", members });

    const because = reason("ha.pause-ended", { why: IN_THE_WAY });
    this.#context.say("paused resources on replicated disks are killed", because);
    return because;
  }

  /** Gives up the paused services for good. */
  end(why: string): void {
    if (!this.isResumable) return;
    this.#isEnding = true;
    this.#context.say("paused resources are killed", reason("ha.pause-ended", { why }));
  }

  /**
   * Looks at the paused disks, which also tells the keeper that this daemon lives. Killed processes
   * wait for their disk, so a disk is abandoned if it has been replaced, or if this node `cannotWait`.
   */
  check(cannotWait: boolean): void {
    if (this.#paused === null) return;
    const disks = this.#paused.services.flatMap((service) => service.disks);
    for (const { name } of this.#isEnding ? disks : []) {
      const isCurrent = this.#parts.files.records.mirror(name)?.current.includes(this.#name);
      if (!isCurrent || cannotWait) this.#abandoned.add(name);
    }
    this.#context.do({ kind: "pause-check", disks, abandoned: [...this.#abandoned] });
  }

  onChecked(isConnected: boolean): void {
    if (!isConnected || !this.isActive) this.#connectedSince = null;
    else this.#connectedSince ??= this.#context.now;
  }

  /** A rebooted peer connects its disks before it is accepted, and will then bring the lease back. */
  onPeerReturning(): void {
    if (this.isResumable) this.#connectedSince = null;
  }

  /** Looks for disks that keep a kill from finishing. Without a watchdog, the kill can wait. */
  checkKill(): void {
    const { files, arming } = this.#parts;
    if (!this.#isPair || arming.isMissing) return;
    const disks = listDisks(files, this.#running);
    if (disks.length > 0) this.#context.do({ kind: "kill-check", disks });
  }

  /** Abandons the disks for which a kill waits. A reset would do the same to them. */
  onKillBlocked(disks: PausableService["disks"]): void {
    if (this.#isUnblocking || !this.#parts.lease.dirty) return;
    this.#isUnblocking = true;
    for (const { name } of disks) this.#unblocked.add(name);
    this.#context.do({ kind: "kill-unblock", disks, running: this.#running });
  }

  onKillUnblocked(failure: string | null): void {
    this.#isUnblocking = false;
    const text = failure === null
      ? "killed resources no longer wait for their suspended disk"
      : `killed resources wait for their suspended disk: ${failure}`;
    this.#context.say(text, null);
  }

  /** Called when all that is not paused is gone, so that its disks may be attached again. */
  onKillFinished(): void {
    this.#unblocked.clear();
    this.#isMakingWay = false;
  }

  onResumed(): void {
    const { now, timing } = this.#context;
    this.#parts.agent.paused.onResumed(after(now, timing.deadMs));
    this.#set(null);
  }

  #set(paused: PausePlan | null): void {
    this.#paused = paused;
    this.#parts.agent.paused.mark(this.members);
    if (paused !== null) return;
    this.#basis = "";
    this.#isEnding = false;
    this.#connectedSince = null;
    this.#abandoned.clear();
  }

  get #onDisks(): readonly PausableService[] {
    return this.#paused?.services.filter(({ disks }) => disks.length > 0) ?? [];
  }

  get #mustMakeWay(): boolean {
    return this.blocksPeer && !this.#parts.lease.held;
  }

  get #running(): readonly ResourceId[] {
    return [...this.#parts.agent.busy(), ...this.members];
  }

  get #isPair(): boolean {
    return voters(this.#context.spec).length === 2 && !this.#parts.hasSharedDisks;
  }

  get #name(): string {
    return this.#context.name(this.#context.self);
  }
}

function listMembers(plan: PausePlan | null): readonly ResourceId[] {
  return plan?.services.flatMap(({ members }) => members) ?? [];
}
