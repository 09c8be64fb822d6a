/** The resources, rules and groups that Proxmox VE knows, with the properties that it knows. @module */
import { GROUPS_FILE, RESOURCES_FILE, RULES_FILE } from "../../ha/mod.ts";
import type { Dialect } from "./dialect.ts";
import type { Read } from "./draft.ts";
import { groupMigration } from "./group_migration.ts";
import {
  type Definition,
  type Definitions,
  inForce,
  patched,
  type SectionPath,
} from "./sections.ts";
import {
  comment,
  count,
  escaped,
  flag,
  isProxmoxGuest,
  isSectionName,
  nodeList,
  type Normalize,
  oneOf,
} from "./values.ts";
import { splitItems } from "../../base/text/words.ts";

type Schema = ReadonlyMap<string, Normalize>;

const RULE: Schema = new Map<string, Normalize>([
  ["resources", (value) => splitItems(value).filter(isProxmoxGuest).sort().join()],
  ["disable", (value) => flag(value) === "1" ? "1" : null],
  ["comment", (value) => comment(escaped(value).trim())],
]);
const NODE_RULE: Schema = new Map([...RULE, ["nodes", nodeList], ["strict", flag]]);
const RESOURCE_RULE: Schema = new Map([...RULE, ["affinity", oneOf("positive", "negative")]]);
const GROUP: Schema = new Map<string, Normalize>([
  ["nodes", nodeList],
  ["restricted", flag],
  ["nofailback", flag],
  ["comment", comment],
]);

/** The properties that Proxmox VE knows for a type of section; null if it does not know the type. */
export function schemaOf(path: SectionPath, type: string, dialect: Dialect): Schema | null {
  if (path === GROUPS_FILE) return !dialect.rules && type === "group" ? GROUP : null;
  if (path === RESOURCES_FILE) return type === "vm" || type === "ct" ? guestSchema(dialect) : null;
  if (!dialect.rules) return null;
  return type === "node-affinity" ? NODE_RULE : type === "resource-affinity" ? RESOURCE_RULE : null;
}

function guestSchema({ rules, autoRebalance }: Dialect): Schema {
  const schema = new Map<string, Normalize>([
    ["state", oneOf("started", "stopped", "disabled", "ignored", "enabled")],
    ["max_restart", count],
    ["max_relocate", count],
    ["comment", comment],
  ]);
  if (rules) schema.set("failback", flag);
  else schema.set("group", (value) => isSectionName(value) ? value : null);
  if (autoRebalance) schema.set("auto-rebalance", flag);
  return schema;
}

/** The definitions in force in one file, with the groups converted if Proxmox VE has rules. */
export function effective(read: Read, path: SectionPath, dialect: Dialect): Definitions {
  const { definitions } = inForce(read, path);
  return dialect.rules ? patched(definitions, groupMigration(read)[path]) : definitions;
}

/** The definitions that Proxmox VE sees in a file. */
export function visible(read: Read, path: SectionPath, dialect: Dialect): Definitions {
  const all = [...effective(read, path, dialect)];
  return new Map(all.flatMap(([name, definition]) => {
    const part = visiblePart(path, definition, dialect);
    return part === null ? [] : [[name, part]];
  }));
}

/** Returns what Proxmox VE sees of a definition; null if it sees nothing. */
export function visiblePart(
  path: SectionPath,
  definition: Definition,
  dialect: Dialect,
): Definition | null {
  const { type, id } = definition;
  const schema = schemaOf(path, type, dialect);
  const isNamed = path === RESOURCES_FILE ? isProxmoxGuest(`${type}:${id}`) : isSectionName(id);
  if (schema === null || !isNamed || (path === RULES_FILE && isOwnRule(definition))) return null;
  const properties = new Map<string, string>();
  for (const [key, value] of definition.properties) {
    const known = schema.get(key)?.(value) ?? null;
    if (known !== null) properties.set(key, known);
  }
  if (schema.has("nodes") && !properties.has("nodes")) return null;
  const part = { type, id, properties };
  return path === RULES_FILE && membersOf(part).length < membersNeeded(part) ? null : part;
}

/** True if a rule would mean something else without the properties that only pentad has. */
function isOwnRule({ type, id, properties }: Definition): boolean {
  if (properties.has("weight") || properties.has("follows")) return true;
  if (type === "node-affinity") return properties.get("affinity") === "negative";
  // One half of a group of resources, which must have the same members as its ordering rule.
  return id.startsWith("group-") && properties.get("affinity") === "positive";
}

export function membersOf({ properties }: Definition): string[] {
  return splitItems(properties.get("resources") ?? "");
}

/** With fewer resources than this, a rule is invalid. */
export function membersNeeded({ type, properties }: Definition): number {
  return type === "node-affinity" || properties.has("follows") ? 1 : 2;
}

/** Prints definitions for Proxmox VE, for which only an empty line ends a section. */
export function printView(definitions: Definitions): string {
  return Array.from(definitions.values(), ({ type, id, properties }) => {
    const lines = Array.from(properties, ([key, value]) => `\t${key} ${value}\n`);
    return `${type}: ${id}\n${lines.join("")}\n`;
  }).join("");
}
