/** `/v1/ha`: HA resources, and commands to the manager. @module */
import * as z from "zod";
import { isResourceId, resourceIdFault } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { askMeant } from "../../base/text/resource_names.ts";
import { KINDS, PROPERTIES } from "../../ha/kinds.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import {
  haFilesOf,
  justWritten,
  recordedIn,
  RESOURCES_FILE,
  type WrittenResource,
  writtenResources,
} from "../ha_files.ts";
import { recordOf, RULES_FILE } from "../../ha/mod.ts";
import { HA_VIEW } from "../document/view_schemas.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { addCommand } from "../../operations/files/commands.ts";
import {
  mustAcceptResources,
  mustBeMovable,
  mustBeReady,
  mustSuitLeaders,
} from "../../operations/files/move_checks.ts";
import { checkDatabase } from "../../operations/databases/check.ts";
import {
  addResource,
  changeResource,
  removeResource,
} from "../../operations/files/resource_edits.ts";
import {
  checkKeys,
  LINE,
  PROPERTY_CHANGES,
  RESOURCE_PROPERTIES,
  type ResourceProperties,
  tolerance,
} from "../../operations/resource_properties.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { groupsOf } from "../resource_groups.ts";
import { leavingGroup } from "../rule_changes.ts";
import { FAULT, GROUP_MEMBERS, MISNAMED, RESOURCE } from "../schemas.ts";
import { checkSize } from "../../operations/files/size_check.ts";
import { mustBeArmed, order } from "./ha_mode.ts";
import { readItems } from "../http/listing.ts";
import { jsonWithList } from "../http/long_json.ts";
import { ETAG, IF_MATCH, preconditionOn, tagOf } from "../http/definition_tag.ts";
import { DRY, memberNamed } from "./node_orders.ts";
import { withDigest } from "../new_container.ts";
import { readText, removeOnce, updateFile } from "../transact.ts";
import { answerMove, JOB_TIMEOUT, orderMove } from "../operations/moves.ts";

const ADDED_KINDS = KINDS.filter(({ hasOwnCommand }) => !hasOwnCommand);
const ID = z.string().refine(
  isResourceId,
  "must be kind:name, such as exec:web; a name has at most 64 characters from A-Z a-z 0-9 _ . - " +
    '(for an IPv6 address, choose a name, as in ip:NAME, and give the address as "address" or ' +
    "--address)",
).meta({
  description: `The ID is kind:name. Kinds: ${
    ADDED_KINDS.map(({ name, summary }) => summary ? `${name} (${summary})` : name).join(", ")
  }`,
  "x-kinds": ADDED_KINDS.map(({ name }) => name),
});
const FULL = z.lazy(() =>
  z.strictObject({
    ...RESOURCE.unwrap().shape,
    remarks: z.string().meta({
      description:
        "Errors in the resource's section of the file, and properties that have no effect",
    }),
    properties: z.record(z.string(), z.string()),
  }).meta({ id: "Resource" })
);
const CHANGED = z.lazy(() =>
  z.strictObject({
    ...FULL.unwrap().shape,
    retried: z.literal(true).optional().meta({
      description: "The resource had failed, and is started again with its new definition",
    }),
  })
);
export const RESOURCE_PROBLEMS = [
  "ha.no-such-resource",
  "ha.bad-file",
  "config.no-quorum",
] as const;
/** The refusals of a change that gives a resource instances. */
export const INSTANCE_PROBLEMS = ["ha.rule-conflict", "ha.instances-unsupported"] as const;
export const MOVE_PROBLEMS = [
  "ha.no-such-node",
  "ha.node-unfit",
  "ha.disarmed",
  "ha.cannot-move",
  "ha.not-ready",
] as const;
/** The body of a request to move a resource. */
export const MOVE = z.strictObject({
  node: z.string(),
  cold: z.boolean().optional().describe(
    "Stop and start the resource, even if a live migration is possible",
  ),
  dry_run: DRY,
  timeout_s: JOB_TIMEOUT,
});

export const haRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/ha",
    summary: "Returns the state of the manager and of the agents, and the scores of the nodes",
    answer: {
      status: 200,
      content: z.lazy(() => z.strictObject({ schema: z.literal("pentad.ha/1"), view: HA_VIEW })),
    },
    problems: ["join.not-a-member"],
    handle: ({ node }) => json({ schema: "pentad.ha/1", view: node.streamView("ha") }),
  }),
  route({
    method: "GET",
    path: "/v1/ha/resources",
    summary: "Lists all resources with their current and wanted states",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.resources/1"),
          resources: z.array(FULL),
          faults: z.array(FAULT),
          misnamed: z.array(MISNAMED).optional(),
          groups: z.array(GROUP_MEMBERS),
        })
      ),
    },
    problems: [],
    async handle({ node }) {
      const files = await haFilesOf(node);
      const written = await writtenResources(files);
      const now = await readItems<ResourceStatus>(await node.resources());
      const known = new Map(now.map((each) => [each.id, each]));
      const resources = function* () {
        for (const each of written.values()) yield whole(each, known.get(each.id));
        yield* now.filter((each) => isLeft(each) && !written.has(each.id)).map(removed);
      };
      const { misnamed } = node.overview().ha;
      const document = {
        schema: "pentad.resources/1",
        resources: [],
        faults: files.faults,
        ...(misnamed !== undefined && { misnamed }),
        groups: groupsOf(files),
      };
      return await jsonWithList(document, "resources", resources());
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/resources",
    summary: "Adds a resource; its wanted state defaults to started",
    body: z.strictObject({ id: ID, ...RESOURCE_PROPERTIES.shape }),
    answer: { status: 201, content: FULL, headers: { Location: "The URL of the resource" } },
    problems: [
      ...["ha.exists", "ha.bad-resource", "ha.too-large", "ha.too-many", "ha.disarmed"] as const,
      ...["ha.cannot-run-container", "ha.database-unreplicated", "ha.database-folder"] as const,
      "ha.database-unready",
      ...INSTANCE_PROBLEMS,
      "ha.hooks-unsupported",
      "ha.routing-unsupported",
      ...RESOURCE_PROBLEMS,
    ],
    async handle(call) {
      const { id, ...given } = call.body;
      checkKeys(id, given);
      checkSize(id, given, call.node.overview().nodes);
      const properties = await withDigest(call.node, id, { given, isChange: false });
      const text = await add(call, id, properties);
      const headers = { Location: `/v1/ha/resources/${id}` };
      return json(whole(justWritten(text, id), call.node.resource(id)), 201, headers);
    },
  }),
  route({
    method: "GET",
    path: "/v1/ha/resources/{id}",
    summary: "Returns one resource",
    answer: { status: 200, content: FULL, headers: ETAG },
    problems: ["ha.no-such-resource", "ha.bad-file"],
    async handle(call) {
      const tag = tagOf(call, RESOURCES_FILE);
      return json(await show(call, idOf(call)), 200, tag);
    },
  }),
  route({
    method: "GET",
    path: "/v1/ha/resources/{id}/output",
    summary: "Returns the latest output of a resource and its agent on this node",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.output/1"),
          id: z.string(),
          node: z.string(),
          output: z.string(),
        })
      ),
    },
    problems: ["ha.no-such-resource", "ha.bad-file"],
    handle: async (call) => {
      const { id } = await show(call, idOf(call));
      const output = isResourceId(id) ? await call.node.resourceOutput(id) : "";
      const node = call.node.overview().node?.name ?? "";
      return json({ schema: "pentad.output/1", id, node, output });
    },
  }),
  route({
    method: "PATCH",
    path: "/v1/ha/resources/{id}",
    summary: "Changes properties of a resource; null removes one",
    headers: IF_MATCH,
    body: z.strictObject({
      ...PROPERTY_CHANGES,
      param_changes: LINE.optional().meta({
        description:
          "ocf: agent parameters to change, as NAME=VALUE pairs, quoted as in a shell; " +
          "NAME= removes one, and the others are kept",
      }),
    }),
    answer: { status: 200, content: CHANGED },
    problems: [
      ...["ha.bad-resource", "ha.too-large", "ha.cannot-run-container", "ha.disarmed"] as const,
      "ha.database-folder",
      ...INSTANCE_PROBLEMS,
      "ha.service-unmanaged",
      "ha.hooks-unsupported",
      "ha.routing-unsupported",
      "config.version-mismatch",
      ...RESOURCE_PROBLEMS,
    ],
    async handle(call) {
      const id = idOf(call);
      const mustMatch = await preconditionOn(call, RESOURCES_FILE);
      if (isStart(call.body)) {
        // This node may be lagging behind, so wait until it has the latest state of the resource.
        await call.node.barrier();
        const now = await show(call, id);
        if (now.wanted === "ignored" && now.protection?.cause === "unmanaged") {
          const { reason, remedy } = now.protection;
          throw new ProblemError("ha.service-unmanaged", `"${id}": ${reason}; ${remedy}`);
        }
        // To start a resource that has failed on every node, ask the manager to retry it: its
        // wanted state is already `started`, so setting that again would have no effect.
        if (hasFailed(now) && now.wanted === "started") {
          mustMatch();
          mustBeArmed(call);
          await order(call, `retry ${id}`);
          return json(now);
        }
      }
      const { param_changes: paramChanges, ...given } = call.body;
      const named = paramChanges === undefined ? given : { ...given, params: paramChanges };
      checkKeys(id, named);
      checkSize(id, given, call.node.overview().nodes);
      const change = await withDigest(call.node, id, { given, isChange: true });
      const retried = mayBeMended(call, id, named);
      let next = "";
      await updateFile(call, RESOURCES_FILE, (text) => {
        const record = recordedIn(call.node, RESOURCES_FILE);
        next = changeResource(text, id, { change, paramChanges, record });
        // A retry finds the ETag changed by its own first attempt.
        if (!call.mayBeRetry || next !== text) mustMatch();
        checkDatabase(call.node, next, { id, isNew: false });
        if (!retried) return next;
        const commands = addCommand(readText(call, COMMANDS_FILE), `retry ${id}`);
        return [{ path: RESOURCES_FILE, text: next }, { path: COMMANDS_FILE, text: commands }];
      }, [COMMANDS_FILE]);
      const shown = whole(justWritten(next, id), call.node.resource(id));
      return json({ ...shown, ...(retried && { retried }) });
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/ha/resources/{id}",
    summary: "Stops a resource and removes it",
    headers: IF_MATCH,
    answer: { status: 200, content: DONE },
    problems: ["config.version-mismatch", ...RESOURCE_PROBLEMS],
    async handle(call) {
      const id = idOf(call);
      const mustMatch = await preconditionOn(call, RESOURCES_FILE);
      const leaveGroup = await leavingGroup(call, id);
      const remove = (text: string) => {
        const updates = removeResource(text, id, recordedIn(call.node, RESOURCES_FILE));
        mustMatch();
        return [...updates, ...leaveGroup()];
      };
      await updateFile(
        call,
        RESOURCES_FILE,
        (text) => removeOnce(call, "ha.no-such-resource", () => remove(text)),
        [recordOf(RESOURCES_FILE), RULES_FILE, recordOf(RULES_FILE)],
      );
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/resources/{id}/migrate",
    summary: "Asks the manager to move a resource to a node",
    body: MOVE,
    answer: { status: 202, content: DONE },
    problems: [...MOVE_PROBLEMS, ...RESOURCE_PROBLEMS],
    async handle(call) {
      return await moveResource(call, idOf(call));
    },
  }),
];

type AnyCall = Call<unknown, unknown>;

/** Asks the manager to move a resource, and with it all resources that must be on the same node. */
export async function moveResource(
  call: Call<unknown, z.infer<typeof MOVE>>,
  id: string,
): Promise<Response> {
  mustBeArmed(call);
  const now = await show(call, id);
  const target = memberNamed(call, call.body.node);
  mustAcceptResources(target);
  const { rules } = await haFilesOf(call.node);
  mustBeMovable(now, target.name, rules);
  mustBeReady(now, target.name);
  mustSuitLeaders(id, target.name, { rules, placeOf: (each) => call.node.resource(each) });
  if (call.body.dry_run === true) return done(202);
  const command = `migrate ${id} ${target.name}${call.body.cold === true ? " cold" : ""}`;
  return answerMove(await orderMove(call, command, call.body.timeout_s));
}

/** True if a resource has failed on every node, and this change may let it start. */
function mayBeMended(
  { node }: AnyCall,
  id: string,
  change: Readonly<Record<string, unknown>>,
): boolean {
  const now = node.resource(id);
  return now !== null && hasFailed(now) && (change.state ?? now.wanted) === "started" &&
    Object.keys(change).some((key) => PROPERTIES.get(key)?.appliesAtStart) &&
    node.overview().ha.mode !== "disarmed";
}

/** True if the resource has failed on every node, or one of its instances has failed. */
export function hasFailed(resource: ResourceStatus): boolean {
  return perNode([resource]).some(({ state }) => state === "error");
}

/** True if the change only requests that the resource be started. */
function isStart({ state, ...rest }: Readonly<Record<string, unknown>>): boolean {
  return state === "started" && Object.keys(rest).length === 0;
}

function idOf(call: AnyCall): string {
  const id = call.parameters.id ?? "";
  if (isResourceId(id)) return id;
  throw new ProblemError("ha.no-such-resource", resourceIdFault(id));
}

/**
 * Returns one resource. A removed resource is still returned until it is known to have stopped
 * completely.
 */
async function show(call: AnyCall, id: string): Promise<z.infer<typeof FULL>> {
  const all = await writtenResources(await haFilesOf(call.node));
  const written = all.get(id);
  const now = call.node.resource(id);
  if (written !== undefined) return whole(written, now);
  if (now !== null && isLeft(now)) return removed(now);
  const meant = askMeant(id, [...all.keys()]);
  throw new ProblemError("ha.no-such-resource", `there is no resource "${id}"${meant}`);
}

/** Combines a resource's definition from `ha/resources.cfg` with its state from the status. */
function whole(
  { id, properties, wanted, remarks }: WrittenResource,
  now: ResourceStatus | null | undefined,
): z.infer<typeof FULL> {
  return {
    id,
    state: now?.state ?? "unknown",
    wanted: wanted ?? properties.get("state") ?? "started",
    node: now?.node ?? null,
    home: now?.home ?? null,
    // If the manager cannot read the section of a resource, it reports no state for that resource;
    // in that case, show the error in the file as the reason.
    reason: now?.reason ?? remarks,
    running_s: now?.running_s ?? null,
    detail: now?.detail ?? "",
    ...(now?.size && { size: now.size }),
    ...(now?.restarts && { restarts: now.restarts, restarts_by_node: now.restarts_by_node }),
    ...(now?.crash_loops && { crash_loops: now.crash_loops }),
    ...(now?.retries && { retries: now.retries }),
    ...(now?.standby !== undefined && { standby: now.standby }),
    ...(now?.instances && { instances: now.instances }),
    ...(now?.endpoint !== undefined && { endpoint: now.endpoint }),
    ...(now?.standstill && { standstill: now.standstill }),
    ...(now?.disks && { disks: now.disks }),
    protected: now?.protected ?? false,
    ...(now?.protection && { protection: now.protection }),
    ...(now?.readiness && { readiness: now.readiness }),
    remarks,
    properties: Object.fromEntries(properties),
  };
}

function removed(now: ResourceStatus): z.infer<typeof FULL> {
  return { ...now, remarks: "", properties: {} };
}

/** True if the resource has been removed, but might not have stopped completely yet. */
function isLeft({ wanted }: { readonly wanted: string }): boolean {
  return wanted === "removed";
}

/** Adds a resource, and returns the new text of the resources file. */
async function add(call: AnyCall, id: string, properties: ResourceProperties): Promise<string> {
  const old = call.node.resource(id);
  // If a removed resource with this ID has not stopped completely, the manager would mistake its
  // remnants for the new resource.
  if (old !== null && isLeft(old) && old.state !== "stopped") {
    mustBeArmed(call);
    const why = `"${id}" is still being removed: ${old.state} on ${old.node}`;
    throw new ProblemError("ha.exists", why);
  }
  const added = {
    id,
    properties: { state: "started", ...properties, ...tolerance(id, properties) },
    mayBeRetry: call.mayBeRetry,
  };
  let next = "";
  await updateFile(call, RESOURCES_FILE, (text) => {
    const record = recordedIn(call.node, RESOURCES_FILE);
    const changed = addResource(text, { ...added, record });
    next = changed ?? text;
    checkDatabase(call.node, next, { id, isNew: true });
    return changed;
  });
  return next;
}
