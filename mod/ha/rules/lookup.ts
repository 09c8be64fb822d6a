/**
 * The rules in force, indexed by resource. The index is built once for each version of the file,
 * and queried many times in each plan.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { type Conflict, joined, withoutConflicts } from "./conflicts.ts";
import { type Following, followingsIn } from "./following.ts";
import { type Need, needsIn } from "./needs.ts";
import type { FileFault } from "../files/last_good.ts";
import type { SectionFault } from "../files/section_config.ts";
import { GROUPS_FILE } from "../files/groups.ts";
import {
  type NodeRule,
  type OrderRule,
  type ResourceRule,
  type Rule,
  type RuleFile,
  RULES_FILE,
  withNodes,
} from "./rules.ts";

/**
 * Resources that an affinity rule keeps on the same node or on separate nodes. A plan counts how
 * many of them are on each node.
 */
export interface Gathering {
  readonly members: readonly ResourceId[];
  /** Name of the affinity rule that names these resources. */
  readonly by: string;
  /**
   * Points that a node gains (or loses, if negative) for each other resource of the rule that it
   * runs; null if the resources must run together.
   */
  readonly weight: number | null;
}

/** The strict rules that apply to a resource or to any resource that must share a node with it. */
export interface Bound {
  readonly nodeRules: readonly NodeRule[];
  readonly apart: readonly ResourceRule[];
}

const UNBOUND: Bound = { nodeRules: [], apart: [] };
const NONE: readonly never[] = [];

/** A resource next to another one in an `ordering` rule. */
export interface Neighbour {
  readonly id: ResourceId;
  readonly by: string;
  readonly strict: boolean;
}

/** The inputs besides `ha/rules.cfg` that determine which rules are in force. */
export interface RuleContext {
  /**
   * Names of all cluster nodes, needed to evaluate rules that keep resources away from certain
   * nodes.
   */
  readonly nodes?: readonly string[];
  /** The rules derived from Proxmox VE 8 HA groups. */
  readonly groupRules?: readonly Rule[];
}

/** Looks up which rules apply to a resource. */
export class RuleBook {
  /**
   * Errors in `ha/rules.cfg`, including rules that are not in force because they contradict earlier
   * ones.
   */
  readonly faults: readonly FileFault[];
  /**
   * True if an unreadable part of `ha/rules.cfg` may contain further rules, in which case no new
   * resource is placed; see `RuleFile`.
   */
  readonly unknown: boolean;
  /** The rules with `needs`. They are no part of {@link before} and {@link after}. */
  readonly allNeeds: readonly Need[];
  readonly #nodeRules = new Map<ResourceId, NodeRule>();
  readonly #leanings = new Map<ResourceId, NodeRule[]>();
  readonly #groups = new Map<ResourceId, Gathering>();
  readonly #bounds = new Map<Gathering, Bound>();
  readonly #soft = new Map<ResourceId, Gathering[]>();
  readonly #apart = new Map<ResourceId, ResourceRule[]>();
  readonly #before = new Map<ResourceId, Neighbour[]>();
  readonly #after = new Map<ResourceId, Neighbour[]>();
  readonly #leaders = new Map<ResourceId, Following[]>();
  readonly #followers = new Map<ResourceId, Following[]>();
  readonly #needs = new Map<ResourceId, Need[]>();
  readonly #neededBy = new Map<ResourceId, Need[]>();
  readonly #escalations = new Map<ResourceId, Neighbour[]>();
  readonly #depths = new Map<ResourceId, number>();

  constructor(file: Pick<RuleFile, "rules" | "unknown" | "faults">, context: RuleContext = {}) {
    const { nodes = [] } = context;
    const groupRules = distinct(context.groupRules ?? [], file.rules);
    const { rules, conflicts } = withoutConflicts(withNodes([...file.rules, ...groupRules], nodes));
    const groups = new Set(groupRules.map(({ id }) => id));
    this.unknown = file.unknown;
    this.faults = [
      ...file.faults,
      ...conflicts.map((each) => ({
        file: groups.has(each.rule) ? GROUPS_FILE : RULES_FILE,
        ...faultOf(each, [...file.rules, ...groupRules]),
      })),
    ];
    const bonds: ResourceRule[] = [];
    for (const rule of rules) {
      if (rule.kind === "node-affinity") this.#addNodeRule(rule);
      else if (rule.kind === "ordering") this.#addOrdering(rule);
      else if (rule.follows !== undefined) continue;
      else if (rule.weight !== null) this.#addSoft(rule);
      else bonds.push(rule);
    }
    for (const { members, by } of joined(bonds)) {
      const group = { members, by, weight: null };
      for (const each of members) this.#groups.set(each, group);
    }
    for (const rule of bonds) {
      if (rule.affinity === "positive") continue;
      for (const each of rule.resources) push(this.#apart, each, rule);
    }
    for (const each of followingsIn(rules)) this.#addFollowing(each);
    this.allNeeds = needsIn(rules);
    for (const need of this.allNeeds) {
      push(this.#needs, need.dependent, need);
      for (const each of need.among) push(this.#neededBy, each, need);
    }
  }

  /**
   * Returns the node-affinity rule for a resource. If the resource must share a node with others,
   * the rule of the first of these resources that has one applies to them all.
   */
  nodeRule(id: ResourceId): NodeRule | null {
    const own = this.#nodeRules.get(id);
    const group = this.#groups.get(id);
    if (group === undefined) return own ?? null;
    const first = group.members.find((each) => this.#nodeRules.has(each));
    return (first === undefined ? own : this.#nodeRules.get(first)) ?? null;
  }

  /** Returns the strict rules that say where a resource, together with its group, cannot run. */
  bound(id: ResourceId): Bound {
    const group = this.#groups.get(id);
    // Most resources have no strict rules, and this method is called for each resource in each
    // plan, so it must be fast for them.
    if (group === undefined) {
      const free = this.#nodeRules.get(id)?.strict !== true && !this.#apart.has(id);
      return free ? UNBOUND : this.#boundOf([id]);
    }
    const known = this.#bounds.get(group);
    if (known !== undefined) return known;
    const made = this.#boundOf(group.members);
    this.#bounds.set(group, made);
    return made;
  }

  /** Returns the soft (score-based) node-affinity rules for a resource. */
  leanings(id: ResourceId): readonly NodeRule[] {
    return this.#leanings.get(id) ?? [];
  }

  /**
   * Returns the group of resources that must share a node with this resource, including the
   * resource itself; null if there is none.
   */
  group(id: ResourceId): Gathering | null {
    return this.#groups.get(id) ?? null;
  }

  /** Returns a resource and all resources that must share a node with it. */
  together(id: ResourceId): readonly ResourceId[] {
    return this.#groups.get(id)?.members ?? [id];
  }

  /**
   * Returns the soft rules that prefer this resource to be on the same node as certain others, or
   * on a different node.
   */
  gatherings(id: ResourceId): readonly Gathering[] {
    return this.#soft.get(id) ?? [];
  }

  /** Returns the resources that must run before this one starts. */
  before(id: ResourceId): readonly Neighbour[] {
    return this.#before.get(id) ?? [];
  }

  /** Returns the resources that start only once this one runs. */
  after(id: ResourceId): readonly Neighbour[] {
    return this.#after.get(id) ?? [];
  }

  /** Returns the rules under which this resource needs some of several others. */
  needs(id: ResourceId): readonly Need[] {
    return this.#needs.get(id) ?? NONE;
  }

  /** Returns the rules under which this resource is one of those that are needed. */
  neededBy(id: ResourceId): readonly Need[] {
    return this.#neededBy.get(id) ?? NONE;
  }

  /** True if any resource starts after this one. */
  hasSuccessors(id: ResourceId): boolean {
    return this.#after.has(id) || this.#neededBy.has(id);
  }

  /** Returns the resources that count as failed if this one fails on their node. */
  escalations(id: ResourceId): readonly Neighbour[] {
    return this.#escalations.get(id) ?? NONE;
  }

  /** True if any resource follows or avoids another. */
  get hasFollowers(): boolean {
    return this.#leaders.size > 0;
  }

  /** Returns what this resource follows or avoids. */
  leaders(id: ResourceId): readonly Following[] {
    return this.#leaders.get(id) ?? NONE;
  }

  /** Returns what follows or avoids this resource. */
  followers(id: ResourceId): readonly Following[] {
    return this.#followers.get(id) ?? NONE;
  }

  /** Returns the length of the longest chain of resources that must be placed before this one. */
  depth(id: ResourceId): number {
    const known = this.#depths.get(id);
    if (known !== undefined) return known;
    // Use a loop, not recursion, because dependency chains can be long. It terminates because the
    // rules in force contain no cycle.
    const open = [id];
    for (let at = open.at(-1); at !== undefined; at = open.at(-1)) {
      const earlier = this.before(at).map((each) => each.id);
      for (const { leader, weight } of this.leaders(at)) if (weight === null) earlier.push(leader);
      for (const { among } of this.needs(at)) earlier.push(...among);
      const unknown = earlier.filter((each) => !this.#depths.has(each));
      if (unknown.length > 0) open.push(...unknown);
      else {
        const depths = earlier.map((each) => 1 + (this.#depths.get(each) ?? 0));
        this.#depths.set(at, depths.reduce((most, each) => Math.max(most, each), 0));
        open.pop();
      }
    }
    return this.#depths.get(id) ?? 0;
  }

  #boundOf(members: readonly ResourceId[]): Bound {
    const nodeRules = members.flatMap((each) => this.#nodeRules.get(each) ?? []);
    return {
      nodeRules: [...new Set(nodeRules.filter(({ strict }) => strict))],
      apart: [...new Set(members.flatMap((each) => this.#apart.get(each) ?? []))],
    };
  }

  #addNodeRule(rule: NodeRule): void {
    for (const each of rule.resources) {
      if (rule.weight === null) this.#nodeRules.set(each, rule);
      else push(this.#leanings, each, rule);
    }
  }

  #addSoft({ id, resources, affinity, weight }: ResourceRule): void {
    const points = affinity === "positive" ? weight : -(weight ?? 0);
    const gathering = { members: resources, by: id, weight: points };
    for (const each of resources) push(this.#soft, each, gathering);
  }

  #addFollowing(following: Following): void {
    const { follower, leader, by, weight } = following;
    const group = this.#groups.get(follower);
    if (group === undefined || group !== this.#groups.get(leader)) {
      push(this.#leaders, follower, following);
      push(this.#followers, leader, following);
    } else if (weight === null) {
      // The two move together anyway, so all that is left is that the follower needs its leader.
      this.#addOrder({ id: by, resources: [leader, follower], strict: true });
    }
  }

  #addOrdering(rule: OrderRule): void {
    if (rule.needs === undefined) this.#addOrder(rule);
    const [id, ...later] = rule.resources;
    if (rule.escalates !== true || id === undefined) return;
    for (const each of later) push(this.#escalations, each, { id, by: rule.id, strict: true });
  }

  #addOrder({ id: by, resources, strict }: Pick<OrderRule, "id" | "resources" | "strict">): void {
    for (const [at, each] of resources.entries()) {
      const id = resources[at - 1];
      if (id === undefined) continue;
      push(this.#before, each, { id, by, strict });
      push(this.#after, id, { id: each, by, strict });
    }
  }
}

/**
 * Returns the rules derived from `ha/groups.cfg`, renamed where necessary so that they do not clash
 * with a rule in `ha/rules.cfg`. A clash occurs if Proxmox VE 9 has already converted the group to
 * a rule.
 */
function distinct(groupRules: readonly Rule[], rules: readonly Rule[]): readonly Rule[] {
  const taken = new Set(rules.map(({ id }) => id));
  return groupRules.map((rule) =>
    taken.has(rule.id) ? { ...rule, id: `${rule.id} of ${GROUPS_FILE}` } : rule
  );
}

function push<T>(map: Map<ResourceId, T[]>, key: ResourceId, value: T): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [value]);
  else list.push(value);
}

function faultOf({ rule, other, why }: Conflict, rules: readonly Rule[]): SectionFault {
  const line = rules.find(({ id }) => id === rule)?.at ?? 1;
  const against = other === null ? "" : `, because it contradicts "${other}"`;
  return { line, why: `rule "${rule}" is not in force${against}: ${why}` };
}
