/** `job run` and `job remove`. Both only write to the tree, which `daemon/jobs/` follows. Pure. @module */
import * as z from "zod";
import { type JobRecord, locateJobRecord, parseJobRecord } from "../../base/jobs/runs.ts";
import { isSourceGone, nameJob } from "../../base/jobs/source.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type Cluster, operation, type Step, UNDONE, waitOrFail } from "../operation.ts";
import { PROTECT_LOCK } from "../protect/plan.ts";
import { isThere } from "../../node/votes.ts";
import { mustBeManaged, plansIn, writeRecord } from "../protect/record.ts";
import { DEFERRED_MOVE } from "./deferred_move.ts";
import { describeRelease, mustSpareStandbys, releaseJobs } from "./release.ts";
import { recipeOf } from "../protect/recipes.ts";

interface Job {
  readonly name: string;
  readonly source: string;
  readonly service: string;
}

const COMMON = {
  input: () => ({ name: z.string().min(1).max(128) }),
  result: () => z.strictObject({ name: z.string(), source: z.string(), service: z.string() }),
  subject: ({ name }: { readonly name: string }) => name,
};

const RUN = operation({
  ...COMMON,
  name: "job run",
  method: "POST",
  path: "/v1/jobs/{name}/run",
  summary: "Runs a job now, where its service runs, and ends with its result",
  problems: ["ha.no-job", "ha.job-failed", "ha.service-unmanaged", "ha.bad-file"],
  locks: ({ name }) => [`job ${name}`],
  begin({ name }, cluster) {
    const { job, plan } = findJob(name, cluster);
    mustBeManaged(cluster.files, plan.service.resource);
    writeRuns(job, { ...readRuns(job, cluster), isRequested: true }, cluster);
    return { state: job, progress: `running ${job.name}`, preview: job };
  },
  steps: {
    next: awaitRun,
    undo(job, cluster) {
      const record = readRuns(job, cluster);
      const entries = record.entries.map((each) => ({ ...each, isRequested: undefined }));
      if (isWaiting(record)) {
        writeRuns(job, { ...record, entries, isRequested: undefined }, cluster);
      }
      if (entries.some(({ run }) => run)) cluster.note("the run that has begun goes on");
      return UNDONE;
    },
  },
});

function awaitRun(job: Job, cluster: Cluster): Step<Job, Job> {
  findJob(job.name, cluster);
  const record = readRuns(job, cluster);
  const run = record.entries.find((each) => each.run?.cause === "requested")?.run;
  if (isWaiting(record) || run !== undefined) {
    // A run has no time limit, and goes on while HA is disarmed.
    const runner = cluster.status.nodes.find(({ name, state }) =>
      name === run?.node && isThere(state)
    );
    const node = runner?.name ?? cluster.status.jobs?.find(({ name }) => name === job.name)?.node;
    if (node && !record.isRequested) return { wait: `running ${job.name} on ${node}` };
    return waitOrFail(
      cluster,
      `waiting for ${job.service}, without which ${job.name} does not run`,
    );
  }
  const failures = record.entries.flatMap(({ last }) =>
    last && last.outcome !== "succeeded" ? [`${last.outcome} on ${last.node}: ${last.why}`] : []
  );
  const why = record.fault ??
    (record.entries.length === 0 ? "it has no command to run" : failures[0]);
  if (why === undefined) return { result: job };
  return { problem: { code: "ha.job-failed", why: `${job.name}: ${why}` }, isUndone: false };
}

const REMOVE = operation({
  ...COMMON,
  name: "job remove",
  method: "DELETE",
  path: "/v1/jobs/{name}",
  summary: "Gives a job back to cron or systemd, on the host of its service",
  problems: ["ha.no-job", "ha.bad-file", "ha.cannot-release-job"],
  locks: () => [PROTECT_LOCK],
  begin({ name }, cluster) {
    const { job, plan } = findJob(name, cluster);
    const heir = plan.unmanaged?.node ??
      cluster.status.jobs?.find((each) => each.name === job.name)?.node ??
      recipeOf(plan).handover.locate(plan, cluster).host;
    mustSpareStandbys(cluster, heir);

    const jobs = plan.request.jobs?.filter((source) => source !== job.source);
    writeRecord(cluster.files, { ...plan, request: { ...plan.request, jobs } });
    if (isSourceGone(readRuns(job, cluster).fault)) {
      cluster.note(`${job.source} is gone from ${heir}, so nothing starts the job any more`);
    } else {
      cluster.note(describeRelease(job.source, heir));
      cluster.note(`it no longer follows ${job.service}: after a move, it runs without the data`);
    }
    releaseJobs(cluster.files, [job.source], { heir });
    return { result: job };
  },
});

export const JOB_OPERATIONS = [RUN, REMOVE, DEFERRED_MOVE];

function findJob(given: string, { files }: Cluster) {
  const all = plansIn(files).flatMap((plan) =>
    (plan.request.jobs ?? []).map((source) => ({
      plan,
      job: { name: nameJob(source), source, service: plan.service.name },
    }))
  );
  const found = all.find(({ job }) => job.name === given) ??
    all.find(({ job }) => job.name === `${given}.timer`);
  if (found !== undefined) return found;
  const names = all.map(({ job }) => job.name).join(", ") || "none";
  throw new ProblemError(
    "ha.no-job",
    `"${given}" is not among the jobs that follow a service: ${names}`,
  );
}

function isWaiting(record: JobRecord): boolean {
  return [record, ...record.entries].some((each) => each.isRequested);
}

function readRuns({ source }: Job, { files }: Cluster): JobRecord {
  return parseJobRecord(files.text(locateJobRecord(source)));
}

function writeRuns({ source }: Job, record: JobRecord, { files }: Cluster): void {
  files.write(locateJobRecord(source), JSON.stringify(record));
}
