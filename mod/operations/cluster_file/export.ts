/** Describes a cluster as a file: what an administrator decided, without state or secrets. Pure. @module */
import { HEALTH_PORT_FILE } from "../../base/health_url.ts";
import { inSlices, type Sliced } from "../../base/slices.ts";
import { DATACENTER_FILE, GROUPS_FILE } from "../../ha/mod.ts";
import { listServiceEntries } from "../protect/cluster_file.ts";
import { checkEntries } from "./checks.ts";
import { scheduleEntry, timingEntry } from "./compare.ts";
import { type Current, readCurrent } from "./current.ts";
import { PRIVATE_KINDS, readPrivate } from "./devices.ts";
import { beyond, type Entry, listAt, type SectionName, SECTIONS, sorted } from "./entries.ts";
import { resourceDefaults } from "./forms.ts";
import type { GivenEntry } from "./given.ts";
import { VERSION } from "./schema.ts";
import { Secrets } from "./secrets.ts";
import { STORAGE_KINDS, storedIn } from "./storage.ts";
import type { Ground } from "../operation.ts";

export interface Exported {
  readonly file: Readonly<Record<string, unknown>>;
  /** What would keep another cluster from becoming the same as this one. */
  readonly warnings: readonly string[];
}

type Put = (section: SectionName, name: string, entry: Entry | false) => void;

/** Equal definitions give equal files, whichever commands made them and in whichever order. */
export function* exportCluster(ground: Ground): Sliced<Exported> {
  const { files } = ground;
  const current = yield* readCurrent(ground);
  const secrets = new Secrets(files);
  const sections = new Map(SECTIONS.map((each) => [each, new Map<string, GivenEntry | false>()]));
  const put: Put = (section, name, entry) => {
    sections.get(section)?.set(name, entry && secrets.conceal({ section, name }, entry));
  };
  const warnings = warningsOf(ground, current);
  for (const [name, entry] of listServiceEntries(files)) {
    // The entry of the address has the reference, and one place to fill in is enough.
    const { check: _, ...open } = entry;
    const { provider, ...rest } = open;
    const address = { section: "resources", name: `ip:${name}` } as const;
    put("services", name, secrets.isSecret(address, ["provider"], provider) ? rest : open);
  }
  for (const kind of STORAGE_KINDS) {
    for (const [name, entry] of storedIn(ground, kind)) {
      if (typeof entry !== "string") put(kind.section, name, entry);
      else warnings.push(`the ${kind.record.noun} ${name} is left out: ${entry}`);
    }
  }
  yield* exportResources(current, put);
  for (const [name, group] of current.groups) put("groups", name, group);
  exportRules(current, put);
  for (const [name, check] of checkEntries(ground)) {
    put("checks", name, check);
    const gone = listAt(check, "resources").find((id) =>
      !current.resources.has(id) && !id.startsWith("group:")
    );
    if (gone !== undefined) warnings.push(`the check ${name} names ${gone}, which does not exist`);
  }
  for (const kind of PRIVATE_KINDS) {
    const { entries } = yield* readPrivate(files, kind);
    for (const [name, entry] of entries) put(kind.section, name, entry);
  }
  const schedule = scheduleEntry(files);
  if (schedule !== undefined) put("drills", "schedule", schedule);
  const timing = timingEntry(files);
  if (timing !== undefined) put("heartbeat", "timing", timing);
  const filled = [...sections].filter(([, entries]) => entries.size > 0)
    .map(([section, entries]) => [section, sorted(Object.fromEntries(entries))]);
  return { file: { version: VERSION, ...Object.fromEntries(filled) }, warnings };
}

/** A resource that pentad made appears only with what has been changed about it. */
function* exportResources({ resources, parts }: Current, put: Put): Sliced<void> {
  yield* inSlices(resources, ([id, entry]) => {
    const made = parts.resources.get(id)?.entry;
    const own = beyond({ ...resourceDefaults(id, entry), ...made }, entry);
    if (made === undefined || Object.keys(own).length > 0) put("resources", id, own);
  });
  for (const id of parts.resources.keys()) if (!resources.has(id)) put("resources", id, false);
}

function exportRules({ rules, parts }: Current, put: Put): void {
  for (const [id, entry] of rules) {
    const made = parts.rules.get(id)?.entry;
    const own = made === undefined || made.kind !== entry.kind ? entry : ruleChanges(made, entry);
    if (Object.keys(own).length > 0) put("rules", id, own);
  }
  for (const id of parts.rules.keys()) if (!rules.has(id)) put("rules", id, false);
}

function ruleChanges(made: Entry, entry: Entry): Entry {
  const inOrder = (rule: Entry): Entry => ({
    ...rule,
    resources: rule.kind === "ordering"
      ? rule.resources ?? []
      : listAt(rule, "resources").toSorted(),
    nodes: listAt(rule, "nodes").toSorted(),
    strict: rule.strict ?? false,
  });
  return beyond(inOrder(made), inOrder(entry));
}

function warningsOf({ files }: Ground, { resources, rules }: Current): string[] {
  const warnings = [...rules].flatMap(([name, rule]) => {
    const leaders = rule.follows === undefined ? [] : [String(rule.follows)];
    const gone = [...listAt(rule, "resources"), ...leaders].find((id) => !resources.has(id));
    return gone === undefined ? [] : [`the rule ${name} names ${gone}, which does not exist`];
  });
  if (files.text(HEALTH_PORT_FILE) !== "") {
    warnings.push("the health URLs are left out; turn them on with pentad ha health-url on");
  }
  if (files.text(GROUPS_FILE).trim() !== "") {
    warnings.push(`the groups of nodes in ${GROUPS_FILE} are left out`);
  }
  if (/^[ \t\ufeff]*\w/m.test(files.text(DATACENTER_FILE))) {
    warnings.push(
      `the settings in ${DATACENTER_FILE}, such as shutdown_policy, are left out; copy that file`,
    );
  }
  return warnings;
}
