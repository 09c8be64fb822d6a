/** Makes the health checks what the file says, with the checks of their routes. Pure. @module */
import {
  CHECK_PROPERTIES,
  CHECKS_FILE,
  parseSections,
  propertiesOf,
  readChecks,
  switchOf,
} from "../../ha/mod.ts";
import { type CheckEdit, editChecks } from "../checks/edit.ts";
import { checkTexts } from "../checks/operations.ts";
import { recordIn } from "../files/definitions.ts";
import type { Ground } from "../operation.ts";
import { differingKeys, type Entries, type Entry, entryOf, type Texts } from "./entries.ts";
import type { GivenFile } from "./given.ts";
import type { Plan } from "./plan.ts";
import { damaged } from "./section_table.ts";
import { splitItems } from "../../base/text/words.ts";

/** Throws if the file has an error, because then what is written differs from what is in force. */
export function checkEntries(ground: Ground): Entries {
  const { record, faults } = readChecks(
    ground.files.text(CHECKS_FILE),
    recordIn(ground, CHECKS_FILE),
  );
  const [fault] = faults;
  if (fault !== undefined) throw damaged(fault.file, fault.line, fault.why);
  const entries = parseSections(record).sections.map((section) => {
    return [
      section.id,
      checkEntry(section.type, Object.fromEntries(propertiesOf(section))),
    ] as const;
  });
  return new Map(entries);
}

function checkEntry(kind: string, texts: Texts): Entry {
  const fields = Object.entries(CHECK_PROPERTIES).map(([key, { type }]) => {
    const text = texts[key] ?? null;
    if (text === null) return [key, undefined];
    if (type === "switch") return [key, switchOf(text) || undefined];
    return [key, type === "list" ? splitItems(text) : type === "number" ? Number(text) : text];
  });
  return entryOf({ kind, ...Object.fromEntries(fields) });
}

/** Comes after the resources and the groups, which a check must find. */
export function planChecks(file: GivenFile, plan: Plan): void {
  const { cluster, complaints } = plan;
  const stored = checkEntries(cluster);
  const make = (name: string, edits: readonly CheckEdit[]) =>
    complaints.check(["checks", name], () => editChecks(cluster, edits));
  for (const [name, before] of stored) {
    if (file.checks.has(name) || !plan.mayRemove({ section: "checks", name })) continue;
    make(name, [{ edit: "remove", id: name }]);
    plan.record({ section: "checks", name }, before, undefined);
  }
  for (const [name, given] of file.checks) {
    const item = { section: "checks", name } as const;
    const before = stored.get(name);
    const { kind, ...values } = plan.reveal(item, given || {}, before);
    const after = checkEntry(String(kind), checkTexts(values));
    if (differingKeys(before ?? {}, after).length === 0) continue;
    make(name, editsOf(name, before, after));
    plan.record(item, before, after);
  }
}

function editsOf(id: string, before: Entry | undefined, after: Entry): CheckEdit[] {
  const { kind, ...values } = after;
  if (before?.kind === kind) {
    const changes = differingKeys(before ?? {}, after).map((key) => [key, after[key] ?? null]);
    return [{ edit: "set", id, properties: checkTexts(Object.fromEntries(changes)) }];
  }
  const add = { edit: "add", id, kind: String(kind), properties: checkTexts(values) } as const;
  return before === undefined ? [add] : [{ edit: "remove", id }, add];
}
