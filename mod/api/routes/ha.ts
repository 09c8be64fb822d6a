/** `/v1/ha`: HA resources, and commands to the manager. @module */
import * as z from "zod";
import { isResourceId, resourceIdFault } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { askMeant } from "../../base/text/resource_names.ts";
import {
  addResource,
  changeResource,
  haFilesOf,
  justWritten,
  recordedIn,
  removeResource,
  RESOURCES_FILE,
  type WrittenResource,
  writtenResources,
} from "../ha_files.ts";
import { recordOf, RULES_FILE } from "../../ha/mod.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { checkDatabase } from "../databases.ts";
import { KIND_PROPERTIES } from "../../ha/agents/action.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { groupsOf } from "../resource_groups.ts";
import { leavingGroup } from "../rule_changes.ts";
import { FAULT, GROUP_MEMBERS, MISNAMED, RESOURCE } from "../schemas.ts";
import { checkSize } from "../size_check.ts";
import { mustBeArmed, order } from "./ha_mode.ts";
import { readItems } from "../http/listing.ts";
import { jsonWithList } from "../http/long_json.ts";
import { DRY, memberNamed } from "./node_orders.ts";
import { withDigest } from "../new_container.ts";
import { removeOnce, updateFile } from "../transact.ts";

/** A single line of text: a value with a line break could add a property to the file. */
const LINE = z.string().max(4096).regex(/^[^\p{Cc}]*$/u, "must be one line of text")
  .regex(/^(\S|$)/, "must not begin with a space").regex(/(\S|^)$/, "must not end with a space");
/**
 * Number of attempts to start or to move a resource before it counts as failed, as in Proxmox VE.
 */
const TRIES = z.int().min(0).max(100);

/** States in which a resource can be moved. */
const MOVABLE: readonly string[] = ["started", "request_start"];

const SECONDS = z.int().min(1).max(86_400);

const PROPERTIES = z.strictObject({
  command: LINE.min(1).optional().meta({
    description: "exec: the command to run; container: overrides the image's command",
  }),
  state: z.enum(["started", "stopped", "disabled", "ignored"]).optional(),
  max_restart: TRIES.optional(),
  max_relocate: TRIES.optional(),
  failback: z.int().min(0).max(1).optional().meta({
    description:
      "1 (default): the resource automatically returns to its previous node, or to one that " +
      "a rule prefers",
  }),
  recover_on: z.enum(["death", "storage"]).optional(),
  monitor: LINE.optional().meta({
    description: "exec, container: a command that checks the service; exit status 0 means healthy",
  }),
  cleanup: LINE.optional().meta({
    description:
      "exec: a command that stops whatever another service runs for this resource (for " +
      "example, a container)",
  }),
  address: LINE.optional().meta({
    description: "ip: the address; default: the name of the resource",
  }),
  cidr: z.int().min(1).max(128).optional().meta({ description: "ip: prefix length in bits" }),
  interface: LINE.optional().meta({
    description: "ip: network interface; default: the interface on the same network",
  }),
  agent: LINE.optional().meta({ description: "ocf: the agent as PROVIDER:TYPE" }),
  params: LINE.optional().meta({
    description: "ocf: agent parameters as NAME=VALUE pairs, quoted as in a shell",
  }),
  check_level: z.int().min(0).max(100).optional(),
  image: LINE.min(1).optional().meta({
    description: "container: its image; if no digest is given, pentad looks up the current one",
  }),
  compose: LINE.optional().meta({
    description: "container: path of a compose file, instead of an image",
  }),
  volumes: LINE.optional().meta({
    description: "container: space-separated mounts of the form " +
      "/PATH/ON/THE/HOST:/PATH/IN/THE/CONTAINER",
  }),
  publish: LINE.optional().meta({
    description: "container: space-separated port mappings of the form " +
      "[ADDRESS:]HOST_PORT:CONTAINER_PORT",
  }),
  env: LINE.optional().meta({
    description: "container: environment variables as NAME=VALUE pairs, quoted as in a shell",
  }),
  options: LINE.optional().meta({
    description: "container: additional options for docker run, quoted as in a shell",
  }),
  unit: LINE.optional().meta({
    description: "systemd: the unit; default: the name of the resource",
  }),
  on_stop_failure: z.enum(["fence", "block"]).optional().meta({
    description:
      "If a stop fails: fence the node, or block (leave the resource there, and try again)",
  }),
  start_timeout: SECONDS.optional(),
  stop_timeout: SECONDS.optional(),
  monitor_timeout: SECONDS.optional(),
  monitor_interval: SECONDS.optional(),
  failure_threshold: z.int().min(1).max(100).optional().meta({
    description:
      "Consecutive failed checks before the resource counts as failed; default 1, or 2 for a new " +
      "resource whose checks can be slow",
  }),
  memory: LINE.min(1).optional().meta({
    description: "Memory that the resource needs, such as 512M or 4G; nodes with less available " +
      "memory are skipped. Default: the size of its virtual machine, or its measured usage",
  }),
  cores: z.number().positive().max(4096).optional().meta({
    description: "Processor cores that the resource needs, such as 2 or 0.5",
  }),
  "auto-rebalance": z.int().min(0).max(1).optional().meta({
    description: "Whether rebalancing may move the resource: 1 allows it even if that " +
      "requires a restart, 0 forbids it; by default, only live migration is allowed",
  }),
  comment: LINE.optional(),
});
type Properties = z.infer<typeof PROPERTIES>;

const ID = z.string().refine(
  isResourceId,
  "must be kind:name, such as exec:web; a name has at most 64 characters from A-Z a-z 0-9 _ . - " +
    '(for an IPv6 address, choose a name, as in ip:NAME, and give the address as "address" or ' +
    "--address)",
);
const FULL = z.lazy(() =>
  z.strictObject({
    ...RESOURCE.unwrap().shape,
    remarks: z.string().meta({
      description:
        "Errors in the resource's section of the file, and properties that have no effect",
    }),
    properties: z.record(z.string(), z.string()),
  })
);
export const RESOURCE_PROBLEMS = [
  "ha.no-such-resource",
  "ha.bad-file",
  "config.no-quorum",
] as const;
export const MOVE_PROBLEMS = [
  "ha.no-such-node",
  "ha.node-unfit",
  "ha.disarmed",
  "ha.cannot-move",
] as const;
/** The body of a request to move a resource. */
export const MOVE = z.strictObject({
  node: z.string(),
  cold: z.boolean().optional().describe(
    "Stop and start the resource, even if a live migration is possible",
  ),
  dry_run: DRY,
});

export const haRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/ha",
    summary: "Returns the state of the manager and of the agents, and the scores of the nodes",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.ha/1"), view: z.unknown() })
      ),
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
    body: z.strictObject({ id: ID, ...PROPERTIES.shape }),
    answer: { status: 201, content: FULL },
    problems: [
      ...["ha.exists", "ha.bad-resource", "ha.too-large", "ha.too-many", "ha.disarmed"] as const,
      ...["ha.cannot-run-container", "ha.database-unreplicated", "ha.database-folder"] as const,
      "ha.database-unready",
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
    answer: { status: 200, content: FULL },
    problems: ["ha.no-such-resource", "ha.bad-file"],
    handle: async (call) => json(await show(call, idOf(call))),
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
    body: z.strictObject({
      ...nullable(),
      param_changes: LINE.optional().meta({
        description:
          "ocf: agent parameters to change, as NAME=VALUE pairs, quoted as in a shell; " +
          "NAME= removes one, and the others are kept",
      }),
    }),
    answer: { status: 200, content: FULL },
    problems: [
      ...["ha.bad-resource", "ha.too-large", "ha.cannot-run-container", "ha.disarmed"] as const,
      "ha.database-folder",
      ...RESOURCE_PROBLEMS,
    ],
    async handle(call) {
      const id = idOf(call);
      if (isStart(call.body)) {
        // This node may be lagging behind, so wait until it has the latest state of the resource.
        await call.node.barrier();
        const now = await show(call, id);
        // To start a resource that has failed on every node, ask the manager to retry it: its
        // wanted state is already `started`, so setting that again would have no effect.
        if (now.state === "error" && now.wanted === "started") {
          mustBeArmed(call);
          await order(call, `retry ${id}`);
          return json(now);
        }
      }
      const { param_changes: paramChanges, ...given } = call.body;
      checkKeys(id, paramChanges === undefined ? given : { ...given, params: paramChanges });
      checkSize(id, given, call.node.overview().nodes);
      const change = await withDigest(call.node, id, { given, isChange: true });
      let next = "";
      await updateFile(call, RESOURCES_FILE, (text) => {
        const record = recordedIn(call.node, RESOURCES_FILE);
        next = changeResource(text, id, { change, paramChanges, record });
        checkDatabase(call.node, next, { id, isNew: false });
        return next;
      });
      return json(whole(justWritten(next, id), call.node.resource(id)));
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/ha/resources/{id}",
    summary: "Stops a resource and removes it",
    answer: { status: 200, content: DONE },
    problems: RESOURCE_PROBLEMS,
    async handle(call) {
      const id = idOf(call);
      const leaveGroup = await leavingGroup(call, id);
      const remove = (text: string) => [
        ...removeResource(text, id, recordedIn(call.node, RESOURCES_FILE)),
        ...leaveGroup(),
      ];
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
      await moveResource(call, idOf(call));
      return done(202);
    },
  }),
];

type AnyCall = Call<unknown, unknown>;

/** Asks the manager to move a resource, and with it all resources that must be on the same node. */
export async function moveResource(
  call: Call<unknown, z.infer<typeof MOVE>>,
  id: string,
): Promise<void> {
  mustBeArmed(call);
  const now = await show(call, id);
  const target = memberNamed(call, call.body.node);
  // Also allow a move to an `isolated` node: this node cannot reach it, but the manager may still
  // be in contact with it.
  if (target.state !== "online" && target.state !== "isolated") {
    throw new ProblemError("ha.node-unfit", `"${target.name}" is ${target.state}`);
  }
  await mustBeMovable(call, now, target.name);
  if (call.body.dry_run === true) return;
  await order(call, `migrate ${id} ${target.name}${call.body.cold === true ? " cold" : ""}`);
}

/**
 * Throws if the HA files forbid the move, so that the client gets the error immediately rather than
 * from the manager later. The manager checks everything else.
 */
async function mustBeMovable(
  call: AnyCall,
  now: z.infer<typeof FULL>,
  node: string,
): Promise<void> {
  const { id, wanted, state, reason } = now;
  // A stopped virtual machine or Proxmox VE container can always be moved, because only its
  // configuration is reassigned to the other node.
  const isOwned = /^(vm|ct):/.test(id) && wanted !== "ignored" && state === "stopped";
  if (!isOwned && (wanted !== "started" || !MOVABLE.includes(state))) {
    const why = wanted === "started"
      ? `"${id}" is in state ${state}: ${reason}`
      : `the wanted state of "${id}" is ${wanted}`;
    throw new ProblemError("ha.cannot-move", why);
  }
  const { rules } = await haFilesOf(call.node);
  const closed = isResourceId(id) &&
    rules.bound(id).nodeRules.find(({ nodes }) => !nodes.has(node));
  if (!closed) return;
  const names = [...closed.nodes.keys()].join(", ");
  throw new ProblemError(
    "ha.cannot-move",
    `rule "${closed.id}" allows "${id}" to run only on ${names}`,
  );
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
    ...(now?.standby !== undefined && { standby: now.standby }),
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
async function add(call: AnyCall, id: string, properties: Properties): Promise<string> {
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

/**
 * Returns the default `failure_threshold` for a new resource. A health check that runs a program
 * can occasionally be slow, so one failure is tolerated. Other health checks cannot be slow: they
 * only test whether an address or a process exists.
 */
function tolerance(id: string, { monitor, failure_threshold: own }: Properties): Properties {
  const isAsked = /^(ocf|systemd|vm|ct|container):/.test(id) || monitor !== undefined;
  return isAsked && own === undefined ? { failure_threshold: 2 } : {};
}

/** Throws if a property belongs to another kind of resource. */
function checkKeys(id: string, properties: Readonly<Record<string, unknown>>): void {
  const kind = id.slice(0, id.indexOf(":"));
  const own = Object.entries(KIND_PROPERTIES).find(([name]) => name === kind)?.[1] ?? {};
  for (const [key, value] of Object.entries(properties)) {
    const owners = Object.entries(KIND_PROPERTIES).filter(([, all]) => key in all);
    if (value === undefined || value === null || owners.length === 0 || key in own) continue;
    const names = owners.map(([name]) => name).join(", ");
    throw new ProblemError(
      "ha.bad-resource",
      `"${id}": "${key}" applies only to resources of kind ${names}`,
    );
  }
}

function nullable() {
  const { command, state, ...others } = PROPERTIES.shape;
  const entries = Object.entries(others).map(([key, type]) => [key, type.nullable()]);
  return { command, state, ...Object.fromEntries(entries) as Nullable<typeof others> };
}

type Nullable<Shape extends Record<string, z.ZodType>> = {
  [Key in keyof Shape]: z.ZodNullable<Shape[Key]>;
};
