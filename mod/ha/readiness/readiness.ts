/**
 * The core's part of readiness: has this host inspected, tells the other members what was found,
 * and answers for every node. See `DESIGN.md` in this folder.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import type { Fact, MemberHealth } from "../../streams.ts";
import type { HaContext } from "../context.ts";
import type { HaEvent } from "../events.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { spoken } from "../files/resources.ts";
import { isSectionPath } from "../files/section_files.ts";
import { isMachinePath } from "../files/vm_definitions.ts";
import { type Report, stateIn } from "../wire.ts";
import { isDataRecordPath } from "./data_records.ts";
import { type Survey, SurveyExchange } from "./exchange.ts";
import type { Finding } from "./inspection.ts";
import { NO_OBSTACLES, NO_PROXMOX, NOT_CHECKED, NOT_REPORTED } from "./obstacle.ts";
import type { Obstacle, ReadinessFacts } from "./obstacle.ts";
import { NOT_YET_REACHED, Reachability, UNREACHABLE } from "./reachability.ts";
import { Subjects } from "./subjects.ts";
import { showDiskName } from "../../base/volumes/labels.ts";

/** Interval between two probes of a fact. A change is then known well within a minute. */
export const SWEEP_MS: Millis = 30_000;
/** The same for a resource that is not ready, because someone is probably repairing it. */
export const RECHECK_MS: Millis = 3000;
/** How long after the last change of its findings a node stops expecting a repair. */
const REPAIR_MS: Millis = 600_000;
/** Maximum number of changes that are logged at a time. */
const TOLD_MAX = 8;

export interface ReadinessParts {
  readonly files: HaFiles;
  readonly health: (node: NodeId) => MemberHealth | null;
  readonly hasSharedDisks: boolean;
}

export class ClusterReadiness implements ReadinessFacts {
  readonly #context: HaContext;
  readonly #parts: ReadinessParts;
  readonly #subjects: Subjects;
  readonly #exchange: SurveyExchange;
  readonly reach: Reachability;
  #inspected: Extract<HaEvent, { kind: "inspected" }> | null = null;
  /** The version of `ha/resources.cfg`, and the one that the inspector has been given. */
  #version = 0;
  #givenVersion = 0;
  #isStale = false;
  #sweepAt: Instant = EPOCH;
  #recheckAt: Instant = EPOCH;
  #repairEnds: Instant = EPOCH;

  constructor(context: HaContext, parts: ReadinessParts) {
    this.#context = context;
    this.#parts = parts;
    this.reach = new Reachability(context);
    this.#subjects = new Subjects(parts.files);
    this.#exchange = new SurveyExchange(context, parts.health);
  }

  obstacles(id: ResourceId, node: NodeId): readonly Obstacle[] {
    if (this.#lacksProxmox(id, node)) return [NO_PROXMOX];
    const { records, machines: { labels } } = this.#parts.files;
    const found = this.#exchange.of(node)?.findings.get(id);
    const own = found !== undefined && this.#covers(id, node) ? found.obstacles : NO_OBSTACLES;
    if (records.isEmpty) return own;
    const name = this.#context.name(node);
    const disks = this.#subjects.disksOf(id).flatMap((disk) =>
      records.ofDisk(disk, name, showDiskName(labels.describe(disk))) ?? []
    );
    return [...own, ...disks].concat(
      records.ofDatabase(id, name) ?? [],
      records.ofVersion(id, name) ?? [],
    );
  }

  disksOf(id: ResourceId): readonly string[] {
    return this.#subjects.disksOf(id);
  }

  soleOwnerOf(id: ResourceId): string | null {
    const { records } = this.#parts.files;
    if (records.isEmpty) return null;
    const disks = this.#subjects.disksOf(id).map((disk) => records.mirror(disk));
    return [records.database(id), ...disks].find((record) => record?.sole)?.sole?.node ?? null;
  }

  /** True for a guest of a host on which pentad serves Proxmox VE, and a node that is none. */
  #lacksProxmox(id: ResourceId, node: NodeId): boolean {
    const { machines, status: { nodes } } = this.#parts.files;
    const file = machines.of(id);
    if (file === null || nodes.get(node)?.transfersGuests === true) return false;
    const owner = this.#context.spec.members.find(({ name }) => name === file.node);
    return owner !== undefined && nodes.get(owner.id)?.transfersGuests === true;
  }

  doubt(id: ResourceId, node: NodeId): string | null {
    const survey = this.#exchange.of(node);
    if (survey === null) return NOT_REPORTED;
    if (!this.#covers(id, node)) return NOT_CHECKED;
    return this.reachDoubt(id, node) === null ? survey.findings.get(id)?.doubt ?? null : null;
  }

  reachDoubt(id: ResourceId, node: NodeId): string | null {
    const doubt = this.#exchange.of(node)?.findings.get(id)?.doubt;
    return doubt === NOT_YET_REACHED || doubt === UNREACHABLE ? doubt : null;
  }

  /** Tests the addresses that other nodes report as running. */
  followAddresses(recent: (node: NodeId) => Report | null): void {
    if (!this.#inspected?.canReach) return;
    const { definitions, status } = this.#parts.files;
    const isNews = this.reach.tend(definitions.resources, (id) => {
      const node = status.services.get(id)?.node ?? null;
      const report = node === null ? null : recent(node);
      return report !== null && stateIn(report, id).state === "running" ? node : null;
    });
    if (isNews) this.#publish(this.#inspected);
  }

  /** The newest survey of the incarnation that was heard last; a released version sends none. */
  surveyOf(node: NodeId): Survey | null {
    return this.#exchange.of(node);
  }

  /** True if no member that is online runs a version without readiness. */
  allReport(): boolean {
    return this.#context.spec.members.every(({ id }) =>
      this.#parts.health(id)?.state !== "online" || this.#exchange.of(id) !== null
    );
  }

  /** True if the node's survey is about the resource as it is defined now. */
  #covers(id: ResourceId, node: NodeId): boolean {
    const [survey, since] = [this.#exchange.of(node), this.#subjects.since(id)];
    if (survey === null || since === null) return false;
    return survey.definitions >= Math.min(since, this.#version);
  }

  /** Called after the HA files have applied a change. */
  onApplied({ changes, whole }: Extract<Fact, { fact: "config.applied" }>): void {
    if (whole) this.#version = 0;
    this.#isStale ||= whole;
    for (const { path, kind, version } of changes) {
      if (path === RESOURCES_FILE) this.#version = kind === "file" ? version : 0;
      this.#isStale ||= isSectionPath(path) || isMachinePath(path) || isDataRecordPath(path);
    }
    this.#define();
  }

  /** Called when the members have changed, whose names the rules depend on. */
  onMembers(): void {
    this.#isStale = true;
    this.#define();
  }

  #define(): void {
    if (!this.#isStale) return;
    this.#isStale = false;
    const node = this.#context.name(this.#context.self);
    const version = this.#version;
    const { changed, removed } = this.#subjects.update(node, version);
    if (changed.length + removed.length === 0 && version === this.#givenVersion) return;
    this.#givenVersion = version;
    this.#context.do({ kind: "inspect", node, version, changed, removed });
  }

  /** A member that is back must know of obstacles before it sends a resource here. */
  onMemberBack(): void {
    this.#exchange.send();
  }

  round(): void {
    const { now } = this.#context;
    this.#exchange.send();
    if (this.#parts.files.definitions.resources.size === 0) return;
    const isRepairing = now < this.#repairEnds && now >= this.#recheckAt &&
      (this.#inspected?.findings.length ?? 0) > 0;
    if (now < this.#sweepAt && !isRepairing) return;
    this.#context.do({ kind: "reinspect", scope: now < this.#sweepAt ? "unready" : "all" });
    if (now >= this.#sweepAt) this.#sweepAt = after(now, SWEEP_MS);
    this.#recheckAt = after(now, RECHECK_MS);
  }

  onInspected(event: Extract<HaEvent, { kind: "inspected" }>): void {
    this.#sayChanges(new Map(this.#inspected?.findings), new Map(event.findings));
    this.#repairEnds = after(this.#context.now, REPAIR_MS);
    this.#inspected = event;
    this.#publish(event);
  }

  #publish({ version, findings, canReach }: Extract<HaEvent, { kind: "inspected" }>): void {
    const { hasSharedDisks, files } = this.#parts;
    const current = new Map(findings);
    for (const [id, doubt] of canReach ? this.reach.listDoubts(files.definitions.resources) : []) {
      if (!current.has(id)) current.set(id, { obstacles: NO_OBSTACLES, doubt });
    }
    this.#exchange.publish({ definitions: version, findings: current, hasSharedDisks });
  }

  /** Called with a frame from another node; returns false if it is of another type. */
  onFrame(from: NodeId, bytes: Uint8Array): boolean {
    return this.#exchange.onFrame(from, bytes);
  }

  #sayChanges(
    before: ReadonlyMap<ResourceId, Finding>,
    now: ReadonlyMap<ResourceId, Finding>,
  ): void {
    const { resources } = this.#parts.files.definitions;
    const node = this.#context.name(this.#context.self);
    let told = 0;
    for (const id of new Set([...before.keys(), ...now.keys()])) {
      const [was, is] = [before, now].map((each) => each.get(id)?.obstacles[0]?.what);
      const isUnknown = is === undefined && now.has(id);
      if (was === is || isUnknown || !resources.has(id) || ++told > TOLD_MAX) continue;
      const state = is === undefined ? "ready for" : "not ready for";
      const why = is === undefined ? "" : `: ${is}`;
      this.#context.say(`${node} is ${state} ${spoken(id)}${why}`, null);
    }
  }
}
