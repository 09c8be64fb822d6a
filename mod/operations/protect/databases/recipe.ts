/**
 * Protects a database server with its own replication. The result is what `database add` makes. The
 * standby begins empty, so its daemon fetches the first copy as it would any later one. Pure.
 *
 * @module
 */
import { databaseResource } from "../../../base/cluster/replicated_database.ts";
import type { Asking } from "../../calls.ts";
import { databaseIn } from "../../databases/stored.ts";
import type { Cluster } from "../../operation.ts";
import type { Lack } from "../host_calls.ts";
import { type Plan, planType, type ProtectRequest, type Service } from "../plan.ts";
import type { Preflight } from "../preflight.ts";
import { cannotProtect, nameFor, type Recipe, recipe } from "../recipe.ts";
import { hostTask, type Task } from "../task.ts";
import type { DatabaseEngine, Facts } from "./engine.ts";
import { handOverDatabase } from "./handover.ts";
import { findLacks, inspectServer, listPackages, scriptFor } from "./host.ts";
import { MARIADB } from "./mariadb.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";
import * as scripts from "./scripts.ts";
import { addTasks, removeTasks, setDeferredJob } from "./tasks.ts";
import { beginWithJobHold } from "../../jobs/hold.ts";
import { planJobWait } from "../../jobs/waiting.ts";
import { planJobRelease } from "../../jobs/release.ts";

export const DATABASE_RECIPES: readonly Recipe<unknown>[] = [POSTGRESQL, MARIADB, REDIS]
  .map((engine) =>
    recipe(planType<Facts>(engine.engine), {
      recognizes: (service) => engine.names.test(unitName(service)),
      inspect: (request, cluster) => inspect(engine, request, cluster),
      inspectHost: (plan, cluster) => inspectHost(engine, plan, cluster),
      locateData: ({ service }) => service.details.data,
      listPorts: ({ service }) => [Number(service.details.port)],
      describe: (plan) => describe(engine, plan),
      protect: (plan) => protect(engine, plan),
      keeperOf: ({ service }, { files }) => databaseIn(files, service.name).writer,
      inspectWayBack: (plan) => inspectWayBack(engine, plan),
      unprotect: (plan) => unprotect(engine, plan),
      handover: handOverDatabase(engine),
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
  const stamp = new Date(now).toISOString().replace(/:|\.\d+/g, "");
  const details = { ...yield* inspectServer(engine, [service]), stamp };
  const name = nameFor(request, service.includes("@") ? service : engine.engine);
  return {
    name,
    resource: databaseResource(name),
    // The scripts handle the unit, and no file is copied with its numeric owner.
    units: [],
    users: [],
    packages: listPackages(details),
    directories: [],
    details,
  };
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
    beginWithJobHold(plan, task("preparing the server for replication", source, scripts.SET_UP)),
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
    ...planJobWait(plan),
    ...removeTasks(plan, () => inspectWayBack(engine, plan)),
    task("handing the server back to systemd", plan.source, scripts.RELEASE),
    ...planJobRelease(plan),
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
  setDeferredJob({ files }, database, job);
  note(`${node} is away, and sets its outdated copy aside when it returns`);
}
