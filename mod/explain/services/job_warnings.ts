/** Warnings about the timers and cron jobs of protected services. Pure. @module */
import type { JobStatus, JobWait } from "../../base/jobs/status.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

/** No further run starts meanwhile, so a job that hangs would otherwise go unnoticed. */
const HUNG_MS = 24 * 3_600_000;

type Advice = Pick<Warning, "what" | "fix">;

/** Completes the sentence "the job waits, because", and says how that ends. */
const WAITS: Readonly<Record<JobWait, (job: JobStatus) => Advice>> = {
  "disarmed": () => ({ what: "HA is disarmed", fix: "run pentad ha arm" }),
  "unmanaged": ({ service }) => ({
    what: `${service} is unmanaged`,
    fix: `run pentad service manage ${service}`,
  }),
  "service": ({ service }) => ({
    what: `${service} is stopped, starting or moving`,
    fix: `a missed run is made up as soon as ${service} runs`,
  }),
  "move": () => ({
    what: "a planned move or another operation has paused the jobs",
    fix: "a missed run is made up afterwards; pentad operation list shows what is under way",
  }),
  "majority": ({ node }) => ({
    what: `${node} has lost the majority, and cannot record a run`,
    fix: "bring back the missing nodes or the witness",
  }),
  "former-host": ({ service }) => ({
    what: `the previous host of ${service} has not reported its last runs`,
    fix: "wait for a minute",
  }),
  "unknown": ({ service }) => ({
    what: `this node has no majority, and does not see ${service} run`,
    fix: `if another host still runs ${service}, run pentad job list there; ` +
      "otherwise bring back the missing nodes or the witness",
  }),
};

/** Returns a note for each job that waits, until it is overdue and becomes a warning. */
export function noteWaitingJobs(
  { jobs = [] }: Pick<StatusDocument, "jobs">,
): Omit<Warning, "grade">[] {
  return jobs.flatMap((job) => {
    if (job.waits === undefined || job.entries.some(({ overdue }) => overdue)) return [];
    const { what, fix } = WAITS[job.waits](job);
    const verb = job.waits === "unknown" ? "may be waiting" : "waits";
    const lead = `the job ${job.name} of ${job.service} ${verb}`;
    return [{ code: "ha.job-waiting", what: `${lead}, because ${what}`, fix }];
  });
}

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
  const troubles = jobs.flatMap((job) => [...listTroubles(job, at), ...warnOfOverdue(job)]);
  return [...troubles, ...found].map((each) => ({ ...each, grade: "warn" }));
}

/** The text names the due time, not the delay, so that it stays the same for notifications. */
function warnOfOverdue(job: JobStatus): Omit<Warning, "grade">[] {
  const [since] = job.entries.flatMap(({ overdue, due_at: at }) => overdue && at ? [at] : [])
    .sort();
  if (since === undefined) return [];

  const { what, fix } = explainDelay(job);
  const time = `${since.slice(0, "2000-01-01T00:00".length).replace("T", " ")} UTC`;
  const lead = `the job ${job.name} of ${job.service} is overdue since ${time}`;
  return [{ code: "ha.job-overdue", what: `${lead}: ${what}`, fix }];
}

function explainDelay(job: JobStatus): Advice {
  if (job.waits !== undefined) return WAITS[job.waits](job);
  const host = job.node ?? "its host";
  if (job.entries.some(({ running_since: since }) => since !== null)) {
    return {
      what: "its previous run has not ended",
      fix: `on ${host}, see systemctl status 'pentad-job-*'`,
    };
  }
  return {
    what: `${host} has not started it`,
    fix: `on ${host}, see pentad job list and pentad events`,
  };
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
