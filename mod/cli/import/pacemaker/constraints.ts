/** Imports the colocation and ordering constraints of a CIB. @module */
import type { CibContext, Targets } from "./context.ts";
import { scoreOf } from "./values.ts";
import type { CibElement } from "./xml.ts";
import { type Place, ruleName } from "../plan.ts";

const WEIGHT_MAX = 1000;
const PROMOTION = "pentad does not promote resources";
const WITHOUT_PROMOTION = /^(started|)$/i;

/**
 * Adds the rule that has the same effect as a constraint, or a line in the import report that
 * explains why there is none.
 */
export function importConstraint(
  context: CibContext,
  constraint: CibElement,
  targets: Targets,
): void {
  const { writer, file } = context;
  const { id = "", ...others } = constraint.attributes;
  const words = Object.entries(others).map(([name, value]) => `${name}=${value}`);
  const about: About = {
    place: { file, line: constraint.line },
    found: `${constraint.name} ${id}${words.length === 0 ? "" : `: ${words.join(" ")}`}`,
    id,
  };
  const refuse = (why: string) => writer.tell(about.place, about.found, "none", why);
  if (constraint.name === "rsc_colocation") {
    const why = importColocation(context, constraint, { about, targets });
    if (why !== null) refuse(why);
  } else if (constraint.name === "rsc_order") {
    const why = importOrder(context, constraint, { about, targets });
    if (why !== null) refuse(why);
  } else if (constraint.name === "rsc_ticket") {
    refuse("pentad has no tickets between sites; a cluster may have a witness at a third site");
  } else refuse("pentad has no such rule");
}

interface About {
  readonly place: Place;
  readonly found: string;
  readonly id: string;
}

interface Given {
  readonly about: About;
  readonly targets: Targets;
}

/** One side of a colocation constraint: the ID that it refers to, and the role. */
interface Side {
  readonly id: string;
  readonly role: string;
}

/**
 * Converts a colocation constraint to resource-affinity rules. Returns null on success, otherwise
 * the reason why pentad has no equivalent.
 */
function importColocation(
  { writer }: CibContext,
  { attributes, children }: CibElement,
  { about, targets }: Given,
): string | null {
  const sets = children.filter(({ name }) => name === "resource_set");
  const sides: readonly Side[] = sets.length > 0
    ? sets.flatMap((set) =>
      set.children.map((each) => ({
        id: each.attributes.id ?? "",
        role: set.attributes.role ?? "",
      }))
    )
    : [
      { id: attributes.rsc ?? "", role: attributes["rsc-role"] ?? "" },
      { id: attributes["with-rsc"] ?? "", role: attributes["with-rsc-role"] ?? "" },
    ];
  const score = scoreOf(attributes.score ?? sets[0]?.attributes.score ?? "0");
  if (score === 0) return "without a score it has no effect";
  const isImported = ({ id }: Side) => targets.get(id)?.members.some((each) => writer.has(each));
  const lost = sides.filter((side) => !isImported(side)).map(({ id }) => id);
  if (lost.length > 0) return `it refers to ${lost.join(", ")}, which is not imported`;
  if (sides.some(({ role }) => !WITHOUT_PROMOTION.test(role))) return PROMOTION;
  // The members of a group always share a node, so the rule needs to name only the first member.
  const members = sides.map(({ id }) => {
    const { members = [], isBound = true } = targets.get(id) ?? {};
    const there = members.filter((each) => writer.has(each));
    return isBound ? there.slice(0, 1) : there;
  });
  const weight = Math.min(WEIGHT_MAX, Math.abs(score));
  const apart = score > 0 || members.every(({ length }) => length === 1) ? null : pairsOf(members);
  for (const [at, resources] of (apart ?? [[...new Set(members.flat())]]).entries()) {
    writer.rule(about.place, about.found, {
      ...{ id: ruleName(apart === null ? about.id : `${about.id}-${at + 1}`) },
      ...{ kind: "resource-affinity" },
      properties: {
        resources: resources.join(),
        affinity: score > 0 ? "positive" : "negative",
        ...(Math.abs(score) !== Infinity && { weight: String(weight) }),
      },
    });
  }
  return null;
}

/**
 * Returns all pairs of resources from different lists. Resources in the same list are not paired,
 * because they may share a node.
 */
function pairsOf(lists: readonly (readonly string[])[]): readonly (readonly string[])[] {
  return lists.flatMap((list, at) =>
    lists.slice(at + 1).flat().flatMap((other) => list.map((each) => [each, other]))
  );
}

/**
 * Converts an ordering constraint to ordering rules. Returns null on success, otherwise the reason
 * why pentad has no equivalent.
 */
function importOrder(
  { writer }: CibContext,
  { attributes, children }: CibElement,
  { about, targets }: Given,
): string | null {
  const { kind, score, symmetrical } = attributes;
  const sets = children.filter(({ name }) => name === "resource_set");
  const actions = [attributes["first-action"], attributes["then-action"]]
    .concat(sets.map((set) => set.attributes.action));
  if (kind === "Serialize") {
    return "pentad starts several resources at the same time: see max_workers";
  }
  if (actions.some((action) => action !== undefined && action !== "start")) {
    return "pentad's ordering rules cover only starting, and stopping in reverse order";
  }
  const steps = sets.length > 0
    ? sets.map((set) => ({
      isSequence: set.attributes.sequential !== "false",
      ids: set.children.map((each) => each.attributes.id ?? ""),
    }))
    : [attributes.first ?? "", attributes.then ?? ""].map((id) => ({
      isSequence: true,
      ids: [id],
    }));
  const chains = chainsOf(steps.flatMap(({ isSequence, ids }) => {
    const found = ids.map((id) => targets.get(id) ?? { members: [id], isBound: true });
    if (!isSequence) return [{ isSequence, ids: found.flatMap(({ members }) => members) }];
    return found.map(({ members, isBound }) => ({ isSequence: isBound, ids: members }));
  }));
  if (chains.length === 0) return "it does not specify an order";
  const isStrict = kind === undefined
    ? score === undefined || scoreOf(score) !== 0
    : kind === "Mandatory";
  const remark = symmetrical === "false" ? "they also stop in reverse order" : "";
  for (const [at, chain] of chains.entries()) {
    const name = chains.length === 1 ? about.id : `${about.id}-${at + 1}`;
    writer.rule(about.place, about.found, {
      ...{ id: ruleName(name), kind: "ordering" },
      properties: { resources: chain.join(), ...(isStrict && { strict: "1" }) },
    }, remark);
  }
  return null;
}

interface Step {
  /** True if the resources in this set start one after the other rather than in parallel. */
  readonly isSequence: boolean;
  readonly ids: readonly string[];
}

/**
 * Converts the steps of an ordering constraint, each a set of resources, to lists of resources that
 * start strictly one after the other. Together, the lists impose the same order as the steps.
 */
export function chainsOf(steps: readonly Step[]): readonly (readonly string[])[] {
  if (steps.every(({ isSequence }) => isSequence)) return [steps.flatMap(({ ids }) => ids)];
  const within = steps.filter(({ isSequence, ids }) => isSequence && ids.length > 1)
    .map(({ ids }) => ids);
  const between = steps.slice(1).flatMap((next, at) => {
    const { isSequence = true, ids = [] } = steps[at] ?? {};
    const before = isSequence ? ids.slice(-1) : ids;
    const after = next.isSequence ? next.ids.slice(0, 1) : next.ids;
    return before.flatMap((first) => after.map((second) => [first, second]));
  });
  return [...within, ...between];
}
