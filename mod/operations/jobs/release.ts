/** Gives jobs back to cron or systemd, on the host with the data and on no other. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { type JobRelease, parseHeirs, printHeirs } from "../../base/jobs/heirs.ts";
import { locateJobRecord } from "../../base/jobs/runs.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { RELEASED_JOBS_FILE } from "../../base/tree_paths.ts";
import type { Draft } from "../draft.ts";
import type { Ground } from "../operation.ts";
import type { Plan } from "../protect/plan.ts";
import { DONE, type Task } from "../protect/task.ts";

/** An older daemon switches a job on again wherever it once ran. */
const FIRST_VERSION = "0.4.0";

/** Drops the records of the jobs, and names their heir. With null, they stay off everywhere for now. */
export function releaseJobs(files: Draft, sources: readonly string[], release: JobRelease): void {
  for (const source of sources) {
    const heirs = parseHeirs(files.text(RELEASED_JOBS_FILE));
    files.write(RELEASED_JOBS_FILE, printHeirs(heirs.set(source, release)));
    files.remove(locateJobRecord(source));
  }
}

/** Forgets the former heirs of jobs that follow a service again. */
export function forgetHeirs(files: Draft, sources: readonly string[]): void {
  for (const source of sources) {
    const heirs = parseHeirs(files.text(RELEASED_JOBS_FILE));
    if (heirs.delete(source)) files.write(RELEASED_JOBS_FILE, printHeirs(heirs));
  }
}

/** Returns the task that follows the start of the plain service; none if it has no jobs. */
export function planJobRelease({ request: { jobs = [] }, source, service }: Plan): readonly Task[] {
  if (jobs.length === 0) return [];
  return [{
    name: "giving the jobs back",
    check: (cluster) => mustSpareStandbys(cluster, source),
    run({ files }) {
      releaseJobs(files, jobs, { heir: source, service: service.name });
      return DONE;
    },
  }];
}

/** Throws if a host other than the heir would switch the job on. */
export function mustSpareStandbys({ status }: Ground, heir: string): void {
  const old = status.nodes.find(({ name, self, version }) =>
    !self && name !== heir && predates(version, FIRST_VERSION)
  );
  if (old === undefined) return;
  const why = `${old.name} runs an older version of pentad, which would start the jobs there ` +
    "without the data";
  throw new ProblemError("ha.cannot-release-job", why);
}

/** Returns the sentence that says where a job runs from now on. */
export function describeRelease(source: string, heir: string): string {
  return `cron or systemd starts the job ${source} again on ${heir}, which has the data; ` +
    "on every other host, it stays switched off";
}
