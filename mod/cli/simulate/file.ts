/**
 * The input file of `pentad simulate` (a cluster and the events that happen to it), and how it
 * becomes a simulation. `--schema` prints the JSON Schema generated from these definitions.
 *
 * @module
 */
import * as z from "zod";
import { parseSections } from "../../api/imported_sections.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";
import { SECONDS_MAX, SIMULATION_FILE, type SimulationFile } from "../../explain/simulation.ts";
import type { SimulationOptions } from "../../sim/simulation.ts";

/** Maximum size of a simulation file in bytes. */
export const SIMULATION_BYTES_MAX: number = 4 * 1024 * 1024;

type Event = SimulationFile["events"][number];
export type { SimulationFile };

/** The JSON Schema of a simulation file (draft 2020-12). */
export function simulationSchema(): object {
  return z.toJSONSchema(SIMULATION_FILE.unwrap(), { io: "input" });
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
  const fault = strangerIn(read.data) ?? unknownCheckIn(read.data) ?? endlessIn(read.data);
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
      const { name, load, memory, watchdog, proxmox = false } = node;
      const size = node.size && { memory: node.size.memory_bytes, cores: node.size.cores };
      const { failing_checks: failingChecks = [] } = node;
      return {
        size,
        name,
        load,
        memory,
        ioDelay,
        watchdog,
        maintenance,
        fenceDevice,
        proxmox,
        failingChecks,
      };
    }),
    resources: new Map(file.resources.map(({ id, properties }) => [id, properties])),
    placed: new Map(
      file.resources.flatMap(({ id, node }) => node === undefined ? [] : [[id, node]]),
    ),
    instances: new Map(
      file.resources.flatMap(({ id, nodes }) => nodes ? [[id, [...new Set(nodes)]]] : []),
    ),
    homes: new Map(
      file.resources.flatMap(({ id, home }) => home === undefined ? [] : [[id, home]]),
    ),
    failedOn: new Map(
      file.resources.flatMap(({ id, failed_on: nodes }) => nodes ? [[id, nodes]] : []),
    ),
    copies: new Map(file.resources.flatMap(({ id, copies }) => copies ? [[id, copies]] : [])),
    notReady: new Map(
      file.resources.flatMap(({ id, not_ready: lacks }) => lacks ? [[id, lacks]] : []),
    ),
    causes: new Map(file.resources.flatMap(({ id, causes }) => causes ? [[id, causes]] : [])),
    failed: new Map(
      file.resources.flatMap(({ id, failed }) => failed === undefined ? [] : [[id, failed]]),
    ),
    ...{ rules: file.rules, datacenter: file.datacenter, events },
    checks: file.checks,
    padding: file.padding,
    protected: file.protected,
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

/** Returns an error message about the first check that is named, but not defined. */
function unknownCheckIn({ checks = "", nodes, events }: SimulationFile): string | null {
  const defined = new Set(parseSections(checks).sections.map(({ id }) => id));
  const unknown = [
    ...nodes.flatMap(({ failing_checks: names = [] }) => names),
    ...events.flatMap((each) => each.event === "check" ? [each.name] : []),
  ].find((name) => !defined.has(name));
  return unknown === undefined ? null : `checks: there is no check "${unknown}"`;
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
    for (
      const node of [
        each.node,
        each.home,
        ...each.nodes ?? [],
        ...each.failed_on ?? [],
        ...each.copies ?? [],
        ...Object.keys(each.not_ready ?? {}),
        ...Object.keys(each.causes ?? {}),
      ]
    ) {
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
