/** The metrics of the timers and cron jobs that follow a service. @module */
import type { JobStatus } from "../../base/jobs/status.ts";
import { gauge, type Metric, type Sample } from "./exposition.ts";

/**
 * Returns one time series of each metric for each job. The label is `name`, because Prometheus sets
 * `job` itself.
 */
export function measureJobs(jobs: readonly JobStatus[]): readonly Metric[] {
  const sample = (measure: (job: JobStatus) => number | null) =>
    jobs.map((job): Sample => [{ name: job.name, service: job.service }, measure(job)]);
  return [
    gauge(
      "pentad_job_overdue",
      "Whether a run of a job should have begun some time ago",
      sample(({ entries }) => Number(entries.some(({ overdue }) => overdue))),
    ),
    gauge(
      "pentad_job_failed",
      "Whether a job cannot run, or its last run has failed or was cut off",
      sample((job) => Number(hasFailed(job))),
    ),
    gauge(
      "pentad_job_last_success_timestamp_seconds",
      "When a job last succeeded, or 0 if never; for a cron file, the oldest time among its lines",
      sample(findOldestSuccess),
    ),
  ];
}

function hasFailed({ fault, entries }: JobStatus): boolean {
  return fault !== null || entries.some(({ last }) => last && last.outcome !== "succeeded");
}

/** A line that succeeds every minute must not hide the backup beside it. */
function findOldestSuccess({ entries }: JobStatus): number {
  const times = entries.map(({ succeeded_at: at }) => at ? Date.parse(at) / 1000 : 0);
  return times.length === 0 ? 0 : Math.min(...times);
}
