/**
 * Accounts for each path of a service's footprint: it moves, is harmless, must be equal on the
 * standby, or would stay behind. Pure.
 *
 * @module
 */
import { shellWord } from "../text/shell_word.ts";
import { needContent, needPackage } from "./compare.ts";
import type { MovingDirectory, Outline } from "./inspector_calls.ts";
import {
  findHome,
  findPersonalHome,
  hasLogDirectoryName,
  holdsLogins,
  HOST_OWN,
  isConfiguration,
  isGenerated,
  isHarmless,
  isWithin,
  stripFileName,
  UNMOUNTABLE,
} from "./places.ts";
import { matchesWaiver } from "./record.ts";
import { PROTECT_WHOLE_SERVER, quoteForPasting } from "./remedies.ts";
import type { Finding, Requirement } from "./requirement.ts";

/**
 * `owns`: the directory comes with its package or unit. `names`: its configuration or unit has the path.
 * `may use`: there is only a hint, which never makes anything move.
 */
export type Use = "writes" | "owns" | "names" | "reads" | "may use";

export interface UsedPath {
  readonly path: string;
  readonly use: Use;
  readonly type: "file" | "directory" | "mount point";
  /** See `findHome`. */
  readonly home: string | null;
  /** The packages that have the path, and those that have its home. */
  readonly packages: readonly string[];
  readonly homePackages: readonly string[];
  /** True if the home holds programs that others may use too, such as a Java runtime. */
  readonly isSoftware: boolean;
  /** True for a directory that it was seen to use, but in which no file lasts at present. */
  readonly isEmpty?: boolean;
  /** The mount of a file server that has the path. */
  readonly remote: { readonly path: string; readonly source: string } | null;
  /** If only a user's link leads to the path, that link. Such a path moves only if it is named. */
  readonly untrustedLink?: string;
}

export interface Subject extends Outline {
  /** The packages of its units; null on a host without dpkg. */
  readonly ownPackages: readonly string[] | null;
}

/** Neither field is set for a path that moves or is harmless. */
export interface Disposition {
  readonly need?: Requirement;
  readonly candidate?: MovingDirectory;
}

/** A base package has these, but what they hold belongs to whichever service uses them. */
const COMMON = ["/var/lib/misc", "/var/mail"];
/** A program must expect that its directory in these has been deleted. */
const DISPOSABLE = /^\/var\/(cache|tmp)\/|\/\.cache\//;
const LEFT_BEHIND_MAX = 100;
const SHARED_LIBRARY = /^\/(usr\/)?lib\/[^/]+-linux-[^/]+\/[^/]+\.so[^/]*$/;

export function isMoving(path: string, { directories, root }: Outline): boolean {
  return directories.some((each) => isWithin(path, each.path)) ||
    (root !== null && isWithin(path, root));
}

export function classifyPath(used: UsedPath, subject: Subject): Disposition {
  const { path, use, type, remote } = used;
  if (isMoving(path, subject) || isHarmless(path)) return {};
  const other = Object.entries(subject.foreign).find(([folder]) => isWithin(path, folder));
  if (other !== undefined) return use === "may use" ? {} : { need: reportSharing(other, subject) };
  if (remote !== null) return { need: { kind: "mount", ...remote } };
  // A file in /etc that comes from no package is no mere example.
  const isSetting = type === "file" && isConfiguration(path) && used.packages.length === 0 &&
    !isGenerated(path);
  if (use === "may use" && (!isSetting || used.untrustedLink !== undefined)) return {};
  if (used.isEmpty) {
    return DISPOSABLE.test(path) ? {} : { need: { kind: "file", path, usedBy: subject.name } };
  }
  return type === "file" && use !== "writes"
    ? classifyFile(used, subject)
    : classifyPlace(used, subject);
}

function classifyFile(used: UsedPath, subject: Subject): Disposition {
  const { path, home, packages: [owner] } = used;
  const { ownPackages, directories } = subject;
  if (owner !== undefined && !isConfiguration(path)) {
    // dpkg sees to the libraries of a packaged program.
    const isImplied = SHARED_LIBRARY.test(path) && ownPackages?.length !== 0;
    return isImplied ? {} : { need: needPackage(owner, "") };
  }
  if (ownPackages === null && /^\/usr\/(?!local\/)/.test(path)) return {};
  if (isGenerated(path)) return { need: { kind: "file", path, usedBy: subject.name } };
  const need = needContent(path, home ?? "");
  // Files that are only read are no reason for a disk, but later edits should use one that exists.
  const joins = home !== null && isConfiguration(home) && directories.length > 0 &&
    used.use === "names" && !isForeign(used, subject) && used.untrustedLink === undefined;
  return joins ? { need, ...nominate(home, subject) } : { need };
}

function classifyPlace(used: UsedPath, subject: Subject): Disposition {
  const { path, use, home, homePackages: [owner], isSoftware, untrustedLink } = used;
  if (home === null) return classifyHomeless(used, subject);
  const isOthers = use !== "owns" && isForeign(used, subject);
  if (use !== "writes" && owner !== undefined && isWithin(home, "/opt")) {
    return { need: needPackage(owner, "") };
  }
  // The search for data at rest goes on from here.
  if (use === "names" && isOthers) return {};
  const isOnlyRead = use === "reads" || (use === "names" && isSoftware);
  if (isOnlyRead && used.type === "directory" && untrustedLink === undefined) {
    return { need: needContent(path, home) };
  }

  const isTaken = !isOthers && !isOnlyRead && untrustedLink === undefined;
  const how = untrustedLink === undefined
    ? `it ${use === "writes" ? "writes to" : "uses"}`
    : `${untrustedLink}, a link that a user could have placed, leads to`;
  const what = `${how} ${home}, which does not move with it`;
  const remedy = adviseProtect(subject, isTaken ? [] : [chooseOption(home), home]);
  const finding = describeLogDirectory(used) ?? { key: home, what };
  const need = { kind: "unreplicated", ...finding, remedy } as const;
  return isTaken ? { need, ...nominate(home, subject) } : { need };
}

/** The key is this directory and not its home, so that a waiver for real logs hides no other write. */
function describeLogDirectory({ path, use, type }: UsedPath): Pick<Finding, "key" | "what"> | null {
  if (use !== "writes" || type === "file" || !hasLogDirectoryName(path)) return null;
  const what =
    `it writes to ${path}, which does not move with it, and may hold data as well as logs`;
  return { key: path, what };
}

function classifyHomeless(used: UsedPath, subject: Subject): Disposition {
  const { path, type, packages } = used;
  const [only] = packages.length === 1 && isWithin(path, "/usr") ? packages : [];
  if (type === "directory") return only === undefined ? {} : { need: needPackage(only, "") };
  const isParent = findHome(path, subject.directories.map((each) => each.path)) === null;
  if (type === "mount point" && isParent) return {};
  const home = findPersonalHome(stripFileName(path));
  if (home !== null && type === "file") {
    const what = `it writes to ${home}, which does not move with it`;
    return {
      need: { kind: "unreplicated", key: home, what, remedy: adviseMoving([home], subject) },
    };
  }

  const what = type === "file"
    ? `it writes to ${path}, whose directory cannot move`
    : `it uses the mount point ${path}, which cannot move`;
  const remedy = `give its files a directory of their own, then ${adviseProtect(subject, [])}`;
  return { need: { kind: "unreplicated", key: path, what, remedy } };
}

/** Another program's directory moves only if the administrator says so. */
function isForeign({ home, homePackages }: UsedPath, { ownPackages }: Subject): boolean {
  if (home === null || COMMON.includes(home) || isWithin(home, "/var/www")) return false;
  return homePackages.length > 0 && !homePackages.some((name) => ownPackages?.includes(name));
}

function nominate(path: string, { waived }: Subject): Pick<Disposition, "candidate"> {
  if (waived.some((waiver) => matchesWaiver(path, waiver))) return {};
  const role = chooseOption(path) === "--config" ? "configuration" : "data";
  return { candidate: { path, role } };
}

/** The standby keeps its own common directories and logs, and the homes with its people's SSH keys. */
function chooseOption(path: string): "--config" | "--data" {
  const isShared = isConfiguration(path) || COMMON.includes(path) || isWithin(path, "/var/log") ||
    holdsLogins(path);
  return isShared ? "--config" : "--data";
}

/** Accounts for a directory in /var/log in which the service keeps more than logs. */
export function classifyRecords(path: string, subject: Subject): Disposition {
  const what = `it keeps files that are not logs in ${path}, which does not move with it`;
  const need = {
    kind: "unreplicated",
    key: path,
    what,
    remedy: adviseProtect(subject, []),
  } as const;
  return { need, ...nominate(path, subject) };
}

/** Names something that was not looked at. Unless that is waived, the verdict is unknown. */
export function reportGap(key: string, what: string, remedy = PROTECT_WHOLE_SERVER): Requirement {
  return { kind: "doubt", key, what, remedy };
}

/** False if each host needs the directory, or if something inside it moves already. */
export function canMove(path: string, { directories, foreign }: Outline): boolean {
  return ![...directories.map((each) => each.path), ...Object.keys(foreign), ...HOST_OWN]
    .some((each) => isWithin(each, path) || isWithin(path, each)) && !UNMOUNTABLE.test(path);
}

/** Returns the remedy that lets these directories move. */
export function adviseMoving(paths: readonly string[], outline: Outline): string {
  if (!paths.every((path) => canMove(path, outline))) return PROTECT_WHOLE_SERVER;
  return adviseProtect(outline, paths.flatMap((path) => [chooseOption(path), path]));
}

/** Returns what a takeover leaves behind. If that is too much to list, directories stand for it. */
export function listLeftBehind(written: readonly string[], waived: readonly string[]): string[] {
  let paths = [...new Set([...written, ...waived.filter((key) => key[0] === "/")])];
  for (let depth = 4; paths.length > LEFT_BEHIND_MAX; depth--) {
    paths = [...new Set(paths.map((path) => path.split("/", depth).join("/") || "/"))];
  }
  return paths.filter((path) => !paths.some((outer) => path.startsWith(`${outer}/`))).sort();
}

function reportSharing([path, other]: readonly [string, string], subject: Subject): Requirement {
  const units = subject.units.map(shellWord).join(" ");
  return {
    kind: "unreplicated",
    key: path,
    what: `it uses ${path}, which moves with ${other}`,
    remedy: `run pentad unprotect ${subject.name} && pentad protect ${other} ${units}`,
  };
}

/** Only a service that has a disk can be changed in place. */
export function adviseProtect(
  { name, root, partners, address }: Outline,
  words: readonly string[],
): string {
  const more = words.map((word) => ` ${quoteForPasting(word)}`).join("");
  if (root !== null) return `run pentad protect ${name}${more}`;
  const units = partners.toReversed().map(shellWord).join(" ");
  const options = `--name ${name}${address === null ? "" : ` --address ${address}`}`;
  return `on its host, run pentad unprotect ${name} && pentad protect ${units} ${options}${more}`;
}

/** A server that files its data under its host's name, as in `queue@nodeA`, starts empty on another host. */
export function judgeHostName(
  open: Iterable<string>,
  host: string,
  { directories }: Outline,
): Requirement[] {
  const isNamed = (name: string) => name.split(".")[0]?.split(/[@_]/).slice(1).includes(host);
  for (const path of open) {
    const top = directories.find((each) => isWithin(path, each.path))?.path;
    const name = top && path.slice(top.length).split("/").slice(0, -1).find(isNamed);
    if (!name) continue;
    const what =
      `it keeps data in ${top} under its host's name (${name}), so after a takeover it ` +
      "would start without that data";
    return [{ kind: "unreplicated", key: "hostname", what, remedy: PROTECT_WHOLE_SERVER }];
  }
  return [];
}
