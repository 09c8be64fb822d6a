/**
 * `/v1/ha/groups`: groups of resources, which run on one node, start in order and stop in the
 * reverse order.
 *
 * @module
 */
import * as z from "zod";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { groupStatus } from "../../explain/mod.ts";
import { isGuestId } from "../../ha/kinds.ts";
import {
  editAllRules,
  editsOfGroup,
  type GroupEdit,
  groupId,
  recordOf,
  RULES_FILE,
} from "../../ha/mod.ts";
import { RESOURCE_PROPERTIES } from "../../operations/resource_properties.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { ETAG, IF_MATCH, preconditionOn, tagOf } from "../http/definition_tag.ts";
import { haFilesOf, recordedIn, RESOURCES_FILE, writtenResources } from "../ha_files.ts";
import { readItems } from "../http/listing.ts";
import { groupsOf } from "../resource_groups.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { addCommand } from "../../operations/files/commands.ts";
import { changeResource, removeResource } from "../../operations/files/resource_edits.ts";
import { groupsAfter } from "../../operations/files/rule_edits.ts";
import { ruleWorldOf } from "../rule_remarks.ts";
import { RESOURCE } from "../schemas.ts";
import { readText, type TextUpdate, updateFile } from "../transact.ts";
import { hasFailed, MOVE, MOVE_PROBLEMS, moveResource, RESOURCE_PROBLEMS } from "./ha.ts";
import { mustBeArmed } from "./ha_mode.ts";
import { RULES_TEXT } from "./rules.ts";

const IDS = z.array(z.string().max(81)).max(1000);
const MEMBERS = IDS.meta({
  description: "IDs of the resources: the first one starts first and stops last",
});
const STATE = z.enum(["started", "stopped", "disabled", "ignored"]);
const GROUP = z.lazy(() =>
  z.strictObject({
    ...RESOURCE.unwrap().shape,
    members: z.array(RESOURCE).meta({ description: "In start order" }),
    properties: z.strictObject({ members: MEMBERS }).meta({
      description: "The definition of the group; PATCH accepts it in this form",
    }),
  }).meta({ id: "Group" })
);
const CHANGE = z.strictObject({
  state: STATE.optional().meta({ description: "The wanted state of all members" }),
  instances: (RESOURCE_PROPERTIES.shape.instances ?? z.never()).meta({
    description: "On how many nodes each member runs: a number, or all",
  }),
  members: MEMBERS.optional(),
  add_members: IDS.optional().meta({
    description: "Resources to add to the group; they start last",
  }),
  remove_members: IDS.optional().meta({
    description: "Resources to remove from the group; they keep running",
  }),
});
const EDIT = z.discriminatedUnion("edit", [
  z.strictObject({ edit: z.enum(["add", "set"]), name: z.string(), members: MEMBERS }),
  z.strictObject({ edit: z.literal("change"), name: z.string(), add: IDS, remove: IDS }),
  z.strictObject({ edit: z.literal("dissolve"), name: z.string() }),
  z.strictObject({ edit: z.literal("leave"), id: z.string() }),
]);
const EDIT_PROBLEMS = ["ha.bad-group", "ha.bad-rule", "ha.rule-conflict"] as const;

type AnyCall = Call<unknown, unknown>;

export const groupRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/ha/groups",
    summary: "Lists the groups of resources, with the state of each group and its members",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.groups/1"), groups: z.array(GROUP) })
      ),
      headers: ETAG,
    },
    problems: ["ha.bad-file"],
    async handle(call) {
      const tag = tagOf(call, RULES_FILE);
      return json({ schema: "pentad.groups/1", groups: await allGroups(call) }, 200, tag);
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/groups",
    summary: "Combines resources into a group",
    body: z.strictObject({ name: z.string(), members: MEMBERS }),
    answer: { status: 201, content: DONE },
    problems: ["ha.exists", "ha.rule-exists", ...EDIT_PROBLEMS, ...RESOURCE_PROBLEMS],
    async handle(call) {
      await change(call, { edit: "add", ...call.body });
      return done(201);
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/groups-preview",
    changesNothing: true,
    summary: "Returns the content of ha/rules.cfg after a change to a group, without writing it",
    body: EDIT,
    answer: {
      status: 200,
      content: RULES_TEXT,
    },
    problems: ["ha.exists", "ha.rule-exists", ...EDIT_PROBLEMS, ...RESOURCE_PROBLEMS],
    async handle(call) {
      const [text, world] = [readText(call, RULES_FILE), await worldOf(call)];
      const edits = editsOfGroup(text, call.body, world);
      const next = "code" in edits ? edits : editAllRules(text, edits, world);
      if (typeof next !== "string") throw new ProblemError(next.code, next.why);
      return json({ schema: "pentad.rules-text/1", text: next });
    },
  }),
  route({
    method: "GET",
    path: "/v1/ha/groups/{name}",
    summary: "Returns the state of a group and of its members",
    answer: { status: 200, content: GROUP, headers: ETAG },
    problems: ["ha.no-such-resource", "ha.bad-file"],
    async handle(call) {
      const tag = tagOf(call, RULES_FILE);
      return json(await show(call), 200, tag);
    },
  }),
  route({
    method: "PATCH",
    path: "/v1/ha/groups/{name}",
    summary: "Starts or stops all members of a group, or changes which resources belong to it",
    body: CHANGE,
    headers: IF_MATCH,
    answer: { status: 200, content: DONE },
    problems: [
      "ha.disarmed",
      "ha.bad-resource",
      "ha.instances-unsupported",
      ...EDIT_PROBLEMS,
      ...RESOURCE_PROBLEMS,
    ],
    async handle(call) {
      await update(call);
      return done();
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/ha/groups/{name}",
    summary: "Removes a stopped group and its members",
    query: z.strictObject({
      keep_members: z.enum(["true", "false"]).default("false").meta({
        description: "If true, remove only the group, even if it is running; its members are kept",
      }),
    }),
    headers: IF_MATCH,
    answer: { status: 200, content: DONE },
    problems: ["ha.group-runs", ...RESOURCE_PROBLEMS],
    async handle(call) {
      await remove(call, call.query.keep_members === "true");
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/groups/{name}/migrate",
    summary: "Asks the manager to move all members of a group to a node",
    body: MOVE,
    answer: { status: 202, content: DONE },
    problems: [...MOVE_PROBLEMS, ...RESOURCE_PROBLEMS],
    async handle(call) {
      const { members } = await show(call);
      // Moving one resource moves its whole group, because the manager also moves all resources
      // that must run on the same node.
      const moved = members.find(({ wanted }) => wanted === "started") ??
        members.find(({ id }) => isGuestId(id)) ?? members[0];
      return moved === undefined ? done(202) : await moveResource(call, moved.id);
    },
  }),
];

async function worldOf({ node }: AnyCall) {
  const status = node.overview();
  return ruleWorldOf(await haFilesOf(node, status), status);
}

/** Changes a group. A retry of a request that has already been carried out changes nothing. */
async function change(call: AnyCall, edit: GroupEdit): Promise<void> {
  const mustHold = edit.edit === "add" ? null : await preconditionOn(call, RULES_FILE);
  const known = await worldOf(call);
  await updateFile(call, RULES_FILE, (text) => {
    mustHold?.();
    const world = { ...known, record: recordedIn(call.node, RULES_FILE) };
    // A retried addition does nothing if the group already exists with the same definition.
    const isDone = call.mayBeRetry && edit.edit === "add" && isSame(text, edit, world);
    const files = isDone ? [] : groupsAfter(text, edit, world);
    return files.length === 0 ? null : files;
  }, [recordOf(RULES_FILE)]);
}

function isSame(
  text: string,
  edit: Extract<GroupEdit, { edit: "add" | "set" }>,
  world: Parameters<typeof editsOfGroup>[2],
): boolean {
  const edits = editsOfGroup(text, { ...edit, edit: "set" }, world);
  return !("code" in edits) && editAllRules(text, edits, world) === text;
}

/** Returns all groups, with the state of their members. */
async function allGroups({ node }: AnyCall): Promise<z.infer<typeof GROUP>[]> {
  const files = await haFilesOf(node);
  const written = await writtenResources(files);
  const all = await readItems<ResourceStatus>(await node.resources());
  const known = new Map(all.map((each) => [each.id, each]));
  return groupsOf(files).map(({ id: group, members: ids }) => {
    const members = ids.flatMap((id): ResourceStatus[] => {
      const [now, defined] = [known.get(id) ?? null, written.get(id)];
      if (defined === undefined) return now === null ? [] : [now];
      // Take the wanted state from the resources file: the manager's status lags behind the file,
      // and might not include a new resource yet.
      const { wanted, remarks } = defined;
      const fresh = { id, state: "unknown", node: null, reason: remarks, detail: "" };
      return [{ ...(now ?? fresh), wanted: wanted ?? now?.wanted ?? "started" }];
    });
    return { ...groupStatus({ id: group }, members), members, properties: { members: [...ids] } };
  });
}

async function show(call: AnyCall): Promise<z.infer<typeof GROUP>> {
  const id = groupId(call.parameters.name ?? "");
  const groups = await allGroups(call);
  const found = groups.find((each) => each.id === id);
  if (found !== undefined) return found;
  const names = groups.map((each) => each.id).join(", ");
  const others = names === "" ? "" : `, only ${names}`;
  throw new ProblemError("ha.no-such-resource", `there is no group "${id}"${others}`);
}

/** Changes the members of a group and their wanted state, in one transaction. */
async function update(call: Call<unknown, z.infer<typeof CHANGE>>): Promise<void> {
  const { state, instances, members, add_members: add, remove_members: leave } = call.body;
  const { name = "" } = call.parameters;
  const isPartial = add !== undefined || leave !== undefined;
  if (members !== undefined && isPartial) {
    const why = "specify either the full member list, or the members to add and remove";
    throw new ProblemError("ha.bad-group", `"${groupId(name)}": ${why}`);
  }
  const edit: GroupEdit | null = members !== undefined
    ? { edit: "set", name, members }
    : isPartial
    ? { edit: "change", name, add: add ?? [], remove: leave ?? [] }
    : null;
  // This node may be lagging behind, so wait until it has the latest state of the group's
  // resources.
  await call.node.barrier();
  const mustHold = await preconditionOn(call, RULES_FILE);
  const before = await show(call);
  const known = await worldOf(call);
  await updateFile(call, RESOURCES_FILE, (text) => {
    mustHold();
    const world = { ...known, record: recordedIn(call.node, RULES_FILE) };
    const files = [
      ...changedMembers(call, text, { state, instances, members: before.members }),
      ...(edit === null ? [] : groupsAfter(readText(call, RULES_FILE), edit, world)),
    ];
    return files.length === 0 ? null : files;
  }, [RULES_FILE, recordOf(RULES_FILE), COMMANDS_FILE]);
}

/**
 * Returns the files to write in order to set the instances of a group's members, and the wanted
 * state of those that are not `ignored`. When the group is started, failed members are retried.
 */
function changedMembers(
  call: AnyCall,
  text: string,
  { state, instances, members }: Pick<z.infer<typeof CHANGE>, "state" | "instances"> & {
    readonly members: readonly ResourceStatus[];
  },
): readonly TextUpdate[] {
  const record = recordedIn(call.node, RESOURCES_FILE);
  const next = members.reduce((all, { id, wanted }) => {
    const change = {
      state: wanted === state || wanted === "ignored" ? undefined : state,
      instances,
    };
    const isSame = change.state === undefined && instances === undefined;
    return isSame ? all : changeResource(all, id, { change, record });
  }, text);
  const failed = members.filter((each) =>
    state === "started" && hasFailed(each) && each.wanted === state
  );
  if (failed.length > 0) mustBeArmed(call);
  const commands = failed.reduce(
    (all, { id }) => addCommand(all, `retry ${id}`),
    failed.length === 0 ? "" : readText(call, COMMANDS_FILE),
  );
  return [
    ...(next === text ? [] : [{ path: RESOURCES_FILE, text: next }]),
    ...(failed.length === 0 ? [] : [{ path: COMMANDS_FILE, text: commands }]),
  ];
}

/** Removes a group and, unless `keeps` is true, its members, in one transaction. */
async function remove(call: AnyCall, keeps: boolean): Promise<void> {
  const { name = "" } = call.parameters;
  const found = await show(call).catch((error) => {
    // An earlier attempt of this request may already have removed the group.
    if (call.mayBeRetry && error instanceof ProblemError) return null;
    throw error;
  });
  if (found === null) return;
  if (keeps) return await change(call, { edit: "dissolve", name });
  // The members must be stopped first: once the group is gone, they would stop in arbitrary order.
  const running = perNode(found.members).find(({ state, wanted, node }) =>
    wanted !== "ignored" && state !== "stopped" && node !== null
  );
  if (running !== undefined) {
    const why = `"${running.id}" is ${running.state} on ${running.node}`;
    throw new ProblemError("ha.group-runs", why);
  }
  const mustHold = await preconditionOn(call, RULES_FILE);
  const known = await worldOf(call);
  const defined = found.members.map(({ id }) => id).filter((id) => known.resources.includes(id));
  const files = [RULES_FILE, recordOf(RULES_FILE), recordOf(RESOURCES_FILE)];
  await updateFile(call, RESOURCES_FILE, (text) => {
    mustHold();
    const world = { ...known, record: recordedIn(call.node, RULES_FILE) };
    return [
      ...withoutResources(call, text, defined),
      ...groupsAfter(readText(call, RULES_FILE), { edit: "dissolve", name }, world),
    ];
  }, files);
}

/** Returns the files to write in order to remove several resources. */
function withoutResources(
  call: AnyCall,
  text: string,
  ids: readonly string[],
): readonly TextUpdate[] {
  const files = new Map<string, string>();
  for (const id of ids) {
    const record = files.get(recordOf(RESOURCES_FILE)) ?? recordedIn(call.node, RESOURCES_FILE);
    for (const file of removeResource(files.get(RESOURCES_FILE) ?? text, id, record)) {
      files.set(file.path, file.text);
    }
  }
  return [...files].map(([path, next]) => ({ path, text: next }));
}
