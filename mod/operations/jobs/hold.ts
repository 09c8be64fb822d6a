/**
 * Until the first `protect` has recorded a service, cron and systemd start its jobs. A run during the
 * pause would find no data, so the host switches them off beforehand. Pure.
 *
 * @module
 */
import { listHeldJobs } from "../../base/jobs/heirs.ts";
import { RELEASED_JOBS_FILE } from "../../base/tree_paths.ts";
import { waitOrFail } from "../operation.ts";
import { askInspector } from "../protect/outline.ts";
import type { Plan } from "../protect/plan.ts";
import { DONE, type Task } from "../protect/task.ts";
import { taken } from "../protect/task_list.ts";
import { releaseJobs } from "./release.ts";

/**
 * Has a task of the source wait until the jobs are off and at rest. This is no task of its own,
 * because an older node could not continue an operation at a task that it does not know.
 */
export function beginWithJobHold(plan: Plan, task: Task): Task {
  const { request: { jobs = [] }, source: heir } = plan;
  if (jobs.length === 0) return task;
  return {
    ...task,
    *run(cluster) {
      const held = listHeldJobs(cluster.files.text(RELEASED_JOBS_FILE), heir);
      if (jobs.some((job) => !held.includes(job))) {
        releaseJobs(cluster.files, jobs, { heir, isHeld: true });
        return { wait: "switching the jobs off" };
      }

      const busy = yield* askInspector("listBusyJobs", jobs);
      if (busy.length > 0) return waitOrFail(cluster, `on ${heir}, ${busy.join("; ")}`);
      return yield* taken(task.run(cluster));
    },
    *undo(cluster, undoing) {
      const step = yield* taken(task.undo?.(cluster, undoing) ?? DONE);
      if ("isDone" in step) releaseJobs(cluster.files, jobs, { heir });
      return step;
    },
  };
}
