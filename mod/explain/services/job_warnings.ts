/** Warnings about the timers and cron jobs of protected services. Pure. @module */
import type { JobStatus } from "../../base/jobs/status.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

/** No further run starts meanwhile, so a job that hangs would otherwise go unnoticed. */
const HUNG_MS = 24 * 3_600_000;

export function warnOfJobs(
  { at, jobs = [], job_findings: findings = [] }: Pick<
    StatusDocument,
    "at" | "jobs" | "job_findings"
  >,
): Warning[] {
  const found = findings.map(({ kind, what, remedy }) => ({
    code: kind === "stray" ? "ha.job-stray" : "ha.job-unready",
    what,
    fix: remedy,
  }));
  return [...jobs.flatMap((job) => listTroubles(job, at)), ...found].map((each) => ({
    ...each,
    grade: "warn",
  }));
}

function listTroubles(
  { name, service, node, fault, entries }: JobStatus,
  at: string,
): Omit<Warning, "grade">[] {
  const [job, rerun] = [`the job ${name} of ${service}`, `run pentad job run ${name}`];
  const fail = (
    what: string,
    fix: string,
  ) => [{ code: "ha.job-failed", what: `${job} ${what}`, fix }];
  const readMs = (time: string) => Temporal.Instant.from(time).epochMilliseconds;
  const troubles = entries.flatMap(({ schedule, running_since: since, last }) => {
    if (since !== null && readMs(at) - readMs(since) > HUNG_MS) {
      return fail(
        "has been running for over a day",
        `on ${node ?? "its host"}, see systemctl status 'pentad-job-*'`,
      );
    }
    if (last === null || last.outcome === "succeeded") return [];
    const how = `on ${last.node}${entries.length > 1 ? ` (${schedule})` : ""}: ${last.why}`;
    if (last.outcome === "failed") {
      return fail(`has failed ${how}`, `remove the cause, and ${rerun}`);
    }
    return [{
      code: "ha.job-interrupted",
      what: `${job} was cut off ${how}`,
      fix: `wait for its next run, or ${rerun}`,
    }];
  });
  if (fault === null) return troubles;
  return [
    ...fail(`cannot run: ${fault}`, `correct that, or run pentad job remove ${name}`),
    ...troubles,
  ];
}
