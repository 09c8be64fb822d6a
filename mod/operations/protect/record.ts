/** The plans of the protected services, from which `unprotect` knows the way back. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  NO_FOOTPRINT,
  parseRequirements,
  printRequirements,
  requirementsPath,
} from "../../base/requirements/record.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import { locateSkewRecord } from "../../base/updates/skew_record.ts";
import type { Draft } from "../draft.ts";
import { applyChange, type Plan, printPlans } from "./plan.ts";
import { forgetHeirs, releaseJobs } from "../jobs/release.ts";

export { PROTECTED_FILE };

// Loose, so that fields of a later version survive a write by this one.
const PLANS = z.lazy(() => {
  const texts = z.array(z.string());
  const path = z.string().regex(/^\/./);
  return z.array(z.looseObject({
    recipe: z.string(),
    request: z.looseObject({ service: z.string(), data: texts, config: texts }),
    service: z.looseObject({
      name: z.string(),
      resource: z.string(),
      units: texts,
      layout: z.looseObject({ members: texts, children: texts, isolated: texts }).optional(),
      directories: z.array(z.looseObject({ path, role: z.string() })),
    }),
    address: z.string().nullable(),
    hosts: z.record(z.string(), z.looseObject({})),
    disk: z.looseObject({}).nullable(),
  }));
});

/** Throws if the file is damaged. */
export function plansIn(files: Draft): readonly Plan[] {
  const text = files.text(PROTECTED_FILE);
  try {
    const plans = JSON.parse(text || "[]");
    // Its result has the fields in another order, which the history would show as a change.
    PLANS.parse(plans);
    return plans;
  } catch (cause) {
    const why = `"${PROTECTED_FILE}" is damaged; restore it with pentad config undo`;
    throw new ProblemError("ha.bad-file", why, { cause });
  }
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

export function writeRecord(files: Draft, plan: Plan): void {
  writePlans(files, [...othersThan(plan, files), applyChange(plan)]);
  forgetHeirs(files, plan.request.jobs ?? []);
}

/** Until the nodes have inspected the service as it is now, it is not known to be protected. */
export function restartInspection(files: Draft, { service, request, owners = [] }: Plan): void {
  const path = requirementsPath(service.resource);
  const record = parseRequirements(files.read(path));
  if (record === null) return;
  files.write(
    path,
    printRequirements({
      requirements: [
        ...owners,
        ...record.requirements.filter(({ kind }) => kind === "account" || kind === "port"),
      ],
      hosts: {},
      waived: request.waive ?? [],
      footprint: { ...record.footprint ?? NO_FOOTPRINT, inspectors: [], candidates: [] },
    }),
  );
}

/** Removes the record of a service, and gives its jobs to `heir`. */
export function removeRecord(files: Draft, plan: Plan, heir: string | null = plan.source): void {
  if (!isRecorded(files, plan)) return;
  const recorded = plansIn(files).find(({ service }) => service.name === plan.service.name);
  releaseJobs(files, recorded?.request.jobs ?? [], { heir, service: plan.service.name });
  writePlans(files, othersThan(plan, files));
  files.remove(requirementsPath(plan.service.resource));
  files.remove(locateSkewRecord(plan.service.resource));
}

function othersThan({ service }: Plan, files: Draft): readonly Plan[] {
  return plansIn(files).filter((each) => each.service.name !== service.name);
}

function writePlans(files: Draft, plans: readonly Plan[]): void {
  if (plans.length === 0) files.remove(PROTECTED_FILE);
  else files.write(PROTECTED_FILE, printPlans(plans));
}
