/**
 * Tasks that reach the source. The disk holds the key to it, so they run on whichever host has the
 * disk, and the loss of one host never leaves the source parked for good. On Proxmox VE, either host
 * has the key, but only one ever copies. Pure.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import { UNPARK_COMMAND } from "../../../base/server/source/parking.ts";
import type { WorkerCall } from "../../../base/shell/data_verbs.ts";
import { isKeptCode } from "../../../base/shell/worker_problem.ts";
import type { Asking } from "../../calls.ts";
import { diskIn } from "../../disks/stored.ts";
import { type Cluster, OverdueError } from "../../operation.ts";
import { confineDisk } from "../group/disk_tasks.ts";
import { storageOf, untilStarted } from "../group/members.ts";
import { DONE, runJob, type Task, type TaskStep } from "../task.ts";
import { locateFiles, nameSource } from "./plan.ts";
import { isGuestServer, type ServerPlan } from "./plan_types.ts";
import { findGuestHost, mustBeOnHost } from "./proxmox/tasks.ts";

/** For so long, a source that does not answer is tried again, where the other side could serve. */
const PATIENCE_MS = 30_000;

/** Returns true if a task has failed. Other errors, such as a lost quorum, only repeat the step. */
export function isTaskFailure(error: unknown): error is ProblemError {
  if (error instanceof OverdueError) return true;
  return error instanceof ProblemError &&
    (error.problem.code.startsWith("ha.") || isKeptCode(error.problem.code));
}

/** Returns what makes a task run on the host with the server's files. */
export function followFiles(plan: ServerPlan): Pick<Task, "follows" | "findNode"> {
  return isGuestServer(plan)
    ? { findNode: (cluster) => findGuestHost(plan, cluster) }
    : { follows: storageOf(plan)[1] };
}

/** Returns a task that calls the data worker on the host with the disk. Its undo ends that call. */
export function callBesideDisk<Name extends string>(
  plan: ServerPlan,
  name: Name,
  call: WorkerCall,
): Task<Name> {
  return {
    name,
    ...followFiles(plan),
    run: (cluster) => runJob(plan, { ...call, name, hasOwnMounts: isGuestServer(plan) }, cluster),
    undo: (cluster) => runJob(plan, { name: `ending "${name}"`, script: ":", args: [] }, cluster),
  };
}

/** Like {@link callBesideDisk}, for a call that acts on the source. Only a node reaches its own host. */
export function callSource<Name extends string>(
  plan: ServerPlan,
  name: Name,
  call: WorkerCall,
): Task<Name> {
  const task = callBesideDisk(plan, name, call);
  return {
    ...task,
    run(cluster) {
      if (isGuestServer(plan)) mustBeOnHost(plan, cluster);
      if (reachesSource(plan, cluster)) return task.run(cluster);
      throw new ProblemError("ha.task-failed", `${name}: the disk has left ${nameSource(plan)}`);
    },
  };
}

/** Shortens the wait for a source that does not answer. A call that is at work has no time limit. */
export function limitPatience(cluster: Cluster): Cluster {
  return { ...cluster, isOverdue: cluster.isOverdue || cluster.waitedMs > PATIENCE_MS };
}

/** Returns a task that brings the disk to `node`, and keeps it there until {@link releaseDisk}. */
export function moveDisk(plan: ServerPlan, node: string): Task<`moving the disk to ${string}`> {
  return {
    name: `moving the disk to ${node}`,
    run(cluster) {
      confineDisk(plan, [node], cluster);
      return untilStarted(cluster, storageOf(plan), node);
    },
    undo: (cluster) => releaseDisk(plan, cluster),
  };
}

/** Lets either host have the disk. */
export function releaseDisk(plan: ServerPlan, cluster: Cluster): TaskStep {
  if (isGuestServer(plan)) return DONE;
  confineDisk(plan, diskIn(cluster.files, plan.service.name).nodes, cluster);
  return DONE;
}

/** Unparks the source if it is parked, and takes pentad's access to it away. */
export function* releaseSource(
  plan: ServerPlan,
  cluster: Cluster,
  isRollback = true,
): Asking<TaskStep> {
  const source = nameSource(plan);
  if (!reachesSource(plan, cluster)) {
    confineDisk(plan, [source], cluster);
    return { wait: `waiting for the disk to return to ${source}` };
  }

  const call = { verb: "unpark-source", request: { ...locateFiles(plan), isRollback } } as const;
  return yield* runJob(plan, { ...call, name: `releasing ${source}` }, limitPatience(cluster));
}

/**
 * Unparks a source that has the newest files. Nothing else can serve by then, so this never gives up.
 * It is also the only time at which unparking by hand is safe, so only this message offers it.
 */
export function* unpark(plan: ServerPlan, cluster: Cluster, isRollback = true): Asking<TaskStep> {
  try {
    return yield* releaseSource(plan, cluster, isRollback);
  } catch (error) {
    if (!isTaskFailure(error)) throw error;
    const remedy =
      `it has the newest files; switch it on, or run on its console: ${UNPARK_COMMAND}`;
    return { wait: `${error.problem.why}; ${remedy}` };
  }
}

function reachesSource({ service: { details } }: ServerPlan, { status }: Cluster): boolean {
  return details.sourceNode === null || details.sourceNode === status.node?.name;
}
