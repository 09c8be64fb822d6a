/**
 * HA groups of Proxmox VE 8 (`ha/groups.cfg`), which Proxmox VE 9 replaced with rules:
 *
 * ```text
 * group: licensed
 * 	nodes nodeA:2,nodeB
 * 	restricted 1
 * 	nofailback 1
 * ```
 *
 * A group has the effect of the node-affinity rule that Proxmox VE 9 converts it to.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Definitions, Resource } from "./resources.ts";
import { type NodeRule, nodesOf } from "../rules/rules.ts";
import { propertiesOf, switchOf } from "./section_config.ts";
import {
  type FileFault,
  type FileText,
  type Format,
  type Holding,
  holdingOf,
} from "./last_good.ts";

export const GROUPS_FILE = TREE_FILES.groups.path;
const GROUPS_MAX = 1000;

/** A group of nodes on which resources should run. */
export interface Group {
  /** Line number of the group's header, starting at 1. */
  readonly at: number;
  /** The priority of each node in the group, keyed by node name. */
  readonly nodes: ReadonlyMap<string, number>;
  /** True if the group's resources may run only on the group's nodes. */
  readonly restricted: boolean;
  /**
   * True if the group's resources stay where they are when a node with a higher priority returns.
   */
  readonly nofailback: boolean;
}

/** The group definitions from `ha/groups.cfg` that are currently in effect. */
export type Groups = Holding<Group>;

const KEYS = ["nodes", "restricted", "nofailback", "comment"];

const FORMAT: Format<Group> = {
  path: GROUPS_FILE,
  keys: new Set(KEYS),
  max: GROUPS_MAX,
  nameOf: ({ id }) => id,
  called: (id) => `group "${id}"`,
  isHeader: (type) => type === "group",
  read(section, doubt) {
    const { type, at } = section;
    if (type !== "group") return `"${type}" is not a group`;
    const properties = propertiesOf(section);
    for (const key of properties.keys()) {
      if (!KEYS.includes(key)) {
        doubt(`"${key}" is unknown, and may change the meaning of the group`);
      }
    }
    const nodes = nodesOf(properties.get("nodes") ?? "");
    if (typeof nodes === "string") return nodes;
    const restricted = switchOf(properties.get("restricted") ?? "0");
    const nofailback = switchOf(properties.get("nofailback") ?? "0");
    if (restricted === null || nofailback === null) {
      return '"restricted" and "nofailback" must be 0 or 1';
    }
    return { at, nodes, restricted, nofailback };
  },
};

/**
 * Reads `ha/groups.cfg`. `record` contains the groups that were in force before, which are used for
 * sections that now have errors.
 */
export function readGroups(file: string | FileText, record: string | null = null): Groups {
  return holdingOf(
    FORMAT,
    typeof file === "string" ? { text: file, lossy: false } : file,
    record,
  );
}

/**
 * The resource definitions with their group settings applied, and the rules derived from the
 * groups.
 */
export interface Grouped {
  readonly definitions: Definitions;
  readonly rules: readonly NodeRule[];
  readonly faults: readonly FileFault[];
}

/**
 * Converts the groups to rules, and sets for each resource whether it returns to a node with a
 * higher priority.
 */
export function withGroups(definitions: Definitions, groups: Groups): Grouped {
  const members = new Map<string, ResourceId[]>();
  for (const { id, group } of definitions.resources.values()) {
    if (group === null) continue;
    const known = members.get(group);
    if (known === undefined) members.set(group, [id]);
    else known.push(id);
  }
  if (members.size === 0) return { definitions, rules: [], faults: groups.faults };
  const resources = new Map<ResourceId, Resource>(definitions.resources);
  const faults = [...groups.faults];
  const rules: NodeRule[] = [];
  for (const [name, ids] of members) {
    const group = groups.values.get(name);
    if (group === undefined) {
      const why = `${
        ids[0]
      } is in the group "${name}", which does not exist: any node may run that resource`;
      faults.push({ file: GROUPS_FILE, line: 1, why });
      continue;
    }
    rules.push(ruleOf(name, group, ids));
    for (const id of ids) {
      const resource = resources.get(id);
      if (resource !== undefined) resources.set(id, { ...resource, failback: !group.nofailback });
    }
  }
  return { definitions: { ...definitions, resources }, rules, faults };
}

/**
 * Returns the rule that has the same effect as a group, with the name that Proxmox VE 9 gives it.
 */
function ruleOf(
  name: string,
  { at, nodes, restricted }: Group,
  ids: readonly ResourceId[],
): NodeRule {
  return {
    ...{ kind: "node-affinity", affinity: "positive", id: `ha-group-${name}`, at },
    ...{ resources: ids, disabled: false, nodes, strict: restricted, weight: null },
  };
}
