/**
 * Searches for files that a service may serve, although no client has asked for them yet. Observation
 * cannot find these. A hint proves no use, so nothing moves because of it: the verdict is unknown until
 * the owner lets the directory move, or waives it.
 *
 * @module
 */
import {
  adviseMoving,
  canMove,
  reportGap,
  type UsedPath,
} from "../../../base/requirements/classify.ts";
import { identifyRequirement, isPerson, needContent } from "../../../base/requirements/compare.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import {
  findHome,
  findPersonalHome,
  isConfiguration,
  isWithin,
  stripFileName,
} from "../../../base/requirements/places.ts";
import { matchesWaiver } from "../../../base/requirements/record.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
import { mountBelow, readMounts } from "../fuse/mountinfo.ts";
import { readTable } from "./accounts.ts";
import { attempt, type Entry, findFiles, listDirectory } from "./files.ts";
import type { Packages } from "./packages.ts";
import type { Sample } from "./sample.ts";
import type { UsedPaths } from "./used_paths.ts";

/** Further places are named once these have been dealt with. */
const NAMED_MAX = 8;
/** Debian's lower IDs, such as that of www-data, are common to many programs. */
const OWN_ID = /^[1-9]\d\d$/;
const STATE_PARENTS = ["/", "/home", "/media", "/mnt", "/opt", "/srv", "/var"]
  .concat(["cache", "lib", "local", "opt", "spool", "tmp"].map((name) => `/var/${name}`));
const FOR_DATA = /^\/(home|media|mnt|srv)(\/|$)/;
/** Administrators add their pages and scripts to those of a package here. */
const FOR_PACKAGES = /^\/usr\/(share\/|lib\/cgi-bin)/;
/** A shell session leaves these in a home. */
const SESSION_FILE =
  /\/\.(cache|cloud-locale-test\.skip|\w+_history|lesshst|selected_editor|ssh|sudo_as_admin_successful|viminfo|wget-hsts|Xauthority)$/;
/** `protect` and `unprotect` leave these beside a directory. */
const LEFTOVER = /\.((before|from)-pentad|pentad-\w+|set-aside)\b/;

/** Returns the rows of passwd for the accounts that the service has to itself. */
export function listOwnAccounts(
  units: readonly Shown[],
  words: readonly string[],
  { users, privileged }: Sample,
): readonly string[][] {
  const declared = units.flatMap((unit) => unit("User"));
  return readTable("passwd").filter(([name = "", , id = ""]) => {
    if (isPerson(id)) return declared.includes(name) || declared.includes(id);
    // A server that runs as root may take its account only for a client, as ftpd takes ftp.
    const isNamed = (word: string) => privileged.size > 0 ? word.includes(name) : word === name;
    return OWN_ID.test(id) && (users.has(id) || words.some(isNamed));
  });
}

/** Adds the homes of its accounts, and the directories in the usual places that it owns or watches. */
export function addOwned(
  paths: UsedPaths,
  accounts: readonly string[][],
  { watches }: Sample,
): void {
  const mounts = readMounts();
  const homes = accounts.map(([, , , , , home = ""]) => home);
  const all = STATE_PARENTS.filter((path) => paths.mayTouch(path)).flatMap((path) =>
    listDirectory(path) ?? []
  );
  for (const path of [...homes, ...all].filter((each) => paths.mayTouch(each))) {
    const info = attempt(() => Deno.lstatSync(path));
    const isOwn = accounts.some(([, , id]) => id === `${info?.uid}`) ||
      (homes.includes(path) && FOR_DATA.test(path));
    const isWatched = watches.has(`${mountBelow(mounts, path)?.device} ${info?.ino}`);
    if (info?.isDirectory && (isOwn || isWatched)) paths.add(path, "may use");
  }
}

/** Adds each person's home and mailbox. */
export function addPeople(paths: UsedPaths): void {
  for (const [name, , id = "", , , home = ""] of readTable("passwd")) {
    if (isPerson(id)) [home, `/var/mail/${name}`].forEach((path) => paths.add(path, "may use"));
  }
}

interface PathNeed {
  readonly used: UsedPath;
  readonly need: Requirement;
}

interface Search {
  readonly paths: UsedPaths;
  readonly outline: Outline;
  readonly packages: Packages;
  /** The requirements that account for some of the paths already. */
  readonly needs: readonly Requirement[];
}

/** Returns a gap for each place below these paths that holds files which nothing accounts for. */
export async function findDataAtRest(
  all: readonly UsedPath[],
  { paths, outline, packages, needs }: Search,
): Promise<readonly PathNeed[]> {
  const covered = new Set([
    ...outline.directories.map(({ path }) => path),
    ...needs.map(identifyRequirement),
  ]);
  const isCovered = (path: string): boolean =>
    path !== "/" && (covered.has(path) || isCovered(stripFileName(path)));
  const skeleton = listDirectory("/etc/skel")?.map((path) => path.slice("/etc/skel".length))
    .filter((name) => attempt(() => Deno.lstatSync(`/etc/skel${name}`).isFile)) ?? [];
  const skip = (path: string) =>
    skeleton.some((name) => path.endsWith(name)) || SESSION_FILE.test(path) ||
    LEFTOVER.test(path) ||
    isCovered(path) || !paths.mayTouch(path) || outline.waived.some((each) =>
      matchesWaiver(path, each)
    );

  const added: PathNeed[] = [];
  const found: { used: UsedPath; place: string; isMovable: boolean }[] = [];
  for (const used of all.filter(mayHoldData).sort((a, b) => a.path < b.path ? -1 : 1)) {
    if (found.length > NAMED_MAX || skip(used.path)) continue;
    const packaged = new Set(await packages.listFiles(used.packages));
    for (const entry of findFiles(used.path, skip)) {
      if (isCovered(entry.path) || (entry.info.isFile && packaged.has(entry.path))) continue;
      // The scripts of packages add files there too, which are equal on the standby.
      if (entry.info.isFile && FOR_PACKAGES.test(entry.path)) {
        added.push({ used, need: needContent(entry.path) });
        continue;
      }

      const movable = findMovable(entry, used, paths.barriers).find((each) =>
        canMove(each, outline)
      );
      const place = movable ?? entry.path;
      covered.add(place);
      if (found.push({ used, place, isMovable: movable !== undefined }) > NAMED_MAX) break;
    }
  }

  // Each directory that moves is a resource, so many homes can only move as one.
  const widen = (place: string) =>
    found.length > NAMED_MAX && isWithin(place, "/home") ? "/home" : place;
  const places = [...new Set(found.map(({ place }) => widen(place)))];
  const remedy = found.every(({ isMovable }) => isMovable)
    ? adviseMoving(places, outline)
    : undefined;
  const gaps = found.map(({ used, place }) => ({
    used,
    need: reportGap(
      widen(place),
      `it may use ${widen(place)}, which holds data and does not move with it`,
      remedy,
    ),
  }));
  return [...gaps, ...added];
}

function mayHoldData({ path, use, type }: UsedPath): boolean {
  if (use === "owns" || isConfiguration(path) || (type === "file" && use !== "may use")) {
    return false;
  }
  return FOR_DATA.test(path) || findHome(path, []) !== null ||
    (use === "names" && FOR_PACKAGES.test(path));
}

/** Returns the directories with which an entry below `top` could move, the most fitting one first. */
function findMovable({ path, info }: Entry, top: UsedPath, barriers: readonly string[]): string[] {
  const directory = info.isFile ? stripFileName(path) : path;
  const personal = findPersonalHome(directory);
  return [
    personal !== null && isWithin(personal, top.path) ? personal : null,
    findHome(directory, barriers),
    top.type === "file" ? personal : top.path,
  ].filter((each) => each !== null)
    .filter((each) => !barriers.some((barrier) => barrier.startsWith(`${each}/`)));
}
