/** The tasks of a restore. DESIGN.md says why each may be interrupted. Pure. @module */
import type { Problem } from "../../base/problem/problem.ts";
import { DEGRADED } from "../../base/problem/running_faults.ts";
import type { WorkerCall } from "../../base/shell/data_verbs.ts";
import { REPLACED_PREFIX, STAGING_FOLDER } from "../../base/snapshots/restore_verbs.ts";
import { ask, type Asking } from "../calls.ts";
import { callPatiently } from "../control/restart.ts";
import { resourceIn, setResource } from "../files/definitions.ts";
import { awaitJobs } from "../jobs/waiting.ts";
import { type Cluster, type Ground, waitOrFail } from "../operation.ts";
import { isWanted, stopAll, untilStarted } from "../protect/group/members.ts";
import { isTaskFailure } from "../protect/server/source_tasks.ts";
import {
  askDataWorker,
  DONE,
  errorOf,
  findOwnProblem,
  type Task,
  type TaskStep,
  TRY_AGAIN,
} from "../protect/task.ts";
import {
  buildPathCheck,
  cannotRestore,
  readState,
  type RestorePlan,
  SHUTDOWN_LIMIT_S,
} from "./plan.ts";

/** A higher exit status means that a signal has ended the worker, as a move of the disk does. */
const EXIT_MAX = 127;

/** What the task that replaces the files has come to. */
export interface Outcome {
  /** The snapshot that holds what was replaced. Null if a look has shown that nothing was. */
  readonly replaced?: number | null;
  /** Why that task has failed. It may have done its work nevertheless. */
  readonly fault?: Problem;
}

type TaskName =
  | "waiting for its jobs"
  | "stopping the service"
  | "mounting the disk"
  | "copying the files"
  | "returning to the snapshot"
  | "putting the files in place"
  | "unmounting the disk"
  | "starting the service"
  | "looking at the disk"
  | "deleting the replaced files"
  | "deleting the fetched backup"
  | "listing the snapshots"
  | "waiting for the service";

/** The output of the tasks that replace the files, or find out whether that has happened. */
export type Replacement = Required<Pick<Outcome, "replaced">>;

export type RestoreTask<Output = Replacement | undefined> = Task<TaskName, Output>;

/** A verb with the name of its job. */
type NamedCall<Name = string> = WorkerCall & { readonly name: Name };

export function listTasks(plan: RestorePlan, outcome: Outcome): readonly RestoreTask[] {
  const { name, paused, paths, storage, isFailing } = plan;
  const pause: readonly RestoreTask[] = paused.length === 0 ? [] : [
    {
      name: "waiting for its jobs",
      run: (cluster) => awaitJobs(cluster, { service: name }) ?? DONE,
    },
    { name: "stopping the service", run: (cluster) => stop(plan, cluster) },
  ];
  const mount: RestoreTask = {
    name: "mounting the disk",
    run: (cluster) => mountDisk(plan, cluster),
  };
  const copy = paths.length === 0 ? [] : [copyPaths(plan)];
  const preparation = isFailing ? [...pause, mount, ...copy] : [mount, ...copy, ...pause];
  const undo = (cluster: Cluster) => resumeService(plan, cluster);

  const unmount: RestoreTask = {
    name: "unmounting the disk",
    run: (cluster) => stopAll(cluster, [storage[1], ...paused]),
  };
  const restart: RestoreTask = {
    name: "starting the service",
    run: (cluster) => start(plan, cluster),
  };
  const replacement = paths.length === 0
    ? [returnDisk(plan), unmount, restart, ...lookAfterFault(plan, outcome)]
    : [placePaths(plan), restart, deleteReplaced(plan)];

  return [
    ...preparation.map((task, at) => at === 0 ? { ...task, undo } : task),
    ...replacement,
    ...plan.snapshot.origin === "import" ? [deleteImport(plan)] : [],
    publishList(plan),
    { name: "waiting for the service", run: (cluster) => awaitService(plan, cluster) },
  ];
}

/** Returns the node that has the file system mounted; null if none has. */
export function findHolder(files: string, { status }: Ground): string | null {
  const mounted = status.resources.find(({ id, state }) => id === files && state === "started");
  return mounted?.node ?? null;
}

/** Gives the resources the wanted states and the time limit that they had before the restore. */
export function resumeService(plan: RestorePlan, cluster: Cluster): TaskStep {
  limitShutdown(plan, false, cluster);
  setStates(plan.states, cluster);
  return DONE;
}

function stop(plan: RestorePlan, cluster: Cluster): TaskStep {
  limitShutdown(plan, true, cluster);
  return stopAll(cluster, plan.paused);
}

function limitShutdown({ hurried }: RestorePlan, isLimited: boolean, cluster: Cluster): void {
  if (hurried === null) return;
  const limit = isLimited ? String(SHUTDOWN_LIMIT_S) : hurried.stopTimeout;
  const server = resourceIn(cluster, hurried.id);
  if (server === null || (server.get("stop_timeout") ?? null) === limit) return;
  setResource(cluster, hurried.id, { stop_timeout: limit });
}

/** Sets the wanted states of those resources that exist. Returns true if any was different. */
export function setStates(states: RestorePlan["states"], cluster: Cluster): boolean {
  const changed = Object.entries(states)
    .filter(([id, state]) => resourceIn(cluster, id) !== null && readState(cluster, id) !== state);
  for (const [id, state] of changed) setResource(cluster, id, { state });
  return changed.length > 0;
}

/** Puts the resources back into the states that they had, and waits until they are there. */
export function awaitResumption(
  { states }: Pick<RestorePlan, "states">,
  cluster: Cluster,
): TaskStep {
  if (setStates(states, cluster)) return { wait: "resuming" };
  const inState = (state: string) => Object.keys(states).filter((id) => states[id] === state);
  const stopped = stopAll(cluster, inState("stopped"));
  return "wait" in stopped ? stopped : untilStarted(cluster, inState("started"));
}

/** A server counts as started although its units have failed, and a fault may predate the restore. */
function awaitService(plan: RestorePlan, cluster: Cluster): TaskStep {
  const step = awaitResumption(plan, cluster);
  if ("wait" in step) return step;

  for (const { id, detail } of cluster.status.resources) {
    if (!plan.paused.includes(id) || !detail.includes(DEGRADED)) continue;
    cluster.note(`warning: ${plan.name} has started, but ${detail}`);
  }
  return DONE;
}

/** Starts the disk if the plan may, and waits until it is mounted. */
export function mountDisk(
  { storage, states }: Pick<RestorePlan, "storage" | "states">,
  cluster: Cluster,
): TaskStep {
  const own = storage.filter((id) => id in states).map((id) => [id, "started"]);
  if (setStates(Object.fromEntries(own), cluster)) return { wait: "mounting" };
  mustBeWanted(storage, cluster);
  return untilStarted(cluster, storage);
}

/** Lets what ran before run again, and waits only for the disk, on which some work is left. */
function start(plan: RestorePlan, cluster: Cluster): TaskStep {
  const running = Object.entries(plan.states).filter(([, state]) => state === "started");
  limitShutdown(plan, false, cluster);
  setStates(Object.fromEntries(running), cluster);
  return mountDisk(plan, cluster);
}

function mustBeWanted(storage: readonly string[], cluster: Cluster): void {
  const stopped = storage.find((id) => !isWanted(cluster, id));
  if (stopped !== undefined) throw cannotRestore(`${stopped} has been stopped in the meantime`);
}

/** Returns a task of whichever host has the disk mounted, which may change at any moment. */
function besideDisk<Output>(
  { storage }: RestorePlan,
  name: TaskName,
  work: (cluster: Cluster) => Asking<TaskStep<Output>>,
): RestoreTask<Output> {
  const [, files] = storage;
  return {
    name,
    findNode: (cluster) => findHolder(files, cluster) ?? cluster.status.node?.name ?? "",
    run(cluster) {
      mustBeWanted(storage, cluster);
      if (findHolder(files, cluster) !== null) return work(cluster);
      return waitOrFail(cluster, `waiting for ${files} to start`);
    },
  };
}

/** Like `runJob`. It repeats a verb that was killed, and its output is what the verb has reported. */
function* awaitVerb(
  { name: service }: RestorePlan,
  { name, ...call }: NamedCall,
  cluster: Cluster,
): Asking<TaskStep<string>> {
  const state = yield* ask("runOnHost", { ...call, name: `${service}: ${name}` });
  if ("progress" in state) return { wait: [name, state.progress].filter(Boolean).join(": ") };
  if (state.code === TRY_AGAIN || state.code > EXIT_MAX) {
    return waitOrFail(cluster, `${name}: ${errorOf(state)}`);
  }
  if (state.code !== 0) throw findOwnProblem(state) ?? cannotRestore(errorOf(state));
  return { ...DONE, output: state.err };
}

function* runVerb(plan: RestorePlan, call: NamedCall, cluster: Cluster): Asking<TaskStep> {
  const step = yield* awaitVerb(plan, call, cluster);
  return "wait" in step ? step : DONE;
}

/** Returns the task that replaces the files. */
function commit(plan: RestorePlan, call: NamedCall<TaskName>): RestoreTask<Replacement> {
  const task = besideDisk<Replacement>(plan, call.name, function* (cluster) {
    // Somebody may have started the service since the previous task.
    const stopped = stopAll(cluster, plan.paused);
    const step = "wait" in stopped ? stopped : yield* awaitVerb(plan, call, cluster);
    if ("wait" in step) return step;

    const report = step.output.split("\n").findLast((line) => line.startsWith(REPLACED_PREFIX));
    if (report === undefined) throw cannotRestore(`${call.name}: the worker has named no snapshot`);
    return { ...DONE, output: { replaced: Number(report.slice(REPLACED_PREFIX.length)) } };
  });
  return { ...task, isPointOfNoReturn: true };
}

function returnDisk(plan: RestorePlan): RestoreTask {
  const { root, token, snapshot: { id }, places, laterPlaces } = plan;
  const name = "returning to the snapshot";
  const request = { root, token, id, places, laterPlaces };
  return commit(plan, { name, verb: "return-to-snapshot", request });
}

/** A worker may fail after its commit. None outlives an unmount, so the next mount shows what counts. */
function lookAfterFault(plan: RestorePlan, outcome: Outcome): readonly RestoreTask[] {
  if (outcome.fault === undefined) return [];
  const { root, token } = plan;
  return [besideDisk<Replacement>(plan, "looking at the disk", function* () {
    const replaced = yield* askDataWorker("find-return", { root, token });
    return { ...DONE, output: { replaced } };
  })];
}

/** The undo of a service that is stopped finds its snapshot only in that list. */
function publishList(plan: RestorePlan): RestoreTask {
  const call = { kind: "snapshots", name: plan.name, call: { kind: "refresh" } } as const;
  return besideDisk(plan, "listing the snapshots", function* ({ status }) {
    yield* callPatiently(status.node?.name ?? "", call);
    return DONE;
  });
}

function copyPaths(plan: RestorePlan): RestoreTask {
  const name = "copying the files";
  const request = { ...buildPathCheck(plan), token: plan.token };
  const work = (cluster: Cluster) => runVerb(plan, { name, verb: "stage-paths", request }, cluster);
  return { ...besideDisk(plan, name, work), undo: (cluster) => dropStaged(plan, cluster) };
}

function placePaths(plan: RestorePlan): RestoreTask {
  const { root, token, paths } = plan;
  const name = "putting the files in place";
  return commit(plan, { name, verb: "place-paths", request: { root, token, paths } });
}

function deleteReplaced(plan: RestorePlan): RestoreTask {
  return besideDisk(plan, "deleting the replaced files", (cluster) => dropStaged(plan, cluster));
}

/** The next restore deletes these files too. */
function dropStaged(plan: RestorePlan, cluster: Cluster): Asking<TaskStep> {
  const { root } = plan;
  const call = {
    name: "deleting the copies",
    verb: "drop-staged-paths",
    request: { root },
  } as const;
  return dropWaste(plan, { call, waste: `${root}/${STAGING_FOLDER}` }, cluster);
}

/** An import that is left behind expires by itself. */
function deleteImport(plan: RestorePlan): RestoreTask {
  const name = "deleting the fetched backup";
  const call = { name, verb: "drop-imports", request: { root: plan.root } } as const;
  const waste = "the fetched backup";
  return besideDisk(plan, name, (cluster) => dropWaste(plan, { call, waste }, cluster));
}

/** Runs a verb that only frees room, so that its failure is not that of the restore. */
function* dropWaste(
  plan: RestorePlan,
  { call, waste }: { readonly call: NamedCall; readonly waste: string },
  cluster: Cluster,
): Asking<TaskStep> {
  const [, files] = plan.storage;
  try {
    if (findHolder(files, cluster) === null) throw cannotRestore("the disk is not mounted");
    return yield* runVerb(plan, call, cluster);
  } catch (error) {
    if (!isTaskFailure(error)) throw error;
    cluster.note(`${waste} may still take room: ${error.problem.why}`);
    return DONE;
  }
}
