/** The tasks that protect a guest, or make it a plain one. Pure. @module */
import { parseLabel } from "../../../base/volumes/labels.ts";
import { resourceId } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { findSetting } from "../../../base/proxmox/drives.ts";
import { buildAddCommand } from "../../../base/proxmox/storages.ts";
import { parseStatus, STATUS_FILE } from "../../../ha/mod.ts";
import { isThere } from "../../../node/votes.ts";
import type { Asking } from "../../calls.ts";
import {
  defineResource,
  dropResource,
  orderManager,
  setResource,
} from "../../files/definitions.ts";
import { type Cluster, waitOrFail } from "../../operation.ts";
import { listVolumes } from "../../volumes/stored.ts";
import { stopAll, untilGone, untilStarted } from "../group/members.ts";
import type { Job } from "../host_calls.ts";
import { DONE, runJob, type Task, type TaskStep } from "../task.ts";
import { type Guest, readDefinition, readStorages } from "./guest.ts";
import { isRunningHere } from "./inspection.ts";
import { type GuestPlan, isManaged, readHaState, type VolumeMove } from "./plan.ts";
import { buildJob, encodeMoves } from "./pve_jobs.ts";

/** Replication jobs and HA change last, so an undo has nothing to restore there. */
export function listTasks(plan: GuestPlan): readonly Task[] {
  const { guest, moves, isRunning } = plan;
  const offline = moveVolumes(plan, moves.filter(({ isOffline }) => isOffline));
  return [
    ...createStorage(plan),
    ...moveVolumes(plan, moves.filter(({ isOffline }) => !isOffline)),
    ...isRunning && offline.length > 0 ? stopAround(plan, offline) : offline,
    ...removeJobs(plan),
    ...guest.direction === "protect" ? enterHa(plan) : [leaveHa(guest), awaitRemoval(plan)],
  ];
}

function* runGuestJob({ id }: Guest, job: Job, cluster: Cluster): Asking<TaskStep> {
  try {
    return yield* runJob({ service: { name: id } }, job, cluster);
  } catch (error) {
    if (!(error instanceof ProblemError) || error.problem.code !== "ha.task-failed") throw error;
    throw new ProblemError("ha.guest-task-failed", error.problem.why);
  }
}

function createStorage({ guest, standby, moves: [first] }: GuestPlan): readonly Task[] {
  if (!first?.target.isNew || standby === null) return [];
  const { id, pool } = first.target;
  const name = `creating the storage ${id}`;
  // An earlier attempt, or the daemon's own offer, may have been quicker.
  const script = '"$@" || grep -qx "$3: $4" /etc/pve/storage.cfg';
  const job = { name, script, args: buildAddCommand(first.target, [guest.node, standby]) };
  return [{
    name,
    runsOn: guest.node,
    *run(cluster) {
      const step = yield* runGuestJob(guest, job, cluster);
      const found = readStorages(cluster).get(id)?.thinPool ?? pool;
      if (found === pool) return step;
      throw new ProblemError("ha.guest-task-failed", `"${id}" has just been created in ${found}`);
    },
  }];
}

function moveVolumes(
  { guest, jobs = [] }: GuestPlan,
  moves: readonly VolumeMove[],
): readonly Task[] {
  if (moves.length === 0) return [];
  const name = moves[0]?.isOffline ? "moving volumes" : "moving volumes while it runs";
  const job = { ...buildJob(guest, "move", encodeMoves(moves, jobs.length > 0)), name };
  return [{
    name,
    runsOn: guest.node,
    run: (cluster) => runGuestJob(guest, job, cluster),
    undo: (cluster) => runGuestJob(guest, { ...buildJob(guest, "wait"), name: "ending" }, cluster),
  }];
}

function removeJobs({ guest, moves, jobs = [] }: GuestPlan): readonly Task[] {
  if (jobs.length === 0) return [];
  const name = "removing the replication job";
  const storages = moves.map(({ source }) => source.slice(0, source.indexOf(":")));
  const job = { ...buildJob(guest, "remove-jobs", storages), name };
  return [{
    name,
    runsOn: guest.node,
    isPointOfNoReturn: true,
    run: (cluster) => runGuestJob(guest, job, cluster),
  }];
}

/** HA would start a guest again that anybody else has shut down. */
function stopAround({ guest, haState }: GuestPlan, tasks: readonly Task[]): readonly Task[] {
  const { id, node } = guest;
  const names = { stop: `shutting ${id} down`, start: `starting ${id}` };
  if (haState !== "started") {
    const call = (verb: "stop" | "start") => (cluster: Cluster) =>
      runGuestJob(guest, { ...buildJob(guest, verb), name: names[verb] }, cluster);
    return [
      { name: names.stop, node, run: call("stop"), undo: call("start") },
      ...tasks,
      { name: names.start, node, run: call("start") },
    ];
  }
  const start = (cluster: Cluster) => {
    if (readHaState(guest, cluster) === "stopped") setResource(cluster, id, { state: "started" });
    return DONE;
  };
  return [
    { name: names.stop, run: (cluster) => stopAll(cluster, [id]), undo: start },
    ...tasks,
    { name: names.start, run: start },
    { name: `waiting for ${id}`, run: (cluster) => untilStarted(cluster, [id]) },
  ];
}

function enterHa({ guest, isRunning, isTemplate }: GuestPlan): readonly Task[] {
  if (isTemplate) return [];
  const { id, node } = guest;
  const enter = (cluster: Cluster, state: string) => {
    if (readHaState(guest, cluster) !== null) return setResource(cluster, id, { state });
    return defineResource(cluster, id, { state, ...chooseGate(guest, cluster) });
  };
  return [{
    name: `adding ${id} to HA`,
    runsOn: node,
    isPointOfNoReturn: true,
    check: (cluster) => enter(cluster, "started"),
    *run(cluster) {
      if (isManaged(readHaState(guest, cluster))) return DONE;
      // Somebody may have started it during the copy.
      enter(cluster, isRunning || (yield* isRunningHere(guest)) ? "started" : "stopped");
      return DONE;
    },
  }, {
    name: "waiting for the manager",
    run(cluster) {
      const shown = cluster.status.resources.find((each) => each.id === id);
      const isKnown = (shown?.wanted ?? null) === readHaState(guest, cluster);
      return isKnown ? DONE : waitOrFail(cluster, "waiting for the manager");
    },
  }];
}

/** A privileged container has ways out that no network gate closes. */
function chooseGate(guest: Guest, cluster: Cluster): { network_gate?: 1 } {
  const isUnprivileged = findSetting(readDefinition(guest, cluster), "unprivileged") === "1";
  return guest.kind === "vm" || isUnprivileged ? { network_gate: 1 } : {};
}

function leaveHa(guest: Guest): Task {
  const { id } = guest;
  return {
    name: `taking ${id} out of HA`,
    isPointOfNoReturn: true,
    check: (cluster) => dropResource(cluster, id),
    run(cluster) {
      if (readHaState(guest, cluster) === null) return DONE;
      if (isMoving(guest, cluster)) return waitOrFail(cluster, `waiting for ${id} to arrive`);
      dropResource(cluster, id);
      // Without this order in the same transaction, the manager would stop it.
      orderManager(cluster, `release ${id}`);
      return DONE;
    },
  };
}

export function isMoving({ id }: Guest, { files }: Cluster): boolean {
  const entry = parseStatus(files.read(STATUS_FILE) ?? new Uint8Array(0))?.services.get(
    resourceId(id),
  );
  return entry?.state === "relocate" || entry?.live !== undefined;
}

/** The way back ends the daemons next, which would leave these copies in the pools for good. */
function awaitRemoval({ guest, moves }: GuestPlan): Task {
  return {
    name: "cleaning up",
    run(cluster) {
      const present = cluster.status.nodes.filter(({ state }) => isThere(state));
      const left = listVolumes(cluster.files).map(({ volume }) => volume).filter(({ name }) =>
        moves.some(({ source }) => parseLabel(source) === name)
      );
      const slow = present.find(({ name }) =>
        left.some(({ remains }) => remains?.[name] !== undefined)
      );
      if (slow && !cluster.isOverdue) {
        return { wait: `waiting for ${slow.name} to delete its copies` };
      }
      return untilGone(cluster, [guest.id]);
    },
  };
}
