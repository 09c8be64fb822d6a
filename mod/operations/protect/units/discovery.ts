/** Finds the units and the directories that make up a service. Pure. @module */
import { predates } from "../../../base/build/build.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { listLeftBehind } from "../../../base/requirements/classify.ts";
import { isWithin } from "../../../base/requirements/places.ts";
import { NO_FOOTPRINT } from "../../../base/requirements/record.ts";
import {
  listed,
  listInstances,
  listUnitDirectories,
  type Shown,
} from "../../../base/requirements/unit_properties.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { mustBeFew, resolveDirectories } from "../directories.ts";
import { askInspector, listLivePlans, planWatch, readRequirements } from "../outline.ts";
import {
  type Checksums,
  type Directory,
  isWaived,
  type Plan,
  type ProtectRequest,
  readUnitLayout,
  type Service,
  SEVERAL_UNITS,
} from "../plan.ts";
import { mustPass } from "../preflight.ts";
import { cannotProtect, nameFor } from "../recipe.ts";
import { preflightUnit } from "./preflight.ts";
import {
  mustBeFree,
  mustBeMovable,
  mustCoverVolumes,
  mustKeepDefinition,
  unitOf,
} from "./refusals.ts";
import { existingDirectories, linkedElsewhere, showUnit } from "./unit_facts.ts";

export interface Details {
  readonly files: Checksums;
  /** Directories that links lead to, but that stay on the source. */
  readonly linked: readonly string[];
}

type Units = ReadonlyMap<string, Shown>;

/** A directory of configuration that is found may name further ones. What is left becomes a finding. */
const ROUNDS_MAX = 3;

/** With `before`, the result has only the units and directories that are not in that plan yet. */
export function* discover(
  request: ProtectRequest,
  before: Plan | null,
  cluster: Cluster,
): Asking<Service<Details>> {
  const known = before === null ? [] : readUnitLayout(before).members;
  const units = yield* findUnits(request, known, cluster);
  const added = new Map([...units].filter(([unit]) => !known.includes(unit)));
  for (const unit of added.keys()) mustBeMovable(unit, { request, before }, cluster);
  for (const shown of added.values()) yield* mustBeFree(shown, [...units.keys()]);
  const children = yield* findChildren(units);
  const name = before?.service.name ?? nameFor(request, stripSuffix([...units.keys()][0] ?? ""));
  const moving = before?.service.directories ?? [];
  const triggers = [...added.values()].flatMap((shown) => listed(shown, "TriggeredBy"));
  const whole = yield* addFootprint(
    {
      name,
      resource: groupId(name),
      units: [
        ...new Set([...before?.service.units ?? [], ...added.keys(), ...children, ...triggers]),
      ],
      packages: [],
      users: [...units.values()].flatMap((shown) => isDynamic(shown) ? [] : shown("User")),
      // Resolved before any search for links, which would read through all of `--data /`.
      directories: [
        ...moving,
        ...subtract(yield* resolveDirectories(yield* listDeclared(request, added)), moving),
      ],
      layout: { members: sortUnits(units), children, isolated: [] },
      details: { files: {}, linked: [] },
    },
    request,
    cluster,
  );
  const directories = whole.directories.slice(moving.length);
  for (const shown of units.values()) yield* mustKeepDefinition(shown, directories);
  for (const shown of added.values()) mustCoverVolumes(shown, whole.directories, request);
  const preflight = yield* preflightUnit(
    { service: { ...whole, directories } },
    "protect",
  );
  const isAlone = whole.directories.length === 0 && request.address === undefined &&
    units.size === 1;
  return {
    ...whole,
    resource: before?.service.resource ?? (isAlone ? `systemd:${name}` : groupId(name)),
    units: whole.units.slice(before?.service.units.length),
    directories,
    notes: [...whole.notes ?? [], ...mustPass(preflight, "protect")],
    details: { files: {}, linked: yield* linkedElsewhere(directories.map(({ path }) => path)) },
  };
}

/** Returns the units by their real names: those that are `known` or named, and their companions. */
function* findUnits(
  request: ProtectRequest,
  known: readonly string[],
  { status, files }: Cluster,
): Asking<Units> {
  const units = new Map<string, Shown>();
  function* add(names: readonly string[]): Asking<void> {
    for (const name of names) {
      const shown = yield* showUnit(name);
      units.set(shown("Id")[0] ?? name, shown);
    }
  }
  const named = [...known.length === 0 ? [request.service] : [], ...request.with ?? []];
  yield* add([...known.toReversed(), ...named.map(unitOf)]);
  // Its wrapper starts it, so it becomes a child, and gets no resource.
  for (const name of [...units.values()].flatMap(listInstances)) {
    if (!known.includes(name)) units.delete(name);
  }
  const findOwner = (unit: string) =>
    listLivePlans(files).find(({ service }) => service.units.includes(unit));
  for (const unit of units.keys().filter((each) => !known.includes(each))) {
    const owner = findOwner(unit)?.service.resource;
    if (owner !== undefined) {
      throw new ProblemError("ha.exists", `${unit} belongs to ${owner} already`);
    }
  }
  if (status.nodes.some(({ version }) => predates(version, SEVERAL_UNITS))) return units;
  const companions = yield* askInspector("listCompanions", [...units.keys()]);
  yield* add(companions.filter((unit) => !isWaived(`unit:${unit}`, request) && !findOwner(unit)));
  return units;
}

function* findChildren(units: Units): Asking<readonly string[]> {
  const children = [];
  const wrappers = units.values().filter((shown) => shown("SubState").includes("exited"));
  for (const name of new Set(wrappers.flatMap((shown) => listed(shown, "ConsistsOf")))) {
    const isOther = name.endsWith(".service") && !units.has(name);
    if (isOther && (yield* showUnit(name))("ActiveState").includes("active")) children.push(name);
  }
  return children;
}

/** People name a front end first. So the last unit starts first, unless the units say otherwise. */
function sortUnits(units: Units): readonly string[] {
  const [sorted, seen]: [string[], Set<string>] = [[], new Set()];
  const visit = (name: string) => {
    const shown = units.get(name);
    if (shown === undefined || seen.has(name)) return;
    seen.add(name);
    ["After", "Requires", "BindsTo"].flatMap((each) => listed(shown, each)).forEach(visit);
    sorted.push(name);
  };
  [...units.keys()].toReversed().forEach(visit);
  return sorted;
}

/** What the user has named, what the units declare, and the directories in /etc with their names. */
function* listDeclared(request: ProtectRequest, units: Units): Asking<readonly Directory[]> {
  const [usual, state]: [Directory[], Directory[]] = [[], []];
  for (const [unit, shown] of units) {
    const { configuration, data } = listUnitDirectories(unit, shown);
    for (const path of yield* existingDirectories(configuration)) {
      usual.push({ path, role: "configuration" });
    }
    // systemd gives the files of a dynamic user to whichever ID that user has on the host.
    for (const path of yield* existingDirectories(data)) {
      state.push({ path, role: "data", ...(isDynamic(shown) && { hasForeignOwners: true }) });
    }
  }
  const isWanted = ({ path }: Directory) => !isWaived(path, request);
  return [
    ...usual.filter(isWanted),
    ...request.config.map((path) => ({ path, role: "configuration" } as const)),
    ...request.data.map((path) => ({ path, role: "data" } as const)),
    ...state.filter(isWanted),
  ];
}

/** Adds the directories and the packages that the inspector finds. */
function* addFootprint(
  declared: Service<Details>,
  { waive = [] }: ProtectRequest,
  { files }: Cluster,
): Asking<Service<Details>> {
  const earlier = readRequirements(files, declared.resource).footprint ?? NO_FOOTPRINT;
  let service = declared;
  let left: readonly string[] = [];
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const plan = { recipe: "unit", service, address: null };
    const survey = yield* askInspector("survey", planWatch(plan, files, waive).outline, earlier);
    service = {
      ...service,
      packages: survey.requirements.flatMap((need) =>
        need.kind === "package" && need.version ? [need.name] : []
      ),
      directories: [...service.directories, ...survey.candidates],
      layout: { ...readUnitLayout(plan), isolated: survey.isolable },
    };
    left = listLeftBehind(survey.observed.written, waive)
      .filter((path) => !service.directories.some((each) => isWithin(path, each.path)));
    if (survey.candidates.length === 0) break;
  }
  const found = service.directories.slice(declared.directories.length).map(({ path }) => path);
  const notes = left.length === 0 ? [] : [`a takeover leaves behind ${left.join(", ")}`];
  if (found.length > 0) {
    notes.unshift(`the inspection has found ${found.join(", ")}; --waive PATH leaves one behind`);
    mustBeFew(service.directories);
  }
  return { ...service, notes };
}

/** The copy of a directory would overwrite that of one inside it. */
function subtract(all: readonly Directory[], moving: readonly Directory[]): readonly Directory[] {
  const added = all.filter(({ path }) => !moving.some((each) => isWithin(path, each.path)));
  for (const { path } of added) {
    const inner = moving.find((each) => isWithin(each.path, path));
    if (inner === undefined) continue;
    throw cannotProtect(
      `"${inner.path}" moves already; name the other directories in "${path}" instead`,
    );
  }
  return added;
}

function isDynamic(shown: Shown): boolean {
  return shown("DynamicUser").includes("yes");
}

function stripSuffix(unit: string): string {
  return unit.replace(/\.service$/, "");
}
