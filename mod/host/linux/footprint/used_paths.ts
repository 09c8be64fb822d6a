/** Collects the paths of a service's footprint, with what `classifyPath` must know about each. @module */
import {
  isMoving,
  reportGap,
  type Use,
  type UsedPath,
} from "../../../base/requirements/classify.ts";
import type { MovingDirectory, Outline } from "../../../base/requirements/inspector_calls.ts";
import { findMentions, type Mentions } from "../../../base/requirements/mentions.ts";
import {
  findHome,
  hasPidFileName,
  isConfiguration,
  isHarmless,
  isWithin,
  stripFileName,
} from "../../../base/requirements/places.ts";
import { matchesWaiver } from "../../../base/requirements/record.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import {
  filesOf,
  listed,
  listUnitDirectories,
  type Shown,
} from "../../../base/requirements/unit_properties.ts";
import { readProcessFile } from "../data/processes.ts";
import { mountAt, mountBelow, readMounts } from "../fuse/mountinfo.ts";
import {
  isSettingsFile,
  mayHoldSettings,
  scanFile,
  scanUnit,
  walkSettings,
} from "./configuration.ts";
import { isRemote } from "./coverage.ts";
import {
  attempt,
  holdsFiles,
  isPidFile,
  listDirectory,
  readLink,
  statFile,
  UNDECODABLE,
  walkTree,
} from "./files.ts";
import type { Packages } from "./packages.ts";
import { keepCredible, type Route } from "./provenance.ts";
import { listPids, locateControlGroup, nameUnit } from "./units.ts";

const SIBLINGS_MAX = 100;
/** By convention, a home in these belongs to one program. */
const ONE_PROGRAM = /^\/(etc|var\/(cache|lib|spool))\//;
/** Servers are installed in these. */
const SERVER_PROGRAM = /^\/usr\/(local\/)?(sbin|libexec)\//;
/** The system keeps these links itself. */
const SYSTEM_LINK = /^\/(s?bin|lib\w*|usr|etc\/(alternatives|systemd))(\/|$)/;

type Place = Pick<UsedPath, "path" | "use" | "type" | "home" | "remote">;

/** Returns what a first `protect` would take from its units, which an update may have changed. */
function listDeclared({ partners, waived }: Outline, units: readonly Shown[]): string[] {
  return units.filter((unit) => partners.includes(nameUnit(unit)))
    .flatMap((unit) => Object.values(listUnitDirectories(nameUnit(unit), unit)).flat())
    .filter((path) => !waived.some((waiver) => matchesWaiver(path, waiver)));
}

/** Returns the paths that no directory which moves with this service may have inside. */
export function listBarriers(outline: Outline, units: readonly Shown[]): readonly string[] {
  // systemd reads these while the service's directories are not mounted.
  const definitions = units.flatMap((
    unit,
  ) => [...unit("FragmentPath"), ...listed(unit, "DropInPaths")])
    .flatMap((path) => attempt(() => Deno.realPathSync(path)) ?? []);
  const moving = [...outline.directories.map(({ path }) => path), ...Object.keys(outline.foreign)];
  const mounts = readMounts().filter(({ target }) => !moving.includes(target))
    .map(({ target }) => `${target}/`);
  const waived = outline.waived.filter((key) => key[0] === "/");
  return [...moving, ...waived, ...listDeclared(outline, units), ...definitions, ...mounts]
    .filter((path) => !isHarmless(path) && findHome(path, []) !== null);
}

export class UsedPaths {
  /** The local ports and sockets that the administrator's configuration names. */
  readonly endpoints = new Set<string>();
  /** The links to directories that move, but for those that systemd makes for a dynamic user. */
  readonly links: Requirement[] = [];
  /** What could not be looked at. */
  readonly gaps: Requirement[] = [];
  /** The servers that its configuration names, and that it may start for a client. */
  readonly helpers = new Set<string>();
  /** What `~` may stand for. */
  homeDirectories: readonly string[] = [];
  /** True if `~` certainly stands for those. */
  servesPeople = false;
  /** Most words that look like paths are URLs, which begin with none of these. */
  readonly #tops = new Set(listDirectory("/"));
  readonly #outline: Outline;
  readonly barriers: readonly string[];
  readonly #conffiles: ReadonlyMap<string, string>;
  readonly #mounts = readMounts();
  readonly #places = new Map<string, Place & { readonly routes: Route[] }>();
  readonly #scanned = new Set<string>();

  constructor(
    outline: Outline,
    barriers: readonly string[],
    conffiles: ReadonlyMap<string, string>,
  ) {
    this.#outline = outline;
    this.barriers = barriers;
    this.#conffiles = conffiles;
  }

  /** The files and directories of its configuration. */
  get scanned(): ReadonlySet<string> {
    return this.#scanned;
  }

  /** Returns false if nothing is at that path. */
  add(path: string, use: Use, namedBy: Route = []): boolean {
    if (path.includes(UNDECODABLE) && this.mayTouch(path)) return this.#addUndecodable(path);
    const place = this.#locate(path, use);
    // The kernel reports real paths, so a link has been put in the place of that one since.
    if (place === null || (use === "writes" && place.path !== path)) return false;
    const route = place.path === path ? namedBy : [...namedBy, path];
    this.#record(`${place.path}\n${use}`, place, route);
    if (place.path !== path && use !== "may use") this.#addLink(path, place, route);
    return true;
  }

  /** Adds the directories that these units declare, which they may not have opened yet. */
  addUnitDirectories(units: readonly Shown[]): void {
    for (const path of listDeclared(this.#outline, units)) {
      if (this.#locate(path, "owns")?.type !== "file") this.add(path, "owns");
    }
  }

  addUnit(unit: Shown): void {
    const mentions = scanUnit(unit);
    for (const path of filesOf(unit)) this.add(path, "names");
    this.#addMentions(mentions, true, []);
    // An init script may have put together the arguments of the first process.
    const [pid = 0] = listPids(locateControlGroup(unit));
    const words = readProcessFile(pid, "cmdline").split("\0").slice(1);
    this.#addHints(findMentions(words.join("\n")), `/proc/${pid}/cmdline`);

    const definitions = [...unit("FragmentPath"), ...listed(unit, "DropInPaths")];
    // The administrator's own script is configuration too.
    for (const path of [...filesOf(unit), ...mentions.paths]) {
      const isSystem = /^\/(usr\/(?!local\/)|s?bin\/|lib\/)/.test(path);
      if (!isSystem && !definitions.includes(path)) this.scan(path);
    }
  }

  /** Among data, any client may have stored a file, so what that names is only a hint. */
  scanDirectory(directory: string, role: MovingDirectory["role"]): void {
    if (this.#scanned.has(directory) || !this.mayTouch(directory)) return;
    this.#scanned.add(directory);
    for (const entry of walkSettings(directory)) {
      const { path, info, isCut } = entry;
      if (isCut && isConfiguration(path)) this.#reportUnread(directory);
      if (info.isDirectory) continue;

      const real = info.isSymlink ? attempt(() => Deno.realPathSync(path)) ?? path : path;
      const route = isWithin(real, directory) ? [] : [path];
      const isSettings = isConfiguration(path) ||
        (role === "configuration" && isSettingsFile(path));
      if (route.length > 0) this.add(real, isSettings ? "names" : "may use", route);
      if (isSettings) this.scan(real, route);
      else if (mayHoldSettings(entry)) this.scanForHints(path);
    }
  }

  /** Adds what a file names, and what the files that it includes name. */
  scan(path: string, namedBy: Route = []): void {
    if (this.#scanned.has(path) || !this.mayTouch(path)) return;
    const file = scanFile(path);
    if (file?.isCut ?? statFile(path)?.isFile) this.#reportUnread(path);
    if (file === null || (file.isScript && isConfiguration(path))) return;
    this.#scanned.add(path);
    this.#addMentions(file, this.#conffiles.get(path) !== file.md5, [...namedBy, path]);
  }

  /** Adds what a file names that may or may not be the service's configuration. */
  scanForHints(path: string): void {
    if (!this.#scanned.has(path) && this.mayTouch(path)) this.#addHints(scanFile(path), path);
  }

  #addHints(mentions: Mentions | null, path: string): void {
    for (const each of mentions?.paths.flatMap((word) => this.#expand(word)) ?? []) {
      if (!isConfiguration(each)) this.add(each, "may use", [path]);
    }
  }

  /** Returns barriers for the homes that hold several things, of which the service names only some. */
  listSharedHomes(): readonly string[] {
    const places = [...this.#places.values()].filter(({ use }) => use !== "may use");
    const homes = places.flatMap(({ type, home }) => type === "directory" ? home ?? [] : [])
      .filter((home) => !ONE_PROGRAM.test(home) && !places.some(({ path }) => path === home));
    return [...new Set(homes)].filter((home) => {
      const entries = [...walkTree(home, SIBLINGS_MAX)].filter(({ path }) =>
        stripFileName(path) === home
      );
      return entries.length > 1 && entries.every(({ info }) => info.isDirectory);
    }).map((home) => `${home}/`);
  }

  /** Returns the paths that count for the service with these processes. */
  async list(packages: Packages, pids: readonly number[]): Promise<readonly UsedPath[]> {
    const places = await keepCredible([...this.#places.values()], pids);
    const findOwners = await packages.findOwners(
      places.flatMap(({ path, home }) => [path, home ?? path]),
    );
    return places.map((place) => ({
      ...place,
      packages: findOwners(place.path),
      homePackages: place.home === null ? [] : findOwners(place.home),
      isSoftware: place.home !== null && statFile(`${place.home}/bin`) !== null,
    }));
  }

  #record(key: string, place: Place, route: Route): void {
    const routes = this.#places.get(key)?.routes ?? [];
    // What moves already, or must not be touched, cannot be adopted, so it needs no proof.
    routes.push(isMoving(place.path, this.#outline) || !this.mayTouch(place.path) ? [] : route);
    this.#places.set(key, { ...place, routes });
  }

  /** A package's untouched file also names files as examples, so those are only hints. */
  #addMentions({ paths, ports }: Mentions, isDeliberate: boolean, route: Route): void {
    if (isDeliberate) ports.forEach((port) => this.endpoints.add(port));
    if (isDeliberate) paths.forEach((path) => this.endpoints.add(path));
    const { certain = [], possible = [] } = Object.groupBy(
      paths,
      (word) => word[0] !== "~" || this.servesPeople ? "certain" : "possible",
    );
    for (const path of possible.flatMap((word) => this.#expand(word))) {
      this.add(path, "may use", route);
    }

    for (const path of certain.flatMap((word) => this.#expand(word))) {
      if (path.includes(UNDECODABLE)) this.add(path, "names");
      // The service may create the file later, or only when it stops.
      const isAbsent = !isConfiguration(path) && this.mayTouch(path) && statFile(path) === null;
      if (isAbsent && hasPidFileName(path)) continue;
      const present = isAbsent ? stripFileName(path) : path;
      const place = this.#locate(present, "names");
      if (place?.type === "file" && !isDeliberate) this.add(present, "may use", route);
      if (place === null || (place.type === "file" && !isDeliberate)) continue;
      if (isAbsent && place.home === null && place.path === present) continue;
      // Such a word is more often the path of a URL. If the service writes there, that will be seen.
      if (stripFileName(present) === "/" && place.home !== null && !holdsFiles(place.path)) {
        continue;
      }
      this.add(present, "names", route);
      // A program opens the compiled form of the table that it names.
      if (place.type === "file" && isConfiguration(path)) this.add(`${path}.db`, "names", route);
      const isOwn = place.home !== null || isMoving(place.path, this.#outline);
      if (place.type !== "file") continue;
      if (route.length > 0 && SERVER_PROGRAM.test(place.path)) this.helpers.add(place.path);
      if (isOwn && isSettingsFile(place.path)) {
        this.scan(place.path, place.path === present ? route : [...route, present]);
      }
    }
  }

  /** Returns the paths that a word could stand for, but for harmless ones. */
  #expand(word: string): string[] {
    const paths = word[0] === "~"
      ? this.homeDirectories.map((home) => home + word.slice(1))
      : [word];
    return paths.filter((path) =>
      this.#tops.has(path.split("/", 2).join("/")) && !isHarmless(path)
    );
  }

  #reportUnread(path: string): void {
    this.gaps.push(
      reportGap(`unread:${path}`, `not all of its configuration in ${path} could be read`),
    );
  }

  #addUndecodable(given: string): boolean {
    const path = given.slice(0, `${given}/`.indexOf("/", given.indexOf(UNDECODABLE)));
    const directory = stripFileName(path);
    if (isMoving(path, this.#outline) || !listDirectory(directory)?.includes(path)) return false;
    this.gaps.push(reportGap(path, `it uses ${path}, whose name is not UTF-8`, "rename that"));
    return true;
  }

  /** Without the same link, the service would find the standby's own files at that path. */
  #addLink(given: string, place: Place, route: Route): void {
    const names = given.split("/");
    const path = names.map((_, at) => names.slice(0, at + 1).join("/")).find((each) =>
      readLink(each)
    );
    if (path === undefined || SYSTEM_LINK.test(path) || isMoving(path, this.#outline)) return;
    const target = readLink(path);
    if (!isMoving(place.path, this.#outline)) {
      const home = findHome(stripFileName(path), this.barriers);
      if (place.type === "file") this.#record(given, { ...place, path: given, home }, route);
    } else if (!target.startsWith("private/")) this.links.push({ kind: "link", path, target });
  }

  #locate(given: string, use: Use): Place | null {
    const path = this.mayTouch(given) ? attempt(() => Deno.realPathSync(given)) : given;
    if (path === null) return null;
    const mount = mountBelow(this.#mounts, path);
    const remote = mount && isRemote(mount) ? { path: mount.target, source: mount.source } : null;
    if (!this.mayTouch(path)) return { path, use, type: "directory", home: null, remote };
    const info = statFile(path);
    if (info === null || !(info.isFile || info.isDirectory)) return null;
    const isMoved = isMoving(path, this.#outline);
    const folder = info.isFile ? stripFileName(path) : path;
    // Of a volume, only the directories in use move, unless the service has its very top.
    const hasVolume = mount?.target === folder &&
      (use === "writes" || ((use === "owns" || use === "names") && !info.isFile));
    const barriers = hasVolume
      ? this.barriers.filter((each) => each !== `${folder}/`)
      : this.barriers;
    const home = isMoved ? null : findHome(folder, barriers);
    const type = info.isFile ? "file" : mountAt(this.#mounts, path) ? "mount point" : "directory";
    return { path, use, type, home, remote };
  }

  /** A file server may be dead, and a look at another service's disk could make its unmount fail. */
  mayTouch(path: string): boolean {
    const mount = mountBelow(this.#mounts, path);
    return !isHarmless(path) && !(mount !== null && mount.target !== "/" && isRemote(mount)) &&
      !Object.keys(this.#outline.foreign).some((folder) => isWithin(path, folder)) &&
      !isPidFile(path);
  }
}
