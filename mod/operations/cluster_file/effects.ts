/** Says what new definitions mean for the resources that exist already. Pure. @module */
import type { ResourceId } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { type Following, followingsIn } from "../../ha/rules/following.ts";
import { inSlices, type Sliced } from "../../base/slices.ts";
import { migratesLive, startSum } from "../../ha/kinds.ts";
import type { Rule } from "../../ha/mod.ts";
import { joined } from "../../ha/rules/conflicts.ts";
import { type Need, neededText, needsIn } from "../../ha/rules/needs.ts";
import { type NodeRule, type ResourceRule, withNodes } from "../../ha/rules/rules.ts";
import type { InForce } from "./current.ts";
import type { Plan } from "./plan.ts";
import type { Effect } from "./result.ts";

const NAMED_MAX = 10;

export interface Transition {
  readonly before: InForce;
  readonly after: InForce;
  /** The names of the rules that are new or changed. */
  readonly changedRules: ReadonlySet<string>;
}

export class Effects {
  readonly #plan: Plan;
  readonly #change: Transition;
  /** The nodes of the resources that pentad runs now. */
  readonly #running = new Map<ResourceId, string>();
  /** The resources that run only while a resource runs, directly after it. */
  readonly #dependents = new Map<ResourceId, ResourceId[]>();
  readonly #rules: readonly Rule[];
  readonly #found = new Map<ResourceId, Effect>();

  constructor(plan: Plan, change: Transition) {
    this.#plan = plan;
    this.#change = change;
    const { resources, nodes } = plan.cluster.status;
    for (const { id, node, state, wanted } of perNode(resources)) {
      if (node === null || state === "stopped" || wanted === "ignored") continue;
      const others = this.#running.get(id as ResourceId);
      this.#running.set(id as ResourceId, others === undefined ? node : `${others}, ${node}`);
    }
    const enabled = change.after.rules.filter(({ disabled }) => !disabled);
    this.#rules = withNodes(enabled, nodes.map(({ name }) => name));
    for (const { leader, follower, affinity, weight } of followingsIn(this.#rules)) {
      if (affinity === "negative" || weight !== null) continue;
      this.#dependents.set(leader, [...this.#dependents.get(leader) ?? [], follower]);
    }
    for (const rule of this.#rules) {
      if (rule.kind !== "ordering" || !rule.strict || rule.needs !== undefined) continue;
      for (const [at, id] of rule.resources.entries()) {
        const next = rule.resources.slice(at + 1, at + 2);
        this.#dependents.set(id, [...this.#dependents.get(id) ?? [], ...next]);
      }
    }
  }

  *find(): Sliced<readonly Effect[]> {
    const { before } = this.#change;
    yield* inSlices(before.definitions.resources.keys(), (id) => this.#findStateChange(id));
    this.#checkStopOrder();
    // A dependency that is stopped already stops nothing, also under a new rule.
    const stopping = [...this.#found.keys()].filter((id) => this.#running.has(id));
    this.#follow(stopping, "stop", (id) => `it runs only while ${id} runs`);
    this.#findShortages();
    this.#findMoves();
    yield* inSlices(this.#running.keys(), (id) => this.#findOutdated(id));
    return [...this.#found.values()];
  }

  /** The first effect that is found for a resource is the one that matters most. */
  #add(id: ResourceId, effect: Effect["effect"], why: string): void {
    if (!this.#found.has(id)) this.#found.set(id, { resource: id, effect, why });
  }

  #findStateChange(id: ResourceId): void {
    const [was, is] = [this.#change.before, this.#change.after].map(({ definitions }) =>
      definitions.resources.get(id)?.wanted
    );
    const node = this.#running.get(id);
    if (was === is) return this.#findInstanceChange(id);
    if (node !== undefined && isDown(is)) {
      const cause = is === undefined ? "it is removed" : `its state becomes ${is}`;
      this.#add(id, "stop", `it runs on ${node}, and ${cause}`);
    } else if (node === undefined && is === "started" && !this.#isNew(id)) {
      this.#add(id, "start", `its state was ${was}`);
    }
  }

  #findInstanceChange(id: ResourceId): void {
    const [was = 1, is = 1] = [this.#change.before, this.#change.after].map(({ definitions }) =>
      definitions.resources.get(id)?.instances
    );
    const count = this.#nodesOf(id).length;
    if (count > is) this.#add(id, "stop", `only ${is} of its ${count} instances keep running`);
    else if (count > 0 && is > was) this.#add(id, "start", "it gets more instances");
  }

  /** Finds what stops because a rule with `needs` asks for more than will run. */
  #findShortages(): void {
    const { after, changedRules } = this.#change;
    const left = (id: ResourceId) => {
      const { wanted, instances = 1 } = after.definitions.resources.get(id) ?? {};
      if (wanted === "ignored") return instances;
      const stops = isDown(wanted) || (instances === 1 && this.#found.get(id)?.effect === "stop");
      return stops ? 0 : Math.min(instances, this.#nodesOf(id).length);
    };
    const open = new Set(needsIn(this.#rules).filter(({ strict }) => strict));
    const isShort = ({ dependent, among, count, by }: Need) =>
      this.#running.has(dependent) &&
      (changedRules.has(by) || among.some((id) => this.#found.has(id))) &&
      among.reduce((sum, id) => sum + left(id), 0) < count;
    for (let need = open.values().find(isShort); need; need = open.values().find(isShort)) {
      open.delete(need);
      this.#add(need.dependent, "stop", `it runs only with at least ${neededText(need)}`);
      this.#follow([need.dependent], "stop", (id) => `it runs only while ${id} runs`);
    }
  }

  #isNew(id: ResourceId): boolean {
    const owner = this.#plan.parts.resources.get(id)?.owner;
    return owner !== undefined && this.#plan.isNew(owner);
  }

  /**
   * Without their rule, resources stop in any order. A file system that cannot be unmounted because
   * a program still uses it would then get its node fenced.
   */
  #checkStopOrder(): void {
    const { before, after } = this.#change;
    const orders = this.#rules.filter(({ kind }) => kind === "ordering");
    const kept = new Map(orders.map(({ id, resources }) => [id, new Set(resources)]));
    const stops = (id: ResourceId) =>
      this.#running.has(id) && isDown(after.definitions.resources.get(id)?.wanted);
    for (const { id, kind, disabled, resources } of before.rules) {
      const stopping = kind === "ordering" && !disabled ? resources.filter(stops) : [];
      if (stopping.length < 2 || stopping.every((each) => kept.get(id)?.has(each))) continue;
      this.#plan.complaints.addRisk(
        [],
        `${named(stopping)} are running, and would stop in any order without the rule "${id}"; ` +
          `stop them first, beginning with pentad ha stop ${stopping.at(-1)}`,
      );
    }
  }

  /** Gives an effect to what depends on one of `causes`. */
  #follow(
    causes: readonly ResourceId[],
    effect: Effect["effect"],
    why: (cause: ResourceId) => string,
  ): void {
    const reached = new Set(causes);
    for (const cause of reached) {
      for (const id of this.#dependents.get(cause) ?? []) {
        if (!this.#running.has(id)) continue;
        reached.add(id);
        this.#add(id, effect, why(cause));
      }
    }
  }

  #findMoves(): void {
    const { changedRules } = this.#change;
    const hard = this.#rules.filter((rule) => rule.kind !== "ordering" && rule.weight === null);
    const bonds = hard.filter((rule) => rule.kind === "resource-affinity")
      .filter(({ follows }) => follows === undefined);
    const sets = joined(bonds).map(({ members }) => members);
    const companions = new Map(sets.flatMap((members) => members.map((id) => [id, members])));
    const withCompanions = (ids: readonly ResourceId[]) =>
      [...new Set(ids.map((id) => companions.get(id) ?? [id]))].flat();
    const changedBonds = bonds.filter(({ id }) => changedRules.has(id));
    const rebound = new Set(withCompanions(changedBonds.flatMap(({ resources }) => resources)));
    // A rule about the nodes of one resource holds for all that must run with it.
    for (const rule of hard.filter((rule) => rule.kind === "node-affinity")) {
      if (!changedRules.has(rule.id) && !rule.resources.some((id) => rebound.has(id))) continue;
      this.#findMisplaced({ ...rule, resources: withCompanions(rule.resources) });
    }
    for (const rule of changedBonds) this.#findMismatched(rule);
    for (const each of followingsIn(hard)) if (changedRules.has(each.by)) this.#findAstray(each);
    const moves = (id: ResourceId) => this.#found.get(id)?.effect === "move";
    for (const members of sets) {
      const leader = members.find(moves);
      if (leader !== undefined) this.#move(members, `it stays on the same node as ${leader}`);
    }
    const restarting = [...this.#found.keys()].filter((id) => moves(id) && !migratesLive(id));
    this.#follow(restarting, "restart", (id) => `it runs only while ${id} runs`);
  }

  #findMisplaced({ id: rule, resources, nodes, strict }: NodeRule): void {
    const online = this.#plan.cluster.status.nodes.filter(({ state }) => state === "online");
    const best = Math.max(-1, ...online.map(({ name }) => nodes.get(name) ?? -1));
    for (const id of resources) {
      const node = this.#running.get(id) ?? "";
      const { failback: returns, instances } = this.#change.after.definitions.resources.get(id) ??
        {};
      if (instances !== undefined) {
        const closed = this.#nodesOf(id).find((name) => strict && !nodes.has(name));
        if (closed !== undefined) this.#add(id, "stop", `rule "${rule}" does not allow ${closed}`);
      } else if (strict && !nodes.has(node)) {
        this.#move([id], `rule "${rule}" does not allow ${node}`);
      } else if (returns && (nodes.get(node) ?? -1) < best) {
        this.#move([id], `rule "${rule}" prefers another node to ${node}`);
      }
    }
  }

  /** The manager decides which of the resources give way, so all of them are named. */
  #findMismatched({ id: rule, resources, affinity }: ResourceRule): void {
    const running = resources.filter((id) => this.#running.has(id));
    const byNode = [...Map.groupBy(running, (id) => this.#running.get(id)).values()];
    if (affinity === "positive") {
      if (byNode.length > 1) this.#move(running, `rule "${rule}" brings it together with others`);
      return;
    }
    const crowded = byNode.filter((ids) => ids.length > 1).flat();
    this.#move(crowded, `rule "${rule}" separates it from another resource on its node`);
  }

  #findAstray({ follower, leader, affinity, by }: Following): void {
    const isAllowed = (node: string) =>
      this.#nodesOf(leader).includes(node) === (affinity === "positive");
    if (this.#nodesOf(follower).every(isAllowed)) return;
    this.#move([follower], `rule "${by}" makes its node depend on ${leader}`);
  }

  #nodesOf(id: ResourceId): readonly string[] {
    return this.#running.get(id)?.split(", ") ?? [];
  }

  #move(ids: readonly ResourceId[], why: string): void {
    for (const id of ids) if (this.#running.has(id)) this.#add(id, "move", why);
  }

  /** A node never restarts a resource for its new definition: the administrator decides when. */
  #findOutdated(id: ResourceId): void {
    const [old, now] = [this.#change.before, this.#change.after].map(({ definitions }) =>
      definitions.resources.get(id)
    );
    if (old === undefined || now?.wanted !== "started") return;
    if (startSum(old.action) === startSum(now.action)) return;
    const reached = new Set([id]);
    for (const each of reached) {
      if (reached.size > NAMED_MAX + 1) break;
      for (const next of this.#dependents.get(each) ?? []) reached.add(next);
    }
    const others = [...reached].slice(1).filter((each) => this.#running.has(each));
    const also = others.length === 0 ? "" : `, which also restarts ${named(others)}`;
    const how = `pentad ha restart ${id}`;
    this.#add(id, "needs-restart", `it keeps its old definition until you run ${how}${also}`);
  }
}

/** Undefined stands for a resource that is removed. */
function isDown(wanted: string | undefined): boolean {
  return wanted !== "started" && wanted !== "ignored";
}

function named(ids: readonly string[]): string {
  return ids.slice(0, NAMED_MAX).join(", ") + (ids.length > NAMED_MAX ? " and more" : "");
}
