/** Finds out what a systemd unit consists of on its host. Pure. @module */
import { shellWord } from "../../../base/text/shell_word.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { Asking } from "../../calls.ts";
import { isWithin } from "../directories.ts";
import type { Lack } from "../host_calls.ts";
import { cannotProtect } from "../recipe.ts";
import { lookForLines } from "../task.ts";

/** The SHA-256 of each file, by path. */
export type Checksums = Readonly<Record<string, string>>;

/** The values of a unit's properties. */
export type Shown = (property: string) => readonly string[];

const FILES_MAX = 200;
const LINKED_MAX = 5;
const SHOW = `systemctl show -- "$1"`;
const DIRECTORIES = `for path; do [ ! -d "$path" ] || echo "$path"; done`;

/** Prints lines such as `nginx: /usr/sbin/nginx`, and fails for the paths without a package. */
const OWNERS = `dpkg-query --search -- "$@" 2> /dev/null || :`;

/** Prints the files that the links in some directories lead to. */
const TARGETS = `find "$@" -xdev -type l -xtype f -exec realpath -- {} +`;

/** The same for links to directories. A loop of links is no reason to fail. */
const LINKED = `find "$@" -xdev -type l -xtype d -exec realpath -- {} + 2> /dev/null | sort -u`;

const CHECKSUMS = `for path; do
  [ ! -f "$path" ] || printf '%s %s\\n' "$(sha256sum < "$path" | cut -c -64)" "$path"
done`;

/** Throws unless the unit is installed on this node's host. */
export function* showUnit(unit: string): Asking<Shown> {
  const lines = yield* lookForLines(SHOW, unit);
  const shown: Shown = (property) =>
    lines.filter((line) => line.startsWith(`${property}=`) && line !== `${property}=`)
      .map((line) => line.slice(property.length + 1));
  const [state = "not-found"] = shown("LoadState");
  if (state === "loaded") return shown;
  throw cannotProtect(
    state === "not-found"
      ? `this host has no unit ${unit}; run the command on the host of the service`
      : `systemd reports ${unit} as ${state}; see systemctl status ${shellWord(unit)}`,
  );
}

export function mustRun(unit: string, shown: Shown): void {
  if (!shown("ActiveState").includes("active")) {
    throw cannotProtect(
      `${unit} is not running on this host; run the command on the host with the data, or ` +
        `first run systemctl start ${unit}`,
    );
  }
}

/** The items of a property that is a list. */
export function listed(shown: Shown, property: string): readonly string[] {
  return shown(property).flatMap((value) => splitWords(value) ?? []);
}

/** The unit's own files: its definition, its programs and its environment. */
export function filesOf(shown: Shown): readonly string[] {
  const programs = ["ExecStartPre", "ExecStart"].flatMap(shown)
    .flatMap((command) => /^\{ path=(\/.+?) ; argv/.exec(command)?.[1] ?? []);
  const environment = shown("EnvironmentFiles").map((file) => file.replace(/ \([^(]*\)$/, ""));
  const all = [...shown("FragmentPath"), ...listed(shown, "DropInPaths"), ...environment];
  return [...all, ...programs].filter((path) => !isWithin(path, "/run"));
}

export function* existingDirectories(paths: readonly string[]): Asking<readonly string[]> {
  return yield* lookForLines(DIRECTORIES, ...new Set(paths));
}

export function* linkTargets(directories: readonly string[]): Asking<readonly string[]> {
  return directories.length === 0 ? [] : yield* lookForLines(TARGETS, ...directories);
}

/** The directories that links in these lead to, unless they are among them or belong to the system. */
export function* linkedElsewhere(directories: readonly string[]): Asking<readonly string[]> {
  if (directories.length === 0) return [];
  return (yield* lookForLines(LINKED, ...directories))
    .filter((path) => ![...directories, "/usr", "/run"].some((folder) => isWithin(path, folder)))
    .slice(0, LINKED_MAX);
}

/** Returns the package of each file that has one, by path. */
export function* packagesOf(paths: readonly string[]): Asking<ReadonlyMap<string, string>> {
  if (paths.length === 0) return new Map();
  const asked = [...new Set(paths)].slice(0, FILES_MAX);
  // Debian may list a file of /usr/lib as one of /lib, or the reverse.
  const spellings = (
    path: string,
  ) => [path, isWithin(path, "/usr") ? path.slice(4) : `/usr${path}`];
  const owners = new Map((yield* lookForLines(OWNERS, ...asked.flatMap(spellings))).map((line) => {
    const [, name, path] = /^([a-z0-9][a-z0-9+.-]*)(?:[:,].*)?: (\/.*)$/.exec(line) ?? [];
    return [path, name];
  }));
  return new Map(asked.flatMap((path) => {
    const name = spellings(path).map((each) => owners.get(each)).find((each) => each);
    return name === undefined ? [] : [[path, name]];
  }));
}

export function* checksumsOf(paths: readonly string[]): Asking<Checksums> {
  if (paths.length === 0) return {};
  const lines = yield* lookForLines(CHECKSUMS, ...[...new Set(paths)].slice(0, FILES_MAX));
  return Object.fromEntries(lines.map(restAndFirst));
}

/** Compares the files of this node's host with those of `source`. */
export function* differingFiles(wanted: Checksums, source: string): Asking<readonly Lack[]> {
  const own = yield* checksumsOf(Object.keys(wanted));
  return Object.keys(wanted).filter((path) => own[path] !== wanted[path]).map((path) => {
    const reload = path.includes("/systemd/") ? " && systemctl daemon-reload" : "";
    return {
      what: `${path} ${
        Object.hasOwn(own, path) ? `differs from the one on ${source}` : "is missing"
      }`,
      remedy: `run rsync -aRL ${shellWord(`${source}:${path}`)} /${reload}`,
    };
  });
}

function restAndFirst(line: string): [string, string] {
  const at = line.indexOf(" ");
  return [line.slice(at + 1), line.slice(0, at)];
}
