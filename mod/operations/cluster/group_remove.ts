/**
 * `ha remove group:NAME`: stops the members while the group still defines their order, and then
 * removes them and the group. Pure.
 *
 * @module
 */
import { perNode } from "../../base/instances.ts";
import * as z from "zod";
import { problem, ProblemError } from "../../base/problem/problem.ts";
import {
  groupId,
  groupsIn,
  parseSections,
  propertiesOf,
  readRules,
  RESOURCES_FILE,
  RULES_FILE,
} from "../../ha/mod.ts";
import { dropResource, editGroup, recordIn, ruleWorld, setResource } from "../files/definitions.ts";
import { idOf } from "../files/resource_edits.ts";
import {
  type Cluster,
  type Finish,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  waitOrGiveUp,
} from "../operation.ts";
import { isDisarmed } from "./ha_mode.ts";

/** Wanted states in which a member does not keep the group from being removed. */
const AT_REST: readonly string[] = ["stopped", "disabled", "ignored"];

interface Removal {
  readonly name: string;
  /** The members that the operation has stopped, each with its `state` as it was written. */
  readonly stopped: Readonly<Record<string, string | null>>;
}

interface Removed {
  readonly members: readonly string[];
}

export const GROUP_REMOVE = operation({
  name: "ha remove",
  method: "POST",
  path: "/v1/ha/groups/{name}/remove",
  summary: "Stops the members of a group in order, and then removes them and the group",
  input: () => ({ name: z.string().max(80) }),
  result: () => z.strictObject({ members: z.array(z.string()).readonly() }),
  problems: ["ha.no-such-resource", "ha.bad-file"],
  timeoutS: 600,
  subject: ({ name }) => groupId(name),
  locks: ({ name }) => [`group ${name}`],
  begin({ name }, cluster): FirstStep<Removal, Removed> {
    const members = membersOf(cluster, name);
    const wanted = [...members].filter(([, state]) => !AT_REST.includes(state ?? ""));
    if (wanted.length === 0 && whyNotStopped(cluster, members) === null) {
      return remove(cluster, name);
    }
    for (const [id] of wanted) setResource(cluster, id, { state: "stopped" });
    const ids = [...members.keys()];
    cluster.note(
      `stopping the members of "${groupId(name)}", which will then be removed: ${ids.join(", ")}`,
    );
    const state = { name, stopped: Object.fromEntries(wanted) };
    return { state, progress: "stopping the members", preview: { members: ids } };
  },
  steps: { next, undo },
});

function next({ name }: Removal, cluster: Cluster): Step<Removal, Removed> {
  const members = membersOf(cluster, name);
  const [started] = [...members].find(([, state]) => !AT_REST.includes(state ?? "")) ?? [];
  if (started !== undefined) {
    throw new ProblemError("ha.not-reached", `"${started}" has been started in the meantime`);
  }
  const why = whyNotStopped(cluster, members);
  if (why === null) return remove(cluster, name);
  // A member that is slow to stop is no reason to start the others again.
  if (!isDisarmed(cluster)) return waitOrGiveUp(cluster, why);
  const stuck = `HA is disarmed, so nothing happens until you run pentad ha arm: ${why}`;
  return { problem: problem("ha.not-reached", stuck), isUndone: false };
}

/** Starts the members again, except those whose wanted state somebody has changed since. */
function undo({ stopped }: Removal, cluster: Cluster): typeof UNDONE {
  const now = writtenStates(cluster);
  for (const [id, state] of Object.entries(stopped)) {
    if (now.get(id) === "stopped") setResource(cluster, id, { state });
  }
  return UNDONE;
}

function remove(cluster: Cluster, name: string): Finish<Removed> {
  const members = [...membersOf(cluster, name).keys()];
  editGroup(cluster, { edit: "dissolve", name });
  for (const id of members) dropResource(cluster, id);
  cluster.note(`"${groupId(name)}" and its members were removed`);
  if (cluster.status.services?.some((each) => each.name === name && each.directories.length > 0)) {
    cluster.note(`its data is still on the disk ${name}; pentad unprotect ${name} brings it back`);
  }
  return { result: { members }, did: "removed" };
}

function whyNotStopped(
  { status }: Cluster,
  members: ReadonlyMap<string, string | null>,
): string | null {
  // A member that the manager still wants to run may be just about to start.
  const busy = perNode(status.resources).find(({ id, state, wanted, node }) =>
    members.has(id) && members.get(id) !== "ignored" &&
    (wanted === "started" || (state !== "stopped" && node !== null))
  );
  if (busy === undefined) return null;
  return `${busy.id} is ${busy.state}${busy.node === null ? "" : ` on ${busy.node}`}`;
}

/** The members that are defined, in order, each with its `state` as it is written. */
function membersOf(cluster: Cluster, name: string): ReadonlyMap<string, string | null> {
  const { rules } = readRules(cluster.files.text(RULES_FILE), recordIn(cluster, RULES_FILE));
  const group = groupsIn(rules).find((each) => each.name === name);
  if (group === undefined) {
    throw new ProblemError("ha.no-such-resource", `there is no group "${groupId(name)}"`);
  }
  const states = writtenStates(cluster);
  // The manager keeps a resource that an error in the file hides.
  const known = new Set([...states.keys(), ...ruleWorld(cluster).resources]);
  return new Map(
    group.members.filter((id) => known.has(id)).map((id) => [id, states.get(id) ?? null]),
  );
}

function writtenStates({ files }: Cluster): ReadonlyMap<string, string | null> {
  const { sections } = parseSections(files.text(RESOURCES_FILE));
  return new Map(sections.map((each) => [idOf(each), propertiesOf(each).get("state") ?? null]));
}
