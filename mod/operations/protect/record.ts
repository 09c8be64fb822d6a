/** The plans of the protected services, from which `unprotect` knows the way back. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { RECORD_DAMAGED } from "../../base/requirements/protected_record.ts";
import {
  isAccountNeed,
  NO_FOOTPRINT,
  parseRequirements,
  printRequirements,
  requirementsPath,
} from "../../base/requirements/record.ts";
import { locateWayBack } from "../../base/server/guest.ts";
import { locateSummary } from "../../base/snapshots/summary.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import { locateSkewRecord } from "../../base/updates/skew_record.ts";
import { removeBackupConfig } from "../backups/stored.ts";
import type { Draft } from "../draft.ts";
import { applyChange, parsePlans, type Plan, printPlans } from "./plan.ts";
import { forgetHeirs, releaseJobs } from "../jobs/release.ts";
import { isGuestServer } from "./server/plan_types.ts";

export { PROTECTED_FILE };

/** Throws if the file is damaged. */
export function plansIn(files: Draft): readonly Plan[] {
  const plans = parsePlans(files.text(PROTECTED_FILE));
  if (plans !== null) return plans;
  throw new ProblemError("ha.bad-file", `${RECORD_DAMAGED}; restore it with pentad config undo`);
}

/** Throws if the service that this resource stands for is in its administrator's hands. */
export function mustBeManaged(files: Draft, resource: string): void {
  const { service, unmanaged } =
    plansIn(files).find((each) => each.service.resource === resource) ?? {};
  if (unmanaged === undefined) return;
  throw new ProblemError(
    "ha.service-unmanaged",
    `${service?.name} is unmanaged on ${unmanaged.node}; when your work is done, run ` +
      `pentad service manage ${service?.name}`,
  );
}

export function isRecorded(files: Draft, { service }: Plan): boolean {
  return plansIn(files).some((each) => each.service.name === service.name);
}

/** Returns the plan of the guest that `server:NAME` or `NAME` has become, if there is one. */
export function listGuestServers(files: Draft, given: string): readonly Plan[] {
  const name = /^(?:server:)?([\w-]{1,64})$/.exec(given)?.[1];
  if (name === undefined) return [];
  const path = locateWayBack(name, "plan");
  const plans = parsePlans(files.text(path));
  if (plans !== null) return plans;
  throw new ProblemError("ha.bad-file", `"${path}" is damaged; restore it with pentad config undo`);
}

/** A server in Proxmox VE has a file of its own, because all else treats it as an ordinary guest. */
export function writeRecord(files: Draft, plan: Plan): void {
  if (isGuestServer(plan)) {
    return files.write(locateWayBack(plan.service.name, "plan"), printPlans([applyChange(plan)]));
  }
  writePlans(files, [...othersThan(plan, files), keepDates(applyChange(plan), files)]);
  forgetHeirs(files, plan.request.jobs ?? []);
}

/** Only the record knows when each directory was added, and not the plan of a running operation. */
function keepDates(plan: Plan, files: Draft): Plan {
  const { service } = plan;
  const recorded = plansIn(files).find((each) => each.service.name === service.name);
  const directories = service.directories.map((directory) => {
    const { addedAt } = recorded?.service.directories.find(({ path }) => path === directory.path) ??
      {};
    return addedAt === undefined ? directory : { ...directory, addedAt };
  });
  return { ...plan, service: { ...service, directories } };
}

/** Until the nodes have inspected the service as it is now, it is not known to be protected. */
export function restartInspection(files: Draft, { service, request, owners = [] }: Plan): void {
  const path = requirementsPath(service.resource);
  const record = parseRequirements(files.read(path));
  if (record === null) return;
  files.write(
    path,
    printRequirements({
      ...record.clients && { clients: record.clients },
      requirements: [
        ...owners,
        ...record.requirements.filter((need) => isAccountNeed(need) || need.kind === "port"),
      ],
      hosts: {},
      waived: request.waive ?? [],
      footprint: { ...record.footprint ?? NO_FOOTPRINT, inspectors: [], candidates: [] },
    }),
  );
}

/** Removes the record of a service, and gives its jobs to `heir`. */
export function removeRecord(files: Draft, plan: Plan, heir: string | null = plan.source): void {
  if (isGuestServer(plan) || !isRecorded(files, plan)) return;
  const recorded = plansIn(files).find(({ service }) => service.name === plan.service.name);
  releaseJobs(files, recorded?.request.jobs ?? [], { heir, service: plan.service.name });
  writePlans(files, othersThan(plan, files));
  files.remove(requirementsPath(plan.service.resource));
  files.remove(locateSkewRecord(plan.service.resource));
  files.remove(locateSummary(plan.service.name));
  removeBackupConfig(files, plan.service.name);
}

function othersThan({ service }: Plan, files: Draft): readonly Plan[] {
  return plansIn(files).filter((each) => each.service.name !== service.name);
}

function writePlans(files: Draft, plans: readonly Plan[]): void {
  if (plans.length === 0) files.remove(PROTECTED_FILE);
  else files.write(PROTECTED_FILE, printPlans(plans));
}
