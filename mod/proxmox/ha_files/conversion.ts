/** The HA files on the way from Proxmox VE's own HA manager to pentad, and on the way back. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { DATACENTER_FILE } from "../../ha/files/datacenter.ts";
import {
  fileText,
  GROUPS_FILE,
  parseSections,
  RESOURCES_FILE,
  RULES_FILE,
  STATUS_FILE,
} from "../../ha/mod.ts";
import { NOTIFICATIONS_FILE, readTargets } from "../../operations/files/notification_targets.ts";
import { NOTIFICATION_SECRETS } from "./aliases.ts";
import { DEFAULT_SCHEDULER, hiddenKeys, SCHEDULER, valuesOf, withValues } from "./datacenter.ts";
import type { Dialect } from "./dialect.ts";
import { Draft, type Read, Refusal } from "./draft.ts";
import { effective, membersOf, visiblePart } from "./section_views.ts";
import {
  type Definition,
  definitionsOf,
  editFile,
  type Edits,
  inForce,
  isSame,
  type SectionPath,
  withChanges,
} from "./sections.ts";
import { fileView } from "./views.ts";

const SECTION_FILES = [RESOURCES_FILE, RULES_FILE, GROUPS_FILE] as const;
const MERGED_FILES: readonly string[] = [...SECTION_FILES, DATACENTER_FILE];

/** The files that Proxmox VE and pentad both write, and that must not simply be copied. */
export const CONVERTED_FILES: readonly string[] = [...MERGED_FILES, NOTIFICATIONS_FILE];

/** What to write into pentad's tree, and sentences about what was translated or left out. */
export interface Imported {
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly notes: readonly string[];
}

/**
 * Adds the HA definitions of pmxcfs to those of pentad. Where both have a value, Proxmox VE's wins.
 * Applied to its own result, it changes nothing.
 */
export function fromProxmox(pve: Read, pentad: Read): Imported {
  const draft = new Draft(pentad);
  for (const path of SECTION_FILES) importSections(draft, pve, path);
  const own = draft.text(DATACENTER_FILE);
  const values = valuesOf(own);
  const wanted = new Map(valuesOf(fileText(pve(DATACENTER_FILE)).text));
  if (!wanted.has(SCHEDULER) && !values.has(SCHEDULER)) wanted.set(SCHEDULER, DEFAULT_SCHEDULER);
  const changes = new Map([...wanted].filter(([key, value]) => values.get(key) !== value));
  if (changes.size > 0) draft.write(DATACENTER_FILE, withValues(own, changes));
  const secrets = pve(NOTIFICATIONS_FILE);
  if (secrets !== null && secrets.length > 0) draft.files.set(NOTIFICATION_SECRETS, secrets);
  return { files: draft.files, notes: draft.notes };
}

function importSections(draft: Draft, pve: Read, path: SectionPath): void {
  const written = definitionsOf(path, parseSections(fileText(pve(path)).text));
  const { definitions: valid, faults } = inForce((each) => each === path ? pve(each) : null, path);
  const { definitions: own } = inForce(draft.read, path);
  const failed = failedGuests(pve);
  for (const { line, why } of faults) draft.notes.push(`${path} line ${line}: ${why}`);
  const edits = new Map<string, Definition>();
  for (const [name, definition] of written) {
    if (!valid.has(name)) continue;
    let next = withChanges(own.get(name) ?? definition, definition.properties);
    if (failed.has(name) && next.properties.get("state") !== "ignored") {
      next = withChanges(next, new Map([["state", "disabled"]]));
      draft.notes.push(`${name} is in the state error, so it is disabled until you start it`);
    }
    if (!isSame(own.get(name), next)) edits.set(name, next);
  }
  if (tryEdits(draft, path, edits) === null) return;
  // One definition that pentad refuses must not keep the others out.
  for (const edit of edits) {
    const why = tryEdits(draft, path, new Map([edit]));
    if (why !== null) draft.notes.push(`${edit[0]} is left out: ${why}`);
  }
}

/** Makes all edits or none. Returns why they are refused, or null. */
function tryEdits(draft: Draft, path: SectionPath, edits: Edits): string | null {
  const attempt = new Draft(draft.read);
  try {
    editFile(attempt, path, edits);
  } catch (error) {
    if (error instanceof Refusal) return error.message;
    throw error;
  }
  for (const [each, bytes] of attempt.files) draft.files.set(each, bytes);
  return null;
}

/** The guests that Proxmox VE has given up. It never starts them again by itself; pentad would. */
function failedGuests(pve: Read): ReadonlySet<string> {
  try {
    const status = JSON.parse(decodeText(pve(STATUS_FILE) ?? new Uint8Array()) ?? "");
    const all = Object.entries<{ readonly state?: unknown }>(status.service_status);
    return new Set(all.filter(([, { state }]) => state === "error").map(([id]) => id));
  } catch {
    // A cluster that has never had an HA guest has no status.
    return new Set();
  }
}

/** What to write into pmxcfs (null: the file must not exist), and what Proxmox VE cannot keep. */
export interface Exported {
  readonly files: ReadonlyMap<string, Uint8Array | null>;
  readonly lost: readonly string[];
}

export function toProxmox(pentad: Read, dialect: Dialect): Exported {
  const settings = hiddenKeys(fileText(pentad(DATACENTER_FILE)).text, dialect);
  const { targets } = readTargets(pentad(NOTIFICATIONS_FILE));
  const files = new Map(MERGED_FILES.map((path) => [path, fileView(path, pentad, dialect)]));
  files.set(NOTIFICATIONS_FILE, pentad(NOTIFICATION_SECRETS));
  return {
    files,
    lost: [
      ...SECTION_FILES.flatMap((path) => lostIn(pentad, path, dialect)),
      ...settings.map((key) => `the setting "${key}" in ${DATACENTER_FILE}`),
      ...targets.map(({ name }) => `the notification target "${name}"`),
    ],
  };
}

function lostIn(pentad: Read, path: SectionPath, dialect: Dialect): string[] {
  return [...effective(pentad, path, dialect)].flatMap(([name, definition]) => {
    const noun = path === RULES_FILE ? "rule" : "group";
    const called = path === RESOURCES_FILE ? name : `the ${noun} "${name}"`;
    const part = visiblePart(path, definition, dialect);
    if (part === null) return [called];
    const keys = [...definition.properties.keys()].filter((key) => !part.properties.has(key));
    const members = membersOf(definition).filter((id) => !membersOf(part).includes(id));
    return [
      ...keys.map((key) => `the property "${key}" of ${called}`),
      ...members.map((id) => `the member ${id} of ${called}`),
    ];
  });
}
