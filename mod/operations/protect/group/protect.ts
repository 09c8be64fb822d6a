/** The tasks that turn a service into a group of resources, with its directories on a disk. Pure. @module */
import type { CopyPass, WorkerCall } from "../../../base/shell/data_verbs.ts";
import { groupId } from "../../../ha/mod.ts";
import { ask, type Asking } from "../../calls.ts";
import {
  defineResource,
  dropOwnRule,
  dropResource,
  editGroup,
  editRule,
} from "../../files/definitions.ts";
import { beginWithJobHold } from "../../jobs/hold.ts";
import type { Cluster } from "../../operation.ts";
import { prepareVolume, takeVolume } from "../in_place/tasks.ts";
import { planWatch } from "../outline.ts";
import { applyChange, listCopied, originalOf, type Plan } from "../plan.ts";
import { endWithPreflight, type Preflight } from "../preflight.ts";
import { isRecorded, removeRecord, restartInspection, writeRecord } from "../record.ts";
import { hostTask, type Task } from "../task.ts";
import { setCheck } from "./check.ts";
import { admitStandby, awaitStandby, confineDisk, makeDisk, volumeTask } from "./disk_tasks.ts";
import {
  isDefined,
  type Member,
  mountsOf,
  placeOf,
  rootOf,
  stopAll,
  storageOf,
  untilGone,
  untilStarted,
} from "./members.ts";
import { setRecovery } from "./recovery.ts";

export interface GroupRecipe {
  /** Runs while the service still does, and the disk is mounted on the source. */
  readonly prepare?: readonly Task[];
  /** Repeated just before the stop. */
  readonly preflight: () => Asking<Preflight>;
  /** Stops the service on the source, for good. The pause begins with it. */
  readonly stop: readonly Task[];
  /** The resources that start after the directories are mounted, in that order. */
  readonly members: readonly Member[];
}

export function protectAsGroup(plan: Plan, recipe: GroupRecipe): Task[] {
  const { prepare = [], preflight, stop, members } = recipe;
  const { disk, source, standby } = plan;
  const start = startTask(plan, [...mountsOf(plan), ...members]);
  if (disk === null) {
    const pause = stop.map((task, at) => at === 0 ? beginWithJobHold(plan, task) : task);
    return [...prepare, ...pause, start];
  }
  if (plan.inPlace !== undefined) {
    const { node: _, ...synchronize } = awaitStandby(plan);
    return [
      volumeTask(plan, standby),
      ...prepare,
      ...setAside(plan, standby),
      ...prepareVolume(plan, plan.inPlace, preflight),
      ...stop,
      ...setAside(plan, source),
      takeVolume(plan, plan.inPlace),
      ...makeDisk(plan, disk),
      ...listCopied(plan).length > 0 ? [copyTask(plan, "copying the other files", "last")] : [],
      start,
      synchronize,
    ];
  }

  const secondCopy = copyTask(plan, "copying what has changed", "live");
  return [
    // Undone in reverse, so that a standby that is away delays nothing else.
    ...[standby, source].map((node) => volumeTask(plan, node)),
    ...makeDisk(plan, disk),
    copyTask(plan, "copying the files", "live"),
    awaitStandby(plan),
    ...prepare,
    ...setAside(plan, standby),
    beginWithJobHold(plan, endWithPreflight(secondCopy, preflight)),
    ...stop,
    // Before the last copy, so that a program that writes by path cannot slip in after that.
    ...setAside(plan, source),
    copyTask(plan, "copying the last changes", "last"),
    start,
  ];
}

export function copyTask(plan: Plan, name: string, pass: CopyPass): Task {
  const directories = listCopied(plan).map((directory) => {
    const { path, role } = directory;
    const isSetAside = pass === "last" && role === "data";
    return { path: isSetAside ? originalOf(path) : path, place: placeOf(directory) };
  });
  const request = { root: rootOf(plan), directories, pass };
  return hostTask(plan, { name, node: plan.source, run: { verb: "copy-to-disk", request } });
}

export function setAside(plan: Plan, node: string): Task[] {
  const paths = plan.service.directories
    .filter(({ path, role }) => role === "data" && plan.hosts[node]?.directories.includes(path))
    .map(({ path }) => path);
  if (paths.length === 0) return [];
  const name = `setting the originals aside on ${node}`;
  return [hostTask(plan, { name, node, ...renameOriginals(paths) })];
}

/** Returns the calls that set files or directories aside, and that put them back. */
export function renameOriginals(paths: readonly string[]): Record<"run" | "undo", WorkerCall> {
  const request = { originals: paths.map((path) => ({ path, kept: originalOf(path) })) };
  return { run: { verb: "set-aside", request }, undo: { verb: "put-back", request } };
}

/** The record is written with the resources, so it shows whether they are this operation's. */
function startTask(plan: Plan, members: readonly Member[]): Task {
  const ids = members.map(({ id }) => id);
  return {
    name: "starting the resources",
    isPointOfNoReturn: true,
    check: (cluster) => defineMembers(plan, members, cluster),
    *run(cluster) {
      if (isRecorded(cluster.files, plan)) {
        const step = untilStarted(cluster, ids);
        if ("wait" in step) return step;
        dropFirstStartRule(plan, ids, cluster);
        if (plan.inPlace) admitStandby(plan, cluster);
        return step;
      }
      defineMembers(plan, members, cluster);
      yield* recordService(plan, cluster);
      return { wait: "starting" };
    },
    undo(cluster) {
      if (!isRecorded(cluster.files, plan)) return untilGone(cluster, ids);
      const stopped = stopAll(cluster, ids);
      if ("wait" in stopped) return stopped;
      dropMembers(plan, ids, cluster);
      removeRecord(cluster.files, plan);
      return { wait: "removing" };
    },
  };
}

export function* recordService(plan: Plan, { files }: Cluster): Asking<void> {
  yield* ask("expectService", planWatch(applyChange(plan), files, plan.request.waive ?? []));
  writeRecord(files, plan);
  restartInspection(files, plan);
}

function defineMembers(plan: Plan, members: readonly Member[], cluster: Cluster): void {
  const { disk, source, standby, service: { name } } = plan;
  for (const { id, properties } of members) {
    defineResource(cluster, id, { ...properties, state: "started" });
  }
  setCheck(plan, plan.request.check, cluster);
  const ids = members.map(({ id }) => id);
  if (disk !== null) {
    editGroup(cluster, { edit: "set", name, members: [...storageOf(plan), ...ids] });
    // A failed start gives the source's volume back, so the standby must not have served by then.
    if (!plan.inPlace) confineDisk(plan, [source, standby], cluster);
    if (plan.request.recover_on === "storage") setRecovery(plan, "storage", cluster);
    return;
  }
  if (ids.length > 1) editGroup(cluster, { edit: "add", name, members: ids });
  // No running disk holds the service on its host, so the manager would choose by load.
  const properties = { resources: ids.join(), nodes: source };
  editRule(cluster, {
    edit: "add",
    id: nameFirstStartRule(plan),
    kind: "node-affinity",
    properties,
  });
}

function nameFirstStartRule({ service }: Plan): string {
  return `${service.name}-first-start`;
}

function dropFirstStartRule(plan: Plan, [first = ""]: readonly string[], cluster: Cluster): void {
  dropOwnRule(cluster, nameFirstStartRule(plan), first);
}

/** Removes resources that have stopped. The disk and its file system stay, as a group. */
export function dropMembers(plan: Plan, ids: readonly string[], cluster: Cluster): void {
  const { name } = plan.service;
  dropFirstStartRule(plan, ids, cluster);
  if (plan.disk !== null) editGroup(cluster, { edit: "set", name, members: storageOf(plan) });
  else if (ids.length > 1 && isDefined(cluster, groupId(name))) {
    editGroup(cluster, { edit: "dissolve", name });
  }
  for (const id of ids) dropResource(cluster, id);
}
