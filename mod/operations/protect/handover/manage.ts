/** `service manage`: takes a service back from its administrator, as it is now. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Asking } from "../../calls.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../../operation.ts";
import type { Lack } from "../host_calls.ts";
import { checkNeeds, findNeeds, type Needs } from "../needs.ts";
import { PROTECT_LOCK } from "../plan.ts";
import { recipeOf } from "../recipes.ts";
import type { Task } from "../task.ts";
import {
  advance,
  checkTasks,
  handOver,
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
  type Result,
  settleStep,
  type Transfer,
} from "./handover.ts";

const LACKS_MAX = 40;

interface State {
  readonly transfer: Transfer;
  /** Present while the standby is inspected. */
  readonly needs?: Needs;
  /** Present once both hosts have passed. */
  readonly position?: Position;
}

export const MANAGE = operation({
  name: "service manage",
  method: "POST",
  path: "/v1/services/{name}/manage",
  summary: "Protects an unmanaged service again, with the data that it has now",
  input: () => ({ name: z.string().min(1).max(100) }),
  result: buildResultSchema,
  problems: [
    "ha.cannot-hand-over",
    "ha.cannot-protect",
    "ha.hosts-unready",
    "ha.database-unready",
    "ha.task-failed",
    "ha.disarmed",
    "ha.bad-file",
  ],
  timeoutS: 600,
  subject: ({ name }) => name,
  locks: ({ name }) => [PROTECT_LOCK, `database ${name}`],
  begin({ name }, cluster): FirstStep<State, Result> {
    const plan = findService(name, cluster);
    if (plan.unmanaged === undefined) {
      cluster.note(`${name} is managed already; nothing changes`);
      return { result: describeResult(plan) };
    }
    const { node: host, isComplete } = plan.unmanaged;
    const layout = recipeOf(plan).handover.locate(plan, cluster);
    const transfer = beginTransfer(plan, { ...layout, host }, cluster);
    if (!isComplete) {
      throw cannotHandOver(`its last hand-over has not ended; run pentad service unmanage ${name}`);
    }
    return { state: { transfer }, progress: `inspecting ${host}`, preview: describeResult(plan) };
  },
  steps: {
    *next(state, cluster): Asking<Step<State, Result>> {
      if (state.position === undefined) return yield* inspectHosts(state, cluster);
      return settleStep(state, yield* runTasks(listTasks(state.transfer), state.position, cluster));
    },
    *undo(state, cluster): Asking<UndoStep<State, Result>> {
      if (state.position === undefined) return UNDONE;
      const step = yield* undoTasks(listTasks(state.transfer), state.position, cluster);
      return "isUndone" in step ? step : settleStep(state, step);
    },
  },
});

/** A standby that is away must not keep the service in its administrator's hands. */
function* inspectHosts(state: State, cluster: Cluster): Asking<Step<State, Result>> {
  const { transfer, needs } = state;
  const { source, standby } = transfer.plan;
  const recipe = recipeOf(transfer.plan);
  if (needs !== undefined && !isPresent(standby, cluster)) return beginTasks(transfer, cluster);
  const node = needs === undefined ? source : standby;
  const away = handOver(node, cluster);
  if (away !== null) {
    const progress = `inspecting ${node}`;
    return "node" in away ? { state, progress, ...away } : waitOrFail(cluster, away.wait);
  }
  if (needs !== undefined) {
    const { lacks } = yield* checkNeeds(needs, transfer.plan);
    mustLackNothing(node, [...lacks, ...(yield* inspectHost(transfer, cluster))]);
    return beginTasks(transfer, cluster);
  }
  const plan = { ...transfer.plan, service: yield* recipe.handover.inspect(transfer, cluster) };
  mustLackNothing(node, yield* inspectHost({ ...transfer, plan }, cluster));
  // Other differences belong into the verdict, as they would at any other time.
  const { requirements = [], ...rest } = yield* findNeeds(plan, [], cluster.files);
  const kinds = ["package", ...plan.service.resource.startsWith("ocf:") ? ["file", "locale"] : []];
  const vital = { ...rest, requirements: requirements.filter(({ kind }) => kinds.includes(kind)) };
  return {
    state: { transfer: { ...transfer, plan }, needs: vital },
    progress: `inspecting ${standby}`,
  };
}

function* inspectHost(transfer: Transfer, cluster: Cluster): Asking<readonly Lack[]> {
  const { handover } = recipeOf(transfer.plan);
  return handover.inspectHost === undefined ? [] : yield* handover.inspectHost(transfer, cluster);
}

function mustLackNothing(node: string, lacks: readonly Lack[]): void {
  if (lacks.length === 0) return;
  const lines = lacks.map(({ what, remedy }) => `${node}: ${what}; on ${node}, ${remedy}`);
  throw new ProblemError("ha.hosts-unready", lines.slice(0, LACKS_MAX).join("\n"));
}

function beginTasks(transfer: Transfer, cluster: Cluster): Step<State, Result> {
  const tasks = listTasks(transfer);
  checkTasks(tasks, cluster);
  return advance({ transfer }, moveToFirst(tasks));
}

function listTasks(transfer: Transfer): readonly Task[] {
  return recipeOf(transfer.plan).handover.manage(transfer);
}
