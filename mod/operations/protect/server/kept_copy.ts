/**
 * Keeps a server's disk when its source serves again, and gives it to the next `protect`. Only the
 * two tasks that follow the source's release mark a disk, and the first task of the next attempt
 * removes the mark. So a disk with a write that the source lacks never has it. Pure.
 *
 * @module
 */
import { predates } from "../../../base/build/build.ts";
import type { ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  adviseOnKeptCopy,
  type CopyOrigin,
  describeKeptCopy,
  isSameMachine,
} from "../../../base/server/kept_copy.ts";
import { formatBytes } from "../../../base/size.ts";
import { roundUp, sizeVolumeIn } from "../../../base/snapshots/layout.ts";
import { findLeastSize } from "../../abilities/places.ts";
import { isAt } from "../../disks/new_disk.ts";
import { diskExists, diskIn, partsOf, readDisk, writeDisk } from "../../disks/stored.ts";
import { resourceIn } from "../../files/definitions.ts";
import { type Cluster, type Ground, waitOrFail } from "../../operation.ts";
import {
  type DiskTask,
  dropStorage,
  hasOwnDisk,
  makeDisk,
  remountDisk,
  type RemountTask,
  removeDisk,
  volumeTask,
} from "../group/disk_tasks.ts";
import { growDisk, type GrowthTask } from "../group/extend.ts";
import { stopAll, storageOf } from "../group/members.ts";
import type { DiskPlan, Plan } from "../plan.ts";
import { plansIn } from "../record.ts";
import { DONE, type Task, type TaskStep } from "../task.ts";
import { describeOrigin } from "./plan.ts";
import { isCopiedServer, isGuestServer, type ServerPlan } from "./plan_types.ts";
import { planKeptGuest } from "./proxmox/kept_guest.ts";

export type ProvisionTask = DiskTask | RemountTask | GrowthTask | Task<"reusing the kept copy">;

/** An older node knows neither the mark nor the tasks, and may take any step. */
const FIRST_VERSION = "0.5.0";

/** Returns the plan with the kept copy of its name, if there is one. Throws if that does not fit. */
export function planAttempt(plan: Plan, cluster: Cluster): Plan {
  const { name } = plan.service;
  const disk = findKeptCopy(name, cluster);
  if (disk === null) {
    if (!isCopiedServer(plan) || findOldNode(cluster)) return plan;
    if (isGuestServer(plan)) return planKeptGuest(plan, cluster);
    return { ...plan, attempt: { id: cluster.now } };
  }

  mustKeepCopies(name, cluster);
  const obstacle = findObstacle(plan, disk);
  if (obstacle !== null) {
    const kept = describeKeptCopy({ ...disk, name }, disk.copyOf.name, disk.size ?? 0);
    const why = `${kept}; ${obstacle}, or delete that copy with pentad disk discard ${name}`;
    throw new ProblemError("storage.disk-exists", why);
  }

  const planned = plan.disk as DiskPlan;
  const keptSize = measureKept(disk);
  const isEnough = plan.request.size === undefined && findLeastSize(planned) <= keptSize;
  const size = isEnough ? keptSize : Math.max(keptSize, planned.size);
  return { ...plan, disk: { ...planned, size }, attempt: { id: cluster.now, keptSize } };
}

/** Returns the tasks after which the disk is mounted. Their undo keeps it, once it has a file system. */
export function provideDisk(plan: ServerPlan, disk: DiskPlan): readonly ProvisionTask[] {
  const { attempt, source, standby } = plan;
  if (attempt === undefined) return makeDisk(plan, disk);
  const undo = (cluster: Cluster) => keepDisk(plan, cluster);

  if (attempt.keptSize === undefined) {
    const tasks = makeDisk(plan, disk)
      .map((task) => task.name === "mounting the disk" ? { ...task, undo } : task);
    const cleanups = [standby, source].map((node) => deleteIfRemoved(plan, node));
    return [...cleanups, ...tasks];
  }

  const [define, ...starts] = remountDisk(plan);
  const reuse: ProvisionTask = {
    ...define,
    name: "reusing the kept copy",
    run: (cluster) => takeMark(plan, cluster) ?? define.run(cluster),
    undo,
  };
  return [reuse, ...starts, ...disk.size > attempt.keptSize ? growDisk(plan) : []];
}

/** Unmounts a disk whose files the source has, and marks it as a kept copy. */
export function keepDisk(plan: ServerPlan, cluster: Cluster): TaskStep {
  if (findOldNode(cluster)) return removeDisk(plan, cluster, true);
  if (!hasOwnDisk(plan, cluster)) return DONE;
  const stopped = stopAll(cluster, storageOf(plan));
  if ("wait" in stopped) return stopped;

  const { name } = plan.service;
  const disk = { ...diskIn(cluster.files, name), copyOf: describeOrigin(plan) };
  dropStorage(plan, cluster);
  writeDisk(cluster.files, name, disk);
  cluster.note(describeKeptCopy({ ...disk, name }, disk.copyOf.name, disk.size ?? 0));
  cluster.note(adviseOnKeptCopy(name));
  return DONE;
}

/** Throws if `unprotect` is asked to remove what is only a kept copy. */
export function mustNotBeKeptCopy(given: string, cluster: Ground): void {
  const name = /^(?:server:)?([\w-]{1,64})$/.exec(given)?.[1];
  const disk = name === undefined ? null : findKeptCopy(name, cluster);
  if (name === undefined || disk === null) return;
  const kept = describeKeptCopy({ ...disk, name }, disk.copyOf.name, disk.size ?? 0);
  const why = `${name} is not protected, but ${kept}; ${adviseOnKeptCopy(name)}`;
  throw new ProblemError("ha.cannot-unprotect", why);
}

/** Throws if a member is too old to take part in reusing or discarding a kept copy. */
export function mustKeepCopies(name: string, cluster: Ground): void {
  const old = findOldNode(cluster);
  if (old === undefined) return;
  const why = `${old} is too old for the copy that the disk ${name} keeps; run pentad upgrade ` +
    `--all, or else pentad disk remove ${name}`;
  throw new ProblemError("storage.copy-unready", why);
}

type KeptCopy = ReplicatedDisk & { readonly copyOf: CopyOrigin };

/** Returns null unless the disk has the mark, and belongs to neither a resource nor a service. */
export function findKeptCopy(name: string, cluster: Ground): KeptCopy | null {
  const disk = readDisk(cluster.files, name);
  if (disk?.copyOf === undefined || resourceIn(cluster, partsOf(name).resource) !== null) {
    return null;
  }
  return plansIn(cluster.files).some(({ service }) => service.name === name)
    ? null
    : disk as KeptCopy;
}

/** Returns the size of its file system. */
function measureKept({ size, hasPool }: KeptCopy): number {
  return hasPool ? sizeVolumeIn(size ?? 0) : size ?? 0;
}

function findOldNode({ status }: Ground): string | undefined {
  return status.nodes.find(({ version }) => predates(version, FIRST_VERSION))?.name;
}

/** Returns why a plan cannot have a kept copy, and what else the user can do. */
function findObstacle(plan: Plan, disk: KeptCopy): string | null {
  const { request, service: { name }, source, standby, link } = plan;
  if (!isCopiedServer(plan) || isGuestServer(plan)) return "choose another name";
  if (!isSameMachine(disk.copyOf, describeOrigin(plan))) {
    return "this is another machine, so choose another name";
  }
  if (![source, standby].every((node) => disk.nodes.includes(node))) {
    return "run the command on one of those, with the other one as --standby";
  }

  const { place, size } = request;
  if (place !== undefined && !disk.nodes.every((node) => isAt(name, { disk, node }, place))) {
    return `it is not in ${place}, so leave out --place`;
  }
  if (disk.hasPool && request.snapshots === false) {
    return "it has the room for snapshots, so leave out --no-snapshots";
  }
  const wanted = plan.disk?.size ?? 0;
  if (size !== undefined && (disk.hasPool ? roundUp(wanted) : wanted) < measureKept(disk)) {
    return `it cannot shrink to ${formatBytes(wanted)}, so leave out --size`;
  }
  if (disk.nodes.some((node) => disk.addresses[node] !== link?.addresses[node])) {
    return `it is replicated over another link, so change that with pentad storage link LINK ${name}`;
  }
  return null;
}

/** Returns null once the disk is this operation's. A host that has been away first catches up. */
function takeMark({ service: { name }, source }: ServerPlan, cluster: Cluster): TaskStep | null {
  const kept = findKeptCopy(name, cluster);
  if (kept === null) {
    throw new ProblemError("ha.task-failed", `the disk ${name} is no longer a kept copy`);
  }
  if (!kept.current.includes(source)) {
    return waitOrFail(cluster, `waiting for ${source} to have all the data of the disk ${name}`);
  }

  const { copyOf: _, ...disk } = kept;
  writeDisk(cluster.files, name, disk);
  return null;
}

/** Deletes the volume of a disk that was never complete. A kept disk needs no visit to the node. */
function deleteIfRemoved(plan: ServerPlan, node: string): DiskTask {
  const { node: _, ...task } = volumeTask(plan, node);
  const findNode = ({ files, status }: Cluster) =>
    diskExists(files, plan.service.name) ? status.node?.name ?? node : node;
  return { ...task, findNode };
}
