/**
 * What an administrator has prepared for a service besides the content of files: permissions, and the
 * places for logs and locks. A service can lose what it keeps there, but cannot start without them.
 *
 * @module
 */
import { toHex } from "../../../../base/codec/bytes.ts";
import { isMoving } from "../../../../base/requirements/classify.ts";
import { needContent, needSetting } from "../../../../base/requirements/compare.ts";
import type { Outline } from "../../../../base/requirements/inspector_calls.ts";
import { printPermissions } from "../../../../base/requirements/permissions.ts";
import {
  findLogPlace,
  isConfiguration,
  isWithin,
  stripFileName,
} from "../../../../base/requirements/places.ts";
import type { Requirement } from "../../../../base/requirements/requirement.ts";
import { listed, type Shown } from "../../../../base/requirements/unit_properties.ts";
import { cString, openLibc } from "../../../ffi/libc.ts";
import { readTable } from "../accounts.ts";
import { cacheByFile, listDirectory, readLink, readText, statFile } from "../files.ts";
import type { Sample } from "../sample.ts";
import type { UsedPaths } from "../used_paths.ts";

const SYMBOLS = {
  // ssize_t getxattr(const char *path, const char *name, void *value, size_t size);
  getxattr: { parameters: ["buffer", "buffer", "buffer", "usize"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

interface RunningService {
  readonly outline: Outline;
  readonly units: readonly Shown[];
  readonly pids: readonly number[];
  readonly sample: Sample;
  readonly paths: UsedPaths;
  /** What its paths need so far, and where it writes. */
  readonly needs: readonly Requirement[];
  readonly written: readonly string[];
}

const indexNames = cacheByFile((path) =>
  new Map(readTable(path === "/etc/passwd" ? "passwd" : "group").map(([name, , id]) => [id, name]))
);

/** Returns an empty text if nothing is at that path. */
export function readPermissions(path: string): string {
  const info = statFile(path);
  return info === null ? "" : printPermissions({
    isDirectory: info.isDirectory,
    user: indexNames("/etc/passwd")?.get(`${info.uid}`) ?? `${info.uid}`,
    group: indexNames("/etc/group")?.get(`${info.gid}`) ?? `${info.gid}`,
    mode: (info.mode ?? 0) & 0o7777,
    capabilities: readCapabilities(path),
  });
}

function readCapabilities(path: string): string {
  const value = new Uint8Array(64);
  const name = cString("security.capability");
  const length = (library ??= openLibc(SYMBOLS)).getxattr(cString(path), name, value, 64n);
  return toHex(value.subarray(0, Math.max(0, length)));
}

export function needPreparations(service: RunningService): Requirement[] {
  return [
    ...listRestricted(service).map((path) => needSetting("mode", path)),
    ...listLogPlaces(service).map((path) => needSetting("log", path)),
    ...listTmpfiles(service).map((path) => needContent(path)),
  ];
}

/** Returns the paths whose permissions count. Root can read any file, but not run any. */
function listRestricted({ outline, pids, sample, needs, paths }: RunningService): string[] {
  const isAllRoot = [...sample.users].every((id) => id === "0");
  const programs = [...new Set(pids.map((pid) => readLink(`/proc/${pid}/exe`)))]
    .filter((path) => paths.mayTouch(path) && !isMoving(path, outline) && readCapabilities(path));
  const compared = needs.flatMap((need) => need.kind === "content" ? need.path : []);
  const files = compared.filter((path) =>
    !isAllRoot || ((statFile(path)?.mode ?? 0) & 0o111) !== 0
  );

  // A server that keeps a process of root's opens its keys with that one, but its data with any.
  const reached = [
    ...files.filter((path) => sample.privileged.size === 0 || !isConfiguration(path)),
    ...outline.directories.map(({ path }) => path),
  ];
  const parents = new Set(reached.map(stripFileName));
  for (const path of parents) parents.add(stripFileName(path));
  return [...programs, ...files, ...parents];
}

/** Returns the directories of its logs, and each file in /var/log that it could not create itself. */
function listLogPlaces({ outline, units, sample, paths, written }: RunningService): string[] {
  const declared = ["private", ...units.flatMap((unit) => listed(unit, "LogsDirectory"))]
    .map((name) => `/var/log/${name.split(/[:/]/)[0]}`);
  const logs = [...written, ...paths.endpoints].filter((path) =>
    findLogPlace(path) !== null && !isMoving(path, outline) &&
    !declared.some((each) => isWithin(path, each)) &&
    (isWithin(path, "/var/log") || paths.mayTouch(stripFileName(path)))
  );

  return logs.flatMap((path) => {
    const info = statFile(path);
    const directory = stripFileName(path);
    if (info?.isDirectory) return path;
    if (directory !== "/var/log") return statFile(directory) === null ? [] : directory;
    return info?.uid && sample.privileged.size === 0 ? path : [];
  });
}

/** Returns the administrator's files of tmpfiles.d(5) that name its account, or a place that it uses. */
function listTmpfiles({ sample, paths }: RunningService): string[] {
  const shorten = (path: string) => path.replace(/^\/var\/run\//, "/run/");
  const used = [...sample.files.keys(), ...paths.endpoints].map(shorten);
  const users = [...sample.users].filter((id) => id !== "0")
    .flatMap((id) => [id, indexNames("/etc/passwd")?.get(id)]);
  const isNeeded = (line: string) => {
    const [type = "", path = "", , user = ""] = line.trim().split(/\s+/);
    return /^[dDfFLp]/.test(type) && /^\/.+\/./.test(path) && path !== "/var/tmp" &&
      (users.includes(user) || used.some((each) => isWithin(each, shorten(path))));
  };
  return (listDirectory("/etc/tmpfiles.d") ?? [])
    .filter((path) => path.endsWith(".conf") && readText(path).split("\n").some(isNeeded));
}
