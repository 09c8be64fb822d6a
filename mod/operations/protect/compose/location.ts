/** Finds the compose project that runs from a file, and how it was started. Pure. @module */
import { type EngineName, ENGINES } from "../../../ha/agents/container/container.ts";
import { fieldsOf, textOf } from "../../../ha/agents/container/mounts.ts";
import { PROJECT_FUNCTIONS } from "../../../ha/agents/container/store.ts";
import type { Asking } from "../../calls.ts";
import { cannotProtect } from "../recipe.ts";
import { look } from "../task.ts";
import type { PathFact } from "./facts.ts";
import { absolute } from "./project.ts";
import { parseJson } from "../../../base/codec/json.ts";

/** How to call the compose program for the user's own files. */
export interface Location {
  readonly engine: EngineName;
  readonly name: string;
  readonly folder: string;
  readonly files: readonly string[];
  /** True if the files are those that the compose program finds by itself. */
  readonly hasDefaultFiles: boolean;
  readonly envFiles: readonly string[];
}

/**
 * The beginning of a script that gets the words of {@link projectWords}. With INVOCATION_ID, podman
 * would leave a container's monitor in the daemon's unit.
 */
export const IN_PROJECT = `${PROJECT_FUNCTIONS}
engine=$(command -v "$1") || { echo "$1 is not installed" >&2; exit 1; }
name=$2; shift 2
HOME=~root; export HOME; unset INVOCATION_ID; umask 022`;

export function projectWords({ engine, name }: Location): readonly string[] {
  return [engine, name];
}

/** Returns the project's directory, and then the options of the compose program. */
export function composeWords({ name, folder, files, envFiles }: Location): readonly string[] {
  return [
    folder,
    "--project-name",
    name,
    ...files.flatMap((file) => ["--file", file]),
    ...envFiles.flatMap((file) => ["--env-file", file]),
    ...folderOf(files[0] ?? "") === folder ? [] : ["--project-directory", folder],
  ];
}

const LABELS_OF_ALL = `
for kind in ${ENGINES.join(" ")}; do
  command -v $kind >/dev/null || continue
  [ $kind = podman ] || command -v dockerd >/dev/null || ! command -v podman >/dev/null || continue
  all=$($kind ps --quiet --filter label=com.docker.compose.project) || continue
  [ -z "$all" ] || $kind container inspect --format "$kind {{json .Config.Labels}}" $all
done`;

const PATHS = `
for path; do
  real=$(realpath -m -- "$path") near=$real
  while [ ! -e "$near" ]; do near=$(dirname "$near"); done
  if [ -d "$real" ]; then type=directory
  elif [ -f "$real" ]; then type=file
  elif [ -e "$real" ]; then type=other
  else type=missing; fi
  printf '%s\\000%s\\000%s\\000' "$real" $type "$(stat -f -c %T "$near")"
done`;

export function* lookAtPaths(given: readonly string[]): Asking<ReadonlyMap<string, PathFact>> {
  const paths = [...new Set(given)].filter((path) => path !== "");
  const words = (yield* look(PATHS, ...paths)).split("\0");
  return new Map(paths.map((path, at) => {
    const [real = path, type, fileSystem = ""] = words.slice(3 * at);
    return [path, { real, type: type as PathFact["type"], fileSystem }];
  }));
}

/** Throws unless exactly one project runs from the file. */
export function* locate(file: string): Asking<Location> {
  const all = (yield* look(LABELS_OF_ALL)).split("\n").flatMap((line) => readLabels(line) ?? []);
  const paths = yield* lookAtPaths([
    file,
    ...all.flatMap(({ folder, files }) => [
      folder,
      ...files.flatMap((each) => [each, folderOf(each), besideFolder(each, folder)]),
    ]),
  ]);
  const isThere = (path: string) => paths.get(path)?.type === "file";
  if (!isThere(file)) throw cannotProtect(`there is no file ${file}`);
  const realOf = (path: string) => paths.get(path)?.real ?? path;
  const matching = all.map((each) => ({
    ...each,
    folder: realOf(each.folder),
    files: each.files.map((path) => isThere(path) ? path : besideFolder(path, each.folder)),
  })).filter(({ files }) => files.map(realOf).includes(realOf(file)));
  const names = [...new Set(matching.map(({ name }) => name))];
  // Containers that were created before a file was added do not name that file.
  const [found] = matching.sort((a, b) => b.files.length - a.files.length);
  if (found === undefined || names.length > 1) throw cannotProtect(whyNotFound(file, names));
  const { folder } = found;
  // The other host may lack the links that lead to the directory.
  const files = found.files.map((path) =>
    realOf(folderOf(path)) === folder ? besideFolder(path, folder) : path
  );
  const hasDefaultFiles = String(yield* defaultFiles(files[0] ?? "")) === String(files);
  return { ...found, files, hasDefaultFiles };
}

function whyNotFound(file: string, names: readonly string[]): string {
  return names.length === 0
    ? `no container of root's docker or podman runs from ${file}; start the project first, with ` +
      "compose up --detach"
    : `the projects ${names.join(" and ")} run from ${file}; give each its own directory`;
}

function readLabels(line: string): Location | null {
  const engine = ENGINES.find((each) => line.startsWith(`${each} `));
  if (engine === undefined) return null;
  const labels = fieldsOf(parseJson(line.slice(engine.length)));
  const label = (suffix: string) => textOf(labels[`com.docker.compose.project${suffix}`]);
  const folder = label(".working_dir");
  // Some applications give only the project's label to containers that they start themselves.
  if (!folder.startsWith("/")) return null;
  const paths = (suffix: string) =>
    label(suffix).split(",").filter((path) => path !== "")
      .map((path) => absolute(path, { folder, home: "" }));
  return {
    engine,
    name: label(""),
    folder,
    files: paths(".config_files"),
    hasDefaultFiles: false,
    envFiles: paths(".environment_file"),
  };
}

/** Returns the file, with its override file if the compose program would add one. */
export function* defaultFiles(file: string): Asking<readonly string[]> {
  const [, stem] = /^(.*\/(?:docker-|container-)?compose)\.ya?ml$/.exec(file) ?? [];
  if (stem === undefined) return [file];
  const overrides = yield* lookAtPaths([`${stem}.override.yml`, `${stem}.override.yaml`]);
  const [override] = [...overrides].find(([, { type }]) => type === "file") ?? [];
  return override === undefined ? [file] : [file, override];
}

function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}

/** Some compose programs record a path relative to a directory that they do not record. */
function besideFolder(path: string, folder: string): string {
  return `${folder}${path.slice(path.lastIndexOf("/"))}`;
}
