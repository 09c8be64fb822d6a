/** Edits resources, rules and groups in a draft, with the checks of their routes. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import {
  fileText,
  type GroupEdit,
  parseSections,
  propertiesOf,
  readResources,
  recordOf,
  RESOURCES_FILE,
  type RuleEdit,
  RULES_FILE,
  type RuleWorld,
  withGroupMembers,
} from "../../ha/mod.ts";
import { checkDatabase } from "../databases/check.ts";
import type { Cluster, Ground } from "../operation.ts";
import { addCommand } from "./commands.ts";
import {
  addResource,
  changeResource,
  idOf,
  type PropertyChange,
  removeResource,
  type TextUpdate,
} from "./resource_edits.ts";
import { groupsAfter, rulesAfter } from "./rule_edits.ts";

/** Returns the properties of a resource as they are written; null if it is not defined. */
export function resourceIn(
  { files }: Pick<Ground, "files">,
  id: string,
): ReadonlyMap<string, string> | null {
  const found = parseSections(files.text(RESOURCES_FILE)).sections.find((each) =>
    idOf(each) === id
  );
  return found === undefined ? null : propertiesOf(found);
}

/** Returns the properties of a rule as they are written; null if it is not defined. */
export function ruleIn({ files }: Ground, id: string): ReadonlyMap<string, string> | null {
  const found = parseSections(files.text(RULES_FILE)).sections.find((each) => each.id === id);
  return found === undefined ? null : propertiesOf(found);
}

/** Throws if a removed resource has not stopped yet: a new one would be mistaken for it. */
export function mustBeGone({ status }: Pick<Ground, "status">, id: string): void {
  const old = status.resources.find((each) => each.id === id);
  if (old?.wanted !== "removed" || old.state === "stopped") return;
  const why = `"${id}" is still being removed: ${old.state} on ${old.node}`;
  throw new ProblemError("ha.exists", why);
}

export function defineResource(cluster: Ground, id: string, properties: PropertyChange): void {
  const { files } = cluster;
  mustBeGone(cluster, id);
  const record = recordIn(cluster, RESOURCES_FILE);
  const text = files.text(RESOURCES_FILE);
  const next = addResource(text, { id, properties, record, mayBeRetry: false }) ?? text;
  checkDatabase(files, next, { id, isNew: true });
  files.write(RESOURCES_FILE, next);
}

export function setResource(cluster: Ground, id: string, change: PropertyChange): void {
  const { files } = cluster;
  const record = recordIn(cluster, RESOURCES_FILE);
  const next = changeResource(files.text(RESOURCES_FILE), id, { change, record });
  checkDatabase(files, next, { id, isNew: false });
  files.write(RESOURCES_FILE, next);
}

/** Removes a resource if it is defined, and takes it out of its group. */
export function dropResource(cluster: Ground, id: string): void {
  const text = cluster.files.text(RESOURCES_FILE);
  const record = recordIn(cluster, RESOURCES_FILE);
  if (resourceIn(cluster, id) === null && !readResources(text, record).missing.has(id)) return;
  try {
    editGroup(cluster, { edit: "leave", id });
  } catch (error) {
    // An error in the rules must not prevent the removal.
    if (!(error instanceof ProblemError)) throw error;
  }
  writeAll(cluster, removeResource(text, id, record));
}

export function editRule(cluster: Ground, asked: RuleEdit): void {
  const text = cluster.files.text(RULES_FILE);
  const world = ruleWorld(cluster);
  const edit = withGroupMembers(text, asked, world.record);
  const next = "code" in edit ? edit : rulesAfter(text, [edit], world);
  if ("code" in next) throw new ProblemError(next.code, next.why);
  writeAll(cluster, next);
}

/**
 * Removes a rule that was made for `resource`. A rule of that name about other resources is
 * somebody else's, and stays.
 */
export function dropOwnRule(cluster: Ground, id: string, resource: string): void {
  const named = ruleIn(cluster, id)?.get("resources")?.split(/[\s,;]+/) ?? [];
  if (named.includes(resource)) editRule(cluster, { edit: "remove", id });
}

export function editGroup(cluster: Ground, edit: GroupEdit): void {
  writeAll(cluster, groupsAfter(cluster.files.text(RULES_FILE), edit, ruleWorld(cluster)));
}

/** Queues a command, which the manager removes from the file when it carries it out. */
export function orderManager({ files }: Pick<Ground, "files">, command: string): void {
  files.write(COMMANDS_FILE, addCommand(files.text(COMMANDS_FILE), command));
}

/**
 * Retries the resources that have failed on every node, as the manager does after each pause.
 * When an old copy has become usable, there is no telling which of them failed for lack of it.
 */
export function retryFailed(cluster: Pick<Cluster, "files" | "status" | "note">): void {
  if (cluster.status.ha.mode === "disarmed") return;
  for (const { id, state, wanted, retries = 0 } of cluster.status.resources) {
    // A retry that is in progress may have failed already; the command then shortens the next pause.
    const hasFailed = state === "error" || (retries > 0 && state !== "started");
    if (!hasFailed || wanted !== "started") continue;
    orderManager(cluster, `retry ${id}`);
    cluster.note(`retrying "${id}"; check the result with pentad ha log ${id}`);
  }
}

/** What rules are checked against, including the draft's own resources. */
export function ruleWorld(cluster: Ground): RuleWorld {
  const text = cluster.files.text(RESOURCES_FILE);
  return {
    nodes: cluster.status.nodes.map(({ name }) => name),
    resources: [...readResources(text, recordIn(cluster, RESOURCES_FILE)).resources.keys()],
    record: recordIn(cluster, RULES_FILE),
  };
}

/** The manager's copy of the last valid definitions in `path`; null if it has none yet. */
export function recordIn({ files }: Pick<Ground, "files">, path: string): string | null {
  const bytes = files.read(recordOf(path));
  return bytes === null ? null : fileText(bytes).text;
}

function writeAll({ files }: Ground, updates: readonly TextUpdate[]): void {
  for (const { path, text } of updates) files.write(path, text);
}
