/** What each host tells the others about its jobs, and what `status` makes of that. @module */
import {
  compareHosts,
  type HostJob,
  type JobOwner,
  reportSkippedUpdate,
} from "../../base/jobs/findings.ts";
import type { JobRecord } from "../../base/jobs/runs.ts";
import { nameJob } from "../../base/jobs/source.ts";
import { matchesWaiver } from "../../base/requirements/record.ts";
import type { Finding } from "../../base/requirements/requirement.ts";
import { readJob } from "../../host/linux/jobs/definition.ts";
import {
  findJobFault,
  findStrays,
  hasSkippedUpdate,
  listJobFiles,
  listLocalJobs,
} from "../../host/linux/jobs/survey.ts";
import type { JobFinding, JobStatus } from "../../base/jobs/status.ts";
import type { Ledger } from "./ledger.ts";
import { maskSecrets } from "../../base/text/secrets.ts";

export interface ServiceJobs extends JobOwner {
  readonly resource: string;
  /** The node on which its administrator has it; null while it is managed. */
  readonly unmanagedOn: string | null;
  readonly sources: readonly string[];
  /** The nodes that could run it. */
  readonly nodes: readonly string[];
  readonly waived: readonly string[];
}

export interface HostReport {
  readonly jobs: readonly (HostJob & { readonly source: string })[];
  readonly strays: readonly (Finding & { readonly service: string })[];
}

/** Private, because a digest would let a reader guess a password in a script. */
export const REPORT_PREFIX = "priv/jobs-";

export function parseReport(text: string): HostReport {
  try {
    const { jobs, strays }: HostReport = JSON.parse(text);
    return {
      jobs: jobs.filter(({ files }) => files),
      strays: strays.filter(({ key }) => typeof key === "string"),
    };
  } catch {
    return { jobs: [], strays: [] };
  }
}

export async function surveyHost(
  services: readonly ServiceJobs[],
  ledger: Ledger,
): Promise<HostReport> {
  const moving = services.flatMap(({ directories }) => directories);
  const local = services.length === 0 ? [] : await listLocalJobs(moving);
  const [jobs, strays] = [[], []] as [HostReport["jobs"][number][], HostReport["strays"][number][]];
  for (const service of services) {
    strays.push(
      ...(await findStrays(local, service)).map((each) => ({ ...each, service: service.name })),
    );
    for (const source of service.sources) {
      const job = await readJob(source);
      const wasEnabled = (await ledger.read()).get(source)?.wasEnabled ?? false;
      jobs.push({
        source,
        wasEnabled,
        files: await listJobFiles(source, job, moving),
        fault: await findJobFault(job),
        hasSkippedUpdate: await hasSkippedUpdate(source),
      });
    }
  }
  return { jobs, strays };
}

export function listJobFindings(
  { name: service, sources, nodes, waived }: ServiceJobs,
  readReport: (node: string) => HostReport,
): JobFinding[] {
  const isWaived = (key: string) => waived.some((waiver) => matchesWaiver(key, waiver));
  const reports = nodes.map((node) => ({ node, ...readReport(node) }));
  const strays = reports.flatMap(({ node, strays }) => strays.map((each) => ({ ...each, node })))
    .filter((each) =>
      each.service === service && !sources.includes(each.key) && !isWaived(each.key)
    );
  const named = [...Map.groupBy(strays, ({ key }) => key).values()].flatMap((alike) =>
    alike.slice(0, 1).map(({ key, what, remedy, node }) => ({
      key,
      what: `on ${alike.map((each) => each.node).join(" and ")}, ${what}`,
      remedy: `on ${node}, ${remedy}`,
    }))
  );
  const lacks = sources.flatMap((source) => {
    const hosts = reports.flatMap(({ node, jobs }) =>
      jobs.filter((each) => each.source === source).map((job) => [node, job] as const)
    );
    const skipped = hosts.filter(([, job]) => job.hasSkippedUpdate)
      .map(([node]) => reportSkippedUpdate(source, node)).filter(({ key }) => !isWaived(key));
    return [...compareHosts(source, new Map(hosts), isWaived), ...skipped];
  });
  return [
    ...named.map((each) => ({ ...each, service, kind: "stray" } as const)),
    ...lacks.map((each) => ({ ...each, service, kind: "lack" } as const)),
  ];
}

export function describeJob(
  { entries, fault }: JobRecord,
  job: Pick<JobStatus, "source" | "service" | "node">,
): JobStatus {
  const formatTime = (ms: number) => new Date(ms).toISOString();
  return {
    name: nameJob(job.source),
    ...job,
    fault: fault ?? null,
    entries: entries.map(({ schedule, run, last }) => ({
      schedule,
      running_since: run ? formatTime(run.startedAt) : null,
      last: last
        ? {
          node: last.node,
          started_at: formatTime(last.startedAt),
          outcome: last.outcome,
          why: maskSecrets(last.why),
        }
        : null,
    })),
  };
}
