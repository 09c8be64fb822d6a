/** The tasks that give a service a replicated disk with a file system, and take it away. Pure. @module */
import { formatWork } from "../../../explain/mod.ts";
import { isToBeMade } from "../../../base/cluster/disk_place.ts";
import { isFilePath } from "../../../base/cluster/disk_place.ts";
import { diskPath, type ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { hasExternalMetadata, listMountOptions } from "../../../base/replication/in_place.ts";
import { groupId } from "../../../ha/mod.ts";
import { isThere } from "../../../node/votes.ts";
import type { Asking } from "../../calls.ts";
import { beginDisk } from "../../disks/add.ts";
import type { DiskDefinition } from "../../disks/definition.ts";
import { newDisk, whyNoCopy } from "../../disks/new_disk.ts";
import {
  allDisks,
  checkName,
  defineParts,
  deviceOf,
  diskExists,
  diskIn,
  dropParts,
  faultOf,
  membersOf,
  mustBeFree,
  partsOf,
  readDisk,
  statusOfDisk,
  writeDisk,
} from "../../disks/stored.ts";
import {
  defineResource,
  dropResource,
  editGroup,
  editRule,
  resourceIn,
  setResource,
} from "../../files/definitions.ts";
import { type Cluster, waitOrFail } from "../../operation.ts";
import { countInodes } from "../directories.ts";
import { type DiskPlan, findPlace, type Plan, sizeOfDevice } from "../plan.ts";
import { deleteCommand } from "../survey.ts";
import { DONE, runJob, type Task, type TaskStep } from "../task.ts";
import {
  fileSystem,
  isDefined,
  isWanted,
  rootOf,
  stopAll,
  type StorageIds,
  storageOf,
  untilStarted,
} from "./members.ts";

export type DiskTask = Task<
  | `choosing a volume on ${string}`
  | "creating the disk"
  | "starting the disk"
  | "creating the file system"
  | "mounting the disk"
  | `copying the disk to ${string}`
>;

export type RemountTask = Task<"defining the disk again" | `starting ${StorageIds[number]}`>;

/** A volume's first synchronization begins during the pause, and must not slow the service's start. */
const PAUSED_TUNING = { "c-max-rate": "250k" };

/** After these, the file system is mounted on the source, and cannot leave it. */
export function makeDisk(plan: Plan, disk: DiskPlan): readonly DiskTask[] {
  const [resource, files] = storageOf(plan);
  return [
    {
      name: "creating the disk",
      check: (cluster) => checkDisk(plan, disk, cluster),
      run: (cluster) => createDisk(plan, disk, cluster),
      undo: (cluster, { mayHaveServed }) =>
        awaitOwnVolume(plan, cluster) ?? removeDisk(plan, cluster, mayHaveServed),
    },
    { name: "starting the disk", run: (cluster) => startOnSource(plan, resource, cluster) },
    ...plan.inPlace ? [] : [formatTask(plan, disk)],
    { name: "mounting the disk", run: (cluster) => startOnSource(plan, files, cluster) },
  ];
}

/** An undo gives the source's volume back, so it waits while only the standby has the last writes. */
function awaitOwnVolume(plan: Plan, cluster: Cluster): TaskStep | null {
  const { inPlace, source, standby, service: { name } } = plan;
  if (inPlace === undefined || !hasOwnDisk(plan, cluster)) return null;
  const isBehind = [readDisk(cluster.files, name), statusOfDisk(cluster, name)]
    .some((disk) => disk?.current.join() === standby);
  const wait = `${inPlace.device} on ${source} does not have all the data yet; see pentad status`;
  return isBehind ? { wait } : null;
}

function formatTask(plan: Plan, disk: DiskPlan): DiskTask {
  const { source, service: { name } } = plan;
  const inodes = countInodes(disk);
  return {
    name: "creating the file system",
    node: source,
    run(cluster) {
      const record = diskIn(cluster.files, name);
      // A new thin volume reads as zeros, and so does the copy that is filled from it.
      const isZeroed = record.identities[source]?.pool !== undefined;
      const isInFiles = Object.values(record.devices).every(isFilePath);
      const pool = disk.deviceBytes === undefined ? {} : { volumeBytes: disk.size };
      const request = { device: deviceOf(record), inodes, isZeroed, isInFiles, ...pool };
      return runJob(
        plan,
        { name: "creating the file system", verb: "format-disk", request },
        cluster,
      );
    },
    undo: (cluster) => runJob(plan, { name: "ending mkfs", script: ":", args: [] }, cluster),
  };
}

/** Mounts the disk of a service whose resources have been removed by hand. */
export function remountDisk(plan: Plan): readonly [RemountTask, ...RemountTask[]] {
  const define = (cluster: Cluster) => {
    if (!hasOwnDisk(plan, cluster)) {
      // The removal of a resource leaves its rule.
      dropParts(cluster, plan.service.name);
      defineStorage(plan, deviceOf(diskIn(cluster.files, plan.service.name)), cluster);
    }
    confineDisk(plan, [plan.source], cluster);
    return DONE;
  };
  return [
    { name: "defining the disk again", check: define, run: define },
    ...storageOf(plan).map((id): RemountTask => ({
      name: `starting ${id}`,
      run: (cluster) => startOnSource(plan, id, cluster),
    })),
  ];
}

/** Its undo deletes a node's volume, unless the service may have written to it. */
export function volumeTask(plan: Plan, node: string): DiskTask {
  const volume = plan.hosts[node]?.volume ?? null;
  return {
    name: `choosing a volume on ${node}`,
    node,
    run: () => DONE,
    *undo(cluster, { mayHaveServed }) {
      if (volume === null || mayHaveServed) return DONE;
      return yield* deleteUnusedVolume(plan.service.name, volume, cluster);
    },
  };
}

/** Deletes this host's volume of a removed disk, unless a disk has that name again. */
export function* deleteUnusedVolume(
  name: string,
  volume: string,
  cluster: Cluster,
): Asking<TaskStep> {
  if (diskExists(cluster.files, name)) return DONE;
  const owner = { service: { name } };
  const request = { disk: name, volume, root: rootOf(owner) };
  return yield* runJob(
    owner,
    { name: `deleting ${volume}`, verb: "delete-volume", request },
    cluster,
  );
}

function checkDisk(plan: Plan, { size }: DiskPlan, cluster: Cluster): void {
  const { source, standby, service: { name } } = plan;
  checkName(name);
  mustBeFree(cluster.files, name);
  const world = { members: membersOf(cluster), others: allDisks(cluster.files), now: cluster.now };
  const disk = newDisk({ nodes: [source, standby], size: String(size) }, world);
  defineStorage(plan, deviceOf(disk), cluster);
}

function* createDisk(plan: Plan, planned: DiskPlan, cluster: Cluster): Asking<TaskStep> {
  const { source, standby, service: { name } } = plan;
  const waiting = `waiting for ${source} and ${standby} to set up their copies`;
  if (!hasOwnDisk(plan, cluster)) {
    const definition = {
      name,
      ...choosePlaces(plan),
      size: String(sizeOfDevice(planned)),
      addresses: plan.link?.addresses,
      resource: false,
      sectorBytes: plan.sectorBytes,
    };
    yield* beginDisk(definition, { ...cluster, note: () => {} });
    // Only the copy that the other one is filled from can be used at once.
    const disk = { ...diskIn(cluster.files, name), current: [source], ...describeOrigin(plan) };
    writeDisk(cluster.files, name, planned.deviceBytes ? { ...disk, hasPool: true } : disk);
    defineStorage(plan, deviceOf(disk), cluster);
    return { wait: waiting };
  }
  const disk = diskIn(cluster.files, name);
  if (!disk.isNew) return DONE;
  const fault = whyNoCopy(disk);
  if (fault !== null) throw new ProblemError("storage.no-copy", fault);
  return waitOrFail(cluster, `${waiting}; they must reach each other on TCP port ${disk.port}`);
}

function choosePlaces(plan: Plan): Partial<DiskDefinition> {
  const { source, standby, inPlace, request } = plan;
  return {
    places: {
      [source]: inPlace?.device ?? findPlace(plan, source),
      [standby]: request.standby_device ?? findPlace(plan, standby),
    },
  };
}

/** A copy with a flaw is never the source of a synchronization, whatever DRBD thinks of it. */
function describeOrigin({ inPlace, standby }: Plan): Partial<ReplicatedDisk> {
  if (inPlace === undefined) return {};
  const { uuid, unit } = inPlace;
  return { inPlace: { uuid, unit }, flaws: { [standby]: "incomplete" }, tuning: PAUSED_TUNING };
}

/** Lets the standby of a volume catch up at full speed, and then take over. */
export function admitStandby(plan: Plan, cluster: Cluster): void {
  const { source, standby, service: { name } } = plan;
  writeDisk(cluster.files, name, { ...diskIn(cluster.files, name), tuning: {} });
  confineDisk(plan, [source, standby], cluster);
}

function defineStorage(plan: Plan, device: string, cluster: Cluster): void {
  const { name } = plan.service;
  const members = storageOf(plan);
  defineParts(cluster, name, { nodes: [plan.source], properties: { state: "stopped" } });
  const fstype = plan.inPlace?.type ?? "ext4";
  const options = plan.inPlace && listMountOptions(plan.inPlace).join();
  const properties = fileSystem({
    device,
    directory: rootOf(plan),
    fstype,
    ...options && { options },
  });
  defineResource(cluster, members[1], { ...properties, state: "stopped" });
  editGroup(cluster, { edit: "add", name, members });
}

/** The file system is defined together with the disk, so another user's new disk lacks it. */
export function hasOwnDisk(plan: Plan, cluster: Cluster): boolean {
  return resourceIn(cluster, storageOf(plan)[1]) !== null;
}

function startOnSource({ source }: Plan, id: string, cluster: Cluster): TaskStep {
  if (isWanted(cluster, id)) return untilStarted(cluster, [id], source);
  setResource(cluster, id, { state: "started" });
  return { wait: `starting ${id}` };
}

/** Lets the disk run on these nodes only. */
export function confineDisk({ service }: Plan, nodes: readonly string[], cluster: Cluster): void {
  const properties = { nodes: nodes.join() };
  editRule(cluster, { edit: "set", id: partsOf(service.name).rule, properties });
}

/** Waits for the first synchronization, however long that takes. */
export function awaitStandby({ service: { name }, source, standby }: Plan): DiskTask {
  return {
    name: `copying the disk to ${standby}`,
    node: source,
    run(cluster) {
      const disk = diskIn(cluster.files, name);
      if (disk.current.includes(standby)) return DONE;
      const fault = faultOf(disk);
      if (fault !== null) throw new ProblemError("storage.no-copy", fault);
      const { work = null, size_bytes: size = null } = statusOfDisk(cluster, name) ?? {};
      if (work !== null) {
        return { wait: `copying the disk to ${standby}: ${formatWork(work, size)}` };
      }
      // The time limit counts from the start of the copy, so it cannot apply to its last moment.
      const isAway = cluster.status.nodes.some((node) =>
        node.name === standby && !isThere(node.state)
      );
      const wait = `waiting for the copy on ${standby}`;
      return isAway ? waitOrFail(cluster, wait) : { wait };
    },
  };
}

/** Unmounts the disk, and removes it and its group. The nodes keep their volumes. */
export function removeDisk(plan: Plan, cluster: Cluster, isKept: boolean): TaskStep {
  if (!hasOwnDisk(plan, cluster)) return DONE;
  const { name } = plan.service;
  const stopped = stopAll(cluster, storageOf(plan));
  if ("wait" in stopped) return stopped;
  const volumes = Object.entries(readDisk(cluster.files, name)?.devices ?? {});
  for (const [node, volume] of isKept ? volumes : []) {
    if (plan.inPlace && (node === plan.source || isToBeMade(volume))) continue;
    const end = hasExternalMetadata(name, plan, volume)
      ? `on ${volume}, and does not mount it`
      : `until you run ${deleteCommand(volume)} there`;
    cluster.note(`${node} keeps its copy of the disk ${end}`);
  }
  dropStorage(plan, cluster);
  cluster.files.remove(diskPath(name));
  return DONE;
}

/** Removes the stopped resources of a disk, and their group. The disk is still replicated. */
export function dropStorage(plan: Plan, cluster: Cluster): void {
  const { name } = plan.service;
  if (isDefined(cluster, groupId(name))) editGroup(cluster, { edit: "dissolve", name });
  dropResource(cluster, storageOf(plan)[1]);
  dropParts(cluster, name);
}
