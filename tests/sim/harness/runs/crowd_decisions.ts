/**
 * Checks the manager's decisions against the strict rules in a run with many resources
 * (`crowd.ts`). If the manager wrongly assigns two resources to the same node although a rule
 * separates them, whether they actually overlap there depends on a few milliseconds. It is
 * therefore not enough to check where resources run.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../../../mod/base/id.ts";
import type { ManagerStatus, ServiceEntry } from "../../../../mod/ha/mod.ts";

/**
 * An HA rule, which refers to its resources by index. No resource has two rules of the same kind.
 */
export type CrowdRule =
  & {
    readonly resources: readonly number[];
    /** The rule's name in the rules file; absent if it does not matter. */
    readonly name?: string;
  }
  & (
    | { readonly rule: "on"; readonly nodes: readonly number[]; readonly strict: boolean }
    | { readonly rule: "together" | "apart" }
    | { readonly rule: "after"; readonly strict: boolean }
    | {
      readonly rule: "follows";
      readonly leader: number;
      readonly affinity: "positive" | "negative";
    }
  );

/** The rules, and the resources and nodes to which their indexes refer. */
export interface Ruled {
  readonly rules: readonly CrowdRule[];
  /** The resources, to which the rules refer by index. */
  readonly ids: readonly ResourceId[];
  /** The nodes, to which the rules refer by index. */
  readonly nodes: readonly NodeId[];
}

/**
 * Describes the first resource placement by the manager that a strict rule forbids; null if there
 * is none.
 */
export function forbidden(
  { services }: ManagerStatus,
  { rules, ids, nodes }: Ruled,
): string | null {
  for (const rule of rules) {
    const taken = new Map<NodeId, ResourceId>();
    for (const place of rule.resources) {
      const id = ids[place];
      const entry = id === undefined ? undefined : services.get(id);
      if (id === undefined || entry === undefined) continue;
      for (const node of placesOf(entry)) {
        if (rule.rule === "on" && rule.strict && !rule.nodes.includes(nodes.indexOf(node))) {
          return `${id} is ${entry.state} on node ${node}, which its rule excludes`;
        }
        if (rule.rule !== "apart") continue;
        const other = taken.get(node);
        if (other !== undefined && other !== id) {
          return `${id} is ${entry.state} on node ${node}, where ${other} may still be running`;
        }
        taken.set(node, id);
      }
    }
  }
  return null;
}

/**
 * The nodes where a resource is allowed to run according to the manager's decision. Empty if it is
 * stopped, failed or being recovered: the decision then lets it run nowhere, and only its node's
 * reports show whether it still runs.
 */
function placesOf({ state, node, target, instances }: ServiceEntry): readonly NodeId[] {
  if (instances !== undefined) return instances.map((each) => each.node);
  if (state === "stopped" || state === "error" || state === "recovery") return [];
  return [node, state === "relocate" ? target : null].filter((each) => each !== null);
}
