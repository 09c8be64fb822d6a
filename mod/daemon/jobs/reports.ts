/** What each host tells the others about its jobs, and what `status` makes of that. @module */
import {
  dropNewer,
  type HostJob,
  type JobOwner,
  reportSkippedUpdate,
  reportUnready,
} from "../../base/jobs/findings.ts";
import { findNextDue, isOverdue } from "../../base/jobs/overdue.ts";
import { findLastSuccess, type JobRecord } from "../../base/jobs/runs.ts";
import { nameJob } from "../../base/jobs/source.ts";
import { matchesWaiver } from "../../base/requirements/record.ts";
import type { Finding } from "../../base/requirements/requirement.ts";
import { readJob } from "../../host/linux/jobs/definition.ts";
import {
  findJobFault,
  findStrays,
  hasSkippedUpdate,
  listJobUsage,
  listLocalJobs,
} from "../../host/linux/jobs/survey.ts";
import type { JobFinding, JobStatus } from "../../base/jobs/status.ts";
import type { InspectorProcess } from "../requirements/inspector_process.ts";
import type { Ledger } from "./ledger.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { findStem } from "../../base/stored/stored_file.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";

export interface ServiceJobs extends JobOwner {
  readonly resource: string;
  /** The node on which its administrator has it; null while it is managed. */
  readonly unmanagedOn: string | null;
  /** The directory of a database's configuration, which reaches its other hosts by itself. */
  readonly shared: readonly string[];
  readonly sources: readonly string[];
  /** The nodes that could run it. */
  readonly nodes: readonly string[];
  readonly waived: readonly string[];
}

export interface HostReport {
  readonly jobs: readonly (HostJob & { readonly source: string })[];
  readonly strays: readonly (Finding & { readonly service: string })[];
}

/** Private, because the digests of version 0.3.0 would let a reader guess a password in a script. */
export const REPORT_PREFIX = findStem(TREE_FILES.jobReports);

/** Version 0.3.0 has no `needs`, and ignores a job without its `files`, so neither misjudges the other. */
export function parseReport(text: string): HostReport {
  try {
    const { jobs, strays }: HostReport = JSON.parse(text);
    return {
      jobs: jobs.map((job) => ({
        ...job,
        needs: [...job.needs ?? []],
        editedAt: { ...job.editedAt },
        lacks: job.lacks?.filter(({ key }) => typeof key === "string") ?? [],
      })),
      strays: strays.filter(({ key }) => typeof key === "string"),
    };
  } catch {
    return { jobs: [], strays: [] };
  }
}

export interface SurveyParts {
  readonly self: string;
  readonly ledger: Ledger;
  readonly inspect: InspectorProcess["call"];
  readonly readReport: (node: string) => HostReport;
}

export async function surveyHost(
  services: readonly ServiceJobs[],
  { self, ledger, inspect, readReport }: SurveyParts,
): Promise<HostReport> {
  const moving = services.flatMap(({ directories }) => directories);
  const shared = services.flatMap((each) => each.shared);
  const local = services.length === 0 ? [] : await listLocalJobs(moving);
  const [jobs, strays] = [[], []] as [HostReport["jobs"][number][], HostReport["strays"][number][]];
  for (const service of services) {
    strays.push(
      ...(await findStrays(local, service)).map((each) => ({ ...each, service: service.name })),
    );
    for (const source of service.sources) {
      const job = await readJob(source);
      const wasEnabled = (await ledger.read()).get(source)?.wasEnabled ?? false;
      const { editedAt, ...usage } = await listJobUsage(source, job, [...moving, ...shared]);
      const lacks = [];
      for (const node of service.nodes.filter((each) => each !== self)) {
        const other = readReport(node).jobs.find((each) => each.source === source);
        if (other === undefined) continue;
        const shortfalls = await inspect("check", other.needs, node);
        lacks.push(...dropNewer(shortfalls, editedAt, other.editedAt));
      }

      jobs.push({
        source,
        wasEnabled,
        needs: await inspect("describe", usage),
        editedAt,
        lacks,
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
    const unready = hosts.flatMap(([node, { lacks, fault }]) =>
      reportUnready(source, node, { lacks: lacks.filter(({ key }) => !isWaived(key)), fault })
    );
    return [...unready, ...skipped];
  });
  return [
    ...named.map((each) => ({ ...each, service, kind: "stray" } as const)),
    ...lacks.map((each) => ({ ...each, service, kind: "lack" } as const)),
  ];
}

/** `earlier` has the records of the scripts that run before this job. */
export function describeJob(
  { entries, fault }: JobRecord,
  job: Pick<JobStatus, "source" | "service" | "node" | "waits">,
  { earlier, now }: { readonly earlier: readonly JobRecord[]; readonly now: number },
): JobStatus {
  const formatTime = (ms: number) => new Date(ms).toISOString();
  const formatKnown = (ms: number | null = null) => ms === null ? null : formatTime(ms);
  const underWay = {
    host: job.waits === "unknown" ? null : job.node,
    ahead: [...entries, ...earlier.flatMap((each) => each.entries)],
  };
  return {
    name: nameJob(job.source),
    ...job,
    fault: fault ?? null,
    entries: entries.map((entry) => ({
      schedule: entry.schedule,
      running_since: formatKnown(entry.run?.startedAt),
      last: entry.last
        ? {
          node: entry.last.node,
          started_at: formatTime(entry.last.startedAt),
          outcome: entry.last.outcome,
          why: maskSecrets(entry.last.why),
        }
        : null,
      due_at: formatKnown(findNextDue(entry)),
      overdue: isOverdue(entry, underWay, now),
      succeeded_at: formatKnown(findLastSuccess(entry)),
    })),
  };
}
