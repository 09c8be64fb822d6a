/**
 * Hands a database's writer to its administrator as a plain server, and takes that over again as
 * `protect` does. The follower stays stopped meanwhile, so it has the state from before. Pure.
 *
 * @module
 */
import { notesOf, withNotes } from "../../../base/cluster/database_lineage.ts";
import {
  databasePath,
  DIFFERENCE_KEY,
  newDatabase,
  printDatabase,
  type ReplicatedDatabase,
  sharedConfigPath,
  trustedNodes,
} from "../../../base/cluster/replicated_database.ts";
import type { ResourceId } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  listFindings,
  NO_REQUIREMENTS,
  printRequirements,
  requirementsPath,
} from "../../../base/requirements/record.ts";
import { readResources, RESOURCES_FILE } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import { databaseIn, partsOf } from "../../databases/stored.ts";
import { setResource } from "../../files/definitions.ts";
import { type Cluster, waitOrFail } from "../../operation.ts";
import {
  cannotHandOver,
  type Handover,
  type Layout,
  type ReleaseOptions,
  type Transfer,
} from "../handover/handover.ts";
import {
  awaitSupports,
  pinService,
  recordState,
  releasePrograms,
  startByHand,
  startPrograms,
} from "../handover/tasks.ts";
import { listLivePlans, readRequirements } from "../outline.ts";
import type { Plan, Service } from "../plan.ts";
import { DONE, hostTask, runJob, type Task, type TaskStep } from "../task.ts";
import { taken } from "../task_list.ts";
import { admitInstance } from "./deferred.ts";
import type { DatabaseEngine, Facts } from "./engine.ts";
import { findLacks, inspectServer, listPackages, scriptFor } from "./host.ts";
import * as scripts from "./scripts.ts";
import { formatParameters, resourcesOf, setDeferredJob, untilProtected } from "./tasks.ts";

export function handOverDatabase(engine: DatabaseEngine): Handover<Facts> {
  return {
    locate: locateDatabase,
    describeKept: ({ plan }, _, { files }) =>
      listLivePlans(files).find(({ service }) => service.name === plan.service.name)?.unmanaged
        ?.kept ?? null,
    unmanage: (transfer, options) => listReleaseTasks(engine, transfer, options),
    *inspect({ plan, stamp }, { note }): Asking<Service<Facts>> {
      const { unit, data, port } = plan.service.details;
      const found = yield* inspectServer(engine, [unit, port]);
      const details = { ...found, stamp, former_unit: unit, former_data: data };
      const known = engine.describe(plan.service.details, plan.address);
      if (found.unit !== unit) note(`${found.unit} takes the place of ${unit}`);
      for (const line of engine.describe(details, plan.address)) {
        if (!known.includes(line)) note(line);
      }
      return { ...plan.service, packages: listPackages(details), details };
    },
    inspectHost: ({ plan }, { status }) =>
      findLacks(
        engine,
        plan,
        status.node?.name === plan.source ? scripts.CHECK_SOURCE : scripts.CHECK_STANDBY,
      ),
    manage: (transfer) => listReturnTasks(engine, transfer),
  };
}

function locateDatabase({ service: { name }, source }: Plan, cluster: Cluster): Layout {
  const database = databaseIn(cluster.files, name);
  const trusted = trustedNodes(database);
  const { writer, nodeRule } = partsOf(name);
  return {
    host: trusted.find((node) => node === database.writer) ?? trusted[0] ?? database.writer ??
      source,
    nodes: Object.keys(database.checks),
    programs: [writer],
    supports: resourcesOf(name, cluster).filter((id) => id !== writer),
    rule: nodeRule,
  };
}

function listReleaseTasks(
  engine: DatabaseEngine,
  transfer: Transfer<Facts>,
  { isRunning, isMoving, wantsCopy }: ReleaseOptions,
): readonly Task[] {
  const { plan } = transfer;
  const { source, standby, service: { name } } = plan;
  const task = (name: string, node: string, script: string) =>
    hostTask(plan, { name, node, run: scriptFor(engine, plan, script) });
  const check = (cluster: Cluster) => {
    if (notesOf(databaseIn(cluster.files, name), source).isPartial) {
      throw cannotHandOver(`the data on ${source} is half overwritten`);
    }
    const lack = wantsCopy && !isMoving ? findStandbyLack(plan, cluster) : null;
    if (lack !== null) {
      throw cannotHandOver(
        `the copy on ${standby} ${lack}, so your work would change the only complete one; see in ` +
          "pentad status what it needs, or make a backup and add --no-copy",
      );
    }
    if (isMoving || transfer.found.plan.unmanaged !== undefined) return;
    if (locateDatabase(plan, cluster).host !== source) throw cannotHandOver("it has just moved");
  };
  const release = releasePrograms(transfer);
  return [
    pinService(transfer),
    {
      ...release,
      check,
      isPointOfNoReturn: true,
      *run(cluster) {
        const step = yield* taken(release.run(cluster));
        if ("wait" in step) return step;
        check(cluster);
        // The reset erases what the record knows about the standby, so the plan keeps that.
        const kept = describeStandby(plan, isMoving, cluster);
        recordState(transfer, { ...plan.unmanaged, kept }, cluster);
        resetRecord(plan, [source, standby], cluster);
        setDeferredJob(cluster, name, null);
        return DONE;
      },
    },
    { ...task(`stopping the server on ${standby}`, standby, scripts.WITHDRAW), defer() {} },
    task("handing the server to systemd", source, scripts.HAND_OVER),
    ...isRunning ? [startByHand(transfer, scriptFor(engine, plan, scripts.START))] : [],
    awaitSupports(transfer),
  ];
}

/** Says why the standby's copy cannot stand for the present data; null if it can. */
function findStandbyLack({ standby, service }: Plan, { files, localDate }: Cluster): string | null {
  const database = databaseIn(files, service.name);
  if (notesOf(database, standby).isPartial) return "is half overwritten";
  if (!trustedNodes(database).includes(standby)) {
    return `has been outdated since ${localDate(database.at)} or longer`;
  }
  if (database.checks[standby]) return `has a fault (${database.checks[standby]})`;

  const findings = listFindings(readRequirements(files, service.resource), [standby]);
  const differs = findings.some(({ key, waived }) => key === DIFFERENCE_KEY && !waived);
  return differs ? "differs from the writer's" : null;
}

/** Says what the standby keeps. A repeated hand-over says what the first one has found. */
function describeStandby(plan: Plan<Facts>, isMoving: boolean, cluster: Cluster): string {
  const { standby, unmanaged, service: { details: { data } } } = plan;
  if (isMoving) return `${standby} keeps the data that you give up, in ${data}`;
  if (unmanaged?.kept) return unmanaged.kept;

  const lack = findStandbyLack(plan, cluster);
  return lack === null
    ? `${standby} keeps its copy as it is, in ${data}; its server is stopped`
    : `no copy of its present state is kept: the one on ${standby} ${lack}`;
}

/**
 * Forgets the lineage, and has the daemons of these nodes leave their instances alone. The epoch stays,
 * because an archive has the timelines up to that one.
 */
function resetRecord(
  { source, standby, service: { name } }: Plan,
  unmanaged: readonly string[],
  cluster: Cluster,
): void {
  const before = databaseIn(cluster.files, name);
  const fresh: ReplicatedDatabase = {
    ...newDatabase([source, standby], cluster.now),
    epoch: before.epoch,
    addresses: before.addresses,
  };
  const record = unmanaged.reduce(
    (each, node) =>
      withNotes(each, node, { isUnmanaged: true, isPartial: notesOf(before, node).isPartial }),
    fresh,
  );
  cluster.files.write(databasePath(name), printDatabase(record));
  cluster.files.remove(sharedConfigPath(name));
  const { writer } = partsOf(name);
  const { waived } = readRequirements(cluster.files, writer);
  cluster.files.write(requirementsPath(writer), printRequirements({ ...NO_REQUIREMENTS, waived }));
}

/** The standby is touched only once the new writer runs, so an undo finds its copy as it was. */
function listReturnTasks(engine: DatabaseEngine, transfer: Transfer<Facts>): readonly Task[] {
  const { plan, found } = transfer;
  const { source, standby } = plan;
  const task = (name: string, { run, undo }: { run: string; undo: string }) =>
    hostTask(plan, {
      name,
      node: source,
      run: scriptFor(engine, plan, run),
      undo: scriptFor(engine, plan, undo),
    });
  const define = (cluster: Cluster) => {
    resetRecord(plan, [standby], cluster);
    setParameters(engine, [found.plan, plan], cluster);
    return DONE;
  };
  return [
    pinService(transfer),
    task("preparing the server for replication", scripts.SET_UP_AGAIN),
    task("taking the server over from systemd", scripts.TAKE_OVER),
    {
      name: "accepting the data",
      check: define,
      run: define,
      undo(cluster) {
        resetRecord(plan, [source, standby], cluster);
        setParameters(engine, [plan, found.plan], cluster);
        return DONE;
      },
    },
    { name: "checking the server", run: (cluster) => awaitCheck(plan, cluster) },
    startPrograms(transfer, () => {}),
    renewStandby(engine, plan),
    {
      name: `copying the data to ${standby}`,
      run: (cluster) =>
        notesOf(databaseIn(cluster.files, plan.service.name), standby).isUnmanaged
          ? DONE
          : untilProtected(plan, cluster),
    },
  ];
}

function awaitCheck({ source, service }: Plan, cluster: Cluster): TaskStep {
  const fault = databaseIn(cluster.files, service.name).checks[source];
  if (fault) throw new ProblemError("ha.database-unready", `${source}: ${fault}`);
  return fault === "" ? DONE : waitOrFail(cluster, `waiting for ${source} to check the instance`);
}

/** Parameters that the administrator has added stay. */
function setParameters(
  engine: DatabaseEngine,
  [from, { service: { resource, details } }]: readonly [Plan<Facts>, Plan<Facts>],
  cluster: Cluster,
): void {
  const { resources } = readResources(cluster.files.text(RESOURCES_FILE));
  const action = resources.get(resource as ResourceId)?.action;
  const [former, wanted] = [engine.parameters(from.service.details), engine.parameters(details)];
  const kept = Object.entries(action?.kind === "ocf" ? action.parameters : {})
    .filter(([key]) => Object.hasOwn(wanted, key) || !Object.hasOwn(former, key));
  const parameters = { ...Object.fromEntries(kept), ...wanted, shared_config: details.config };
  setResource(cluster, resource, { params: formatParameters(parameters) });
}

function renewStandby(engine: DatabaseEngine, plan: Plan<Facts>): Task {
  const { standby: node, service: { name: database, details: { unit } } } = plan;
  const job = {
    ...scriptFor(engine, plan, scripts.RENEW),
    name: `setting the old copy on ${node} aside`,
  };
  // A server of Redis runs without data, and fetches a copy whenever it begins to follow.
  const admission = { isNew: engine.engine !== "redis" };
  return {
    name: job.name,
    node,
    *run(cluster) {
      const step = yield* runJob(plan, job, cluster);
      if ("wait" in step) return step;
      const record = admitInstance(databaseIn(cluster.files, database), node, admission);
      cluster.files.write(databasePath(database), printDatabase(record));
      return DONE;
    },
    defer(cluster) {
      const name = `${database}: ${job.name}`;
      setDeferredJob(cluster, database, { ...job, name, node, database, unit, admission });
      cluster.note(
        `${node} is away; when it returns, it sets its old copy aside, and gets a new one`,
      );
    },
  };
}
