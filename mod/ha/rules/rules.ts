/**
 * The rules in `ha/rules.cfg`: where resources may run, with which others, and after which. The
 * section format and the kinds `node-affinity` and `resource-affinity` are Proxmox VE's; `ordering`
 * and the keys `weight` and `follows` are pentad's own.
 *
 * ```text
 * node-affinity: fast-disks
 * 	resources exec:db
 * 	nodes nodeA:2,nodeB
 * 	strict 1
 * ```
 *
 * @module
 */
import { isNodeName, isResourceId, type ResourceId, resourceIdFault } from "../../base/id.ts";
import {
  type FileFault,
  type FileText,
  type Format,
  holdingOf,
  sectionFault,
} from "../files/last_good.ts";
import { nearest } from "../../base/text/nearest.ts";
import { spelledIn } from "../../base/text/node_names.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { propertiesOf, type Section, switchOf } from "../files/section_config.ts";
import { splitItems } from "../../base/text/words.ts";

export const RULES_FILE = TREE_FILES.rules.path;
/** Maximum number of rules in a cluster. */
export const RULES_MAX = 1000;
/** Maximum number of resources in a rule. */
export const RULE_RESOURCES_MAX = 10_000;
/** Maximum weight of a soft rule, in score points. */
export const WEIGHT_MAX = 1000;
/** Maximum number of resources or instances that a rule can ask for. */
export const NEEDS_MAX = 1000;
/** Maximum priority of a node in a rule, as in Proxmox VE. */
export const PRIORITY_MAX = 1000;

/** The kinds of rules. */
export const RULE_KINDS = ["node-affinity", "resource-affinity", "ordering"] as const;
/** The kind of a rule. */
export type RuleKind = typeof RULE_KINDS[number];

interface Common {
  readonly id: string;
  /** Line number of the rule's header, starting at 1. */
  readonly at: number;
  readonly resources: readonly ResourceId[];
  readonly disabled: boolean;
}

/** Specifies which nodes resources run on. */
export interface NodeRule extends Common {
  readonly kind: "node-affinity";
  /**
   * Whether the resources run on the named nodes, or on all others. Before a negative rule takes
   * effect, `withNodes` turns it into a positive rule for the other nodes.
   */
  readonly affinity: "positive" | "negative";
  /**
   * The priority of each node, keyed by name; available nodes with the highest priority are
   * preferred.
   */
  readonly nodes: ReadonlyMap<string, number>;
  /** True if the resources must never run on a node that the rule does not allow. */
  readonly strict: boolean;
  /**
   * For a soft rule, the points that it adds to the score of each node that it names; otherwise
   * null.
   */
  readonly weight: number | null;
}

/** Specifies which resources run on the same node, or on different nodes. */
export interface ResourceRule extends Common {
  readonly kind: "resource-affinity";
  readonly affinity: "positive" | "negative";
  /**
   * For a soft rule, how many points each other resource of the rule adds to the score of its node,
   * or takes from it if the affinity is negative; otherwise null.
   */
  readonly weight: number | null;
  /**
   * Gives the rule a direction: each of `resources` runs where this resource runs, or where it does
   * not if the affinity is negative. The rule then says nothing about `resources` among themselves.
   */
  readonly follows?: ResourceId;
}

/** Start order: each resource starts only once the one before it runs. */
export interface OrderRule extends Common {
  readonly kind: "ordering";
  /**
   * True if a resource waits for its predecessor even when the predecessor is unable to run or is
   * meant to be stopped.
   */
  readonly strict: boolean;
  /**
   * The last resource needs this many of the others, or of their instances, on any nodes. The rule
   * then says nothing about the others among themselves.
   */
  readonly needs?: number;
  /** Set if the failure of a later resource is also one of the first, should they share a node. */
  readonly escalates?: true;
}

/** A rule of any kind. */
export type Rule = NodeRule | ResourceRule | OrderRule;

/** The rules in force from `ha/rules.cfg`, and the errors in that file. */
export interface RuleFile {
  readonly rules: readonly Rule[];
  /**
   * True if the file may contain further rules that pentad does not know about: a line cannot be
   * parsed, and there are no last good rules to fall back on.
   */
  readonly unknown: boolean;
  readonly faults: readonly FileFault[];
  /**
   * Names of the rules that are missing from a damaged file but stay in force, because they may
   * have been lost by accident. See `Holding`, which also describes `excess` and `record`.
   */
  readonly missing: ReadonlySet<string>;
  readonly excess: string | null;
  readonly record: string;
}

/**
 * The keys that each kind of rule can have. An unknown key may reverse the meaning of a rule, so it
 * is reported as an error rather than ignored.
 */
const KEYS: Readonly<Record<RuleKind, readonly string[]>> = {
  "node-affinity": ["nodes", "affinity", "strict", "weight"],
  "resource-affinity": ["affinity", "weight", "follows"],
  ordering: ["strict", "needs", "escalate"],
};
const NAME = /^[A-Za-z][A-Za-z0-9_-]{0,63}$/;
const COMMON_KEYS = ["resources", "disable", "comment"];

const FORMAT: Format<Rule> = {
  path: RULES_FILE,
  keys: new Set([...COMMON_KEYS, ...Object.values(KEYS).flat()]),
  max: RULES_MAX,
  // A rule's name is unique in the whole file, whatever its kind.
  nameOf: ({ id }) => id,
  called: (id) => `rule "${id}"`,
  isHeader: (type, id) => RULE_KINDS.some((kind) => kind === type) && NAME.test(id),
  read: readRule,
};

/** Reads `ha/rules.cfg`. `record` contains the rules that were in force before; see `holdingOf`. */
export function readRules(file: string | FileText, record: string | null = null): RuleFile {
  const text = typeof file === "string" ? { text: file, lossy: false } : file;
  const { values, hides, unreadable: _, ...rest } = holdingOf(FORMAT, text, record);
  return { rules: [...values.values()], unknown: hides && record === null, ...rest };
}

/** Returns why a section of `ha/rules.cfg` is not a valid rule; null if it is valid. */
export function ruleFault(section: Section): string | null {
  return sectionFault(FORMAT, section);
}

/** Parses a section as a rule, or returns an error message. */
function readRule(section: Section, doubt: (why: string) => void): Rule | string {
  const { type, id, at } = section;
  if (!NAME.test(id)) return `"${id}" is not a valid rule name`;
  const kind = RULE_KINDS.find((each) => each === type);
  if (kind === undefined) return `"${type}" is not one of ${RULE_KINDS.join(", ")}`;
  const properties = propertiesOf(section);
  const known = [...COMMON_KEYS, ...KEYS[kind]];
  for (const key of properties.keys()) {
    if (known.includes(key)) continue;
    const meant = nearest(key, known.filter((each) => !properties.has(each)));
    const hint = meant === null
      ? ", and may change the meaning of the rule"
      : `; did you mean "${meant}"?`;
    doubt(`"${key}" is unknown${hint}`);
  }
  const resources = resourcesOf(properties.get("resources") ?? "");
  if (typeof resources === "string") return resources;
  const disabled = switchOf(properties.get("disable") ?? "0");
  const strict = switchOf(properties.get("strict") ?? "0");
  const weight = weightOf(properties.get("weight"));
  if (disabled === null || strict === null) return '"disable" and "strict" must be 0 or 1';
  if (weight === undefined) return `weight must be a number from 1 to ${WEIGHT_MAX}`;
  const follows = kind === "resource-affinity" ? properties.get("follows") : undefined;
  const hasDefault = kind === "node-affinity" || follows !== undefined;
  const affinity = properties.get("affinity") ?? (hasDefault ? "positive" : "");
  if (kind !== "ordering" && affinity !== "positive" && affinity !== "negative") {
    const given = affinity === "" ? "" : `, not "${affinity.slice(0, 80)}"`;
    return `affinity must be positive or negative${given}`;
  }
  const common = { id, at, resources, disabled };
  if (kind === "node-affinity") {
    const nodes = nodesOf(properties.get("nodes") ?? "");
    if (typeof nodes === "string") return nodes;
    if (strict && weight !== null) return "a strict rule cannot have a weight";
    if (affinity === "negative" && [...nodes.values()].some((priority) => priority !== 0)) {
      return "a rule with negative affinity cannot have priorities";
    }
    const side = affinity === "negative" ? affinity : "positive";
    return { kind, ...common, affinity: side, nodes, strict, weight };
  }
  if (resources.length < 2 && follows === undefined) return "the rule needs at least two resources";
  if (kind === "ordering") return withDependence({ kind, ...common, strict }, properties);
  const side = affinity === "negative" ? affinity : "positive";
  return withLeader({ kind, ...common, affinity: side, weight }, follows);
}

function withDependence(
  rule: OrderRule,
  properties: ReadonlyMap<string, string>,
): OrderRule | string {
  const text = properties.get("needs");
  const escalates = switchOf(properties.get("escalate") ?? "0");
  if (escalates === null) return '"escalate" must be 0 or 1';
  if (escalates && text !== undefined) return "a rule cannot have both needs and escalate";
  if (escalates) return rule.strict ? { ...rule, escalates } : "only a strict rule can escalate";
  if (text === undefined) return rule;
  const needs = /^\d{1,4}$/.test(text) ? Number(text) : 0;
  const isValid = needs >= 1 && needs <= NEEDS_MAX;
  return isValid ? { ...rule, needs } : `needs must be a number from 1 to ${NEEDS_MAX}`;
}

function withLeader(rule: ResourceRule, follows: string | undefined): ResourceRule | string {
  if (follows === undefined) return rule;
  if (splitItems(follows).length !== 1) {
    return "follows must name one resource; add a rule for each";
  }
  if (!isResourceId(follows)) return resourceIdFault(follows);
  if (rule.resources.includes(follows)) return `${follows} cannot follow itself`;
  return { ...rule, follows };
}

/** Returns every resource that a rule names. */
export function namedBy(rule: Rule): readonly ResourceId[] {
  const follows = rule.kind === "resource-affinity" ? rule.follows : undefined;
  return follows === undefined ? rule.resources : [...rule.resources, follows];
}

/**
 * Turns each negative node-affinity rule into a positive rule for all other nodes, and corrects the
 * spelling of node names to match the members' names. `nodes` contains the names of all members.
 */
export function withNodes(rules: readonly Rule[], nodes: readonly string[]): readonly Rule[] {
  return rules.map((rule) => {
    if (rule.kind !== "node-affinity") return rule;
    const named = spelled(rule.nodes, nodes);
    if (rule.affinity === "positive") return { ...rule, nodes: named };
    const others = nodes.filter((name) => !named.has(name));
    return { ...rule, affinity: "positive", nodes: new Map(others.map((name) => [name, 0])) };
  });
}

function spelled(
  named: ReadonlyMap<string, number>,
  nodes: readonly string[],
): ReadonlyMap<string, number> {
  return new Map(
    [...named].map(([name, priority]) => [spelledIn(nodes, name) ?? name, priority]),
  );
}

function resourcesOf(text: string): ResourceId[] | string {
  const resources: ResourceId[] = [];
  const words = splitItems(text);
  if (words.length === 0) return "the rule contains no resources";
  if (words.length > RULE_RESOURCES_MAX) {
    return `the rule contains more than ${RULE_RESOURCES_MAX} resources`;
  }
  for (const word of words) {
    if (!isResourceId(word)) return resourceIdFault(word);
    resources.push(word);
  }
  const twice = resources.length - new Set(resources).size;
  return twice > 0 ? "the rule lists the same resource twice" : resources;
}

/**
 * Parses a list of nodes, for example `nodeA:2,nodeB`, into names and priorities, or returns an
 * error message.
 */
export function nodesOf(text: string): Map<string, number> | string {
  const nodes = new Map<string, number>();
  for (const word of splitItems(text)) {
    const [name = "", priority = "0", ...rest] = word.split(":");
    if (!isNodeName(name) || rest.length > 0) {
      return `"${word.slice(0, 80)}" is not of the form node[:priority]`;
    }
    if (!/^\d{1,4}$/.test(priority) || Number(priority) > PRIORITY_MAX) {
      return `the priority of "${name}" is not a number from 0 to ${PRIORITY_MAX}`;
    }
    if (nodes.has(name)) return `"nodes" contains "${name}" twice`;
    nodes.set(name, Number(priority));
  }
  return nodes.size === 0 ? '"nodes" is empty' : nodes;
}

/** Parses the weight of a rule; null if it has none, undefined if the text is invalid. */
function weightOf(text: string | undefined): number | null | undefined {
  if (text === undefined) return null;
  const weight = /^\d{1,4}$/.test(text) ? Number(text) : 0;
  return weight >= 1 && weight <= WEIGHT_MAX ? weight : undefined;
}
