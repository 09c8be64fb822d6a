/**
 * Changes to `ha/rules.cfg`. A rule that could never be met is refused before it is written.
 * Comments, unknown keys and other rules stay as they are. All functions are pure.
 *
 * @module
 */
import { spelledIn } from "../../base/text/node_names.ts";
import { askMeant } from "../../base/text/resource_names.ts";
import { type FileText, printRemaining, whyLost } from "../files/last_good.ts";
import { conflictsOf, withoutConflicts } from "./conflicts.ts";
import { groupFaultsIn, groupNameIn, groupRulesIn } from "./resource_groups.ts";
import {
  namedBy,
  readRules,
  type Rule,
  ruleFault,
  type RuleKind,
  RULES_FILE,
  RULES_MAX,
  withNodes,
} from "./rules.ts";
import {
  parseSections,
  printSections,
  type Section,
  type SectionFault,
  withProperties,
  withSection,
} from "../files/section_config.ts";

/** What a changed rule is checked against. */
export interface RuleWorld {
  /** Names of the nodes that rules may name. */
  readonly nodes: readonly string[];
  /** IDs of the resources that rules may name. */
  readonly resources: readonly string[];
  /** The text of the last known good rules; null if none were ever saved. */
  readonly record: string | null;
}

/** Keys and values as they are written in the file; null removes a key. */
export type RuleProperties = Readonly<Record<string, string | null>>;

/** One change to the rules. */
export type RuleEdit =
  | {
    readonly edit: "add";
    readonly kind: RuleKind;
    readonly id: string;
    readonly properties: RuleProperties;
  }
  | { readonly edit: "set"; readonly id: string; readonly properties: RuleProperties }
  | { readonly edit: "remove"; readonly id: string };

/** Why a change was refused: an error code and an explanation. */
export interface RuleRefusal {
  readonly code:
    | "ha.bad-file"
    | "ha.no-such-rule"
    | "ha.rule-exists"
    | "ha.bad-rule"
    | "ha.rule-conflict";
  readonly why: string;
}

/**
 * Returns the file's text after several changes, or why they are refused. Only the result has to be
 * free of contradictions, not the intermediate steps.
 */
export function editAllRules(
  text: string,
  edits: readonly RuleEdit[],
  world: RuleWorld,
): string | RuleRefusal {
  const file = parseSections(text.trim() === "" ? "" : text);
  const [stray] = file.strays;
  // Refuse to edit a file that has an unreadable line. Because that line might be a damaged rule
  // header, pentad keeps enforcing rules that go missing from such a file, so removing a rule would
  // have no effect.
  if (stray !== undefined) {
    return { code: "ha.bad-file", why: `"${RULES_FILE}" line ${stray.line}: ${stray.why}` };
  }
  let { sections } = file;
  for (const edit of edits) {
    const next = sectionsAfter(sections, edit);
    if ("code" in next) return next;
    sections = next;
  }
  const isRemoval = edits.every(({ edit }) => edit === "remove");
  const next = isRemoval
    ? printRemaining({ ...file, sections })
    : printSections({ ...file, sections });
  const before = { ids: edits.map(({ id }) => id), text, world };
  const lost = lossOf(next, before);
  if (lost !== null) return lost;
  const written = edits.flatMap(({ edit, id }) => edit === "remove" ? [] : [id]);
  return (written.length === 0 ? null : refusalOf(next, { ...before, ids: written })) ?? next;
}

/** Returns the sections of the file after one change, or why the change is refused. */
function sectionsAfter(
  sections: readonly Section[],
  edit: RuleEdit,
): readonly Section[] | RuleRefusal {
  const { id } = edit;
  const old = sections.find((section) => section.id === id);
  if (edit.edit === "add" && old !== undefined) {
    return { code: "ha.rule-exists", why: `"${id}" already exists` };
  }
  if (edit.edit !== "add" && old === undefined) {
    return { code: "ha.no-such-rule", why: `there is no rule "${id}"` };
  }
  if (edit.edit === "remove") return sections.filter((each) => each !== old);
  if (sections.length >= RULES_MAX && old === undefined) {
    return {
      code: "ha.bad-rule",
      why: `the cluster already has ${RULES_MAX} rules, which is the maximum`,
    };
  }
  const blank = { type: edit.edit === "add" ? edit.kind : "", id, lines: [], at: 1 };
  const changed = withProperties(old ?? blank, edit.properties);
  const fault = ruleFault(changed);
  if (fault !== null) return { code: "ha.bad-rule", why: `rule "${id}": ${fault}` };
  return old === undefined
    ? withSection(sections, changed)
    : sections.map((each) => each === old ? changed : each);
}

/**
 * The names of the rules that are being edited, and the text of `ha/rules.cfg` before the edits.
 */
interface Before {
  readonly ids: readonly string[];
  readonly text: string;
  readonly world: RuleWorld;
}

/**
 * Returns an error if writing the new `ha/rules.cfg` would drop a rule other than the edited ones;
 * otherwise null.
 */
function lossOf(next: string, { ids, text, world: { record } }: Before): RuleRefusal | null {
  const left = () => new Set([...ids, ...readRules(next, record).rules.map(({ id }) => id)]);
  const why = whyLost(readRules(text, record), left, null);
  return why === null ? null : { code: "ha.bad-file", why };
}

/**
 * Returns an error if the new `ha/rules.cfg` contradicts itself or names an unknown node or
 * resource; otherwise null.
 */
function refusalOf(next: string, { ids, text, world }: Before): RuleRefusal | null {
  const { rules } = readRules(next);
  const known = new Set(world.resources);
  for (const id of ids) {
    const rule = rules.find((each) => each.id === id);
    if (rule === undefined) {
      return { code: "ha.bad-rule", why: `this change would make rule "${id}" unreadable` };
    }
    const stranger = strangerIn(rule, world.nodes, known);
    if (stranger !== null) return { code: "ha.bad-rule", why: stranger };
  }
  // The change may also cause a conflict between two other rules. Conflicts that existed before the
  // change are accepted.
  const conflictsIn = (all: readonly Rule[]) =>
    conflictsOf(withNodes(all, world.nodes), world.nodes);
  const before = new Set(conflictsIn(readRules(text).rules).map(({ why }) => why));
  const isOurs = (id: string | null) => id !== null && ids.includes(id);
  const [conflict] = conflictsIn(rules)
    .filter(({ rule, other, why }) => isOurs(rule) || isOurs(other) || !before.has(why));
  if (conflict === undefined) return null;
  const involved = [conflict.rule, conflict.other].filter((each) => each !== null);
  // In the error message, name the edited rule first, even if the conflict that it causes is
  // between two other rules.
  const own = ids.length === 1 ? ids : involved.filter(isOurs);
  const names = [...new Set([...own, ...involved])].map((each) => `"${each}"`).join(" and ");
  return { code: "ha.rule-conflict", why: `${names}: ${conflict.why}` };
}

/**
 * Returns all errors in a file, by line: unreadable lines, contradictions, and unknown nodes and
 * resources. A rule that names an unknown node or resource still applies to the known ones.
 * `record` contains the rules that were in force before.
 */
export function checkRules(
  text: string | FileText,
  world: RuleWorld,
  record: string | null = null,
): (SectionFault & { readonly holds: boolean })[] {
  const { rules, faults } = readRules(text, record);
  const lineOf = (id: string) => rules.find((rule) => rule.id === id)?.at ?? 1;
  const found = withoutConflicts(withNodes(rules, world.nodes), world.nodes).conflicts;
  const conflicts = found.map(({ rule, other, why }) => {
    const against = other === null ? "" : `, because it contradicts "${other}"`;
    return { line: lineOf(rule), why: `rule "${rule}" is not in force${against}: ${why}` };
  });
  const strangers = strangersAmong(rules, world).map((each) => ({ ...each, holds: true }));
  const broken = [...faults, ...conflicts].map(({ line, why }) => ({ line, why, holds: false }));
  return [...broken, ...strangers].sort((a, b) => a.line - b.line);
}

/**
 * Returns an error, with its line number, for each invalid resource group and for each enabled rule
 * that names an unknown node or resource. Such a rule still applies to the known nodes and
 * resources.
 */
export function strangersIn(text: string | FileText, world: RuleWorld): SectionFault[] {
  const { rules, missing } = readRules(text, world.record);
  const told = rules.filter((rule) => !rule.disabled && !missing.has(rule.id));
  return strangersAmong(told, world);
}

function strangersAmong(rules: readonly Rule[], world: RuleWorld): SectionFault[] {
  const known = new Set(world.resources);
  const ofGroups = groupRulesIn(rules);
  const strangers = rules.flatMap((rule) => {
    // A disk's own rule lasts as long as the disk, also while a guest has it instead of a resource.
    const [only, ...others] = rule.resources;
    const isDisksOwn = rule.kind === "node-affinity" && others.length === 0 &&
      only === rule.id.replace(/^disk-/, "disk:");
    const resources = isDisksOwn ? new Set([only]) : known;
    const why = ofGroups.has(rule.id) ? null : strangerIn(rule, world.nodes, resources);
    return why === null ? [] : [{ line: rule.at, why }];
  });
  return [...strangers, ...groupFaultsIn(rules, known)].sort((a, b) => a.line - b.line);
}

/**
 * Describes the first nonexistent node or resource that a rule names; null if there
 * is none.
 */
function strangerIn(
  rule: Rule,
  nodes: readonly string[],
  resources: ReadonlySet<string>,
): string | null {
  const node = rule.kind === "node-affinity"
    ? [...rule.nodes.keys()].find((name) => spelledIn(nodes, name) === undefined)
    : undefined;
  if (node !== undefined) {
    return `rule "${rule.id}": there is no node "${node}", only ${nodes.join(", ")}`;
  }
  const resource = namedBy(rule).find((id) => !resources.has(id));
  if (resource === undefined) return null;
  if (groupNameIn(resource) === null) {
    const meant = askMeant(resource, [...resources]);
    return `rule "${rule.id}": no resource is called "${resource}"${meant}`;
  }
  const option = rule.resources.includes(resource)
    ? `--resources ${rule.resources.join(",")}`
    : `--follows ${resource}`;
  return `rule "${rule.id}" names "${resource}", but the file must list the group's members; ` +
    `to fix this, run pentad ha rules set ${rule.id} ${option}`;
}
