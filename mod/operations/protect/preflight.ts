/**
 * The look at a running service that decides whether it may be stopped. It is taken for the plan,
 * and again just before the stop, because the first copy may take hours. Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { Asking } from "../calls.ts";
import type { Lack } from "./host_calls.ts";
import type { Task } from "./task.ts";
import { taken } from "./task_list.ts";

const LACKS_MAX = 5;

export type Direction = "protect" | "unprotect";

export interface Preflight {
  readonly lacks: readonly Lack[];
  /** What does no harm, but the administrator should know. */
  readonly notes: readonly string[];
}

/** Returns the notes. Throws if something is in the way. */
export function mustPass({ lacks, notes }: Preflight, direction: Direction): readonly string[] {
  if (lacks.length === 0) return notes;
  const why = firstOf(lacks.map(({ what, remedy }) => `${what}; ${remedy}`), LACKS_MAX, "; ");
  throw new ProblemError(
    direction === "protect" ? "ha.cannot-protect" : "ha.cannot-unprotect",
    why,
  );
}

/** Ends a task with a preflight. A task of its own would be unknown to a node of version 0.2.0. */
export function endWithPreflight(task: Task, preflight: () => Asking<Preflight>): Task {
  return {
    ...task,
    *run(cluster) {
      const step = yield* taken(task.run(cluster));
      if (!("wait" in step)) mustPass(yield* preflight(), "protect");
      return step;
    },
  };
}
