/** Gathers the paths that a running service uses or may use, and accounts for each. @module */
import {
  canMove,
  classifyPath,
  classifyRecords,
  isMoving,
  type Subject,
  type UsedPath,
} from "../../../base/requirements/classify.ts";
import { identifyRequirement } from "../../../base/requirements/compare.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import {
  findHome,
  hasLogName,
  holdsLogins,
  isConfiguration,
  isHarmless,
  isWithin,
  stripFileName,
} from "../../../base/requirements/places.ts";
import type { Observed } from "../../../base/requirements/record.ts";
import { Sightings } from "../../../base/requirements/sightings.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
import { listHomeDirectories } from "./accounts.ts";
import { hasOwnRoot } from "./condition.ts";
import { scanFile } from "./configuration.ts";
import { addOwned, addPeople, findDataAtRest, listOwnAccounts } from "./data_at_rest.ts";
import { findFiles, holdsFiles, keepFilled, statFile } from "./files.ts";
import type { Observer } from "./observer.ts";
import {
  checksPasswords,
  listStateDirectories,
  type OwnPackages,
  takesLogins,
} from "./own_packages.ts";
import type { Packages } from "./packages.ts";
import { addSample, type Sample } from "./sample.ts";
import { listBarriers, UsedPaths } from "./used_paths.ts";

/** Of more places with logs, only a pattern is recorded. */
const LOGS_MAX = 100;
/** A write says most about a place, and the first need with a key is the one that counts. */
const USES = ["writes", "owns", "names", "reads", "may use"];

export interface PathEvidence {
  readonly outline: Outline;
  readonly earlier: Observed;
  readonly observer: Observer | null;
  readonly packages: Packages;
  readonly units: readonly Shown[];
  readonly pids: readonly number[];
  readonly sample: Sample;
  readonly own: OwnPackages;
  readonly hasRestarted: boolean;
  readonly hasPersonalPort: boolean;
}

export async function surveyPaths(evidence: PathEvidence) {
  const { outline, packages, pids, sample, own } = evidence;
  const hasLogins = takesLogins(own, sample);
  const paths = collectDeclared(evidence, hasLogins || own.deliversMail);
  const seen = addSeen(paths, evidence);
  await scanRead(paths, seen.read, packages);

  // What root starts for a client, as inetd does, has not shown anything of itself yet.
  const helpers = sample.privileged.size > 0 ? [...paths.helpers] : [];
  for (const path of await listStateDirectories(helpers, packages)) paths.add(path, "may use");
  if (paths.servesPeople || evidence.hasPersonalPort || helpers.length > 0) addPeople(paths);

  const subject = { ...outline, ownPackages: own.names };
  const all = await markEmpty(await paths.list(packages, pids));
  const files = accountFor(all, seen.logs, subject);
  const resting = await findDataAtRest(all, { paths, outline, packages, needs: files.needs });
  const listed = resting.flatMap(({ used }) => used.use === "reads" ? [used.path] : []);
  return {
    ...files,
    paths,
    needs: [...files.needs, ...resting.map(({ need }) => need), ...paths.links, ...paths.gaps],
    read: [...new Set([...files.read, ...listed])],
    hasLogins: hasLogins || helpers.some(checksPasswords),
  };
}

function collectDeclared(
  { outline, units, sample, own }: PathEvidence,
  servesPeople: boolean,
): UsedPaths {
  const accounts = listOwnAccounts(units, own.words, sample);
  const collect = (barriers: readonly string[]) => {
    const paths = new UsedPaths(outline, barriers, own.conffiles);
    paths.servesPeople = servesPeople;
    paths.homeDirectories = listHomeDirectories();
    addDeclared(paths, own, outline);
    paths.addUnitDirectories(units);
    addOwnHomes(paths, accounts, outline);
    for (const unit of units) if (!hasOwnRoot(unit)) paths.addUnit(unit);
    return paths;
  };

  const first = collect(listBarriers(outline, units));
  const shared = first.listSharedHomes();
  const paths = shared.length === 0 ? first : collect([...first.barriers, ...shared]);
  // A relative path leads to the neighbors of a directory that is named.
  for (const home of shared) paths.add(home.slice(0, -1), "may use");
  addOwned(paths, accounts, sample);
  return paths;
}

/** Adds its account's home if that is /var/lib/UNIT, which no other program shares. */
function addOwnHomes(paths: UsedPaths, accounts: readonly string[][], { units }: Outline): void {
  for (const [, , id, , , home = ""] of accounts) {
    const isNamesake = units.includes(`${home.replace("/var/lib/", "")}.service`);
    if (isNamesake && paths.mayTouch(home) && `${statFile(home)?.uid}` === id) {
      paths.add(home, "owns");
    }
  }
}

/** Adds what its packages and its configuration say, and so what it may not have used yet. */
function addDeclared(paths: UsedPaths, own: OwnPackages, { directories, units }: Outline): void {
  const mailboxes = ["/var/mail", ...paths.homeDirectories.map((home) => `${home}/Maildir`)];
  for (const path of [...own.directories, ...own.deliversMail ? mailboxes : []]) {
    paths.add(path, "owns");
  }
  // These are read before the service starts, or have no directory that could move.
  const single = own.conffiles.keys().filter((each) => /^\/etc\/(default\/)?[^/]+$/.test(each));
  const namesakes = units.flatMap((unit) => unit.replace(/[.@].*/, "").split("-"))
    .flatMap((word) => [`/etc/${word}.conf`, `/etc/${word}d.conf`]);
  for (const path of [...single, ...namesakes]) {
    paths.add(path, "names");
    paths.scan(path);
  }
  for (const { path, role } of directories) {
    paths.scanDirectory(path, holdsLogins(path) ? "data" : role);
  }
  for (const path of own.directories.filter(isConfiguration)) {
    paths.scanDirectory(path, "configuration");
  }
}

/** Adds what it was seen to use. Returns what it has read, and the places of its logs. */
function addSeen(
  paths: UsedPaths,
  { outline, observer, earlier, sample, own, hasRestarted }: PathEvidence,
): Readonly<Record<"read" | "logs", readonly string[]>> {
  const { barriers } = paths;
  observer?.setBarriers(barriers);
  observer?.refresh();
  observer?.followRenames();
  const sightings = observer?.sightings ?? Object.assign(new Sightings(), { barriers });
  addSample(sightings, sample, (path) => isMoving(path, outline));

  // Whether such a file still exists cannot be asked, so a restart is the way to have it forgotten.
  const isOutdated = (path: string) =>
    hasRestarted && !paths.mayTouch(path) &&
    !sample.files.keys().some((open) => isWithin(open, path));
  const logs = new Set(own.logs.filter((path) => holdsFiles(path)));
  for (const path of new Set([...sightings.written, ...earlier.written])) {
    // Outside /var/log, the place of a log counts like any other directory that it writes to.
    const place = path.endsWith("/*.log") ? stripFileName(path) : path;
    const isKept = isHarmless(path) || (!isOutdated(place) && paths.add(place, "writes"));
    if (!isKept) sightings.written.delete(path);
    else if (isHarmless(path) || place !== path) logs.add(path);
  }
  const read = [];
  for (const path of new Set([...sightings.read, ...earlier.read])) {
    if (isOutdated(path) || !paths.add(path, "reads")) sightings.forget(path);
    else if (paths.mayTouch(path)) read.push(path);
  }
  return { read, logs: [...logs].filter((path) => !isMoving(path, outline)).sort() };
}

/** Whatever it reads may be its configuration, but for the files that are as a package has them. */
async function scanRead(
  paths: UsedPaths,
  read: readonly string[],
  packages: Packages,
): Promise<void> {
  const findOwners = await packages.findOwners(read);
  const installed = await packages.listInstalled();
  for (const path of read) {
    const [owner] = findOwners(path);
    const md5 = installed?.get(owner ?? "")?.conffiles.get(path);
    if (owner !== undefined && (md5 === undefined || md5 === scanFile(path)?.md5)) continue;

    if (!statFile(path)?.isDirectory) paths.scanForHints(path);
    else if (!isConfiguration(path) && findHome(path, paths.barriers)) {
      paths.scanDirectory(path, "data");
    }
  }
}

/** Marks the directories in which the service keeps no file for longer than a moment. */
async function markEmpty(all: readonly UsedPath[]): Promise<readonly UsedPath[]> {
  // To write a file, a program first opens it, which looks like reading.
  const written = all.filter(({ use, type, home }) =>
    use === "writes" && (type === "file" || home !== null)
  );
  const kept = all.filter((each) =>
    each.use !== "reads" || !written.some(({ path }) => isWithin(each.path, path))
  );

  const isSeen = ({ use, type, home }: UsedPath) =>
    (use === "writes" || use === "reads") && type === "directory" && home !== null;
  const lasting = new Set(await keepFilled(kept.filter(isSeen).map(({ path }) => path)));
  return kept.map((each) => ({ ...each, isEmpty: isSeen(each) && !lasting.has(each.path) }));
}

/** True for a directory in /var/log with a file that is not named like a log. */
function holdsRecords(place: string, outline: Outline): boolean {
  return isWithin(place, "/var/log") && canMove(place, outline) &&
    findFiles(place, hasLogName).some(({ path }) => path !== place);
}

function abridgeLogs(logs: readonly string[]): readonly string[] {
  if (logs.length <= LOGS_MAX) return logs;
  return [
    ...new Set(logs.map((path) => isWithin(path, "/var/log") ? "/var/log" : "/**/logs/*.log")),
  ];
}

function accountFor(all: readonly UsedPath[], logs: readonly string[], subject: Subject) {
  const rank = ({ use, path }: UsedPath) => `${USES.indexOf(use)}${path}`;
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
  const records = logs.filter((path) => holdsRecords(path, subject)).map((path) =>
    classifyRecords(path, subject)
  );
  const candidates = [...judged, ...records].flatMap(({ candidate }) => candidate ?? []);
  return {
    needs: [...judged, ...records].flatMap(({ need }) => need ?? []),
    candidates: [...new Map(candidates.map((each) => [each.path, each])).values()]
      .filter(({ path }) => !candidates.some((outer) => path.startsWith(`${outer.path}/`)))
      .sort((a, b) => a.path < b.path ? -1 : 1),
    read: remember("reads"),
    written: [...remember("writes"), ...abridgeLogs(logs)],
  };
}
