/** The tasks that return a server to its source: steps 6 to 10 of DESIGN.md. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { locateWayBack } from "../../../base/server/guest.ts";
import { findPlanDamage } from "../../../base/server/source/record_format.ts";
import type { CopyPass } from "../../../base/shell/data_verbs.ts";
import { RESOURCES_FILE } from "../../../ha/mod.ts";
import { diskIn } from "../../disks/stored.ts";
import { resourceIn, setResource } from "../../files/definitions.ts";
import { type Cluster, OverdueError, waitOrFail } from "../../operation.ts";
import { remountDisk, type RemountTask, removeDisk } from "../group/disk_tasks.ts";
import { isWanted, stopAll, storageOf, untilGone } from "../group/members.ts";
import { dropMembers } from "../group/protect.ts";
import { mustBeAsMade } from "../group/unprotect.ts";
import type { Plan } from "../plan.ts";
import { listGuestServers, plansIn, PROTECTED_FILE, removeRecord, writeRecord } from "../record.ts";
import { askDataWorker, DONE, type Task, type TaskStep } from "../task.ts";
import { taken } from "../task_list.ts";
import { keepDisk } from "./kept_copy.ts";
import { locateFiles, nameSource, planBoot, planResource } from "./plan.ts";
import { describeSalvage } from "./plan_text.ts";
import { isGuestServer, SERVER_PLAN, type ServerPlan } from "./plan_types.ts";
import { mustBeReturnable } from "./proxmox/definition.ts";
import { forgetSource, mustBeOnHost, retireGuest } from "./proxmox/tasks.ts";
import {
  callSource,
  followFiles,
  isTaskFailure,
  limitPatience,
  moveDisk,
  releaseDisk,
  unpark,
} from "./source_tasks.ts";

export type UnprotectTask = Task<
  | "checking the server"
  | RemountTask["name"]
  | `moving the disk to ${string}`
  | "releasing the disk"
  | "copying the files back"
  | "copying back what has changed"
  | "stopping the server"
  | "copying the last changes back"
  | "removing the server"
  | `unparking ${string}`
  | "removing the key"
  | "removing the disk"
>;

/** Returns the tasks of `unprotect`, which are also the only way back from a failed `protect`. */
export function listUnprotectTasks(plan: ServerPlan, isRollback = false): UnprotectTask[] {
  const { sourceNode } = plan.service.details;
  const { id } = planResource(plan);
  const copy = (name: UnprotectTask["name"], pass: CopyPass) =>
    copyBack(plan, name, { pass, isRollback });
  const catchUp = copy("copying back what has changed", "live");
  // Only a command that has failed is likely to be repeated.
  const endDisk = (cluster: Cluster) =>
    isRollback ? keepDisk(plan, cluster) : removeDisk(plan, cluster, true);

  return [
    endRetries(plan),
    ...plan.isOrphaned ? remountDisk(plan) : [],
    ...sourceNode === null ? [] : [moveToSource(plan, sourceNode)],
    { name: "releasing the disk", run: (cluster) => releaseDisk(plan, cluster) },
    copy("copying the files back", "live"),
    { ...catchUp, run: (cluster) => isWanted(cluster, id) ? catchUp.run(cluster) : DONE },
    stopServer(plan),
    copy("copying the last changes back", "last"),
    removeServer(plan, isRollback),
    {
      name: `unparking ${nameSource(plan)}`,
      ...followFiles(plan),
      run: (cluster) => unpark(plan, cluster, isRollback),
    },
    isGuestServer(plan)
      ? { name: "removing the key", run: (cluster) => forgetSource(plan, cluster) }
      : { name: "removing the disk", run: endDisk },
  ];
}

/** Throws unless a stored plan can lead the way back. It may be years old. */
export function mustBeReadable(plan: Plan): void {
  const damage = findPlanDamage(plan.service.details, plan.version);
  if (damage === null) return;
  const file = isGuestServer(plan) ? locateWayBack(plan.service.name, "plan") : PROTECTED_FILE;
  throw new ProblemError("ha.bad-file", `the plan of ${plan.service.name} in "${file}" ${damage}`);
}

/** The server stops if it is confined to a node that cannot run it, so this never waits for one. */
function moveToSource(plan: ServerPlan, node: string): UnprotectTask {
  const task = moveDisk(plan, node);
  const mustBeReady = ({ status, files }: Cluster) => {
    const state = status.nodes.find(({ name }) => name === node)?.state ?? "no member";
    if (state === "online" && diskIn(files, plan.service.name).current.includes(node)) return;
    const why = state === "online"
      ? "has no current copy of the disk; wait until pentad status shows one"
      : `is ${state}; bring it online\n${describeSalvage(plan)}`;
    throw new ProblemError("ha.cannot-unprotect", `the server returns to ${node}, which ${why}`);
  };

  return {
    ...task,
    check(cluster) {
      mustBeAlone([...storageOf(plan), planResource(plan).id], cluster);
      mustBeReady(cluster);
    },
    run(cluster) {
      mustBeReady(cluster);
      return task.run(cluster);
    },
  };
}

/** The way back replaces a node's packages and accounts, which other resources may rely on. */
function mustBeAlone(own: readonly string[], { status }: Cluster): void {
  const other = status.resources.find(({ id }) => !own.includes(id));
  if (other === undefined) return;
  const why = `the server's files replace those of a node, which ${other.id} may need; ` +
    "unprotect or remove that first";
  throw new ProblemError("ha.cannot-unprotect", why);
}

/** Each retry of a server that cannot start would take the disk to the other host, and end the copy. */
function endRetries(plan: ServerPlan): UnprotectTask {
  const { id } = planResource(plan);
  return {
    name: "checking the server",
    run(cluster) {
      const { state, retries = 0 } = cluster.status.resources.find((each) => each.id === id) ?? {};
      const hasFailed = state === "error" || (retries > 0 && state !== "started");
      if (hasFailed && isWanted(cluster, id)) setResource(cluster, id, { state: "stopped" });
      return DONE;
    },
    undo: (cluster) => restartServer(plan, id, cluster),
  };
}

function copyBack(
  plan: ServerPlan,
  name: UnprotectTask["name"],
  kind: { pass: CopyPass; isRollback: boolean },
): UnprotectTask {
  const request = { ...locateFiles(plan), ...kind };
  const task = callSource(plan, name, { verb: "copy-to-source", request });
  return {
    ...task,
    *run(cluster) {
      try {
        return yield* taken(task.run(limitPatience(cluster)));
      } catch (error) {
        // A lost machine does not answer, but a lost node may have been replaced.
        const mayBeLost = error instanceof OverdueError || plan.service.details.sourceNode !== null;
        if (!mayBeLost || !isTaskFailure(error)) throw error;
        throw new ProblemError("ha.task-failed", `${error.problem.why}\n${describeSalvage(plan)}`);
      }
    },
  };
}

function stopServer(plan: ServerPlan): UnprotectTask {
  const { id } = planResource(plan);
  return {
    name: "stopping the server",
    ...followFiles(plan),
    check: (cluster) =>
      isGuestServer(plan) ? mustBeReturnable(plan, cluster) : mustBeAsMade(plan, [id], cluster),
    *run(cluster) {
      if (isGuestServer(plan)) {
        mustBeOnHost(plan, cluster);
        mustBeReturnable(plan, cluster);
      }
      const isDefined = resourceIn(cluster, id) !== null;
      const step = isDefined ? stopAll(cluster, [id]) : untilGone(cluster, [id]);
      if ("wait" in step) return step;

      // The status may lag. Only this host has the server's files, so it knows for certain.
      if (yield* askDataWorker("is-server-running", planBoot(plan))) {
        return waitOrFail(cluster, `waiting for ${id} to stop`);
      }
      recordStop(plan, sumVersions(plan, cluster), cluster);
      return DONE;
    },
    undo(cluster) {
      recordStop(plan, undefined, cluster);
      return restartServer(plan, id, cluster);
    },
  };
}

/** Lets a server run again, if it ran when the operation began. */
export function restartServer(plan: Plan, id: string, cluster: Cluster): TaskStep {
  if (plan.started?.includes(id) && resourceIn(cluster, id) !== null) {
    setResource(cluster, id, { state: "started" });
  }
  return DONE;
}

/** It compares versions, because a server that was started and stopped again looks untouched. */
function removeServer(plan: ServerPlan, isRollback: boolean): UnprotectTask {
  const { id } = planResource(plan);
  return {
    name: "removing the server",
    isPointOfNoReturn: true,
    run(cluster) {
      if (findRecord(plan, cluster)?.service.details.stoppedAt !== sumVersions(plan, cluster)) {
        const why = `the resources were edited during the last copy, so ${id} may have run since`;
        throw new ProblemError("ha.task-failed", why);
      }

      if (isGuestServer(plan)) retireGuest(plan, isRollback, cluster);
      else dropMembers(plan, [id], cluster);
      removeRecord(cluster.files, plan, null);
      return DONE;
    },
  };
}

/** Every task of Proxmox VE that changes a container's files also writes its definition. */
function sumVersions(plan: ServerPlan, cluster: Cluster): number {
  const definition = isGuestServer(plan)
    ? cluster.files.version(mustBeOnHost(plan, cluster).path)
    : 0;
  return cluster.files.version(RESOURCES_FILE) + definition;
}

function recordStop(plan: ServerPlan, stoppedAt: number | undefined, cluster: Cluster): void {
  const record = findRecord(plan, cluster);
  if (record === undefined) return;
  const details = { ...record.service.details, stoppedAt };
  writeRecord(cluster.files, { ...record, service: { ...record.service, details } });
}

function findRecord(plan: ServerPlan, { files }: Cluster): ServerPlan | undefined {
  const { name } = plan.service;
  const plans = isGuestServer(plan) ? listGuestServers(files, name) : plansIn(files);
  return plans.filter(SERVER_PLAN.matches).find((each) => each.service.name === name);
}
