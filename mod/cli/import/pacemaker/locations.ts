/**
 * Imports the location constraints of a CIB. Pacemaker adds up the scores of all constraints on a
 * resource, whereas pentad has one node-affinity rule per resource. So the scores are added up
 * here.
 *
 * @module
 */
import type { CibContext, Targets } from "./context.ts";
import { isTrue, resolved, scoreOf, valuesIn } from "./values.ts";
import type { CibElement } from "./xml.ts";
import { type Found, ruleName } from "../plan.ts";

/** A node of the cluster, and its permanent attributes. */
export interface CibNode {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, string>;
}

/** The scores of one resource or group, and the constraints that they come from. */
interface Scores {
  readonly byNode: Map<string, number>;
  readonly found: Found[];
}

const ROLES = /^(started|)$/i;

/** Adds the rules that follow from all location constraints. */
export function importLocations(
  context: CibContext,
  { constraints, nodes, targets, isOpen }: {
    readonly constraints: readonly CibElement[];
    readonly nodes: readonly CibNode[];
    readonly targets: Targets;
    /** True if resources may run on nodes that no constraint names (`symmetric-cluster`). */
    readonly isOpen: boolean;
  },
): void {
  const all = new Map<string, Scores>();
  for (const constraint of constraints) {
    const found = foundIn(context, constraint);
    const scores = scoresOf(context, constraint, nodes);
    if (typeof scores === "string") {
      context.writer.tell(found.place, found.text, "none", scores);
      continue;
    }
    const named = namedIn(constraint, targets);
    if (named.length === 0) {
      context.writer.tell(found.place, found.text, "none", "no resource matches");
    }
    for (const id of named) {
      const known: Scores = all.get(id) ?? { byNode: new Map(), found: [] };
      for (const [node, score] of scores) {
        known.byNode.set(node, sum(known.byNode.get(node) ?? 0, score));
      }
      known.found.push(found);
      all.set(id, known);
    }
  }
  for (const [id, { byNode, found }] of all) {
    const target = targets.get(id) ?? { members: [id], stickiness: 0, isBound: true };
    const names = nodes.map(({ name }) => name);
    const rule = ruleOf(byNode, { nodes: names, isOpen, stickiness: target.stickiness });
    if (rule === null) {
      for (const { place, text } of found) {
        context.writer.tell(place, text, "built in", "it prefers no node");
      }
      continue;
    }
    if (rule.properties.nodes === "") {
      // The constraints ban these resources from every node, which a pentad rule cannot express.
      // Import them as stopped, because without a rule they could run on any node.
      target.members.forEach((member) => context.writer.set(member, { state: "stopped" }));
      for (const { place, text } of found) {
        context.writer.tell(place, text, "none", `no node may run ${id}, so it stays stopped`);
      }
      continue;
    }
    const properties = { resources: target.members.join(), ...rule.properties };
    const name = ruleName(found[0]?.id ?? id);
    context.writer.ruleOf(found, { id: name, kind: "node-affinity", properties });
    for (const member of rule.stays ? target.members : []) {
      context.writer.set(member, { failback: "0" });
    }
  }
}

function foundIn({ file }: CibContext, { attributes, name, line }: CibElement): Found {
  const { id = "", ...others } = attributes;
  const words = Object.entries(others).map(([key, value]) => `${key}=${value}`);
  const isMove = /^cli-(ban|prefer)-/.test(id);
  const remark = isMove
    ? "left over from a manual move; if it is no longer wanted, leave it out"
    : "";
  return { id, place: { file, line }, text: `${name} ${id}: ${words.join(" ")}`, remark };
}

/** Returns the IDs that a constraint refers to: directly, by a pattern, or in resource sets. */
function namedIn({ attributes, children }: CibElement, targets: Targets): readonly string[] {
  const { rsc, "rsc-pattern": pattern } = attributes;
  if (rsc !== undefined) return [rsc];
  if (pattern !== undefined) {
    const isMatch = matcherOf(pattern);
    return [...targets.keys()].filter(isMatch);
  }
  return children.filter(({ name }) => name === "resource_set")
    .flatMap((set) => set.children.map((each) => each.attributes.id ?? ""));
}

function matcherOf(pattern: string): (id: string) => boolean {
  try {
    const expression = new RegExp(pattern);
    return (id) => expression.test(id);
  } catch {
    return () => false;
  }
}

/** Returns the score that a location constraint gives each node, or why it has no fixed scores. */
function scoresOf(
  { index }: CibContext,
  { attributes, children }: CibElement,
  nodes: readonly CibNode[],
): ReadonlyMap<string, number> | string {
  const { node, score, role = "" } = attributes;
  if (!ROLES.test(role)) return "pentad does not promote resources";
  if (node !== undefined) {
    const isMember = nodes.some(({ name }) => name === node);
    return isMember ? new Map([[node, scoreOf(score ?? "0")]]) : `there is no node "${node}"`;
  }
  const scores = new Map<string, number>();
  for (
    const rule of children.filter(({ name }) => name === "rule").map((e) => resolved(e, index))
  ) {
    if (!ROLES.test(rule.attributes.role ?? "")) return "pentad does not promote resources";
    const value = rule.attributes.score;
    if (value === undefined) return "its score is an attribute that changes while the cluster runs";
    for (const each of nodes) {
      const holds = isMet(rule, each, nodes);
      if (holds === null) return "it depends on the time, or on an attribute that agents set";
      if (holds) scores.set(each.name, sum(scores.get(each.name) ?? 0, scoreOf(value)));
    }
  }
  return scores;
}

/** Whether a rule holds on a node; null if that can change while the cluster runs. */
function isMet(rule: CibElement, node: CibNode, nodes: readonly CibNode[]): boolean | null {
  const parts = rule.children.map((each): boolean | null => {
    if (each.name === "rule") return isMet(each, node, nodes);
    const { attribute = "", operation = "", value = "" } = each.attributes;
    if (each.name !== "expression") return null;
    const isFixed = attribute === "#uname" ||
      nodes.some(({ attributes }) => attributes.has(attribute));
    if (!isFixed) return null;
    const actual = attribute === "#uname" ? node.name : node.attributes.get(attribute);
    if (operation === "defined") return actual !== undefined;
    if (operation === "not_defined") return actual === undefined;
    if (operation === "eq") return actual === value;
    return operation === "ne" ? actual !== value : null;
  });
  if (parts.includes(null)) return null;
  return rule.attributes["boolean-op"] === "or" ? parts.includes(true) : !parts.includes(false);
}

/** Adds scores as Pacemaker does: minus infinity overrides any other score. */
function sum(a: number, b: number): number {
  return a === -Infinity || b === -Infinity ? -Infinity : a + b;
}

/**
 * Converts a resource's Pacemaker scores for each node to a node-affinity rule; returns null if no
 * rule is needed. `stays` in the result is true if the resource should not move back when a node
 * with a higher score returns.
 */
export function ruleOf(
  scores: ReadonlyMap<string, number>,
  { nodes, isOpen, stickiness }: {
    readonly nodes: readonly string[];
    readonly isOpen: boolean;
    readonly stickiness: number;
  },
): { readonly properties: Record<string, string>; readonly stays: boolean } | null {
  const valued = nodes.map((name) => {
    return { name, score: scores.get(name) ?? (isOpen ? 0 : -Infinity) };
  });
  const allowed = valued.filter(({ score }) => score !== -Infinity);
  const ranks = [...new Set(allowed.map(({ score }) => score))].sort((a, b) => a < b ? -1 : 1);
  const isStrict = allowed.length < valued.length;
  if (!isStrict && ranks.length < 2) return null;
  const [worst = 0, best = 0] = [ranks[0], ranks.at(-1)];
  const listed = allowed.map(({ name, score }) => ({ name, priority: ranks.indexOf(score) }))
    .filter(({ priority }) => isStrict || priority > 0);
  return {
    properties: {
      nodes: listed.map(({ name, priority }) => priority === 0 ? name : `${name}:${priority}`)
        .join(),
      ...(isStrict && { strict: "1" }),
    },
    // The resource stays if its stickiness is at least the largest score difference between nodes.
    // If that difference is infinite, only infinite stickiness is enough.
    stays: ranks.length > 1 && (stickiness === Infinity || stickiness >= best - worst),
  };
}

/**
 * Reads the nodes of a CIB with their permanent attributes. These never change automatically, so
 * location rules that use them can be evaluated during the import.
 */
export function nodesIn(
  { index }: CibContext,
  elements: readonly CibElement[],
): readonly CibNode[] {
  return elements.filter(({ attributes }) => attributes.type !== "remote").map((element) => ({
    name: element.attributes.uname ?? element.attributes.id ?? "",
    attributes: new Map(
      [...valuesIn(element, "instance_attributes", index).values.values()]
        .map(({ name, value }) => [name, value]),
    ),
  }));
}

/** True if resources may run on nodes that no constraint names. */
export function isSymmetric(value: string | undefined): boolean {
  return value === undefined || isTrue(value);
}
