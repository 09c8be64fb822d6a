/**
 * The tasks that make a new server, and that remove it. Until the server is defined, no client can
 * have written to it, so an undo deletes everything. From then on, pentad never deletes its volumes.
 * Pure.
 *
 * @module
 */
import { assert } from "../../../../base/assert.ts";
import { ProblemError } from "../../../../base/problem/problem.ts";
import { ask } from "../../../calls.ts";
import { defineResource, editGroup, resourceIn, setResource } from "../../../files/definitions.ts";
import type { Cluster } from "../../../operation.ts";
import {
  awaitStandby,
  confineDisk,
  makeDisk,
  remountDisk,
  removeDisk,
  volumeTask,
} from "../../group/disk_tasks.ts";
import {
  isWanted,
  type Member,
  rootOf,
  stopAll,
  storageOf,
  untilGone,
  untilStarted,
} from "../../group/members.ts";
import { dropMembers, recordService } from "../../group/protect.ts";
import { mustHaveOwnMembers } from "../../group/unprotect.ts";
import type { Plan } from "../../plan.ts";
import { removeRecord } from "../../record.ts";
import { DONE, hostTask, runJob, type Task } from "../../task.ts";
import type { NewServerPlan } from "../plan_types.ts";
import { planRequest, planResource } from "./plan.ts";

/** What differs between the servers that have no source. */
export interface ServerOrigin {
  /** These put the files on the disk. */
  readonly fill: readonly Task[];
  /** Fails unless the address is still free. */
  readonly probe: Task;
  readonly resource: Member;
  /** Writes what must appear together with the resource. */
  readonly defineMore?: (cluster: Cluster) => void;
}

/** Returns the tasks of `protect --create`. */
export function listCreationTasks(plan: NewServerPlan): Task[] {
  const request = { ...planRequest(plan), root: rootOf(plan) };
  const fill = hostTask(plan, {
    name: "installing Debian",
    node: plan.source,
    run: { verb: "install-new-server", request },
  });
  const origin = { fill: [fill], probe: checkAddressAgain(plan), resource: planResource(plan) };
  return [...listTasksWithoutSource(plan, origin), awaitBoot(plan)];
}

/** Returns the tasks from an empty pair to a server that runs. */
export function listTasksWithoutSource(plan: Plan, origin: ServerOrigin): Task[] {
  assert(plan.disk !== null, "A server has a disk");
  const { fill, probe, resource } = origin;
  return [
    // These are undone in reverse, so a standby that is away delays nothing else.
    volumeTask(plan, plan.standby),
    volumeTask(plan, plan.source),
    ...makeDisk(plan, plan.disk),
    ...fill,
    awaitStandby(plan),
    probe,
    defineServer(plan, origin),
    { name: "starting the server", run: (cluster) => untilStarted(cluster, [resource.id]) },
  ];
}

/** The installation takes minutes, and this is the last moment at which a failure leaves nothing behind. */
function checkAddressAgain({ service: { name }, source: node, address }: NewServerPlan): Task {
  return {
    name: "checking the address",
    runsOn: node,
    *run() {
      const lack = yield* ask("checkAddress", {
        name,
        node,
        properties: { address: address ?? "" },
      });
      if (lack === null) return DONE;
      throw new ProblemError("ha.task-failed", `${lack.what}; ${lack.remedy}`);
    },
  };
}

/** This task never waits, so the resource appears in the transaction that passes the point of no return. */
function defineServer(plan: Plan, { resource, defineMore }: ServerOrigin): Task {
  const { id, properties } = resource;
  const define = (cluster: Cluster) => {
    defineResource(cluster, id, { ...properties, state: "started" });
    editGroup(cluster, { edit: "set", name: plan.service.name, members: [...storageOf(plan), id] });
    confineDisk(plan, [plan.source, plan.standby], cluster);
    defineMore?.(cluster);
  };
  return {
    name: "defining the server",
    isPointOfNoReturn: true,
    check: define,
    *run(cluster) {
      yield* recordService(plan, cluster);
      define(cluster);
      return DONE;
    },
  };
}

function awaitBoot(plan: NewServerPlan): Task {
  const name = "waiting for its first boot";
  const request = { ...planRequest(plan), hasKeys: plan.service.details.keys.length > 0 };
  return {
    name,
    follows: planResource(plan).id,
    guard(cluster) {
      // A task waits for the resource that it follows without a time limit, so this supplies one.
      untilStarted(cluster, [planResource(plan).id]);
    },
    run: (cluster) => runJob(plan, { name, verb: "await-new-server", request }, cluster),
  };
}

/** Returns the tasks of `unprotect --remove`. */
export function listRemovalTasks(plan: Plan): Task[] {
  return [
    ...plan.isOrphaned ? remountDisk(plan) : [],
    stopServer(plan),
    removeServer(plan),
    { name: "removing the disk", run: (cluster) => removeDisk(plan, cluster, true) },
  ];
}

function stopServer(plan: Plan): Task {
  const id = `server:${plan.service.name}`;
  return {
    name: "stopping the server",
    check: (cluster) => mustHaveOwnMembers(plan, [id], cluster),
    run: (cluster) =>
      resourceIn(cluster, id) === null ? untilGone(cluster, [id]) : stopAll(cluster, [id]),
    undo(cluster) {
      const wasRunning = plan.started?.includes(id) && resourceIn(cluster, id) !== null;
      if (wasRunning) setResource(cluster, id, { state: "started" });
      return DONE;
    },
  };
}

function removeServer(plan: Plan): Task {
  const id = `server:${plan.service.name}`;
  return {
    name: "removing the server",
    isPointOfNoReturn: true,
    run(cluster) {
      if (isWanted(cluster, id)) {
        throw new ProblemError("ha.task-failed", `${id} has been started in the meantime`);
      }
      dropMembers(plan, resourceIn(cluster, id) === null ? [] : [id], cluster);
      removeRecord(cluster.files, plan, null);
      return DONE;
    },
  };
}
