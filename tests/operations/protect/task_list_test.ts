/** How a list of tasks ends when it cannot be undone any more. */
import assert from "node:assert/strict";
import { type Cluster, OverdueError, waitOrFail } from "../../../mod/operations/operation.ts";
import { DONE, type Task } from "../../../mod/operations/protect/task.ts";
import { undoTasks } from "../../../mod/operations/protect/task_list.ts";

Deno.test("a task after the point of no return that stays overdue ends the operation", () => {
  const tasks: readonly Task[] = [
    { name: "starting", isPointOfNoReturn: true, run: () => DONE },
    { name: "copying", run: (cluster) => waitOrFail(cluster, "the disk is full") },
  ];
  const step = undoTasks(tasks, { task: "copying" }, { isOverdue: true } as Cluster);
  assert.throws(() => step.next(), OverdueError);
});
