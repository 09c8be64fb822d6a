/**
 * A run that is cut off is never repeated, and may leave half a backup. So an operation waits for a
 * service's jobs before it moves or stops the service. It first pauses them, or frequent jobs could
 * keep it waiting for ever. The pause is a field of the stored operation, so it cannot outlive that.
 * The manager knows nothing of this, and therefore a failover never waits. Pure.
 *
 * @module
 */
import { locateJobRecord, parseJobRecord } from "../../base/jobs/runs.ts";
import { nameRunPrefix } from "../../base/jobs/source.ts";
import type { JobStatus } from "../../base/jobs/status.ts";
import { describeJobWait, type JobScope, selectJobs } from "../../explain/services/running_jobs.ts";
import { isThere } from "../../node/votes.ts";
import type { Cluster, Ground, JobPause, Wait } from "../operation.ts";
import type { Plan } from "../protect/plan.ts";
import { DONE, type Task } from "../protect/task.ts";

/**
 * Returns null once the jobs in `scope` are paused and none is running. Until then, the step must
 * return the result as it is. The service's next host may run them, unless the service `isReturning`.
 */
export function awaitJobs(
  cluster: Cluster,
  scope: JobScope,
  { isReturning = "service" in scope } = {},
): Wait | null {
  const pauses = selectJobs(cluster.status, scope)
    .map(({ name, node }) => ({ name, node: isReturning ? null : node }));
  const isStored = pauses.every((pause) => isJobPaused(cluster.pausedJobs ?? [], pause));
  const running = listRunningJobs(cluster, scope);
  if (isStored && running.length === 0) return null;

  const waits = running.map(({ name, source, node }) =>
    `the job ${name} is still running (to cut it off, run systemctl stop ` +
    `'pentad-job-${nameRunPrefix(source)}-????????.service' on ${node ?? "its host"})`
  );
  return {
    wait: waits.join("; ") || "pausing the jobs",
    jobs: { pauses: isStored ? null : pauses, notes: running.map(describeJobWait) },
  };
}

/** Returns the running jobs. It reads their records, so the step is decided again if a run begins. */
export function listRunningJobs({ files, status }: Ground, scope: JobScope): readonly JobStatus[] {
  const present = status.nodes.filter(({ state }) => isThere(state)).map(({ name }) => name);
  return selectJobs(status, scope).filter(({ source }) =>
    parseJobRecord(files.text(locateJobRecord(source))).entries
      .some(({ run }) => run !== undefined && present.includes(run.node))
  );
}

/** Names the running jobs in a first step, which cannot wait. Returns true if there are any. */
export function noteRunningJobs(cluster: Cluster, scope: JobScope): boolean {
  const running = listRunningJobs(cluster, scope);
  for (const job of running) cluster.note(describeJobWait(job));
  return running.length > 0;
}

/** Returns true if one of `pauses` keeps the job from starting on that node. */
export function isJobPaused(pauses: readonly JobPause[], job: JobPause): boolean {
  return pauses.some(({ name, node }) => name === job.name && (node === null || node === job.node));
}

/** Returns the task that comes before the stop of a service; none if the service has no jobs. */
export function planJobWait(plan: Plan): readonly Task[] {
  if (!(plan.before ?? plan).request.jobs?.length) return [];
  return [{
    name: "waiting for its jobs",
    run: (cluster) => awaitJobs(cluster, { service: plan.service.name }) ?? DONE,
  }];
}
