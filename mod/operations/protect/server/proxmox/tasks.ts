/** The tasks that differ if Proxmox VE runs the server; see "On Proxmox VE" in DESIGN.md. Pure. @module */
import { resourceId } from "../../../../base/id.ts";
import { ProblemError } from "../../../../base/problem/problem.ts";
import { findSetting } from "../../../../base/proxmox/drives.ts";
import { listWayBack, type RootVolume } from "../../../../base/server/guest.ts";
import { definitionPath } from "../../../../ha/agents/vm/vm.ts";
import { parseStatus, STATUS_FILE } from "../../../../ha/mod.ts";
import { isThere } from "../../../../node/votes.ts";
import type { Asking } from "../../../calls.ts";
import {
  defineResource,
  dropResource,
  resourceIn,
  setResource,
} from "../../../files/definitions.ts";
import { type Cluster, waitOrFail } from "../../../operation.ts";
import { writeRecord } from "../../record.ts";
import { DONE, runJob, type Task, type TaskStep } from "../../task.ts";
import { locateFiles } from "../plan.ts";
import { type GuestServerPlan, isGuestServer, type ServerPlan } from "../plan_types.ts";
import {
  type Definition,
  findDefinition,
  findFreeVmid,
  isUnfinished,
  measureRoot,
  mustBeUntouched,
  renderKept,
  renderLocked,
  renderReturned,
  renderServing,
} from "./definition.ts";
import { findKeptGuest, keepGuest, leaveGuest, locateKept } from "./kept_guest.ts";

export type GuestTask = Task<
  | `${"creating" | "reusing"} ${string}:${string}`
  | `preparing ct:${number}`
  | `adding ct:${number} to HA`
  | "defining the server"
>;

/** Returns the host that has the container, or the other one while that is away. */
export function findGuestHost(plan: GuestServerPlan, cluster: Cluster): string {
  const present = cluster.status.nodes.filter(({ state }) => isThere(state)).map(({ name }) =>
    name
  );
  const owner = findDefinition(plan, cluster)?.node ?? plan.source;
  return [owner, plan.source, plan.standby].find((node) => present.includes(node)) ?? owner;
}

/** Returns the definition. Throws unless it and the operation are still on the plan's host. */
export function mustBeOnHost(plan: GuestServerPlan, cluster: Cluster): Definition {
  const { source, service: { resource } } = plan;
  const definition = findDefinition(plan, cluster);
  if (definition?.node === source && cluster.status.node?.name === source) return definition;
  throw new ProblemError("ha.task-failed", `${source} has failed, or no longer has ${resource}`);
}

/** Returns the tasks that create the container with an empty root, or take over the kept one. */
export function createGuest(plan: GuestServerPlan): GuestTask[] {
  const { resource } = plan.service;
  const { storage, volume } = plan.service.details.guest;
  const isKept = plan.attempt?.keptSize !== undefined;
  const request = { ...describeRoot(plan), bytes: measureRoot(plan), isKept };
  const name = `${isKept ? "reusing" : "creating"} ${storage}:${volume}` as const;
  const findNode = (cluster: Cluster) => findDefinition(plan, cluster)?.node ?? plan.source;

  const tasks: GuestTask[] = [{
    name: `creating ${resource}`,
    run: (cluster) => defineGuest(plan, isKept, cluster),
    undo: (cluster) => forgetSource(plan, cluster),
  }, {
    name,
    findNode,
    run(cluster) {
      mustBeUntouched(plan, cluster);
      return runJob(plan, { name, verb: "create-guest-root", request }, cluster);
    },
    undo: (cluster) => endGuest(plan, isKept, cluster),
  }];
  if (plan.attempt === undefined || isKept) return tasks;

  // From here on, the container has a file system, and is worth keeping.
  const undo = (cluster: Cluster) => endGuest(plan, true, cluster);
  return [...tasks, { name: `preparing ${resource}`, findNode, run: () => DONE, undo }];
}

function describeRoot(plan: GuestServerPlan): RootVolume & { root: string } {
  const { vmid, storage, volume } = plan.service.details.guest;
  return { vmid, storage, volume, root: locateFiles(plan).root };
}

function defineGuest(plan: GuestServerPlan, isKept: boolean, cluster: Cluster): TaskStep {
  const { vmid } = plan.service.details.guest;
  const isFree = isKept
    ? findKeptGuest(plan, cluster)?.node === plan.source
    : findFreeVmid(cluster, vmid) === vmid;
  if (!isFree) throw new ProblemError("ha.task-failed", `the VMID ${vmid} has just been taken`);

  cluster.files.write(definitionPath(plan.source, vmid, "ct"), renderLocked(plan));
  cluster.files.remove(locateKept(plan));
  forgetSource(plan, cluster);
  writeRecord(cluster.files, plan);
  return DONE;
}

/** Ends a container that has never served. One that somebody has unlocked is not kept. */
function* endGuest(plan: GuestServerPlan, mayKeep: boolean, cluster: Cluster): Asking<TaskStep> {
  const { resource } = plan.service;
  const definition = findDefinition(plan, cluster);
  if (definition === null || !isUnfinished(definition)) return DONE;
  if (resourceIn(cluster, resource) !== null) {
    dropResource(cluster, resource);
    return { wait: `taking ${resource} out of HA` };
  }

  const isKept = mayKeep && findSetting(definition.text, "lock") === "create";
  const name = `${isKept ? "stopping" : "destroying"} ${resource}`;
  const request = { ...describeRoot(plan), isKept };
  const step = yield* runJob(plan, { name, verb: "destroy-guest", request }, cluster);
  if ("wait" in step || !isKept) return step;
  keepGuest(plan, { ...definition, text: renderKept(plan) }, cluster);
  return DONE;
}

/** Makes a task that writes to a container's root fail as soon as anybody else may do so. */
export function guardCopy<Name extends string>(plan: ServerPlan, task: Task<Name>): Task<Name> {
  if (!isGuestServer(plan)) return task;
  return {
    ...task,
    run(cluster) {
      mustBeUntouched(plan, cluster);
      return task.run(cluster);
    },
  };
}

/** A guest that has only just been added is not taken over, so this comes before the pause. */
export function enterHa(plan: GuestServerPlan): GuestTask {
  const { resource } = plan.service;
  return {
    name: `adding ${resource} to HA`,
    run(cluster) {
      mustBeUntouched(plan, cluster);
      if (resourceIn(cluster, resource) === null) {
        const gate = plan.request.privileged ? {} : { network_gate: 1 };
        // The container's systemd ends a shutdown after 30 minutes, and the default is only one.
        defineResource(cluster, resource, { state: "stopped", stop_timeout: 1800, ...gate });
        return { wait: "adding" };
      }
      const decisions = parseStatus(cluster.files.read(STATUS_FILE) ?? new Uint8Array());
      const { covered, state } = decisions?.services.get(resourceId(resource)) ?? {};
      return covered && state === "stopped" ? DONE : waitOrFail(cluster, "waiting for the manager");
    },
  };
}

/** One transaction unlocks the container, connects it, orders its start, and ends this task. */
export function connectGuest(plan: GuestServerPlan): GuestTask {
  return {
    name: "defining the server",
    isPointOfNoReturn: true,
    findNode: (cluster) => findGuestHost(plan, cluster),
    run(cluster) {
      const { path } = mustBeOnHost(plan, cluster);
      mustBeUntouched(plan, cluster);
      setResource(cluster, plan.service.resource, { state: "started" });
      cluster.files.write(path, renderServing(plan));
      return DONE;
    },
  };
}

/** Takes a stopped container out of service for good. It keeps its files and snapshots. */
export function retireGuest(plan: GuestServerPlan, isRollback: boolean, cluster: Cluster): void {
  const { resource } = plan.service;
  const definition = mustBeOnHost(plan, cluster);
  const lock = findSetting(definition.text, "lock");
  if (lock !== null) throw new ProblemError("ha.task-failed", `${resource} is locked (${lock})`);

  dropResource(cluster, resource);
  const returned = { ...definition, text: renderReturned(definition) };
  if (isRollback) keepGuest(plan, returned, cluster);
  else leaveGuest(plan, returned, cluster);
}

/** Removes the plan, and the key to the source. */
export function forgetSource({ service }: GuestServerPlan, { files }: Cluster): TaskStep {
  for (const path of listWayBack(service.name)) files.remove(path);
  return DONE;
}
