/** What the standby must have in common with the source, as an operation stores it. Pure. @module */
import { adviseInstall, namePackages } from "../../base/platform/distribution.ts";
import {
  isPerson,
  needAccount,
  needContent,
  needPackage,
  type Shortfall,
} from "../../base/requirements/compare.ts";
import { mergeRemedies, type RemedyStep, REPEAT_COMMAND } from "../../base/requirements/course.ts";
import { isConfiguration } from "../../base/requirements/places.ts";
import { isFinding, NO_FOOTPRINT } from "../../base/requirements/record.ts";
import { quoteForPasting } from "../../base/requirements/remedies.ts";
import type { Finding, Requirement } from "../../base/requirements/requirement.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { Asking } from "../calls.ts";
import type { Draft } from "../draft.ts";
import type { Lack } from "./host_calls.ts";
import { askInspector, planWatch, readRequirements } from "./outline.ts";
import { applyChange, isWaived, type Plan, readChecksums, type Service } from "./plan.ts";
import { lookAtDistribution } from "./task.ts";
import { findOwnSettings } from "./units/settings_files.ts";

/** A line of a refusal names so many findings, and counts the others. */
const NAMED_MAX = 32;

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
  const accounts = owners.map((each) => each.split(" "))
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

/** Returns what would keep the service from being protected, whichever host takes over. */
export function listGaps(
  { requirements = [] }: Needs,
  { request }: Plan,
): readonly (Requirement & Finding)[] {
  return requirements.filter((need) => need.kind === "unreplicated" || need.kind === "doubt")
    .filter(({ key }) => !isWaived(key, request));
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
  const settings = yield* findOwnSettings(open, plan);
  const others = open.filter(({ key }) => !settings.includes(key)).map(preferMoving);
  return { lacks: mergeRemedies(others).map(reportStep), settings };
}

export function* reportAbsent(packages: readonly string[]): Asking<readonly Lack[]> {
  if (packages.length === 0) return [];
  const distribution = yield* lookAtDistribution();
  const what = describeAbsent(namePackages(distribution, packages));
  return [{ what, remedy: adviseInstall(distribution, packages) }];
}

function describeAbsent(names: readonly string[]): string {
  return `${names.join(", ")} ${names.length === 1 ? "is" : "are"} not installed`;
}

/** An application has many more files than those that it has been seen to use. */
function preferMoving(shortfall: Shortfall): Shortfall {
  const home = findHome(shortfall);
  if (home === "" || isConfiguration(home)) return shortfall;
  return { ...shortfall, remedy: `${REPEAT_COMMAND} --config ${quoteForPasting(home)}` };
}

function reportStep({ remedy, findings }: RemedyStep<Shortfall>): Lack {
  const absent = findings.flatMap(({ requirement: need, isMinor }) =>
    need.kind === "package" && !isMinor ? [need.name] : []
  );
  const what = absent.length === findings.length
    ? describeAbsent(absent)
    : firstOf(findings.map((each) => each.what), NAMED_MAX, "; ");
  return { what, remedy, choices: listChoices(findings) };
}

/** Returns the options of `protect` with which these shortfalls would not count. */
function listChoices(findings: readonly Shortfall[]): readonly string[] {
  const formatOptions = (option: string, values: readonly string[]) =>
    [...new Set(values)].map((value) => `${option} ${quoteForPasting(value)}`).join(" ");
  const homes = findings.map(findHome);
  if (homes.every(isConfiguration)) {
    return [`let it move, with ${formatOptions("--config", homes)}`];
  }

  const isEssential = findings.some(({ requirement: need }) =>
    need.kind === "package" || need.kind === "unit" ||
    (need.kind === "account" && !isPerson(need.id))
  );
  if (isEssential || findings.length > NAMED_MAX) return [];
  return [`accept that with ${formatOptions("--waive", findings.map(({ key }) => key))}`];
}

function findHome({ requirement }: Shortfall): string {
  return requirement.kind === "content" ? requirement.home : "";
}
