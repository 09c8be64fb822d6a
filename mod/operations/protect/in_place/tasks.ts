/** The tasks that hand a service's own volume to DRBD, and back to a host. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { OwnVolume } from "../../../base/replication/in_place.ts";
import type { WorkerCall } from "../../../base/shell/data_verbs.ts";
import type { Asking } from "../../calls.ts";
import { diskExists, diskIn, statusOfDisk } from "../../disks/stored.ts";
import { beginWithJobHold } from "../../jobs/hold.ts";
import type { Cluster } from "../../operation.ts";
import { removeDisk } from "../group/disk_tasks.ts";
import { placeOf, rootOf } from "../group/members.ts";
import { listCopied, type Plan } from "../plan.ts";
import { mustPass, type Preflight } from "../preflight.ts";
import { cannotProtect } from "../recipe.ts";
import { askDataWorker, DONE, hostTask, runJob, type Task } from "../task.ts";
import { findOtherUser } from "./planning.ts";

const RETURNING = "giving the volume back";

/** Returns the last tasks before the pause. The unmount then has little left to write. */
export function prepareVolume(
  plan: Plan,
  volume: OwnVolume,
  preflight: () => Asking<Preflight>,
): Task[] {
  const run = { script: 'sync -f -- "$1"', args: [volume.path] };
  const check: Task = {
    name: "checking the service",
    runsOn: plan.source,
    *run() {
      mustPass(yield* preflight(), "protect");
      const user = yield* findOtherUser(plan, volume);
      if (user === null) return DONE;
      throw cannotProtect(`${user}, so its volume cannot be unmounted; stop that first`);
    },
  };
  return [
    beginWithJobHold(plan, check),
    hostTask(plan, { name: "flushing the volume", node: plan.source, run }),
  ];
}

export function takeVolume(plan: Plan, volume: OwnVolume): Task {
  const run: WorkerCall = { verb: "take-volume", request: { volume, root: rootOf(plan) } };
  return {
    ...hostTask(plan, { name: "taking over the volume", node: plan.source, run }),
    undo(cluster, { mayHaveServed }) {
      const copies = mayHaveServed ? [] : listCopied(plan).map(placeOf);
      const request = { volume, root: rootOf(plan), copies };
      return runJob(plan, { name: RETURNING, verb: "return-volume", request }, cluster);
    },
  };
}

/** Returns the tasks of `unprotect` after which the source has its copy as a plain volume. */
export function returnVolume(plan: Plan, volume: OwnVolume): Task[] {
  const { source: node, service: { name } } = plan;
  const request = { volume, root: rootOf(plan), copies: listCopied(plan).map(placeOf) };
  return [{
    name: "removing the disk",
    node,
    check: (cluster) => mustHaveAllData(plan, cluster),
    run(cluster) {
      const why = diskExists(cluster.files, name) ? whyIncomplete(plan, cluster) : null;
      return why === null
        ? removeDisk(plan, cluster, true)
        : { wait: `${why} yet; see pentad status` };
    },
  }, hostTask(plan, { name: RETURNING, node, run: { verb: "return-volume", request } })];
}

/** Throws if the files of a volume could not return to its top. */
export function* mustBeReturnable(plan: Plan): Asking<void> {
  if (plan.inPlace === undefined) return;
  const lacks = yield* askDataWorker("list-rename-obstacles", {
    path: rootOf(plan) + plan.inPlace.path,
  });
  mustPass({ lacks, notes: [] }, "unprotect");
}

/** Returns the plan of `unprotect` with the source's present copy as its volume. */
export function chooseReturnedCopy(plan: Plan, cluster: Cluster): Plan {
  if (plan.inPlace === undefined) return plan;
  return { ...plan, inPlace: { ...plan.inPlace, device: findCopy(plan, cluster) } };
}

/** A host can serve from a copy that is broken or half filled, because DRBD reads the other one. */
export function mustHaveAllData(plan: Plan, cluster: Cluster): void {
  const why = plan.inPlace && whyIncomplete(plan, cluster);
  if (!why) return;
  const remedy = "wait until pentad status shows it as current, or move the service";
  throw new ProblemError("ha.cannot-unprotect", `${why}; ${remedy}`);
}

function whyIncomplete(plan: Plan, cluster: Cluster): string | null {
  const { source, inPlace, service: { name } } = plan;
  // A sole owner's status is ahead of the record.
  const isCurrent = [diskIn(cluster.files, name), statusOfDisk(cluster, name)]
    .every((disk) => disk?.current.includes(source) ?? true);
  if (isCurrent && findCopy(plan, cluster) === inPlace?.device) return null;
  return `the copy in ${inPlace?.device} on ${source} does not have all the data`;
}

function findCopy({ service, source }: Plan, { files }: Cluster): string {
  const { identities, devices } = diskIn(files, service.name);
  return identities[source]?.path ?? devices[source] ?? "";
}
