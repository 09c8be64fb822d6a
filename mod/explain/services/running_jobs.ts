/** Finds the jobs that a planned move or stop would cut off, so that its plan can name them. Pure. @module */
import type { JobStatus } from "../../base/jobs/status.ts";
import type { StatusDocument } from "../../node/view.ts";

/** What is about to move or stop: everything on a node, some resources, or a protected service. */
export type JobScope =
  | { readonly node: string }
  /** The resources that return to this node when its maintenance ends. */
  | { readonly home: string }
  | { readonly resources: readonly string[] }
  | { readonly service: string };

type JobsStatus = Pick<StatusDocument, "jobs" | "services" | "resources">;

/** Returns the jobs of the services in `scope`, whether or not they are running. */
export function selectJobs(status: JobsStatus, scope: JobScope): readonly JobStatus[] {
  const { jobs = [], services = [] } = status;
  if ("service" in scope) return jobs.filter(({ service }) => service === scope.service);

  // A job has no node while its service restarts, but its run goes on beside the data.
  const ids = "resources" in scope
    ? scope.resources
    : status.resources.filter(({ node, home }) =>
      "node" in scope ? node === scope.node : home === scope.home
    ).map(({ id }) => id);
  return jobs.filter(({ service, node }) => {
    if ("node" in scope && node !== null) return node === scope.node;
    const members = services.find(({ name }) => name === service)?.members ?? [`ocf:${service}`];
    return members.some((id) => ids.includes(id));
  });
}

/** Returns a line of a plan for each running job in `scope`, or else in the whole cluster. */
export function describeRunningJobs(status: JobsStatus, scope?: JobScope): string[] {
  return (scope === undefined ? status.jobs ?? [] : selectJobs(status, scope))
    .filter(({ entries }) => entries.some((entry) => entry.running_since !== null))
    .map(describeJobWait);
}

/** Returns the sentence that tells the user why a move has not begun. */
export function describeJobWait({ name, service }: JobStatus): string {
  return `the job ${name} is running; ${service} keeps serving where it is until that run has ended`;
}
