/**
 * Protects a database server with its own replication. The result is what `database add` makes. The
 * standby begins empty, so its daemon fetches the first copy as it would any later one. Pure.
 *
 * @module
 */
import { adviseInstall } from "../../../base/platform/distribution.ts";
import { databaseResource } from "../../../base/cluster/replicated_database.ts";
import { DEFERRED_FILE } from "../../../base/tree_paths.ts";
import { ENGINES } from "../../../ha/mod.ts";
import { ask, type Asking } from "../../calls.ts";
import { databaseIn } from "../../databases/stored.ts";
import type { Cluster } from "../../operation.ts";
import type { Lack, Script } from "../host_calls.ts";
import type { Plan, ProtectRequest, Service } from "../plan.ts";
import type { Preflight } from "../preflight.ts";
import { cannotProtect, nameFor, type Recipe, recipe } from "../recipe.ts";
import { hostTask, lookAtDistribution, lookForLines, type Task } from "../task.ts";
import { parseDeferredJobs } from "./deferred.ts";
import type { DatabaseEngine, Facts } from "./engine.ts";
import { MARIADB } from "./mariadb.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";
import * as scripts from "./scripts.ts";
import { addTasks, removeTasks } from "./tasks.ts";

export const DATABASE_RECIPES: readonly Recipe<unknown>[] = [POSTGRESQL, MARIADB, REDIS]
  .map((engine) =>
    recipe<Facts>({
      name: engine.engine,
      recognizes: (service) => engine.names.test(unitName(service)),
      inspect: (request, cluster) => inspect(engine, request, cluster),
      inspectHost: (plan, cluster) => inspectHost(engine, plan, cluster),
      listPorts: ({ service }) => [Number(service.details.port)],
      describe: (plan) => describe(engine, plan),
      protect: (plan) => protect(engine, plan),
      keeperOf: ({ service }, { files }) => databaseIn(files, service.name).writer,
      inspectWayBack: (plan) => inspectWayBack(engine, plan),
      unprotect: (plan) => unprotect(engine, plan),
    })
  );

function unitName(service: string): string {
  return service.replace(/\.service$/, "");
}

function* inspect(
  engine: DatabaseEngine,
  request: ProtectRequest,
  { now }: Cluster,
): Asking<Service<Facts>> {
  const { data, config, size, place } = request;
  if (data.length > 0 || config.length > 0 || size !== undefined || place !== undefined) {
    throw cannotProtect(
      "a database replicates itself, so leave out --data, --config, --size and --place; " +
        "or add --disk, to keep it on a replicated disk instead",
    );
  }
  const service = unitName(request.service);
  const script = `${scripts.INSPECTION}\n${engine.inspect}`;
  const { code, out, err } = yield* ask("lookAtHost", { script, args: [service] });
  if (code !== 0) {
    throw cannotProtect(err.trim().split("\n").at(-1) || `${service} does not answer`);
  }
  const stamp = new Date(now).toISOString().replace(/:|\.\d+/g, "");
  const details = { ...parseFacts(out), stamp };
  const name = nameFor(request, service.includes("@") ? service : engine.engine);
  return {
    name,
    resource: databaseResource(name),
    // The scripts handle the unit, and no file is copied with its numeric owner.
    units: [],
    users: [],
    packages: details.packages.split("\n").filter((each) => each !== ""),
    directories: [],
    details,
  };
}

/** Parses lines of the form `NAME VALUE`. A name that is repeated has a list. */
function parseFacts(text: string): Facts {
  const facts: Record<string, string> = {};
  for (const [, name = "", value = ""] of text.matchAll(/^([a-z_]+) ?(.*)$/gm)) {
    facts[name] = facts[name] ? `${facts[name]}\n${value}` : value;
  }
  return facts as Facts;
}

function* inspectHost(
  engine: DatabaseEngine,
  plan: Plan<Facts>,
  { status }: Cluster,
): Asking<readonly Lack[]> {
  const check = status.node?.name === plan.source ? scripts.CHECK_SOURCE : scripts.CHECK_STANDBY;
  return yield* findLacks(engine, plan, check);
}

function* inspectWayBack(engine: DatabaseEngine, plan: Plan<Facts>): Asking<Preflight> {
  const isStopped = plan.started?.length === 0;
  const { unit, data } = plan.service.details;
  const notes = [
    "the server restarts, and loses the settings that are not in its files",
    `on ${plan.standby}, ${unit} stays masked, and the copy is set aside next to ${data}`,
  ];
  return { lacks: isStopped ? [] : yield* findLacks(engine, plan, scripts.CHECK_START), notes };
}

function* findLacks(
  engine: DatabaseEngine,
  plan: Plan<Facts>,
  check: string,
): Asking<readonly Lack[]> {
  const { script, args } = scriptFor(engine, plan, check);
  const lines = yield* lookForLines(script, ...args);
  if (lines.length === 0) return [];
  const distribution = yield* lookAtDistribution();
  return lines.map((line) => {
    const [what = "", remedy = "", absent = ""] = line.split("\t");
    return { what, remedy: remedy || adviseInstall(distribution, [absent]) };
  });
}

function describe(engine: DatabaseEngine, plan: Plan<Facts>): readonly string[] {
  const { source, standby, address, service: { details } } = plan;
  const { unit, config, data, port, opens } = details;
  return [
    ...engine.describe(details, address),
    ...opens ? [`the server listens on all addresses from now on, on port ${port}`] : [],
    `${standby} gets a copy of the data; its own empty ${data} is set aside`,
    `${standby} gets ${config}, and from then on the writer's replaces that of the follower`,
    `${unit} is masked on ${source} and ${standby}, because pentad starts the servers`,
  ];
}

function protect(engine: DatabaseEngine, plan: Plan<Facts>): readonly Task[] {
  const { source, standby, service: { details } } = plan;
  const task = (name: string, node: string, { run, undo }: { run: string; undo: string }) =>
    hostTask(plan, {
      name,
      node,
      run: scriptFor(engine, plan, run),
      undo: scriptFor(engine, plan, undo),
    });
  return [
    task(`setting the empty server on ${standby} aside`, standby, scripts.CLEAR),
    task("preparing the server for replication", source, scripts.SET_UP),
    task("taking the server over from systemd", source, scripts.TAKE_OVER),
    ...addTasks(plan, engine.engine, {
      ...engine.parameters(details),
      shared_config: details.config,
    }),
  ];
}

/** The service comes back first, because the other node may be down. Its unit is masked meanwhile. */
function unprotect(engine: DatabaseEngine, plan: Plan<Facts>): readonly Task[] {
  const task = (name: string, node: string, script: string) =>
    hostTask(plan, { name, node, run: scriptFor(engine, plan, script) });
  return [
    ...removeTasks(plan, () => inspectWayBack(engine, plan)),
    task("handing the server back to systemd", plan.source, scripts.RELEASE),
    {
      ...task(`setting the copy on ${plan.standby} aside`, plan.standby, scripts.RETIRE),
      defer: (cluster) => deferRetirement(engine, plan, cluster),
    },
  ];
}

function deferRetirement(
  engine: DatabaseEngine,
  plan: Plan<Facts>,
  { files, note }: Cluster,
): void {
  const { standby: node, service: { name: database, details: { unit } } } = plan;
  const name = `${database}: setting the outdated copy aside`;
  const job = { ...scriptFor(engine, plan, scripts.RETIRE_LATER), name, node, database, unit };
  const others = parseDeferredJobs(files.text(DEFERRED_FILE)).filter((each) => each.name !== name);
  files.write(DEFERRED_FILE, JSON.stringify([...others, job]));
  note(`${node} is away, and sets its outdated copy aside when it returns`);
}

/** A plan of version 0.2.0 may have an address without a prefix, which no access rule takes. */
function formatNetwork(address: string | null): string {
  if (address === null || address.includes("/")) return address ?? "";
  return `${address}/${address.includes(":") ? 128 : 32}`;
}

/** Returns `body` with the functions of the engine, and with the facts as variables. */
function scriptFor(engine: DatabaseEngine, plan: Plan<Facts>, body: string): Script {
  const values = Object.entries({
    ...plan.service.details,
    name: plan.service.name,
    source: plan.source,
    address: formatNetwork(plan.address),
    process: ENGINES[engine.engine].process,
    signal: engine.signal,
  }).filter(([name]) => /^[a-z_]+$/.test(name));
  const variables = values.map(([name], at) => `${name}=\${${at + 1}}`).join(" ");
  return {
    script: [variables, scripts.FUNCTIONS, engine.functions, body].join("\n"),
    args: values.map(([, value]) => value),
  };
}
