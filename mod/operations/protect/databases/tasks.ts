/** The tasks that add a protected database to the cluster, and remove it. Pure. @module */
import { withNotes } from "../../../base/cluster/database_lineage.ts";
import {
  databasePath,
  printDatabase,
  sharedConfigPath,
  trustedNodes,
} from "../../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { DEFERRED_FILE } from "../../../base/tree_paths.ts";
import { type Engine, ENGINES } from "../../../ha/mod.ts";
import { isThere } from "../../../node/votes.ts";
import type { Asking } from "../../calls.ts";
import { beginDatabase, startDatabase } from "../../databases/add.ts";
import { dropDatabase, ownsAddress } from "../../databases/definition.ts";
import { databaseIn, partsOf } from "../../databases/stored.ts";
import { resourceIn, setResource } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { isWanted, stopAll, untilStarted } from "../group/members.ts";
import { pickRouting, type Plan } from "../plan.ts";
import { mustPass, type Preflight } from "../preflight.ts";
import { DONE, type Task, type TaskStep } from "../task.ts";
import { type DeferredJob, parseDeferredJobs } from "./deferred.ts";

export function addTasks(
  plan: Plan,
  engine: Engine,
  parameters: Readonly<Record<string, string>>,
): readonly Task[] {
  const { source, standby, address, service: { name } } = plan;
  const params = formatParameters(parameters);
  const define = (cluster: Cluster) => {
    const { agent } = ENGINES[engine];
    const nodes = [source, standby];
    const definition = { name, agent, nodes, params, address: address ?? undefined };
    beginDatabase(definition, cluster, plan.link?.addresses);
    if (address !== null) setResource(cluster, partsOf(name).address, pickRouting(plan.request));
    cluster.files.remove(sharedConfigPath(name));
    // A server of Redis runs without data, and fetches a copy whenever it begins to follow.
    if (engine === "redis") return DONE;
    const record = withNotes(databaseIn(cluster.files, name), standby, { isNew: true });
    cluster.files.write(databasePath(name), printDatabase(record));
    return DONE;
  };
  return [
    // This writes in the transaction that ends it, so the next task's undo covers it.
    { name: "adding the database", node: source, check: define, run: define },
    {
      name: "starting the database",
      isPointOfNoReturn: true,
      run: (cluster) => start(plan, cluster),
      undo: (cluster) => takeBack(plan, cluster),
    },
    { name: `copying the data to ${standby}`, run: (cluster) => untilProtected(plan, cluster) },
  ];
}

function start({ service: { name }, address }: Plan, cluster: Cluster): TaskStep {
  const { writer } = partsOf(name);
  if (isWanted(cluster, writer)) return untilStarted(cluster, [writer]);
  const step = startDatabase({ name, hasAddress: address !== null }, { ...cluster, note() {} });
  return "wait" in step ? step : { wait: `waiting for ${writer} to start` };
}

/** The tasks before this one give the source its server back, which must still have the newest data. */
function takeBack({ service: { name }, source }: Plan, cluster: Cluster): TaskStep {
  if (cluster.files.read(databasePath(name)) === null) return DONE;
  const stopping = stopAll(cluster, resourcesOf(name, cluster));
  if ("wait" in stopping) return stopping;
  const { writer } = databaseIn(cluster.files, name);
  if ((writer ?? source) !== source) {
    const why = `${writer} has become the writer, so the database stays; run pentad ha start ` +
      partsOf(name).writer;
    throw new ProblemError("ha.task-failed", why);
  }
  dropDatabase(cluster, name, ownsAddress(cluster, name));
  return DONE;
}

/**
 * A copy may take hours, so the time limit applies only while something is wrong. Nothing is left to
 * do or undo then: the standby keeps trying, and the verdict says that the database is unprotected.
 */
export function untilProtected({ service: { name } }: Plan, cluster: Cluster): TaskStep {
  const starting = untilStarted(cluster, resourcesOf(name, cluster));
  if ("wait" in starting) return starting;
  const { current, checks } = databaseIn(cluster.files, name);
  const behind = Object.keys(checks).find((node) => !Object.hasOwn(current, node));
  if (behind === undefined) return DONE;
  const isUp = cluster.status.nodes.some((node) => node.name === behind && isThere(node.state));
  const fault = isUp ? checks[behind] : "it is not online";
  if (!fault) return { wait: `waiting for ${behind}` };
  if (!cluster.isOverdue) return { wait: `${behind}: ${fault}` };
  cluster.note(
    `${behind} has no copy yet: ${fault}; pentad keeps trying, see pentad database list`,
  );
  return DONE;
}

export function removeTasks(plan: Plan, preflight: () => Asking<Preflight>): readonly Task[] {
  const { service: { name }, source } = plan;
  const mustKeep = (cluster: Cluster) => {
    const database = databaseIn(cluster.files, name);
    if (database.writer === source && trustedNodes(database).includes(source)) return;
    const why = `${source} is no longer the writer with every confirmed transaction; see pentad ` +
      "database list";
    throw new ProblemError("ha.cannot-unprotect", why);
  };
  return [
    {
      name: "stopping the database",
      // The writer's node must be up, or the service would not come back.
      node: source,
      check: mustKeep,
      *run(cluster) {
        if (isWanted(cluster, partsOf(name).writer)) mustPass(yield* preflight(), "unprotect");
        return stopAll(cluster, resourcesOf(name, cluster));
      },
      undo(cluster) {
        if (plan.started?.length === 0) return DONE;
        for (const id of resourcesOf(name, cluster)) setResource(cluster, id, { state: "started" });
        return DONE;
      },
    },
    {
      name: "removing the database",
      isPointOfNoReturn: true,
      run(cluster) {
        const stopping = stopAll(cluster, resourcesOf(name, cluster));
        if ("wait" in stopping) return stopping;
        mustKeep(cluster);
        dropDatabase(cluster, name, ownsAddress(cluster, name));
        return DONE;
      },
    },
  ];
}

export function resourcesOf(name: string, cluster: Cluster): readonly string[] {
  const { writer, address } = partsOf(name);
  return (ownsAddress(cluster, name) ? [writer, address] : [writer])
    .filter((id) => resourceIn(cluster, id) !== null);
}

export function formatParameters(parameters: Readonly<Record<string, string>>): string {
  return Object.entries(parameters).map(([key, value]) => `${key}=${shellWord(value)}`).join(" ");
}

/** Replaces the job that waits for a database's standby. */
export function setDeferredJob(
  { files }: Pick<Cluster, "files">,
  database: string,
  job: DeferredJob | null,
): void {
  const all = parseDeferredJobs(files.text(DEFERRED_FILE));
  if (job === null && all.length === 0) return;
  const others = all.filter((each) => each.database !== database);
  files.write(DEFERRED_FILE, JSON.stringify(job === null ? others : [...others, job]));
}
