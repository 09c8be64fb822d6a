/** What the standby must have in common with the source, as an operation stores it. Pure. @module */
import { adviseInstall, namePackages } from "../../base/platform/distribution.ts";
import {
  isPerson,
  needAccount,
  needContent,
  needPackage,
  type Shortfall,
} from "../../base/requirements/compare.ts";
import { isFinding, NO_FOOTPRINT } from "../../base/requirements/record.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Asking } from "../calls.ts";
import type { Draft } from "../draft.ts";
import type { Lack } from "./host_calls.ts";
import { askInspector, planWatch, readRequirements } from "./outline.ts";
import { applyChange, isWaived, type Plan, readChecksums, type Service } from "./plan.ts";
import { lookAtDistribution } from "./task.ts";
import { findOwnSettings } from "./units/settings_files.ts";

const OWNERS_MAX = 100;

export interface Needs {
  /** Absent if a node with version 0.2.0 has begun the operation. */
  readonly requirements?: readonly Requirement[];
  /** That version reads and writes only these two. */
  readonly versions: Readonly<Record<string, string>>;
  readonly accounts: readonly Readonly<Record<"kind" | "name" | "id", string>>[];
}

/** Runs on the source. `owners` are words such as `user 33`. */
export function* findNeeds(plan: Plan, owners: readonly string[], files: Draft): Asking<Needs> {
  const { outline } = planWatch(applyChange(plan), files, plan.request.waive ?? []);
  const accounts = owners.slice(0, OWNERS_MAX).map((each) => each.split(" "))
    .map(([type = "", id = ""]) => needAccount(type, id));
  const record = readRequirements(files, plan.service.resource);
  const survey = yield* askInspector(
    "survey",
    { ...outline, needs: [...outline.needs, ...accounts] },
    record.footprint ?? NO_FOOTPRINT,
  );
  // What the standby lacks already must not keep a change from mending something else.
  const known = plan.before === undefined
    ? []
    : record.requirements.filter((need) => !isFinding(need));
  const texts = new Set(known.map((need) => JSON.stringify(need)));
  const requirements = survey.requirements.filter((need) => !texts.has(JSON.stringify(need)));
  return {
    requirements,
    versions: Object.fromEntries(
      requirements.flatMap((need) => need.kind === "package" ? [[need.name, need.version]] : []),
    ),
    accounts: requirements.filter((need) => need.kind === "account").filter(({ id }) => id !== "")
      .map(({ type, name, id }) => ({ kind: type, name, id })),
  };
}

/** A standby with version 0.2.0 compares the files in the plan's details, by their plain SHA-256. */
export function* addChecksums(
  plan: Plan,
  { requirements = [] }: Needs,
  files: Draft,
): Asking<Service> {
  const needs = requirements.filter((need) => need.kind === "content")
    .filter(({ path }) => !isWaived(path, plan.request))
    .map((need) => ({ ...need, digest: "0".repeat(64) }));
  if (needs.length === 0) return plan.service;
  const outline = { ...planWatch(plan, files, []).outline, units: [], needs };
  const sums = (yield* askInspector("survey", outline, NO_FOOTPRINT)).requirements
    .flatMap((need) => need.kind === "content" ? [[need.path, need.digest]] : []);
  return {
    ...plan.service,
    details: { ...Object(plan.service.details), files: Object.fromEntries(sums) },
  };
}

/** Says what would keep the service from being protected, whichever host takes over. */
export function describeGaps({ requirements = [] }: Needs, plan: Plan): readonly string[] {
  return requirements.flatMap((need) =>
    (need.kind === "unreplicated" || need.kind === "doubt") && !isWaived(need.key, plan.request)
      ? [`it will not count as protected yet: ${need.what}`]
      : []
  );
}

/** Runs on the standby. `settings` are the differences that `protect` removes by itself. */
export function* checkNeeds(
  needs: Needs,
  plan: Plan,
): Asking<{ readonly lacks: readonly Lack[]; readonly settings: readonly string[] }> {
  const requirements = needs.requirements ?? [
    ...needs.accounts.map(({ kind, name, id }) => needAccount(kind, name, id)),
    ...Object.entries(needs.versions).map(([name, version]) => needPackage(name, version)),
    ...Object.entries(readChecksums(plan.service))
      .map(([path, digest]) => ({ ...needContent(path), digest })),
  ];
  const all = yield* askInspector("check", requirements, plan.source);
  // Versions must start out equal.
  const open = all.filter(({ key, isMinor, requirement: { kind } }) =>
    !isWaived(key, plan.request) && (!isMinor || kind === "package")
  );
  const isAbsent = ({ requirement, isMinor }: Shortfall) =>
    requirement.kind === "package" && !isMinor;
  const absent = open.filter(isAbsent).map(({ key }) => key.slice("package:".length));
  const settings = yield* findOwnSettings(open, plan);
  const others = open.filter((each) => !isAbsent(each) && !settings.includes(each.key));
  return { lacks: [...others.map(addChoices), ...yield* reportAbsent(absent)], settings };
}

export function* reportAbsent(packages: readonly string[]): Asking<readonly Lack[]> {
  if (packages.length === 0) return [];
  const distribution = yield* lookAtDistribution();
  const names = namePackages(distribution, packages);
  const what = `${names.join(", ")} ${names.length === 1 ? "is" : "are"} not installed`;
  return [{ what, remedy: adviseInstall(distribution, packages) }];
}

function addChoices({ key, what, remedy, requirement }: Shortfall): Lack {
  const home = requirement.kind === "content" ? requirement.home : "";
  if (home !== "") {
    return { what, remedy: `${remedy}; or let it move, with --config ${shellWord(home)}` };
  }
  const isEssential = requirement.kind === "package" || requirement.kind === "unit" ||
    (requirement.kind === "account" && !isPerson(requirement.id));
  return {
    what,
    remedy: isEssential ? remedy : `${remedy}; or accept that with --waive ${shellWord(key)}`,
  };
}
