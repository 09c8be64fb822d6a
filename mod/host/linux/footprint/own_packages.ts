/** The packages that a service's units come from, and what they tell about it. @module */
import { findHome } from "../../../base/requirements/places.ts";
import { filesOf, type Shown } from "../../../base/requirements/unit_properties.ts";
import { cacheByFile, keepFilled, readHead, statFile } from "./files.ts";
import type { Package, Packages } from "./packages.ts";
import type { Sample } from "./sample.ts";
import { nameUnit, showUnits } from "./units.ts";

const STATE_PARENTS = ["/var/lib", "/var/spool", "/var/cache"];
/** A shorter word would match too many directories. */
const WORD_MIN = 3;
const SET_USER_ID = 0o4000;
/** A program names the functions that it imports within this many bytes. */
const IMPORTS_BYTES = 512 * 1024;

/** True if a program checks passwords against the host's accounts. */
export const checksPasswords = cacheByFile((path) =>
  /\0(pam_authenticate|getspnam(_r)?)\0/.test(readHead(path, IMPORTS_BYTES))
);

export interface OwnPackages {
  /** Null on a host without dpkg. */
  readonly names: readonly string[] | null;
  /** The packages of the programs that the units start, which may be interpreters. */
  readonly programs: readonly string[];
  readonly conffiles: ReadonlyMap<string, string>;
  /** Where they keep their configuration and state. */
  readonly directories: readonly string[];
  /** The words in their names, and in those of the units. */
  readonly words: readonly string[];
  /** The directories in /var/log with their names, which need not exist. */
  readonly logs: readonly string[];
  readonly files: readonly string[];
  /** True if it is the host's mail transport agent, as Debian's policy defines that. */
  readonly deliversMail: boolean;
}

async function findUnitPackages(units: readonly Shown[], packages: Packages): Promise<string[]> {
  // The administrator's own copy may hide the package's file.
  const files = units.flatMap((
    unit,
  ) => [
    ...unit("FragmentPath"),
    ...unit("SourcePath"),
    `/usr/lib/systemd/system/${nameUnit(unit)}`,
  ]);
  return [...new Set(files.flatMap(await packages.findOwners(files)))];
}

/** They are the packages with the unit files, and those of the same source that these need. */
export async function findOwnPackages(
  units: readonly Shown[],
  packages: Packages,
): Promise<OwnPackages> {
  const installed = await packages.listInstalled();
  const lookUp = (name: string) => installed?.get(name) ?? [];
  const own = new Set<Package>((await findUnitPackages(units, packages)).flatMap(lookUp));
  const paths = units.flatMap(filesOf);
  const programs = paths.flatMap(await packages.findOwners(paths));
  for (const { source, depends } of own) {
    for (const each of [...depends, ...programs].flatMap(lookUp)) {
      if (each.source === source) own.add(each);
    }
  }
  const names = [...own].map(({ name }) => name).sort();
  const files = await packages.listFiles(names);
  // The instances of a template share the package's directories, so none of them may take those.
  const isInstance = units.every((unit) => nameUnit(unit).includes("@"));
  const words = [...names, ...units.map(nameUnit)].flatMap((name) => name.split(/[-.]/))
    .filter((word) => word.length >= WORD_MIN);
  return {
    names: installed === null ? null : names,
    programs,
    conffiles: new Map([...own].flatMap(({ conffiles }) => [...conffiles])),
    directories: isInstance ? [] : await findDirectories(files, words, [...own]),
    words,
    logs: isInstance ? [] : [...own].map(({ source }) => `/var/log/${source}`),
    files,
    deliversMail: files.includes("/usr/sbin/sendmail"),
  };
}

/**
 * True if people may log in to it with the host's accounts. A package's file for PAM is unused unless
 * the service has loaded PAM, or can act as any person.
 */
export function takesLogins(
  { files }: OwnPackages,
  { privileged, users, files: open }: Sample,
): boolean {
  const programs = files.filter((path) => /^\/(usr\/)?(s?bin|lib)/.test(path));
  if (programs.some((path) => privileged.has(path) && checksPasswords(path))) return true;
  if (!files.some((path) => path.startsWith("/etc/pam.d/"))) return false;

  return privileged.size > 0 || users.size === 0 ||
    open.keys().some((path) => path.includes("/libpam.so")) ||
    programs.some((path) => ((statFile(path)?.mode ?? 0) & SET_USER_ID) !== 0);
}

/** Returns where the packages of these programs keep their state. */
export async function listStateDirectories(
  programs: readonly string[],
  packages: Packages,
): Promise<readonly string[]> {
  const names = programs.flatMap(await packages.findOwners(programs));
  return findDirectories(await packages.listFiles(names), [], []);
}

async function findDirectories(
  files: readonly string[],
  words: readonly string[],
  own: readonly Package[],
): Promise<readonly string[]> {
  const homes = files.filter((path) =>
    /^\/(etc|srv|var)\//.test(path) && findHome(path, []) === path && statFile(path)?.isDirectory
  );
  // A package also puts hooks into other programs' directories, such as /etc/ufw.
  const settings = homes.filter((path) => {
    const stem = /^\/etc\/([a-z]{3,})/.exec(path)?.[1];
    return stem !== undefined &&
      (words.some((word) => word.startsWith(stem)) || homes.includes(`/var/lib/${stem}`));
  });
  // Scripts of the package create these, so dpkg does not list them.
  const namesakes = [...settings, ...own.map(({ source }) => `/etc/${source}`)]
    .flatMap((path) => STATE_PARENTS.map((parent) => parent + path.slice("/etc".length)));
  const state = [...homes.filter((path) => !path.startsWith("/etc/")), ...namesakes];
  const ofRoot = state.filter((path) => statFile(path)?.isDirectory && !awaitsUser(path));
  const filled = await keepFilled([...new Set(ofRoot)]);
  const used = state.filter((path) => filled.includes(path) || awaitsUser(path));
  return [...new Set([...settings, ...used])];
}

/** An empty directory counts if it waits for the service's own user. */
function awaitsUser(directory: string): boolean {
  const info = statFile(directory);
  return info?.isDirectory === true && (info.uid !== 0 || info.gid !== 0);
}

/** They share its configuration and state, so they cannot stay behind. */
export async function listCompanions(
  names: readonly string[],
  packages: Packages,
): Promise<readonly string[]> {
  const units = await showUnits(names.filter((name) => !name.includes("@")));
  const others = (await packages.listFiles(await findUnitPackages(units, packages)))
    .flatMap((path) => /\/systemd\/system\/([^/@]+\.service)$/.exec(path)?.[1] ?? []);
  const running = (await showUnits(others.filter((name) => !names.includes(name))))
    .filter((unit) => unit("SubState")[0] === "running" && unit("UnitFileState")[0] === "enabled");
  return [...new Set(running.map(nameUnit))].filter((name) => !names.includes(name));
}
