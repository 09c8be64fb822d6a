/**
 * The tasks that make a new server, and that remove it. Until the server is defined, no client can
 * have written to it, so an undo deletes everything. From then on, pentad never deletes its volumes.
 * Pure.
 *
 * @module
 */
import { assert } from "../../../../base/assert.ts";
import { ProblemError } from "../../../../base/problem/problem.ts";
import { ask, type Asking } from "../../../calls.ts";
import { resourceIn } from "../../../files/definitions.ts";
import type { Cluster } from "../../../operation.ts";
import {
  awaitStandby,
  confineDisk,
  type DiskTask,
  makeDisk,
  remountDisk,
  type RemountTask,
  removeDisk,
  volumeTask,
} from "../../group/disk_tasks.ts";
import {
  isWanted,
  type Member,
  rootOf,
  stopAll,
  untilGone,
  untilStarted,
} from "../../group/members.ts";
import { dropMembers } from "../../group/protect.ts";
import { mustHaveOwnMembers } from "../../group/unprotect.ts";
import type { Plan } from "../../plan.ts";
import { removeRecord } from "../../record.ts";
import { DONE, hostTask, runJob, type Task } from "../../task.ts";
import type { NewServerPlan } from "../plan_types.ts";
import { defineServer } from "../protect.ts";
import { restartServer } from "../unprotect.ts";
import { planRequest, planResource } from "./plan.ts";

/** `Own` names the tasks in which the servers without a source differ. */
export type SourcelessTask<Own extends string> = Task<
  DiskTask["name"] | Own | "checking the address" | "defining the server" | "starting the server"
>;

export type CreationTask = SourcelessTask<"installing Debian" | "waiting for its first boot">;

export type RemovalTask = Task<
  RemountTask["name"] | "stopping the server" | "removing the server" | "removing the disk"
>;

/** What differs between the servers that have no source. */
export interface ServerOrigin<Own extends string> {
  /** These put the files on the disk. */
  readonly fill: readonly Task<Own>[];
  /** Throws unless the address is still free. */
  probe(name: string, node: string, address: string): Asking<void>;
  readonly resource: Member;
  /** Writes what must appear together with the resource. */
  readonly defineMore?: (cluster: Cluster) => void;
}

/** Returns the tasks of `protect --create`. */
export function listCreationTasks(plan: NewServerPlan): CreationTask[] {
  const request = { ...planRequest(plan), root: rootOf(plan) };
  const fill = hostTask(plan, {
    name: "installing Debian",
    node: plan.source,
    run: { verb: "install-new-server", request },
  });
  const origin = { fill: [fill], probe: mustBeUnused, resource: planResource(plan) };
  return [...listTasksWithoutSource(plan, origin), awaitBoot(plan)];
}

/** Returns the tasks from an empty pair to a server that runs. */
export function listTasksWithoutSource<Own extends string>(
  plan: Plan,
  origin: ServerOrigin<Own>,
): SourcelessTask<Own>[] {
  assert(plan.disk !== null, "A server has a disk");
  const { fill, probe, resource, defineMore } = origin;
  return [
    // These are undone in reverse, so a standby that is away delays nothing else.
    volumeTask(plan, plan.standby),
    volumeTask(plan, plan.source),
    ...makeDisk(plan, plan.disk),
    ...fill,
    awaitStandby(plan),
    // The files take minutes, and this is the last moment at which a failure leaves nothing behind.
    {
      name: "checking the address",
      runsOn: plan.source,
      *run() {
        yield* probe(plan.service.name, plan.source, plan.address ?? "");
        return DONE;
      },
    },
    defineServer(plan, resource, (cluster) => {
      confineDisk(plan, [plan.source, plan.standby], cluster);
      defineMore?.(cluster);
    }),
    { name: "starting the server", run: (cluster) => untilStarted(cluster, [resource.id]) },
  ];
}

function* mustBeUnused(name: string, node: string, address: string): Asking<void> {
  const lack = yield* ask("checkAddress", { name, node, properties: { address } });
  if (lack !== null) throw new ProblemError("ha.task-failed", `${lack.what}; ${lack.remedy}`);
}

function awaitBoot(plan: NewServerPlan): CreationTask {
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
export function listRemovalTasks(plan: Plan): RemovalTask[] {
  return [
    ...plan.isOrphaned ? remountDisk(plan) : [],
    stopServer(plan),
    removeServer(plan),
    { name: "removing the disk", run: (cluster) => removeDisk(plan, cluster, true) },
  ];
}

function stopServer(plan: Plan): RemovalTask {
  const id = `server:${plan.service.name}`;
  return {
    name: "stopping the server",
    check: (cluster) => mustHaveOwnMembers(plan, [id], cluster),
    run: (cluster) =>
      resourceIn(cluster, id) === null ? untilGone(cluster, [id]) : stopAll(cluster, [id]),
    undo: (cluster) => restartServer(plan, id, cluster),
  };
}

function removeServer(plan: Plan): RemovalTask {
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
