/** The recipe for a server that comes from a backup. Like a new one, it has no source. Pure. @module */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { describeBackup } from "../../base/recovery/choice.ts";
import { formatBytes } from "../../base/size.ts";
import { CHECKS_FILE, readChecks } from "../../ha/mod.ts";
import { ask, type Asking } from "../calls.ts";
import { editChecks } from "../checks/edit.ts";
import type { Cluster } from "../operation.ts";
import { type Member, rootOf } from "../protect/group/members.ts";
import { recipe } from "../protect/recipe.ts";
import { planHostCheck, planResource } from "../protect/server/create/plan.ts";
import { describeNewDisk, describeRemoval } from "../protect/server/create/plan_text.ts";
import {
  listRemovalTasks,
  listTasksWithoutSource,
  type SourcelessTask,
} from "../protect/server/create/tasks.ts";
import { RESTORED_SERVER_PLAN, type RestoredServerPlan } from "../protect/server/plan_types.ts";
import { NO_HANDOVER } from "../protect/server/recipe.ts";
import { askDataWorker, DONE, hostTask, runJob, type Task } from "../protect/task.ts";
import { readPendingConfig } from "./pending_access.ts";
import type { Restoration } from "./restoration.ts";
import { resumeBackups, tryRepository } from "./resumed_backups.ts";

type RecoveryTask = SourcelessTask<"restoring the files" | `trying the repository from ${string}`>;

const CHECKS_GO = "the health checks that name only this server are removed";

export const RESTORED_SERVER_RECIPE = recipe(RESTORED_SERVER_PLAN, {
  recognizes: () => false,
  inspect() {
    throw new Error("Only a backup describes a restored server");
  },
  inspectHost: (plan) => askDataWorker("check-server-host", planHostCheck(plan)),
  describeAll: (plan, direction) =>
    direction === "protect" ? describeRecovery(plan) : [...describeRemoval(plan), CHECKS_GO],
  protect: listRecoveryTasks,
  keeperOf: (plan, { status }) => status.node?.name ?? plan.source,
  unprotect: (plan) => [...listRemovalTasks(plan), removeChecks(plan)],
  handover: NO_HANDOVER,
});

/** Throws if a machine answers at the server's address, or if this host could not tell. */
export function* mustBeSilent(name: string, node: string, address: string): Asking<void> {
  const lack = yield* ask("checkAddress", { name, node, properties: { address } });
  if (lack === null) return;
  if (!lack.what.startsWith("no interface ")) {
    throw new ProblemError("backup.original-may-run", lack.what);
  }
  const why = `${lack.what}; the server keeps its address, so give both hosts one in that subnet`;
  throw new ProblemError("backup.cannot-restore", why);
}

function listRecoveryTasks(plan: RestoredServerPlan): RecoveryTask[] {
  const defineMore = (cluster: Cluster) => {
    editChecks(cluster, restorationOf(plan).checks.map((check) => ({ edit: "add", ...check })));
    resumeBackups(plan, cluster);
  };
  const resource = planRestoredResource(plan);
  const fill = [restoreFiles(plan), tryRepository(plan)];
  return listTasksWithoutSource(plan, { fill, probe: mustBeSilent, resource, defineMore });
}

/** The checks have come with the server, and their names must be free for its next restore. */
function removeChecks({ service: { name } }: RestoredServerPlan): Task<"removing its checks"> {
  const remove = (cluster: Cluster) => {
    const own = [...readChecks(cluster.files.text(CHECKS_FILE)).values.values()].filter((check) => {
      const subjects = [...check.resources, ...check.groups];
      return subjects.length > 0 &&
        subjects.every((each) => [name, `server:${name}`].includes(each));
    });
    if (own.length > 0) editChecks(cluster, own.map(({ id }) => ({ edit: "remove", id })));
    return DONE;
  };
  return { name: "removing its checks", check: remove, run: remove };
}

function restoreFiles(plan: RestoredServerPlan): RecoveryTask {
  const name = "restoring the files";
  const { backup } = plan.service.details;
  const request = { backup, root: rootOf(plan), traits: restorationOf(plan).traits };
  return {
    ...hostTask(plan, { name, node: plan.source, run: { script: ":", args: [] } }),
    run(cluster) {
      const access = readPendingConfig(cluster.files).repository;
      const job = { name, verb: "restore-server", request: { ...request, access } } as const;
      return runJob(plan, job, cluster);
    },
  };
}

function planRestoredResource(plan: RestoredServerPlan): Member {
  const { id, properties } = planResource(plan);
  return { id, properties: { ...properties, ...restorationOf(plan).properties } };
}

function describeRecovery(plan: RestoredServerPlan): string[] {
  const { source, standby, address, disk, service: { name, details } } = plan;
  const { notes, powers } = restorationOf(plan);
  const backup = describeBackup(details.backup, details.zone);
  return [
    `server:${name} returns from ${backup}: ${source} runs it, and ${standby} takes over`,
    `it gets ${
      formatBytes(disk?.bytes ?? 0)
    } of files; whatever was written after that backup is lost`,
    ...describeNewDisk(plan),
    `clients reach it at ${address}, with the MAC ${planRestoredResource(plan).properties.mac}`,
    "no machine answers there now, but only you can know that the original is gone for good",
    ...notes,
    ...powers.map((each) => `ATTENTION: ${each}`),
  ];
}

function restorationOf({ restoration }: RestoredServerPlan): Restoration {
  assert(restoration !== undefined, "The plan of a restore has what its backup defines");
  return restoration;
}
