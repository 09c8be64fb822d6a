/** The tasks that turn a machine into a server: steps 1 to 5 of DESIGN.md. Pure. @module */
import { assert } from "../../../base/assert.ts";
import type { Comparison } from "../../../base/server/comparison_verbs.ts";
import type { CopyPass } from "../../../base/shell/data_verbs.ts";
import { defineResource, editGroup } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { awaitStandby } from "../group/disk_tasks.ts";
import { type Member, storageOf, untilStarted } from "../group/members.ts";
import { recordService } from "../group/protect.ts";
import { isWaived, type Plan } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { DONE, type Task } from "../task.ts";
import { mustBeAsPlanned } from "./inspection.ts";
import { provideDisk, type ProvisionTask } from "./kept_copy.ts";
import { locateFiles, nameSource, planBoot, planResource, planTrialBoot } from "./plan.ts";
import { isGuestServer, type ServerPlan } from "./plan_types.ts";
import { connectGuest, createGuest, enterHa, guardCopy, type GuestTask } from "./proxmox/tasks.ts";
import {
  callBesideDisk,
  callSource,
  isTaskFailure,
  moveDisk,
  releaseDisk,
  releaseSource,
  unpark,
} from "./source_tasks.ts";

export type ProtectTask = Task<
  | ProvisionTask["name"]
  | GuestTask["name"]
  | `preparing ${string}`
  | "copying the files"
  | `moving the disk to ${string}`
  | "trying the copy"
  | "copying what has changed"
  | `inspecting ${string} again`
  | `parking ${string}`
  | "copying the last changes"
  | "defining the server"
  | "starting the server"
  | "comparing its units and ports"
>;

/** Returns the tasks of `protect`. A failure after the point of no return leads to `rollback.ts`. */
export function listProtectTasks(plan: ServerPlan): ProtectTask[] {
  assert(plan.disk !== null, "A server has a disk");
  const files = locateFiles(plan);
  const source = nameSource(plan);
  const copy = (name: ProtectTask["name"], pass: CopyPass) =>
    guardCopy(
      plan,
      callSource(plan, name, { verb: "copy-from-source", request: { ...files, pass } }),
    );
  const park = callSource(plan, `parking ${source}`, { verb: "park-source", request: files });
  const comparison = {
    boot: planBoot(plan),
    workload: plan.service.details.workload,
    waived: plan.request.waive ?? [],
  };
  const isGuest = isGuestServer(plan);

  return [
    ...isGuest ? createGuest(plan) : provideDisk(plan, plan.disk),
    enrollSource(plan),
    copy("copying the files", "live"),
    ...isGuest ? [] : [awaitStandby(plan)],
    ...isWaived("trial", plan.request) ? [] : tryCopy(plan, comparison),
    copy("copying what has changed", "live"),
    preparePause(plan),
    ...isGuest ? [enterHa(plan)] : [],
    { ...park, undo: (cluster) => unpark(plan, cluster) },
    copy("copying the last changes", "last"),
    isGuest ? connectGuest(plan) : defineServer(plan, planResource(plan)),
    {
      name: "starting the server",
      run: (cluster) => untilStarted(cluster, [planResource(plan).id]),
    },
    callBesideDisk(plan, "comparing its units and ports", {
      verb: "compare-server",
      request: comparison,
    }),
  ];
}

function tryCopy(plan: ServerPlan, comparison: Comparison): ProtectTask[] {
  const trial = callBesideDisk(plan, "trying the copy", {
    verb: "try-server",
    request: { ...comparison, boot: planTrialBoot(plan) },
  });
  // Proxmox VE writes the definition when the trial ends, so a step that had read it would be repeated.
  if (isGuestServer(plan)) return [{ ...trial, findNode: () => plan.source }];
  return [moveDisk(plan, plan.standby), trial, moveDisk(plan, plan.source)];
}

/** The source serves by the time that this is undone, so the undo does not insist. */
function enrollSource(plan: ServerPlan): ProtectTask {
  const source = nameSource(plan);
  const { login } = plan.service.details;
  const address = plan.address ?? undefined;
  const request = { ...locateFiles(plan), login, address, attempt: plan.attempt?.id };
  return {
    ...callSource(plan, `preparing ${source}`, { verb: "enroll-source", request }),
    check: () => mustReplicateElsewhere(plan),
    *undo(cluster) {
      try {
        return yield* releaseSource(plan, cluster);
      } catch (error) {
        if (!isTaskFailure(error)) throw error;
        cluster.note(`${source} is not parked, but may keep files of pentad: ${error.problem.why}`);
        return DONE;
      }
    },
  };
}

/** Throws if the disk would be replicated over the address that the server takes. */
function mustReplicateElsewhere({ address, link }: ServerPlan): void {
  const ip = Object.values(link?.hosts ?? {}).find((each) => address?.startsWith(`${each}/`));
  if (ip !== undefined) throw cannotProtect(`the server takes ${ip}, so choose another --link`);
}

/** This is the last task that needs the first host, and root's own login on the source. */
function preparePause(plan: ServerPlan): ProtectTask {
  return {
    name: `inspecting ${nameSource(plan)} again`,
    runsOn: plan.source,
    *run(cluster) {
      yield* mustBeAsPlanned(plan);
      return releaseDisk(plan, cluster);
    },
  };
}

/**
 * This task never waits, so the resource appears in the transaction that passes the point of no return.
 * `defineMore` writes what must appear together with it.
 */
export function defineServer(
  plan: Plan,
  { id, properties }: Member,
  defineMore?: (cluster: Cluster) => void,
): Task<"defining the server"> {
  const define = (cluster: Cluster) => {
    defineResource(cluster, id, { ...properties, state: "started" });
    editGroup(cluster, { edit: "set", name: plan.service.name, members: [...storageOf(plan), id] });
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
