/**
 * Ends a `protect` that fails, or is cancelled, after the server has been defined. Clients may have
 * written to the server by then, so undoing the tasks would bring back a source with old files. It
 * takes the tasks of `unprotect` instead. If those fail too, the server stays. Pure.
 *
 * @module
 */
import type { Asking } from "../../calls.ts";
import { type Advance, type Cluster, UNDONE, type UndoStep } from "../../operation.ts";
import {
  advance,
  isPastReturn,
  moveTo,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../task_list.ts";
import { nameSource, planResource } from "./plan.ts";
import { isGuestServer, type ServerPlan } from "./plan_types.ts";
import { planGuestReturn } from "./proxmox/planning.ts";
import { isTaskFailure } from "./source_tasks.ts";
import { listUnprotectTasks } from "./unprotect.ts";

/** The stored state of such a `protect`. Its position is among the tasks of `unprotect`. */
export interface Rollback {
  readonly isRollback: true;
  readonly plan: ServerPlan;
  readonly position: Position;
  /** Why the way back has failed, while it is being undone in turn. */
  readonly failure?: string;
}

/** Returns the first state of the way back. */
export function beginRollback(failed: ServerPlan, cluster: Cluster): Advance<Rollback, never> {
  const { id } = planResource(failed);
  const present = isGuestServer(failed) ? planGuestReturn(failed, cluster) : failed;
  const plan = { ...present, started: [id] };
  cluster.note(
    `clients may have written to ${id}, so ${nameSource(plan)} gets its present files back`,
  );
  return advance({ isRollback: true as const, plan }, moveToFirst(listUnprotectTasks(plan)));
}

/** Takes one step of the way back. */
export function* rollBack(state: Rollback, cluster: Cluster): Asking<UndoStep<Rollback, never>> {
  const { plan, position, failure } = state;
  const tasks = listUnprotectTasks(plan, true);

  if (failure !== undefined) {
    const step = yield* undoTasks(tasks, position, cluster);
    if ("wait" in step) return step;
    if ("position" in step) return advance(state, step);
    return { problem: { code: "ha.source-parked", why: failure }, isUndone: false };
  }

  try {
    const step = yield* runTasks(tasks, position, cluster);
    if ("wait" in step) return step;
    return "position" in step ? advance(state, step) : UNDONE;
  } catch (error) {
    if (!isTaskFailure(error) || isPastReturn(tasks, position)) throw error;
    const back = moveTo({ name: position.task }, { mayHaveServed: true });
    return advance({ ...state, failure: error.problem.why }, back);
  }
}
