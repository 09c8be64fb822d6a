/**
 * The input file of `pentad simulate` (a cluster and the events that happen to it), and how it
 * becomes a simulation. `--schema` prints the JSON Schema generated from these definitions.
 *
 * @module
 */
import * as z from "zod";
import { isNodeName, isResourceId, MEMBERS_MAX } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";
import { PROFILE_NAMES } from "../../base/timing.ts";
import type { SimulationOptions } from "../../sim/mod.ts";

/** Maximum size of a simulation file in bytes. */
export const SIMULATION_BYTES_MAX: number = 4 * 1024 * 1024;
const SECONDS_MAX = 3600;

const FRACTION = z.number().min(0).max(1).default(0);
const NODE_NAME = z.string().refine(isNodeName, "must be a node name");
const RESOURCE_ID = z.string().refine(isResourceId, "must be kind:name");
const AT = z.number().min(0).max(SECONDS_MAX).optional()
  .meta({ description: "Seconds after the start; default: the time of the previous event" });
const ON_OFF = z.enum(["on", "off"]);

const PROPERTIES = z.record(
  z.string().regex(/^[a-z][a-z0-9_-]*$/),
  z.string().regex(/^[^\p{Cc}]*$/u),
);

const EVENT = z.discriminatedUnion("event", [
  z.strictObject({ at: AT, event: z.literal("power"), node: NODE_NAME, to: ON_OFF }),
  z.strictObject({ at: AT, event: z.literal("network"), node: NODE_NAME, to: ON_OFF }),
  z.strictObject({
    ...{ at: AT, event: z.literal("disk"), node: NODE_NAME },
    to: z.enum(["ok", "hung", "failing"]),
  }),
  z.strictObject({
    event: z.literal("delay"),
    seconds: z.number().min(0).max(SECONDS_MAX).meta({
      description: "Seconds until the next event",
    }),
  }),
  z.strictObject({
    ...{ at: AT, event: z.literal("service"), id: RESOURCE_ID },
    state: z.enum(["started", "stopped", "disabled", "ignored"]),
  }),
  z.strictObject({
    ...{ at: AT, event: z.literal("define"), id: RESOURCE_ID },
    properties: PROPERTIES.meta({
      description: "The properties to change; an empty value removes one",
    }),
  }),
  z.strictObject({ at: AT, event: z.literal("remove"), id: RESOURCE_ID }),
  z.strictObject({
    ...{ at: AT, event: z.literal("rules") },
    text: z.string().meta({ description: "The text of ha/rules.cfg" }),
  }),
  z.strictObject({ at: AT, event: z.literal("migrate"), id: RESOURCE_ID, node: NODE_NAME }),
  z.strictObject({
    ...{ at: AT, event: z.literal("maintenance"), node: NODE_NAME, to: ON_OFF },
    stay: z.literal(true).optional()
      .meta({
        description: "When maintenance is turned off, resources that were moved away from " +
          "the node do not return to it",
      }),
  }),
  z.strictObject({
    ...{ at: AT, event: z.literal("shutdown"), node: NODE_NAME },
    how: z.enum(["reboot", "poweroff", "restart", "stop"]).default("stop"),
  }),
  z.strictObject({ at: AT, event: z.literal("confirm-dead"), node: NODE_NAME }),
  z.strictObject({ at: AT, event: z.literal("ha"), to: z.enum(["armed", "disarmed"]) }),
]);
type Event = z.infer<typeof EVENT>;

/** The schema of the whole simulation file. */
const SIMULATION_FILE = z.strictObject({
  profile: z.enum(PROFILE_NAMES).default("standard"),
  seed: z.int().min(0).max(2 ** 31).default(1).meta({
    description: "Seed for random delays; a different number gives a different run",
  }),
  witness: z.union([z.boolean(), z.literal("remote")]).default(false).meta({
    description:
      'Where the third vote is: true for a shared disk, "remote" for another host, a folder or ' +
      "a bucket",
  }),
  nodes: z.array(z.strictObject({
    name: NODE_NAME,
    load: FRACTION.meta({
      description: "One-minute load average, divided by the number of processors",
    }),
    memory: FRACTION,
    io_delay: FRACTION,
    size: z.strictObject({
      memory_bytes: z.number().positive().max(2 ** 50),
      cores: z.number().positive().max(4096),
    }).optional().meta({
      description: "The node's capacity; if omitted, resource sizes are ignored on this node",
    }),
    watchdog: z.boolean().default(true)
      .meta({ description: "Without a watchdog, a timeout cannot prove that the node is dead" }),
    fence_device: z.boolean().optional()
      .meta({
        description: "A fence device can switch the node off, which immediately proves that " +
          "it is dead",
      }),
    maintenance: z.boolean().optional().meta({
      description: "The node is in maintenance, and runs no resources",
    }),
  })).min(1).max(MEMBERS_MAX),
  resources: z.array(z.strictObject({
    id: RESOURCE_ID,
    node: NODE_NAME.optional().meta({
      description: "The node that the resource is on; default: the manager chooses one",
    }),
    home: NODE_NAME.optional()
      .meta({ description: "The node that the resource was moved from and will return to" }),
    failed: z.string().optional()
      .meta({
        description: "Why the resource has already failed; if this is set, it is not retried",
      }),
    properties: PROPERTIES.default({}).meta({ description: "As in ha/resources.cfg" }),
  })).max(10_000).default([]),
  rules: z.string().default("").meta({ description: "The text of ha/rules.cfg" }),
  datacenter: z.string().default("").meta({ description: "The text of datacenter.cfg" }),
  events: z.array(EVENT).max(1000).default([]),
  seconds: z.number().min(1).max(SECONDS_MAX).optional()
    .meta({ description: "How many seconds to continue after the last event" }),
});
/** The content of a simulation file, including defaults. */
export type SimulationFile = z.infer<typeof SIMULATION_FILE>;

/** The JSON Schema of a simulation file (draft 2020-12). */
export function simulationSchema(): object {
  return z.toJSONSchema(SIMULATION_FILE, { io: "input" });
}

/** Parses a simulation file. If it is invalid, the error message says where. */
export function readSimulation(text: string): SimulationFile {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Users edit these files by hand, so comments and trailing commas are allowed, as in the
    // settings.
    const parsed = parseJsonPlaces(text);
    if (!parsed.ok) {
      const why = `the file is not JSON: line ${parsed.line}: ${parsed.why}`;
      throw new ProblemError("ha.bad-simulation", why);
    }
    ({ value } = parsed);
  }
  const read = SIMULATION_FILE.safeParse(value);
  if (!read.success) {
    const faults = read.error.issues.slice(0, 8).map(({ path, message }) =>
      `${path.length === 0 ? "the file" : path.map(String).join(".")}: ${message}`
    );
    throw new ProblemError("ha.bad-simulation", faults.join("; "));
  }
  const fault = strangerIn(read.data) ?? endlessIn(read.data);
  if (fault !== null) throw new ProblemError("ha.bad-simulation", fault);
  return read.data;
}

/**
 * How long the simulation continues after the last event, in seconds, for each profile: enough for
 * a failover and the start of its resources.
 */
const REST_SECONDS = { standard: 120, fast: 20, quiet: 20 } as const;

/** Returns the simulation that a file describes. */
export function simulationOf(file: SimulationFile): SimulationOptions {
  const times = timesOf(file.events);
  const events = file.events.flatMap((each, place): SimulationOptions["events"] => {
    if (each.event === "delay") return [];
    const { at: _, ...what } = each;
    return [{ at: times[place] ?? 0, what }];
  });
  const last = times.at(-1) ?? 0;
  return {
    ...{ seed: file.seed, profile: file.profile, witness: file.witness },
    nodes: file.nodes.map((node) => {
      const { io_delay: ioDelay, maintenance = false, fence_device: fenceDevice = false } = node;
      const { name, load, memory, watchdog } = node;
      const size = node.size && { memory: node.size.memory_bytes, cores: node.size.cores };
      return { size, name, load, memory, ioDelay, watchdog, maintenance, fenceDevice };
    }),
    resources: new Map(file.resources.map(({ id, properties }) => [id, properties])),
    placed: new Map(
      file.resources.flatMap(({ id, node }) => node === undefined ? [] : [[id, node]]),
    ),
    homes: new Map(
      file.resources.flatMap(({ id, home }) => home === undefined ? [] : [[id, home]]),
    ),
    failed: new Map(
      file.resources.flatMap(({ id, failed }) => failed === undefined ? [] : [[id, failed]]),
    ),
    ...{ rules: file.rules, datacenter: file.datacenter, events },
    // Events need not be listed in chronological order, so measure the time that the simulation
    // keeps running from the latest event, not from the last one listed.
    restMs: 1000 * Math.max(file.seconds ?? REST_SECONDS[file.profile], 1) +
      Math.max(0, ...events.map(({ at }) => at - last)),
  };
}

/** Returns when each event happens, in milliseconds after the start; for a delay, when it ends. */
function timesOf(events: readonly Event[]): readonly number[] {
  let now = 0;
  return events.map((each) => {
    if (each.event === "delay") now += 1000 * each.seconds;
    else if (each.at !== undefined) now = 1000 * each.at;
    return now;
  });
}

/**
 * Returns an error message about the first event that is too late to be simulated; null if there is
 * none.
 */
function endlessIn({ events }: SimulationFile): string | null {
  const place = timesOf(events).findIndex((at) => at > 1000 * SECONDS_MAX);
  return place < 0 ? null : `events.${place}: it must occur in the first ${SECONDS_MAX} seconds`;
}

/**
 * Returns an error message about the first event or resource that refers to a node that the file
 * does not define, or to a resource that does not exist at that time; null if there is none.
 */
function strangerIn({ nodes, resources, events, witness }: SimulationFile): string | null {
  const names = new Set(nodes.map(({ name }) => name));
  const ids = new Set(resources.map(({ id }) => id));
  if (names.size < nodes.length) return "nodes: a name appears twice";
  if (ids.size < resources.length) return "resources: an id appears twice";
  if (witness !== false && nodes.length !== 2) return "witness: requires exactly two nodes";
  const at = (place: string, what: Partial<Pick<Extract<Event, { node: string }>, "node">>) =>
    what.node === undefined || names.has(what.node)
      ? null
      : `${place}: there is no node "${what.node}"`;
  for (const [place, each] of resources.entries()) {
    for (const node of [each.node, each.home]) {
      const why = at(`resources.${place}`, node === undefined ? {} : { node });
      if (why !== null) return why;
    }
  }
  const times = timesOf(events);
  const order = [...events.entries()].sort(([a], [b]) => (times[a] ?? 0) - (times[b] ?? 0));
  for (const [place, each] of order) {
    const why = at(`events.${place}`, "node" in each ? { node: each.node } : {});
    if (why !== null) return why;
    if (each.event === "define") ids.add(each.id);
    if ("id" in each && !ids.has(each.id)) {
      return `events.${place}: there is no resource "${each.id}"`;
    }
    if (each.event === "remove") ids.delete(each.id);
    if (each.event === "disk" && witness === false) {
      return `events.${place}: a disk event needs a witness`;
    }
  }
  return null;
}
