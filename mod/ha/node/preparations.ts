/**
 * Takes the slow part of a start out of the outage: a node prepares for a resource that may come to
 * it, and the node that it leaves waits for that before it stops anything. Both act on the same
 * decision and exchange nothing, so nothing but speed depends on either. The node that it leaves also
 * does the slow part of the stop first, if there is one.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { waitMsOf } from "../../base/padding.ts";
import { pausing } from "../../base/slices.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { StartSpec } from "../agents/agent_driver.ts";
import type { HaContext } from "../context.ts";
import type { ManagerStatus, ServiceEntry } from "../files/manager_status.ts";
import type { Definitions, Resource } from "../files/resources.ts";
import { kindOfAction } from "../kinds.ts";
import type { RuleBook } from "../rules/lookup.ts";
import { isServing, type Local } from "./local_resource.ts";

/** Maximum number of resources that a node prepares for at a time. */
const PREPARATIONS_MAX = 32;
/** A resource that has not come after this long, twice the slowest proof of death, is not expected. */
const EXPECTED_MS: Millis = 120_000;
/** How long preparations may hold up a shutdown, which may be running on a battery. */
const SHUTDOWN_MS: Millis = 10_000;

type Silences = ReadonlyMap<NodeId, ReadonlySet<Millis>>;

/** The part of the agent's permit that matters here. */
interface Permit {
  /** True if the decisions are current. An idle node may not start anything yet, but prepares. */
  readonly stop: boolean;
  readonly drain: boolean;
  readonly status: ManagerStatus;
  readonly definitions: Definitions;
  readonly rules: RuleBook;
  readonly protectedResources?: { has(id: ResourceId): boolean } | undefined;
}

/** This node's part in preparing for moves and takeovers, at both ends. */
export class Preparations {
  readonly #context: HaContext;
  readonly #locals: ReadonlyMap<ResourceId, Local>;
  /** Since when each resource that needs preparation has been expected here. */
  #expected: ReadonlyMap<ResourceId, Instant> = new Map();
  #prepared: ReadonlySet<ResourceId> = new Set();
  /** The nodes in `fence` from which a resource is expected, with the silences that may free it. */
  #silent: Silences = new Map();
  /** For each resource that is leaving, when its target should be prepared. */
  #leaving: ReadonlyMap<ResourceId, Instant> = new Map();
  /** The addresses with a provider that are coming from a node on which nothing has failed. */
  #moves = new Set<ResourceId>();
  /** When a shutdown stops waiting for preparations. */
  #hurryAt: Instant = NEVER;
  /** The tag of each `prepare-stop` in progress. */
  readonly #stopTags = new Map<ResourceId, number>();

  constructor(context: HaContext, locals: ReadonlyMap<ResourceId, Local>) {
    this.#context = context;
    this.#locals = locals;
  }

  /** Returns the resources that keep running for now, because one end is still preparing. */
  postponedStops(permit: Permit): ReadonlySet<ResourceId> {
    const { definitions, rules, drain } = permit;
    const { now } = this.#context;
    const leaving = new Map<ResourceId, Instant>();
    const postponed = new Set<ResourceId>();
    if (drain && this.#hurryAt === NEVER) this.#hurryAt = after(now, SHUTDOWN_MS);
    for (const id of now >= this.#hurryAt ? [] : this.#locals.keys()) {
      if (!this.#isLeaving(id, permit)) continue;
      const resource = definitions.resources.get(id);
      if (!this.#leaving.has(id)) this.#prepareStop(resource);
      const until = this.#leaving.get(id) ?? after(now, prepareMsOf(resource));
      leaving.set(id, until);
      if (now >= until && !this.#stopTags.has(id)) continue;
      // Clients notice the first of these that stops. If one is down, they are already waiting.
      const leaders = rules.leaders(id).filter(({ affinity }) => affinity === "positive");
      const unit = [...rules.together(id), ...leaders.map(({ leader }) => leader)];
      const here = unit.flatMap((each) => this.#locals.get(each) ?? []);
      if (here.every(isServing)) here.forEach((each) => postponed.add(each.id));
    }
    this.#leaving = leaving;
    return postponed;
  }

  /** In a shutdown, a protected service leaves before the manager has chosen its next node. */
  #isLeaving(id: ResourceId, { status, drain, protectedResources }: Permit): boolean {
    if (drain) return protectedResources?.has(id) === true;
    const entry = status.services.get(id);
    return entry?.state === "relocate" && entry.node === this.#context.self &&
      entry.target !== null;
  }

  /** Returns true if the action that has ended was the preparation of a stop. */
  onDone(tag: number): boolean {
    for (const [id, each] of this.#stopTags) if (each === tag) return this.#stopTags.delete(id);
    return false;
  }

  #prepareStop(resource: Resource | undefined): void {
    const local = resource === undefined ? undefined : this.#locals.get(resource.id);
    if (resource === undefined || local === undefined || !isServing(local)) return;
    if (kindOfAction(resource.action).preparesStop?.(resource.action) !== true) return;
    const tag = this.#context.tag();
    this.#stopTags.set(local.id, tag);
    this.#context.do({ kind: "prepare-stop", tag, id: local.id });
  }

  /** True once for a start that ends such a move. */
  takeMove(id: ResourceId): boolean {
    return this.#moves.delete(id);
  }

  /** Begins and ends the preparations for the resources that may come to this node. */
  tend(
    { status, definitions, rules, stop, protectedResources }: Permit,
    specOf: (each: Resource) => StartSpec,
  ): void {
    const { now } = this.#context;
    const expected = new Map<ResourceId, Instant>();
    const due: Resource[] = [];
    const moves = new Set<ResourceId>();
    const silent = new Map<NodeId, ReadonlySet<Millis>>();
    for (const [id, entry] of pausing(stop ? status.services : NONE)) {
      const resource = this.#mayCome(id, entry) ? definitions.resources.get(id) : undefined;
      if (resource?.wanted !== "started") continue;
      if (entry.state === "fence" && entry.node !== null) {
        const lengths = this.#listSilences(resource, protectedResources?.has(id) === true);
        silent.set(entry.node, new Set([...silent.get(entry.node) ?? [], ...lengths]));
      }
      if (resource.action.kind === "ip" && resource.action.provider !== undefined) {
        const hasFailed = rules.together(id).some((each) =>
          status.services.get(each)?.tried.length
        );
        const isMove = entry.state === "relocate" ||
          (entry.state !== "fence" && this.#moves.has(id));
        if (isMove && !hasFailed) moves.add(id);
      }
      if (prepareMsOf(resource) === 0 && !this.#isPreparedMove(resource, entry)) continue;
      const since = this.#expected.get(id) ?? now;
      expected.set(id, since);
      if (now - since < EXPECTED_MS && due.length < PREPARATIONS_MAX) due.push(resource);
    }
    const prepared = new Set(due.map(({ id }) => id));
    for (const id of this.#prepared) {
      if (!prepared.has(id)) this.#context.do({ kind: "unprepare", id });
    }
    for (const each of due) {
      if (!this.#prepared.has(each.id)) this.#context.do({ kind: "prepare", spec: specOf(each) });
    }
    this.#expected = expected;
    this.#moves = moves;
    this.#prepared = prepared;
    this.#awaitSilence(silent);
  }

  #isPreparedMove({ id, action }: Resource, { state }: ServiceEntry): boolean {
    const isMove = state === "relocate" || (state === "started" && this.#prepared.has(id));
    return isMove && kindOfAction(action).preparesMove === true;
  }

  #listSilences(resource: Resource, isProtected: boolean): readonly Millis[] {
    const { timing } = this.#context;
    const { leaseMs, slackMs, addressGoneMs } = timing;
    if (isProtected) return [leaseMs + slackMs, addressGoneMs, waitMsOf(timing, true)];
    return prepareMsOf(resource) === 0 ? [] : [addressGoneMs];
  }

  /** The manager needs this node's report of the silence, which should not wait for a heartbeat. */
  #awaitSilence(silent: Silences): void {
    for (const [node, lengths] of silent) {
      for (const silentMs of lengths.difference(this.#silent.get(node) ?? new Set())) {
        this.#context.ask({ request: "heartbeat.await-silence", node, silentMs });
      }
    }
    this.#silent = silent;
  }

  /** When the next postponed stop is due. */
  deadline(): Instant {
    let next = this.#hurryAt > this.#context.now ? this.#hurryAt : NEVER;
    for (const at of this.#leaving.values()) if (at > this.#context.now && at < next) next = at;
    return next;
  }

  #mayCome(id: ResourceId, { state, node, target }: ServiceEntry): boolean {
    const { self } = this.#context;
    if (state === "relocate") return target === self;
    // The manager chooses a node only once it has a proof, or the resource's leader runs.
    if (state === "fence" || state === "recovery") return node !== self;
    if (state === "stopped") return true;
    if (state !== "started" || node !== self) return false;
    const local = this.#locals.get(id)?.state ?? "waiting";
    return local === "waiting" || (local === "starting" && this.#prepared.has(id));
  }
}

const NONE: ReadonlyMap<ResourceId, ServiceEntry> = new Map();

function prepareMsOf(resource: Resource | undefined): Millis {
  if (resource === undefined) return 0;
  return kindOfAction(resource.action).prepareMs?.(resource.action) ?? 0;
}
