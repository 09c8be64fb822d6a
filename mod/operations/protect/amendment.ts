/** What a repeated `protect` changes without a restart, such as waivers, jobs and `recover_on`. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import {
  ENTRIES_MAX,
  listFindings,
  matchesWaiver,
  parseRequirements,
  printRequirements,
  PROOF_KEY,
  requirementsPath,
} from "../../base/requirements/record.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { membersOf } from "../disks/stored.ts";
import type { Cluster } from "../operation.ts";
import type { Asking } from "../calls.ts";
import { describeLinkChange, type LinkChange, writeLink } from "../links/change.ts";
import { isBare } from "./change.ts";
import { describeCheck, setCheck } from "./group/check.ts";
import { planRelink } from "./link.ts";
import { describeRecovery, readRecovery, setRecovery } from "./group/recovery.ts";
import { readRequirements } from "./outline.ts";
import { isServer, type Plan, type ProtectRequest, readUnitLayout, type Recovery } from "./plan.ts";
import { writeRecord } from "./record.ts";
import { warnOfUnknownWaivers } from "./server/waivers.ts";
import { amendSnapshots } from "../snapshots/settings.ts";
import { planJobs } from "../jobs/plan.ts";

const NAMED_MAX = 5;

export interface Amendment {
  readonly plan: Plan;
  readonly waived: readonly string[];
  readonly links: readonly LinkChange[];
  /** Absent if it stays as it is. */
  readonly recovery: Recovery | undefined;
  readonly check: string | undefined;
  /** What changes, as sentences. */
  readonly lines: readonly string[];
}

export function* planAmendment(
  recorded: Plan,
  { request, revoked }: { readonly request: ProtectRequest; readonly revoked: readonly string[] },
  cluster: Cluster,
): Asking<Amendment> {
  const { plan, lines: snapshotLines } = amendSnapshots(recorded, request);
  const record = readRequirements(cluster.files, plan.service.resource);
  const waived = [...new Set([...record.waived, ...request.waive ?? []])]
    .filter((key) => !revoked.includes(key)).sort();
  if (waived.length > ENTRIES_MAX) {
    throw new ProblemError("ha.cannot-waive", `a service has at most ${ENTRIES_MAX} waivers`);
  }
  const findings = [
    ...listFindings(record, membersOf(cluster)),
    ...(cluster.status.job_findings ?? []).filter(({ service }) => service === plan.service.name),
  ];
  const describe = (waiver: string) => {
    const matching = findings.filter(({ key }) => matchesWaiver(key, waiver)).map(({ what }) =>
      what
    );
    return firstOf(matching, NAMED_MAX, "; ") || `${waiver}, which matches no present finding`;
  };
  const links = yield* planRelink(plan, { link: request.link, waive: waived }, cluster);
  const recovery = request.recover_on === readRecovery(plan, cluster)
    ? undefined
    : request.recover_on;
  const { check } = request;
  const lines = [
    ...describeCheck(plan, check, cluster),
    ...snapshotLines,
    ...recovery === undefined ? [] : describeRecovery(plan, recovery, cluster),
    ...links.map(describeLinkChange),
    ...waived.filter((key) => !record.waived.includes(key)).map((key) =>
      `accepted: ${describe(key)}`
    ),
    ...record.waived.filter((key) => !waived.includes(key)).map((key) =>
      `no longer accepted: ${describe(key)}`
    ),
    ...isServer(plan.request) ? warnOfUnknownWaivers(request.waive) : [],
  ];
  // A service that version 0.2.0 has protected keeps the host's mounts until its owner asks.
  const isAsked = plan.service.layout === undefined && isBare(request, revoked);
  const isolated = isAsked ? record.footprint?.isolable ?? [] : [];
  if (isolated.length === 0) return { plan, waived, links, recovery, check, lines };
  const service = { ...plan.service, layout: { ...readUnitLayout(plan), isolated } };
  lines.push(`from its next start, ${isolated.join(", ")} has PrivateMounts=yes, and is observed`);
  return { plan: { ...plan, service }, waived, links, recovery, check, lines };
}

export function* addJobs(
  amendment: Amendment,
  { jobs: given }: ProtectRequest,
  cluster: Cluster,
): Asking<Amendment> {
  const { plan: { request }, waived, lines } = amendment;
  const added = [...new Set(given)].filter((source) => !request.jobs?.includes(source));
  if (added.length === 0) return amendment;
  const jobs = [...request.jobs ?? [], ...added];
  const plan = { ...amendment.plan, request: { ...request, jobs, waive: waived } };
  return { ...amendment, plan, lines: [...lines, ...yield* planJobs(plan, added, cluster)] };
}

export function amend(
  { plan, waived, links, recovery, check, lines }: Amendment,
  cluster: Cluster,
): void {
  const { files, note } = cluster;
  if (lines.length === 0) return;
  const path = requirementsPath(plan.service.resource);
  const record = parseRequirements(files.read(path));
  if (record === null) {
    throw new ProblemError(
      "ha.cannot-waive",
      `a later version has written ${path}; upgrade this node`,
    );
  }
  files.write(path, printRequirements({ ...record, waived }));
  writeRecord(files, { ...plan, request: { ...plan.request, waive: waived } });
  for (const change of links) writeLink(files, change);
  if (recovery !== undefined) setRecovery(plan, recovery, cluster);
  setCheck(plan, check, cluster);
  lines.forEach((line) => note(line));
}

/** `differences` are what a test move to `node` has found. */
export function recordProof(
  { service }: Plan,
  { node, differences }: { readonly node: string; readonly differences: readonly string[] },
  cluster: Cluster,
): void {
  const path = requirementsPath(service.resource);
  const record = parseRequirements(cluster.files.read(path));
  if (record === null || !membersOf(cluster).includes(node)) return;
  const findings = record.hosts[node]?.filter(({ key }) => key !== PROOF_KEY) ?? [];
  const what = `its last test move has failed: ${differences.join("; ")}`;
  const remedy = `correct that, and run pentad protect ${service.name} --prove`;
  if (differences.length > 0) findings.push({ kind: "lack", key: PROOF_KEY, what, remedy });
  cluster.files.write(
    path,
    printRequirements({ ...record, hosts: { ...record.hosts, [node]: findings } }),
  );
}
