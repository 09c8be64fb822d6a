/**
 * `pentad simulate`: predicts what would happen in the cluster. It runs the daemon's own state
 * machines in virtual time.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { decodeText } from "../../base/codec/bytes.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { formatReason, isReasonCode } from "../../base/reason.ts";
import type { SimulationDocument } from "../../explain/simulation.ts";
import { isGuestId } from "../../ha/kinds.ts";
import type { Simulation } from "../../sim/simulation.ts";
import type { Cli } from "../cli.ts";
import { tellExposed } from "../client/protection.ts";
import { tellSilent } from "../output/outlook.ts";
import { safeText } from "../output/print.ts";
import { takeoverLines } from "../output/takeover_lines.ts";
import type { SimulationFile } from "../simulate/file.ts";

/** Desired states in which a resource is not running. */
const AT_REST: readonly string[] = ["stopped", "disabled"];

export function simulateCommand(cli: Cli): CommandUnknownOpts {
  return new Command("simulate")
    .description(
      "simulate events in the current cluster, or in one described by a file, and explain what would happen",
    )
    .argument("[file]", 'a cluster and its events as JSON; "-" reads standard input')
    .option("--power-off <node>", "simulate a power failure on this node in the current cluster")
    .option("--schema", "print the JSON Schema for input files")
    .option("--show-input", "print the current cluster as an input file that you can edit")
    .action(async (file, { powerOff, schema, showInput }) => {
      const form = await import("../simulate/file.ts");
      if (schema === true) {
        return cli.print.json(form.simulationSchema());
      }
      const ask = file === undefined
        ? await (await import("../simulate/live_cluster.ts")).liveCluster(cli.client)
        : form.readSimulation(await textOf(cli, file));
      if (powerOff !== undefined) {
        const name = ask.nodes.find((node) => node.name === powerOff)?.name;
        if (name === undefined) {
          throw new ProblemError("ha.no-such-node", `the cluster has no node "${powerOff}"`);
        }
        ask.events.push({ event: "power", node: name, to: "off" });
      }
      if (showInput === true) return cli.print.json(ask);
      await rehearse(cli, ask);
      if (file === undefined && powerOff !== undefined) await tellExposed(cli, powerOff);
    });
}

/** Runs the simulation that a file describes. */
export async function play(file: SimulationFile): Promise<Simulation> {
  const { simulationOf } = await import("../simulate/file.ts");
  const { simulate } = await import("../../sim/simulation.ts");
  const result = simulate(simulationOf(file));
  const [broken] = result.violations;
  if (broken !== undefined) throw new Error(`In a simulation: ${broken}`);
  return result;
}

/** Simulates `events` in the current cluster; prints nothing. */
export async function foresee(cli: Cli, events: SimulationFile["events"]): Promise<Simulation> {
  const { liveCluster } = await import("../simulate/live_cluster.ts");
  return await play(await withEvents(await liveCluster(cli.client), events));
}

/**
 * Runs the simulation that a file describes, and prints the result. The exit code is 3 if there is
 * no quorum at the end, or if a resource that should run is not running; resources listed in
 * `known` are exempt from that check.
 */
export async function rehearse(
  cli: Cli,
  file: SimulationFile,
  known: ReadonlySet<string> = new Set(),
): Promise<Simulation> {
  const result = await play(file);
  const missing = result.resources.filter(({ id, wanted, runs }) => (
    wanted && !runs && !known.has(id)
  ));
  if (missing.length > 0 || !result.quorate) cli.exit = EXIT.degraded;
  if (cli.print.format === "json") cli.print.json(documentOf(result));
  else await page(cli, result);
  return result;
}

/**
 * Simulates what a command would do (`--dry-run`). The exit code is 10 if a resource would change
 * location, 3 if a resource that should run would no longer run, and 0 if nothing would change.
 * `dying` names a node that is already silent; the simulation starts with that node alive, so that
 * `events` can make it fail.
 */
export async function dryRun(
  cli: Cli,
  events: SimulationFile["events"],
  dying: string | null = null,
): Promise<void> {
  const { liveCluster } = await import("../simulate/live_cluster.ts");
  await tellSilent(cli);
  const live = await liveCluster(cli.client, dying);
  const before = new Map(
    live.resources.map((resource) => {
      const { state = "started" } = resource.properties;
      const node = placeOf(resource);
      return [String(resource.id), { node, runs: node !== null && !AT_REST.includes(state) }];
    }),
  );
  const failed = new Set<string>(
    live.resources.flatMap(({ id, failed }) => failed === undefined ? [] : [id]),
  );
  const { resources } = await rehearse(cli, await withEvents(live, events), failed);
  const moves = resources.some(({ id, runs, ...place }) => {
    const node = placeOf(place);
    const old = before.get(id) ?? { node: null, runs: false };
    // A virtual machine or Proxmox VE container is assigned to a node even while it is stopped, so
    // it can move without running.
    const hasPlace = runs || (old.node !== null && isGuestId(id));
    return runs !== old.runs || (hasPlace && node !== old.node);
  });
  if (moves && cli.exit === EXIT.ok) cli.exit = EXIT.changes;
}

/** The node of a resource, or those of its instances; null if there is none. */
function placeOf(
  { node = null, nodes = [] }: {
    readonly node?: string | null | undefined;
    readonly nodes?: readonly string[] | undefined;
  },
): string | null {
  return nodes.length === 0 ? node : nodes.toSorted().join(",");
}

/**
 * Adds `events` to a description of the current cluster, and validates the result as if it were a
 * user's simulation file, so that errors are reported before the simulation begins.
 */
export async function withEvents(
  live: SimulationFile,
  events: SimulationFile["events"],
): Promise<SimulationFile> {
  for (const each of events) mustBeThere(live, each);
  const { readSimulation } = await import("../simulate/file.ts");
  return readSimulation(JSON.stringify({ ...live, events: [...live.events, ...events] }));
}

/**
 * Throws if an event names an unknown node or resource, with the same error that the real command
 * would report without `--dry-run`.
 */
function mustBeThere(
  { nodes, resources }: SimulationFile,
  event: SimulationFile["events"][number],
): void {
  if ("node" in event && !nodes.some(({ name }) => name === event.node)) {
    throw new ProblemError("ha.no-such-node", `the cluster has no node "${event.node}"`);
  }
  const known = !("id" in event) || event.event === "define" ||
    resources.some(({ id }) => id === event.id);
  if (!known) throw new ProblemError("ha.no-such-resource", `there is no resource "${event.id}"`);
}

/** Prints a simulation that the daemon has run. */
export async function printSimulation(cli: Cli, document: SimulationDocument): Promise<void> {
  if (cli.print.format === "json") return cli.print.json(document);
  const lines = document.lines.map(({ seconds, node, text, code, args }) => ({
    at: seconds * 1000,
    node: node ?? "",
    text,
    because: code !== null && isReasonCode(code) ? { code, args } : null,
  }));
  await page(cli, { ...document, lines });
}

export function documentOf({ lines, ...result }: Simulation): SimulationDocument {
  return {
    schema: "pentad.simulation/1",
    ...result,
    lines: lines.map(({ at, node, text, because }) => ({
      ...{ seconds: Math.round(at) / 1000, node: node === "" ? null : node, text },
      code: because?.code ?? null,
      why: because === null ? null : formatReason(because),
      args: because?.args ?? {},
    })),
  };
}

async function page(cli: Cli, result: Simulation): Promise<void> {
  const { lines, resources, faults, fenced, quorate } = result;
  const { printLine } = await import("../../sim/simulation.ts");
  for (const line of lines) if (line.at >= 0) cli.print.line(safeText(printLine(line)));
  cli.print.line("");
  cli.print.table(
    ["RESOURCE", "STATE", "NODE", "REASON"],
    resources.map(({ id, state, why, ...place }) => {
      return [id, cli.print.state(state), placeOf(place) ?? "–", safeText(why)];
    }),
  );
  cli.print.line("");
  for (const line of takeoverLines(result)) cli.print.line(line);
  cli.print.line(`fenced: ${fenced.length === 0 ? "none" : fenced.join(", ")}`);
  if (!quorate) cli.print.line("the remaining nodes have no quorum");
  for (const fault of faults) cli.print.line(safeText(`not in force: ${fault}`));
}

async function textOf(cli: Cli, path: string): Promise<string> {
  const { SIMULATION_BYTES_MAX } = await import("../simulate/file.ts");
  let bytes: Uint8Array | null;
  try {
    bytes = path === "-"
      ? await cli.io.stdin(SIMULATION_BYTES_MAX)
      : await cli.io.readFile(path, SIMULATION_BYTES_MAX);
  } catch (error) {
    const why = error instanceof Error ? error.message || error.name : String(error);
    throw new ProblemError("cli.usage", `cannot read "${path}": ${why}`);
  }
  const text = bytes === null ? null : decodeText(bytes);
  if (text !== null) return text;
  throw new ProblemError("cli.usage", `"${path}" must be a text file of at most 4 MiB`);
}
