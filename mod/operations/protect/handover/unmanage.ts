/** `service unmanage`: hands a protected service to its administrator, where it runs. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Asking } from "../../calls.ts";
import { NODE_OUTAGE_LOCK } from "../../cluster/ok_to_stop.ts";
import { membersOf, nodeName } from "../../disks/stored.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  type UndoStep,
} from "../../operation.ts";
import { type Plan, PROTECT_LOCK } from "../plan.ts";
import { recipeOf } from "../recipes.ts";
import { DONE, type Task } from "../task.ts";
import {
  advance,
  checkTasks,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../task_list.ts";
import {
  beginTransfer,
  buildResultSchema,
  cannotHandOver,
  describeResult,
  findService,
  isPresent,
  type Layout,
  type ReleaseOptions,
  type Result,
  settleStep,
  type Transfer,
} from "./handover.ts";
import { recordState } from "./tasks.ts";
import { noteRunningJobs, planJobWait } from "../../jobs/waiting.ts";

interface State {
  readonly transfer: Transfer;
  readonly options: ReleaseOptions;
  readonly position: Position;
}

export const UNMANAGE = operation({
  name: "service unmanage",
  method: "POST",
  path: "/v1/services/{name}/unmanage",
  summary: "Hands a protected service to its administrator, on the node that runs it",
  input: () => ({
    name: z.string().min(1).max(100),
    copy: z.boolean().default(true).meta({
      description: "False goes on without a copy of the present data",
    }),
    node: nodeName().optional().meta({ description: "Go on with the data on this node instead" }),
    accept_loss: z.boolean().default(false).meta({
      description: "Give up what only its present host has",
    }),
  }),
  result: buildResultSchema,
  problems: [
    "ha.cannot-hand-over",
    "ha.task-failed",
    "ha.disarmed",
    "ha.bad-file",
    "ha.rule-conflict",
    "storage.would-lose",
  ],
  timeoutS: 600,
  subject: ({ name }) => name,
  locks: ({ name }) => [PROTECT_LOCK, NODE_OUTAGE_LOCK, `database ${name}`],
  begin({ name, copy, node, accept_loss: acceptsLoss }, cluster): FirstStep<State, Result> {
    const plan = findService(name, cluster);
    const found = recipeOf(plan).handover.locate(plan, cluster);
    const layout = { ...found, host: plan.unmanaged?.node ?? found.host };
    const host = node ?? layout.host;
    const isMoving = host !== layout.host;
    if (isMoving) checkMove(plan, { ...layout, target: host, acceptsLoss }, cluster);
    const transfer = beginTransfer(plan, { ...layout, host }, cluster);
    if (!isMoving && plan.unmanaged?.isComplete) {
      cluster.note(`${name} is unmanaged on ${host} already; nothing changes`);
      return { result: describeResult(plan) };
    }
    const isRunning = cluster.status.resources.some((each) =>
      layout.programs.includes(each.id) && each.state === "started" && each.node === host
    );
    const options = { isRunning, isMoving, wantsCopy: copy && !transfer.plan.unmanaged.kept };
    const tasks = listTasks({ transfer, options });
    checkTasks(tasks, cluster);
    noteRunningJobs(cluster, { service: plan.service.name });
    const preview = describeResult(transfer.plan);
    return { ...advance({ transfer, options }, moveToFirst(tasks)), preview };
  },
  steps: {
    *next(state, cluster): Asking<Step<State, Result>> {
      return settleStep(state, yield* runTasks(listTasks(state), state.position, cluster));
    },
    *undo(state, cluster): Asking<UndoStep<State, Result>> {
      const step = yield* undoTasks(listTasks(state), state.position, cluster);
      return "isUndone" in step ? step : settleStep(state, step);
    },
  },
});

/** No lease covers what an administrator has started, so a silent host may still run it. */
function checkMove(
  { service, unmanaged }: Plan,
  { host, nodes, target, acceptsLoss }: Layout & {
    readonly target: string;
    readonly acceptsLoss: boolean;
  },
  cluster: Cluster,
): void {
  if (!nodes.includes(target)) throw cannotHandOver(`only ${nodes.join(" and ")} can run it`);
  if (isPresent(host, cluster)) {
    if (unmanaged === undefined) {
      throw cannotHandOver(
        `it is on ${host}; first run pentad ha relocate ${service.resource} ${target}`,
      );
    }
  } else if (membersOf(cluster).includes(host) && !cluster.status.ha.dead.includes(host)) {
    throw cannotHandOver(
      `${host} may still run it; switch that host off, then run pentad node confirm-dead ${host}`,
    );
  }
  if (acceptsLoss) return;
  const why = `the data on ${target} may lack what was written on ${host}, or be half restored`;
  throw new ProblemError("storage.would-lose", why);
}

function listTasks({ transfer, options }: Omit<State, "position">): readonly Task[] {
  const { source, unmanaged, service: { name } } = transfer.plan;
  const { handover } = recipeOf(transfer.plan);
  return [...planJobWait(transfer.plan), ...handover.unmanage(transfer, options), {
    name: "recording the hand-over",
    run(cluster) {
      const kept = handover.describeKept(transfer, options, cluster) ?? unmanaged.kept;
      recordState(transfer, { ...unmanaged, kept, isComplete: true }, cluster);
      cluster.note(kept ?? "no copy of its present state is kept");
      cluster.note(
        `${name} is yours on ${source}${options.isRunning ? "" : ", and is stopped"}: nothing ` +
          `starts or moves it until you run pentad service manage ${name}`,
      );
      return DONE;
    },
  }];
}
