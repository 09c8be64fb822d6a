/** The tasks that change a protected service in place: a larger disk, more directories, more units. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { isThere } from "../../../node/votes.ts";
import { awaitGrowth, beginGrowth, undoGrowth } from "../../disks/grow.ts";
import { deviceOf, diskIn } from "../../disks/stored.ts";
import { defineResource, dropResource, editGroup, setResource } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { applyChange, type Plan, sizeOfDevice } from "../plan.ts";
import { endWithPreflight } from "../preflight.ts";
import { plansIn, writeRecord } from "../record.ts";
import { DONE, runJob, type Task, type TaskStep } from "../task.ts";
import { confineDisk } from "./disk_tasks.ts";
import {
  isWanted,
  type Member,
  mountsOf,
  partsOfService,
  placeOf,
  rootOf,
  stopAll,
  storageOf,
  untilGone,
  untilStarted,
} from "./members.ts";
import { copyTask, type GroupRecipe, recordService, setAside } from "./protect.ts";
import { readRecovery, setRecovery } from "./recovery.ts";
import { failIfMoved, undoBesideDisk } from "./takeover.ts";
import { planJobWait } from "../../jobs/waiting.ts";

export type GrowthTask = Task<"growing the disk" | "growing the file system">;

/** The service keeps running. A disk that has grown stays so, also if the change is taken back. */
export function growDisk(plan: Plan): readonly GrowthTask[] {
  const { source: node, service: { name } } = plan;
  const resizing = "growing the file system";
  return failIfMoved(plan, [growDevice(plan), {
    name: resizing,
    node,
    run(cluster) {
      const device = deviceOf(diskIn(cluster.files, name));
      const request = { root: rootOf(plan), device, volumeBytes: plan.disk?.size ?? 0 };
      return runJob(plan, { name: resizing, verb: "grow-file-system", request }, cluster);
    },
  }]);
}

export function growDevice({ source: node, disk: planned, service: { name } }: Plan): GrowthTask {
  const size = planned === null ? 0 : sizeOfDevice(planned);
  const growth = { name, size, formerSize: null, isOrdered: false };
  return {
    name: "growing the disk",
    runsOn: node,
    run(cluster) {
      const disk = diskIn(cluster.files, name);
      const quiet = { ...cluster, note: () => {} };
      const isAsked = disk.growth !== undefined || (disk.size ?? 0) >= size;
      const step = isAsked ? awaitGrowth(growth, quiet) : beginGrowth(name, `${size}`, quiet);
      if ("problem" in step) throw new ProblemError(step.problem.code, step.problem.why);
      return "result" in step ? DONE : { wait: "wait" in step ? step.wait : step.progress };
    },
    undo(cluster) {
      const disk = diskIn(cluster.files, name);
      if (disk.growth?.size === size) undoGrowth({ ...growth, formerSize: disk.size }, cluster);
      return DONE;
    },
  };
}

/** The same cutover as the first one, for what is added. `members` are those of the whole service. */
export function extendGroup(plan: Plan, recipe: GroupRecipe): Task[] {
  const { prepare = [], preflight, stop, members } = recipe;
  const { source, standby } = plan;
  const secondCopy = endWithPreflight(
    copyTask(plan, "copying what has changed", "live"),
    preflight,
  );
  return [
    ...failIfMoved(plan, [
      undoBesideDisk(plan, firstCopyTask(plan)),
      ...planJobWait(plan),
      undoBesideDisk(plan, secondCopy),
      ...prepare,
      pauseTask(plan),
    ]),
    ...stop,
    ...setAside(plan, source),
    copyTask(plan, "copying the last changes", "last"),
    addTask(plan, [...mountsOf(applyChange(plan)), ...members]),
    // Until now, a takeover would have needed the standby's own directories.
    ...setAside(plan, standby),
  ];
}

function firstCopyTask(plan: Plan): Task {
  return {
    ...copyTask(plan, "copying the files", "live"),
    undo(cluster, { mayHaveServed }) {
      const places = plan.service.directories.map(placeOf);
      if (mayHaveServed && places.length > 0) {
        cluster.note(`the disk keeps its copy of ${places.join(", ")}, below ${rootOf(plan)}`);
        return DONE;
      }
      const request = { root: rootOf(plan), places };
      return runJob(plan, { name: "deleting the copies", verb: "drop-copies", request }, cluster);
    },
  };
}

function pauseTask(plan: Plan): Task {
  return {
    name: "stopping the resources",
    runsOn: plan.source,
    run(cluster) {
      confineDisk(plan, [plan.source], cluster);
      return stopAll(cluster, listPaused(plan, cluster));
    },
    undo(cluster) {
      resume(plan, cluster);
      return DONE;
    },
  };
}

/** The members of the group that stop for the change: all but the disk and the former mounts. */
function listPaused(plan: Plan, cluster: Cluster): readonly string[] {
  const storage = [...storageOf(plan), ...mountsOf(plan.before ?? plan).map(({ id }) => id)];
  return partsOfService(cluster, plan.service.resource).filter((id) => !storage.includes(id));
}

function resume(plan: Plan, cluster: Cluster): void {
  confineDisk(plan, diskIn(cluster.files, plan.service.name).nodes, cluster);
  for (const id of listPaused(plan, cluster).filter((each) => plan.started?.includes(each))) {
    setResource(cluster, id, { state: "started" });
  }
}

/** Once the standby has had to take over, clients write there, and the change must stand. */
function awaitStart(plan: Plan, cluster: Cluster): TaskStep {
  const isHere = cluster.status.nodes.some(({ name, state }) =>
    name === plan.source && isThere(state)
  );
  const wanted = listPaused(plan, cluster).filter((id) => isWanted(cluster, id));
  return isHere ? untilStarted(cluster, wanted) : DONE;
}

/** The record is written with the resources, so it shows whether they have been added. */
function addTask(plan: Plan, all: readonly Member[]): Task {
  const { before = plan, service: { name, resource, units, directories } } = plan;
  const mounts = all.slice(before.service.directories.length).slice(0, directories.length);
  const added = [
    ...mounts,
    ...all.filter(({ properties }) => units.includes(`${properties.unit}`)),
  ];
  const ids = added.map(({ id }) => id);
  const count = ({ service }: Plan) => service.units.length + service.directories.length;
  const isAdded = ({ files }: Cluster) =>
    plansIn(files).some((each) => each.service.name === name && count(each) > count(before));
  const define = (cluster: Cluster) => {
    const members = [...partsOfService(cluster, resource)];
    const recovery = readRecovery(plan, cluster);
    for (const member of added) {
      defineResource(cluster, member.id, { ...member.properties, state: "started" });
      const earlier = [
        ...storageOf(plan),
        ...all.slice(0, all.indexOf(member)).map(({ id }) => id),
      ];
      members.splice(members.findLastIndex((id) => earlier.includes(id)) + 1, 0, member.id);
    }
    editGroup(cluster, { edit: "set", name, members });
    if (recovery === "storage") setRecovery(plan, recovery, cluster);
  };
  return {
    name: "starting the resources",
    isPointOfNoReturn: true,
    check: define,
    *run(cluster) {
      if (isAdded(cluster)) return awaitStart(plan, cluster);
      // What it has written since would not be in the last copy.
      const running = listPaused(plan, cluster).find((id) => isWanted(cluster, id));
      if (running !== undefined) {
        throw new ProblemError("ha.task-failed", `${running} has been started in the meantime`);
      }
      define(cluster);
      resume(plan, cluster);
      const dated = directories.map((each) => ({ ...each, addedAt: cluster.now }));
      yield* recordService({ ...plan, service: { ...plan.service, directories: dated } }, cluster);
      return { wait: "starting" };
    },
    undo(cluster) {
      // The originals come back on the source, so the service must not run elsewhere before that.
      confineDisk(plan, [plan.source], cluster);
      const stopped = stopAll(cluster, listPaused(plan, cluster));
      if ("wait" in stopped) return stopped;
      if (!isAdded(cluster)) return untilGone(cluster, ids);
      const members = partsOfService(cluster, resource).filter((id) => !ids.includes(id));
      editGroup(cluster, { edit: "set", name, members });
      for (const id of ids) dropResource(cluster, id);
      writeRecord(cluster.files, before);
      return { wait: "removing" };
    },
  };
}
