/**
 * Accounts for each path of a service's footprint: it moves, is harmless, must be equal on the
 * standby, or would stay behind. Pure.
 *
 * @module
 */
import { shellWord } from "../text/shell_word.ts";
import { needContent, needPackage } from "./compare.ts";
import type { MovingDirectory, Outline } from "./inspector_calls.ts";
import { findHome, isConfiguration, isGenerated, isHarmless, isWithin } from "./places.ts";
import { matchesWaiver } from "./record.ts";
import { PROTECT_WHOLE_SERVER, quoteForPasting } from "./remedies.ts";
import type { Requirement } from "./requirement.ts";

/** `owns`: the directory comes with its package or unit. `names`: its configuration or unit has the path. */
export type Use = "writes" | "owns" | "names" | "reads";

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
const SHARED_LIBRARY = /^\/(usr\/)?lib\/[^/]+-linux-[^/]+\/[^/]+\.so[^/]*$/;

export function isMoving(path: string, { directories, root }: Outline): boolean {
  return directories.some((each) => isWithin(path, each.path)) ||
    (root !== null && isWithin(path, root));
}

export function classifyPath(used: UsedPath, subject: Subject): Disposition {
  const { path, use, type, remote } = used;
  if (isMoving(path, subject) || isHarmless(path)) return {};
  const other = Object.entries(subject.foreign).find(([folder]) => isWithin(path, folder));
  if (other !== undefined) return { need: reportSharing(other, subject) };
  if (remote !== null) return { need: { kind: "mount", ...remote } };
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
  // If the service really uses it, that will be seen.
  if (use === "names" && (isOthers || isSoftware)) {
    return isOthers ? {} : { need: { kind: "file", path, usedBy: subject.name } };
  }
  const isTaken = !isOthers && use !== "reads" && untrustedLink === undefined;
  const option = isConfiguration(home) || use === "reads" ? "--config" : "--data";
  const how = untrustedLink === undefined
    ? `it ${use === "writes" ? "writes to" : "uses"}`
    : `${untrustedLink}, a link that a user could have placed, leads to`;
  const what = `${how} ${home}, which does not move with it`;
  const remedy = adviseProtect(subject, isTaken ? [] : [option, home]);
  const need = { kind: "unreplicated", key: home, what, remedy } as const;
  return isTaken ? { need, ...nominate(home, subject) } : { need };
}

function classifyHomeless(used: UsedPath, subject: Subject): Disposition {
  const { path, type, packages } = used;
  const [only] = packages.length === 1 && isWithin(path, "/usr") ? packages : [];
  if (type === "directory") return only === undefined ? {} : { need: needPackage(only, "") };
  const isParent = findHome(path, subject.directories.map((each) => each.path)) === null;
  if (type === "mount point" && isParent) return {};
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
  // The standby's other programs expect to find a common directory.
  const role = isConfiguration(path) || COMMON.includes(path) ? "configuration" : "data";
  return { candidate: { path, role } };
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
