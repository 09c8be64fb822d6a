/** Edits the health checks in `ha/checks.cfg`. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { spelledIn } from "../../base/text/node_names.ts";
import { askMeant } from "../../base/text/resource_names.ts";
import {
  type Check,
  checkFault,
  CHECKS_FILE,
  groupsIn,
  parseSections,
  printRemaining,
  printSections,
  propertiesOf,
  readChecks,
  readResources,
  readRules,
  RESOURCES_FILE,
  RULES_FILE,
  type Section,
  whyLost,
  withProperties,
  withSection,
} from "../../ha/mod.ts";
import type { Overview } from "../../node/view.ts";
import type { Draft } from "../draft.ts";
import { recordIn } from "../files/definitions.ts";
import { forgotten } from "../files/resource_edits.ts";

/** Keys and values as they are written in the file; null removes a key. */
export type CheckProperties = Readonly<Record<string, string | null>>;

/** One change to the checks. */
export type CheckEdit =
  | {
    readonly edit: "add";
    readonly id: string;
    readonly kind: string;
    readonly properties: CheckProperties;
  }
  | { readonly edit: "set"; readonly id: string; readonly properties: CheckProperties }
  | { readonly edit: "remove"; readonly id: string };

interface CheckGround {
  readonly files: Draft;
  readonly status: Pick<Overview, "nodes">;
}

/** The names that a check may refer to. */
export type KnownNames = Readonly<Record<"resources" | "groups" | "nodes", readonly string[]>>;

/** Returns the properties of a check as they are written; null if it is not defined. */
export function checkIn(
  { files }: Pick<CheckGround, "files">,
  id: string,
): ReadonlyMap<string, string> | null {
  const found = parseSections(files.text(CHECKS_FILE)).sections.find((each) => each.id === id);
  return found === undefined ? null : propertiesOf(found);
}

/** Makes all of the changes in the draft, or throws. */
export function editChecks(ground: CheckGround, edits: readonly CheckEdit[]): void {
  const { files } = ground;
  const [text, record] = [files.text(CHECKS_FILE), recordIn(ground, CHECKS_FILE)];
  const file = parseSections(text.trim() === "" ? "" : text);
  // While a line may be a damaged header, missing checks stay in force, so removals would not work.
  if (file.hides !== null) {
    const { line, why } = file.hides;
    throw new ProblemError("ha.bad-file", `"${CHECKS_FILE}" line ${line}: ${why}`);
  }
  const before = readChecks(text, record);
  const isInFile = ({ edit, id }: CheckEdit) => edit !== "remove" || !before.missing.has(id);
  const sections = edits.filter(isInFile).reduce(sectionsAfter, file.sections);
  const next = printRemaining({ ...file, sections });
  const after = readChecks(next, record);
  if (after.excess !== null) throw new ProblemError("ha.bad-check", after.excess);
  const ids = edits.map(({ id }) => id);
  const lost = whyLost(before, () => new Set([...ids, ...after.values.keys()]), null);
  if (lost !== null) throw new ProblemError("ha.bad-file", lost);
  const written = edits.flatMap(({ edit, id }) =>
    edit === "remove" ? [] : after.values.get(id) ?? []
  );
  if (edits.some(({ edit }) => edit === "add")) mustRunChecks(ground);
  mustKnowNames(ground, written, before.values);
  if (next !== printSections(file)) files.write(CHECKS_FILE, next);
  const revived = new Set(ids).intersection(after.missing);
  if (revived.size === 0) return;
  const update = forgotten(CHECKS_FILE, record, ({ id }) => revived.has(id));
  files.write(update.path, update.text);
}

function sectionsAfter(sections: readonly Section[], edit: CheckEdit): readonly Section[] {
  const { id } = edit;
  const old = sections.find((section) => section.id === id);
  if (edit.edit === "add") {
    if (old !== undefined) throw new ProblemError("ha.check-exists", `"${id}" already exists`);
    const blank = { type: edit.kind, id, lines: [], at: 1 };
    return withSection(sections, changed(blank, edit.properties));
  }
  if (old === undefined) {
    const meant = askMeant(id, sections.map((section) => section.id));
    throw new ProblemError("ha.no-such-check", `there is no check "${id.slice(0, 80)}"${meant}`);
  }
  if (edit.edit === "remove") return sections.filter((section) => section.id !== id);
  return sections.map((section) => section === old ? changed(old, edit.properties) : section);
}

function changed(old: Section, properties: CheckProperties): Section {
  const section = withProperties(old, properties);
  // A line break would begin another property, or another check.
  const [key] = Object.entries(properties).find(([, value]) => /\p{Cc}/u.test(value ?? "")) ?? [];
  const fault = key === undefined ? checkFault(section) : `"${key}" contains a control character`;
  if (fault === null) return section;
  throw new ProblemError("ha.bad-check", `check "${old.id}": ${fault}`);
}

/** Version 0.1.0 runs no checks, and as the manager it ignores the results of the others. */
function mustRunChecks({ status }: CheckGround): void {
  const old = status.nodes.find(({ version }) => predates(version, "0.2.0"));
  if (old === undefined) return;
  throw new ProblemError("ha.checks-unsupported", `"${old.name}" runs pentad ${old.version}`);
}

/** A name that a check already had is accepted, although it may have been removed since. */
function mustKnowNames(
  ground: CheckGround,
  written: readonly Check[],
  before: ReadonlyMap<string, Check>,
): void {
  if (written.length === 0) return;
  const known = knownNames(ground);
  for (const check of written) {
    const old = before.get(check.id);
    const accepted = old === undefined ? [] : unknownNamesIn(old, known);
    const why = unknownNamesIn(check, known).find((each) => !accepted.includes(each));
    if (why !== undefined) throw new ProblemError("ha.bad-check", `check "${check.id}": ${why}`);
  }
}

function knownNames(ground: CheckGround): KnownNames {
  const { files, status } = ground;
  const { resources } = readResources(files.text(RESOURCES_FILE), recordIn(ground, RESOURCES_FILE));
  const { rules } = readRules(files.text(RULES_FILE), recordIn(ground, RULES_FILE));
  return {
    resources: [...resources.keys()],
    groups: groupsIn(rules).map(({ name }) => name),
    nodes: status.nodes.map(({ name }) => name),
  };
}

/** Returns a sentence for each resource, group or node that a check names, but that does not exist. */
export function unknownNamesIn({ resources, groups, nodes }: Check, known: KnownNames): string[] {
  return [
    ...resources.filter((id) => !known.resources.includes(id))
      .map((id) => `there is no resource "${id}"`),
    ...groups.filter((name) => !known.groups.includes(name))
      .map((name) => `there is no group "${name}"`),
    ...(nodes ?? []).filter((name) => spelledIn(known.nodes, name) === undefined)
      .map((name) => `there is no node "${name}"`),
  ];
}
