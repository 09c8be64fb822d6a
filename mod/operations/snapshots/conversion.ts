/**
 * `protect NAME --snapshots`: gives a plain disk its pool. The disk grows and is prepared while the
 * service runs, and the next mount completes the change, on whichever host that happens. Pure.
 *
 * @module
 */
import { formatBytes } from "../../base/size.ts";
import { sizeDeviceFor, VOLUME_BYTES_MAX } from "../../base/snapshots/layout.ts";
import { runTrials } from "../abilities/trials.ts";
import type { Asking } from "../calls.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { diskIn, usage, writeDisk } from "../disks/stored.ts";
import { setResource } from "../files/definitions.ts";
import { planJobWait } from "../jobs/waiting.ts";
import type { Cluster } from "../operation.ts";
import { mustAllTakePart } from "../protect/first_look.ts";
import { growDevice } from "../protect/group/extend.ts";
import {
  isWanted,
  partsOfService,
  rootOf,
  stopAll,
  storageOf,
  untilStarted,
} from "../protect/group/members.ts";
import { addNotes, isGrowing, type Plan, type ProtectRequest } from "../protect/plan.ts";
import { cannotProtect } from "../protect/recipe.ts";
import { mustBeManaged } from "../protect/record.ts";
import { askDataWorker, DONE, runJob, type Task } from "../protect/task.ts";
import { describePool, findHostObstacle, POOLS_SINCE, sizeDevice, TOO_LARGE } from "./planning.ts";
import { explainUnfitService } from "./stored.ts";

export function wantsConversion({ disk }: Plan, { snapshots }: ProtectRequest): boolean {
  return snapshots === true && disk?.deviceBytes === undefined;
}

/** Asks no host. `asksForMore` is true if the request also adds to the service. */
export function mustBeConvertible(plan: Plan, asksForMore: boolean, cluster: Cluster): void {
  const unfit = explainUnfitService(plan);
  if (unfit !== null) throw cannotProtect(unfit);
  if (asksForMore) {
    throw usage(`first run pentad protect ${plan.service.name} --snapshots without other changes`);
  }
  mustBeManaged(cluster.files, plan.service.resource);
  mustBeArmed(cluster);
  mustAllTakePart(cluster, POOLS_SINCE);
}

/** Gives the plan of a change the size of its device, if that has a pool or gets one. */
export function* planChangedPool(plan: Plan, cluster: Cluster): Asking<Plan> {
  const { before, request, disk, source, standby, service: { name } } = plan;
  if (before === undefined || disk === null) return plan;

  if (!wantsConversion(before, request)) {
    if (before.disk?.deviceBytes === undefined || !isGrowing(plan)) return plan;
    if (disk.size > VOLUME_BYTES_MAX) throw cannotProtect(TOO_LARGE);
    const deviceBytes = sizeDevice(plan, cluster);
    const note = `with its snapshots, the disk then takes ${formatBytes(deviceBytes)} on each host`;
    return addNotes({ ...plan, disk: { ...disk, deviceBytes } }, [note]);
  }

  const needs = new Map([source, standby].map((node) => [node, { module: true }]));
  const { reports } = yield* runTrials(needs, [], cluster.status);
  // The administrator may have enlarged the file system by hand.
  const bytes = yield* askDataWorker("measure-file-system", { root: rootOf(plan) });
  const obstacle = bytes > VOLUME_BYTES_MAX ? TOO_LARGE : findHostObstacle(plan, reports, cluster);
  if (obstacle !== null) throw cannotProtect(`${name} can have no snapshots, because ${obstacle}`);

  const deviceBytes = Math.max(diskIn(cluster.files, name).size ?? 0, sizeDeviceFor(bytes));
  const converted = { ...plan, disk: { ...disk, deviceBytes } };
  return addNotes(converted, [
    describePool({ ...converted, request: before.request }),
    "its files stay where they are, but the disk cannot become plain again, and pentad cannot " +
    `return to a version before ${POOLS_SINCE} while it exists`,
  ]);
}

export function listConversionTasks(plan: Plan): readonly Task[] {
  const [disk, files] = storageOf(plan);
  const listUsers = (cluster: Cluster) =>
    partsOfService(cluster, plan.service.resource).filter((id) => id !== disk);
  const start = (cluster: Cluster) => {
    const ids = listUsers(cluster).filter((id) => id === files || plan.started?.includes(id));
    const stopped = ids.filter((id) => !isWanted(cluster, id));
    for (const id of stopped) setResource(cluster, id, { state: "started" });
    return stopped.length > 0 ? { wait: "starting" } : untilStarted(cluster, ids);
  };

  return [
    growDevice(plan),
    ...planJobWait(plan),
    preparePool(plan),
    { name: "stopping the resources", run: (cluster) => stopAll(cluster, listUsers(cluster)) },
    { name: "starting the resources", run: start },
    {
      name: "looking at the disk",
      follows: files,
      *run() {
        if ((yield* askDataWorker("read-pool", { root: rootOf(plan) })) !== null) return DONE;
        throw cannotProtect("the disk is still plain after its mount; see pentad events");
      },
    },
  ];
}

/** The record says so first, because from then on any mount may convert the disk. */
function preparePool(plan: Plan): Task {
  const { name } = plan.service;
  const request = { root: rootOf(plan) };
  const task = "preparing the snapshots";
  return {
    name: task,
    follows: storageOf(plan)[1],
    isPointOfNoReturn: true,
    *run(cluster) {
      const record = diskIn(cluster.files, name);
      if (record.hasPool) {
        return yield* runJob(plan, { name: task, verb: "prepare-pool", request }, cluster);
      }
      writeDisk(cluster.files, name, { ...record, hasPool: true });
      return { wait: task };
    },
    *undo(cluster) {
      const job = { name: "keeping the disk plain", verb: "cancel-pool", request } as const;
      const step = yield* runJob(plan, job, cluster);
      if ("wait" in step || (yield* askDataWorker("read-pool", request)) !== null) return step;

      const { hasPool: _, ...record } = diskIn(cluster.files, name);
      writeDisk(cluster.files, name, record);
      return DONE;
    },
  };
}
