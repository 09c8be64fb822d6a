/**
 * A new version may keep its data in a directory that is not replicated, and would start empty after
 * a move. So an update never moves a service that would leave something behind. The record of its
 * requirements decides, so that this also holds for a repeated or a later command. Pure.
 *
 * @module
 */
import {
  isFinding,
  listFindings,
  NO_FOOTPRINT,
  parseRequirements,
  printRequirements,
  requirementsPath,
  UNREADABLE_RECORD,
} from "../../base/requirements/record.ts";
import { quoteForPasting } from "../../base/requirements/remedies.ts";
import type { Finding } from "../../base/requirements/requirement.ts";
import type { Asking } from "../calls.ts";
import type { Cluster, Ground } from "../operation.ts";
import { askInspector, listLivePlans, planWatch } from "../protect/outline.ts";
import { listServices, type UpdatedService } from "./services.ts";
import { stop } from "./stage.ts";

/** Records what these services would now leave on this host, because the daemon may look too late. */
export function* refreshFindings(cluster: Cluster, ids: readonly string[]): Asking<void> {
  const { files } = cluster;
  for (const plan of listLivePlans(files)) {
    const path = requirementsPath(plan.service.resource);
    const record = parseRequirements(files.read(path));
    if (plan.recipe !== "unit" || !ids.includes(plan.service.resource) || record === null) continue;

    const { outline } = planWatch(plan, files, record.waived);
    const earlier = record.footprint ?? NO_FOOTPRINT;
    const survey = yield* askInspector("survey", outline, earlier);
    const requirements = [
      ...survey.requirements.filter(({ kind }) => kind === "unreplicated"),
      ...record.requirements.filter(({ kind }) => kind !== "unreplicated"),
    ];
    const candidates = survey.candidates.map((each) => each.path);
    const footprint = { ...earlier, ...survey.observed, candidates };
    files.write(path, printRequirements({ ...record, requirements, footprint }));
  }

  for (const service of listServices(cluster, ids)) {
    const finding = describeFinding(cluster, service);
    if (finding !== null) cluster.note(`${service.name} is NOT protected: ${finding}`);
  }
}

/** Stops the update if a service would leave something behind when these resources move. */
export function mustLeaveNothing(cluster: Ground, moving: readonly string[]): void {
  for (const service of listServices(cluster)) {
    if (!service.resources.some((id) => moving.includes(id))) continue;
    const finding = describeFinding(cluster, service);
    if (finding !== null) stop(`${service.name} is not moved: ${finding}`);
  }
}

function describeFinding({ files }: Ground, service: UpdatedService): string | null {
  if (service.engine !== null) return null;
  // A record that cannot be read may have named such a directory.
  const record = parseRequirements(files.read(requirementsPath(service.id))) ?? UNREADABLE_RECORD;
  const isLost = ({ what }: Finding) =>
    UNREADABLE_RECORD.requirements.some((each) => isFinding(each) && each.what === what);
  const finding = listFindings(record, [])
    .find((each) => !each.waived && (each.kind === "unreplicated" || isLost(each)));
  if (finding === undefined) return null;

  const waiver = `pentad protect ${service.name} --waive ${quoteForPasting(finding.key)}`;
  return `${finding.what}; ${finding.remedy}; or accept that with ${waiver}`;
}
