/** The part of `protect`'s plan that concerns timers and cron jobs. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { listFormerJobs } from "../../base/jobs/heirs.ts";
import { adviseFollowing, classifySource, JOBS_MAX, nameJob } from "../../base/jobs/source.ts";
import { RELEASED_JOBS_FILE } from "../../base/tree_paths.ts";
import type { Asking } from "../calls.ts";
import type { Cluster } from "../operation.ts";
import { askInspector } from "../protect/outline.ts";
import { isWaived, type Plan } from "../protect/plan.ts";
import { cannotProtect } from "../protect/recipe.ts";
import { plansIn } from "../protect/record.ts";
import { describeJobOwner } from "../protect/watch.ts";

/** An older daemon would leave the job to cron on its host, and never run it after a takeover. */
const FIRST_VERSION = "0.3.0";

/** `added` are those of the plan's jobs that are new. Returns lines of the plan, or refuses. */
export function* planJobs(
  plan: Plan,
  added: readonly string[],
  { files, status }: Cluster,
): Asking<string[]> {
  const { service: { name }, request: { jobs = [] } } = plan;
  if (jobs.length > JOBS_MAX) throw cannotProtect(`a service has at most ${JOBS_MAX} jobs`);
  const all = [...plansIn(files).filter(({ service }) => service.name !== name), plan]
    .flatMap(({ request, service }) =>
      (request.jobs ?? []).map((source) => ({ source, owner: service.name }))
    );
  for (const source of added) {
    if (classifySource(source) === null) {
      throw cannotProtect(`"${source}" cannot follow a service; ${adviseFollowing(source, name)}`);
    }
    const [first, second] = all.filter((each) => nameJob(each.source) === nameJob(source));
    if (first && second) {
      throw cannotProtect(
        `the name "${nameJob(source)}" is taken by the job ${first.source} of ${first.owner}`,
      );
    }
    const old = status.nodes.find(({ self, version }) =>
      !self && (!version || predates(version, FIRST_VERSION))
    );
    if (old) {
      throw cannotProtect(
        `${old.name} is away, or too old for jobs; bring it back, or run pentad upgrade --all`,
      );
    }
  }

  const formerJobs = listFormerJobs(files.text(RELEASED_JOBS_FILE), name);
  const owner = { ...describeJobOwner(plan), formerJobs };
  const { faults, strays } = yield* askInspector("reviewJobs", owner, added);
  if (faults.length > 0) throw cannotProtect(`on ${status.node?.name}, ${faults.join("; ")}`);
  return [
    ...added.map((source) =>
      `the job ${source} runs only where ${name} runs` +
      (classifySource(source) === "script"
        ? ", and keeps its order only with the scripts that also follow a service"
        : "")
    ),
    ...strays.filter(({ key }) =>
      !all.some(({ source }) => source === key) && !isWaived(key, plan.request)
    )
      .map(({ what, remedy }) => `${what}; afterwards, ${remedy}`),
  ];
}
