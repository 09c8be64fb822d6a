/** Takes the footprint of a service that runs on this host, and turns it into requirements. @module */
import {
  classifyPath,
  isMoving,
  judgeHostName,
  type UsedPath,
} from "../../../base/requirements/classify.ts";
import {
  identifyRequirement,
  needFirewall,
  needPackage,
} from "../../../base/requirements/compare.ts";
import type { Outline, Survey } from "../../../base/requirements/inspector_calls.ts";
import { isConfiguration, isWithin } from "../../../base/requirements/places.ts";
import { NOTHING_OBSERVED, type Observed } from "../../../base/requirements/record.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { Sightings } from "../../../base/requirements/sightings.ts";
import { listInstances, type Shown } from "../../../base/requirements/unit_properties.ts";
import { SkipWatch } from "../packages/skip_watch.ts";
import { findSkippedUpdates } from "../packages/skipped_updates.ts";
import { findAccountNeeds, listHomeDirectories, needPeople } from "./accounts.ts";
import {
  hasOwnRoot,
  isIsolable,
  judgeCode,
  judgeDisk,
  judgeObservation,
  judgeReloads,
  measureDisk,
} from "./condition.ts";
import { holdsFiles } from "./files.ts";
import { needHostSettings } from "./values/host_settings.ts";
import { describeHere, type Tools } from "./host_view.ts";
import type { Observer } from "./observer.ts";
import { findOwnPackages, type OwnPackages } from "./own_packages.ts";
import { addSample, type Sample, sampleProcesses } from "./sample.ts";
import { surveyPorts } from "./server_sockets.ts";
import { findProviders, listEndpoints, listListeners, reportProvider } from "./sockets.ts";
import { listPids, locateControlGroup, measureAgeMs, nameUnit, showUnits } from "./units.ts";
import { listBarriers, UsedPaths } from "./used_paths.ts";

/** A file that is gone after this time was a temporary one. */
const LASTING_MS = 300;
/** At least one inspection falls into this time after a start. */
const YOUNG_MS = 60_000;

export interface Scene extends Tools {
  readonly outline: Outline;
  readonly earlier: Observed;
  /** A text says why there is none; null before the service is protected. */
  readonly observer: Observer | string | null;
}

type Footprint = Omit<Survey, "disk">;

export async function surveyService(given: Scene): Promise<Survey> {
  const recorded = await showUnits(given.outline.units);
  // A wrapper may have got further instances since it was protected.
  const newer = recorded.flatMap(listInstances).filter((name) =>
    !given.outline.units.includes(name)
  );
  const units = [...recorded, ...await showUnits(newer)];
  const outline = { ...given.outline, units: [...given.outline.units, ...newer] };
  const scene = { ...given, outline };
  const footprint: Footprint = units.length > 0
    ? await takeFootprint(units, scene)
    : { requirements: [], observed: NOTHING_OBSERVED, candidates: [], isolable: [] };
  const disk = measureDisk(outline);
  const needs = [
    ...outline.needs,
    ...footprint.requirements,
    ...needFirewall(footprint.requirements, outline.address),
    ...judgeDisk(disk, outline),
    ...disk === null ? [] : await reportSkippedUpdates(units, scene),
  ];
  const requirements = await describeHere(needs, units, scene);
  return { ...footprint, requirements, disk };
}

/** Each service's last search, by its name. */
const skipWatches = new Map<string, SkipWatch>();

/** A move and a repair both start the units again, which makes another search due. */
function reportSkippedUpdates(
  units: readonly Shown[],
  { outline, packages }: Scene,
): Promise<readonly Requirement[]> {
  const watch = skipWatches.get(outline.name) ?? new SkipWatch();
  skipWatches.set(outline.name, watch);

  const directories = outline.directories.map(({ path }) => path);
  const state = [...directories, ...units.flatMap((unit) => unit("InvocationID"))].join();
  return watch.report(
    state,
    () => findSkippedUpdates({ directories, root: outline.root }, packages),
  );
}

async function takeFootprint(units: readonly Shown[], scene: Scene): Promise<Footprint> {
  const { outline, observer, packages } = scene;
  const visible = units.filter((unit) => !hasOwnRoot(unit));
  const pids = visible.map(locateControlGroup).flatMap(listPids);
  const sample = sampleProcesses(pids);
  const own = await findOwnPackages(units, packages);
  const servesPeople = own.hasLogins || own.deliversMail;
  const collect = (barriers: readonly string[]) => {
    const paths = new UsedPaths(outline, barriers, own.conffiles);
    if (servesPeople) paths.homeDirectories = listHomeDirectories();
    addDeclared(paths, own, outline);
    paths.addUnitDirectories(units);
    for (const unit of visible) paths.addUnit(unit);
    return paths;
  };
  const first = collect(listBarriers(outline, units));
  const shared = first.listSharedHomes();
  const paths = shared.length === 0 ? first : collect([...first.barriers, ...shared]);
  const hasRestarted = units.some((unit) => measureAgeMs(unit) < YOUNG_MS);
  addSeen(paths, scene, { sample, hasRestarted });
  const files = accountFor(await dropTemporary(await paths.list(packages, pids)), outline, own);
  const sockets = await inspectSockets(
    sample,
    paths.endpoints,
    hasRestarted ? { ...scene, earlier: NOTHING_OBSERVED } : scene,
  );
  const isolable = visible.filter((unit) => isIsolable(unit, sample)).map(nameUnit);
  return {
    requirements: [
      ...[...own.names ?? [], ...own.programs].map((name) => needPackage(name)),
      ...units.map((unit) => ({ kind: "unit", name: nameUnit(unit), dropIns: "" } as const)),
      ...files.needs,
      ...paths.links,
      ...sockets.needs,
      ...await surveyPorts(units, outline, { isPlan: observer === null, hasRestarted }),
      ...needHostSettings(units, paths.scanned, sample),
      ...judgeReloads(units),
      ...observer === null ? [] : judgeCode(sample),
      ...judgeHostName(sample.files.keys(), Deno.hostname().replace(/\..*/, ""), outline),
      ...findAccountNeeds(outline, sample),
      ...servesPeople ? needPeople({ withPasswords: own.hasLogins }) : [],
      ...observer === null ? [] : judgeObservation(observer, units, { ...outline, isolable }),
    ],
    observed: { read: files.read, written: files.written, endpoints: sockets.endpoints },
    candidates: files.candidates,
    isolable,
  };
}

/** Adds what its packages and its configuration say, and so what it may not have used yet. */
function addDeclared(paths: UsedPaths, own: OwnPackages, { directories }: Outline): void {
  const mailboxes = ["/var/mail", ...paths.homeDirectories.map((home) => `${home}/Maildir`)];
  for (const path of [...own.directories, ...own.deliversMail ? mailboxes : []]) {
    paths.add(path, "owns");
  }
  // These are read before the service starts, or have no directory that could move.
  for (
    const path of own.conffiles.keys().filter((each) => /^\/etc\/(default\/)?[^/]+$/.test(each))
  ) {
    paths.add(path, "names");
    paths.scan(path);
  }
  const moving = directories.filter(({ role }) => role === "configuration").map(({ path }) => path);
  for (const path of [...moving, ...own.directories.filter(isConfiguration)]) {
    paths.scanDirectory(path);
  }
}

function addSeen(
  paths: UsedPaths,
  { outline, observer, earlier }: Scene,
  { sample, hasRestarted }: { readonly sample: Sample; readonly hasRestarted: boolean },
): void {
  const { barriers } = paths;
  const active = typeof observer === "string" ? null : observer;
  active?.setBarriers(barriers);
  const sightings = active?.sightings ?? Object.assign(new Sightings(), { barriers });
  addSample(sightings, sample, (path) => isMoving(path, outline));
  // Whether such a file still exists cannot be asked, so a restart is the way to have it forgotten.
  const isOutdated = (path: string) =>
    hasRestarted && !paths.mayTouch(path) &&
    !sample.files.keys().some((open) => isWithin(open, path));
  for (const path of new Set([...sightings.written, ...earlier.written])) {
    if (isOutdated(path) || !paths.add(path, "writes")) sightings.written.delete(path);
  }
  for (const path of new Set([...sightings.read, ...earlier.read])) {
    if (isOutdated(path) || !paths.add(path, "reads")) sightings.forget(path);
  }
}

/** Leaves out the directories in which the service only keeps files for a moment. */
async function dropTemporary(all: readonly UsedPath[]): Promise<readonly UsedPath[]> {
  const seen = all.filter(({ use, type, home }) =>
    (use === "writes" || use === "reads") && type === "directory" && home !== null
  );
  const filled = seen.filter(({ path }) => holdsFiles(path));
  if (filled.length > 0) await new Promise((resolve) => setTimeout(resolve, LASTING_MS));
  const lasting = filled.filter(({ path }) => holdsFiles(path));
  // To write a file, a program first opens it, which looks like reading.
  const written = all.filter(({ use, type, home }) =>
    use === "writes" && (type === "file" || home !== null)
  );
  return all.filter((each) =>
    (!seen.includes(each) || lasting.includes(each)) &&
    !(each.use === "reads" && written.some(({ path }) => isWithin(each.path, path)))
  );
}

function accountFor(all: readonly UsedPath[], outline: Outline, own: OwnPackages) {
  const subject = { ...outline, ownPackages: own.names };
  // A write says most about a place, and the first need with a key is the one that counts.
  const rank = ({ use, path }: UsedPath) => `${use === "writes" ? 0 : 1}${path}`;
  const judged = all.toSorted((a, b) => rank(a) < rank(b) ? -1 : Number(rank(a) > rank(b)))
    .flatMap((used) => {
      const { need, candidate } = classifyPath(used, subject);
      return need === undefined ? [] : [{ used, need, candidate }];
    });
  // One path for each requirement is enough to find it again.
  const remember = (use: UsedPath["use"]) => {
    const alike = Map.groupBy(
      judged.filter(({ used }) => used.use === use),
      ({ need }) => identifyRequirement(need),
    );
    return [...alike.values()].flatMap(([first]) => first?.used.path ?? []);
  };
  const candidates = judged.flatMap(({ candidate }) => candidate ?? []);
  return {
    needs: judged.map(({ need }) => need),
    candidates: [...new Map(candidates.map((each) => [each.path, each])).values()]
      .filter(({ path }) => !candidates.some((outer) => path.startsWith(`${outer.path}/`)))
      .sort((a, b) => a.path < b.path ? -1 : 1),
    read: remember("reads"),
    written: remember("writes"),
  };
}

async function inspectSockets(
  { sockets }: Sample,
  named: ReadonlySet<string>,
  { outline, earlier }: Scene,
): Promise<{ readonly needs: readonly Requirement[]; readonly endpoints: readonly string[] }> {
  const others = (await listListeners()).filter(({ inode }) => !sockets.has(inode));
  const seen = [...new Set([...earlier.endpoints, ...await listEndpoints(sockets)])];
  const providers = await findProviders([...seen, ...named], others, outline);
  return {
    needs: [...providers.values()].map((unit) => reportProvider(unit, outline)),
    endpoints: seen.filter((each) => providers.has(each)).sort(),
  };
}
