/** The tasks that take a service's programs from the manager, and give them back. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { editRule, resourceIn, ruleIn, setResource } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { isWanted, stopAll, untilStarted } from "../group/members.ts";
import type { Script } from "../host_calls.ts";
import type { Unmanaged } from "../plan.ts";
import { writeRecord } from "../record.ts";
import { DONE, runJob, type Task, type TaskStep } from "../task.ts";
import type { Transfer } from "./handover.ts";

/** Both operations begin with this. If one is abandoned, `unmanage` can then be repeated. */
export function pinService(transfer: Transfer): Task {
  const { plan, found } = transfer;
  const run = (cluster: Cluster) => {
    allowNodes(transfer, plan.source, cluster);
    recordState(transfer, plan.unmanaged, cluster);
    return DONE;
  };
  return {
    name: `keeping the service on ${plan.source}`,
    check: run,
    run,
    undo(cluster) {
      allowNodes(transfer, found.allowed, cluster);
      writeRecord(cluster.files, found.plan);
      return DONE;
    },
  };
}

function unpinService(transfer: Transfer, cluster: Cluster): void {
  allowNodes(transfer, transfer.plan.unmanaged.allowed, cluster);
  recordState(transfer, undefined, cluster);
}

export function recordState(
  { plan: { service }, found }: Transfer,
  unmanaged: Unmanaged | undefined,
  { files }: Cluster,
): void {
  writeRecord(files, { ...found.plan, service, unmanaged });
}

/** Null removes the rule. */
function allowNodes(
  { rule: id, programs }: Transfer,
  nodes: string | null,
  cluster: Cluster,
): void {
  const present = ruleIn(cluster, id)?.get("nodes") ?? null;
  if (present === nodes) return;
  if (nodes === null) return editRule(cluster, { edit: "remove", id });
  if (present !== null) return editRule(cluster, { edit: "set", id, properties: { nodes } });
  const properties = { resources: programs.join(), nodes, strict: "1" };
  editRule(cluster, { edit: "add", id, kind: "node-affinity", properties });
}

/** A resource that is ignored while it runs would still be killed with its node's lease. */
export function releasePrograms(transfer: Transfer): Task {
  const { plan, programs, supports } = transfer;
  return {
    name: "stopping the service",
    runsOn: plan.source,
    run(cluster) {
      const step = stopAll(cluster, programs);
      if ("wait" in step) return step;
      setStates(programs, "ignored", cluster);
      setStates(supports, "started", cluster);
      return DONE;
    },
    undo: (cluster) => restoreStates(transfer, cluster),
  };
}

export function awaitSupports({ plan, supports }: Transfer): Task {
  return {
    name: "waiting for its other resources",
    run: (cluster) => untilStarted(cluster, supports, plan.source),
  };
}

/** A service that does not start is the usual reason to take it in hand, so that is no failure. */
export function startByHand({ plan }: Transfer, script: Script): Task {
  const name = `handing the service over on ${plan.source}`;
  return {
    name,
    node: plan.source,
    *run(cluster) {
      try {
        return yield* runJob(plan, { ...script, name }, cluster);
      } catch (error) {
        if (!(error instanceof ProblemError) || error.problem.code !== "ha.task-failed") {
          throw error;
        }
        cluster.note(`it does not start: ${error.problem.why.replace(`${name}: `, "")}`);
        return DONE;
      }
    },
  };
}

/** The service stays pinned until it has started, so a failure cannot move it. */
export function startPrograms(transfer: Transfer, onStarted: (cluster: Cluster) => void): Task {
  const { plan, programs, supports } = transfer;
  return {
    name: "starting the service",
    isPointOfNoReturn: true,
    run(cluster) {
      const ids = [...supports, ...programs].filter((id) => resourceIn(cluster, id) !== null);
      if (!ids.every((id) => isWanted(cluster, id))) {
        setStates(ids, "started", cluster);
        return { wait: "starting" };
      }
      const step = untilStarted(cluster, ids, plan.source);
      if ("wait" in step) return step;
      unpinService(transfer, cluster);
      onStarted(cluster);
      return DONE;
    },
    undo(cluster) {
      const step = stopAll(cluster, programs);
      return "wait" in step ? step : restoreStates(transfer, cluster);
    },
  };
}

function restoreStates({ found }: Transfer, cluster: Cluster): TaskStep {
  for (const [id, state] of Object.entries(found.states)) setStates([id], state, cluster);
  return DONE;
}

function setStates(ids: readonly string[], state: string, cluster: Cluster): void {
  for (const id of ids) if (resourceIn(cluster, id) !== null) setResource(cluster, id, { state });
}
