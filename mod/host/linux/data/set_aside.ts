/**
 * Sets a user's data aside, and puts it back. Nothing here deletes a file, and a second run finishes
 * an interrupted one.
 *
 * @module
 */
import { type DataUser, describeUser, isInTheWay } from "../../../base/shell/data_worker.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { folderOf, isThere } from "../fs/files.ts";
import { outputOf } from "../system/command.ts";
import { mustFitInto } from "./room.ts";
import { unsealDirectory } from "./seal.ts";
import { findUsers } from "./users.ts";
import { findDevice, isBlank, isInFstab, moveVolume, run, StillMountedError } from "./volumes.ts";

const NAMED_MAX = 3;
/** Without Debian's flag, an upgrade of MariaDB takes the directory for one of MySQL. */
const STAYING = ["lost+found", "debian-*.flag"];

/** Throws if one of the paths has a user for which `isObstacle` is true. */
export async function mustBeUnused(
  paths: readonly string[],
  isObstacle: (user: DataUser) => boolean,
): Promise<void> {
  const users = (await findUsers(paths, { isObstacle })).filter(isObstacle);
  if (users.length === 0) return;
  throw new Error(`${firstOf(users.map(describeUser), NAMED_MAX, "; ")}; stop that first`);
}

interface Move {
  readonly paths: readonly string[];
  /** The directory that gets them. */
  readonly folder: string;
  /** The new path, if a single one changes its name. */
  readonly newPath?: string;
  /** True if a service is down until this is done, so that nobody may hold it up. */
  readonly isUrgent: boolean;
}

/** A process that mounts only a parent directory sees the rename, so it does not block the move. */
function isLeftBehind(user: DataUser): boolean {
  return isInTheWay(user) && user.usage !== "mounts-parent";
}

async function moveData({ paths, folder, newPath, isUrgent }: Move): Promise<void> {
  if (!isUrgent) await mustBeUnused(paths, isLeftBehind);
  await mustFitInto(folder, paths);
  Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
  const words = newPath === undefined
    ? ["-t", folder, "--", ...paths]
    : ["-T", "--", ...paths, newPath];
  await run("mv", "--backup=numbered", ...words);
  await run("sync", "-f", "--", folder, ...new Set(paths.map(folderOf)));
}

/** Renames a file or directory that nobody uses. If `kept` exists, an earlier run has done that. */
export async function setAside(path: string, kept: string): Promise<void> {
  await unsealDirectory(path);
  // After a boot, a volume may be late.
  if (isInFstab(path) && (findDevice(path) !== null || (isThere(path) && isBlank(path)))) {
    if (findDevice(kept) === null) await mustBeUnused([path], isLeftBehind);
    await moveVolume(path, kept);
  } else if (isInFstab(kept)) await moveVolume(path, kept);
  else if (isThere(kept)) await run("sync", "-f", "--", folderOf(kept));
  else await moveData({ paths: [path], folder: folderOf(kept), newPath: kept, isUrgent: false });
}

/** Renames a file or directory that is in the way of a service's start. */
export function displace(path: string, newPath: string): Promise<void> {
  return moveData({ paths: [path], folder: folderOf(newPath), newPath, isUrgent: true });
}

/** Renames `source`, if it exists, to `path`. What is there becomes `kept`, unless it is empty. */
export async function putInPlace(source: string, path: string, kept: string): Promise<void> {
  if (!isThere(source)) return void await run("sync", "-f", "--", folderOf(path));
  await unsealDirectory(path);
  const isHalfMoved = isInFstab(path) &&
    (findDevice(source) !== null || (findDevice(path) !== null && isBlank(source)));
  if (isInFstab(source) || isHalfMoved) {
    if (findDevice(path) === null && isThere(path) && !isBlank(path)) await displace(path, kept);
    return await moveVolume(source, path);
  }
  if (findDevice(path) !== null) throw new StillMountedError(`${path} is still mounted`);
  if (isThere(path) && (await outputOf(["rmdir", "--", path])).code !== 0) {
    await displace(path, kept);
  }
  await displace(source, path);
}

/** Mounts the volume that was set aside as `kept` at `staged`, if its owner has emptied it. */
export async function reuseVolume(kept: string, staged: string): Promise<void> {
  const isFree = isInFstab(kept) && findDevice(kept) !== null && isBlank(kept) &&
    (!isThere(staged) || isBlank(staged));
  if (isFree || isInFstab(staged)) await moveVolume(kept, staged);
}

/**
 * Moves the entries of a database's directory that pass the `tests` of find(1) into `folder`, which
 * exists afterwards only if it holds something. The directory may be a mount point, so it stays.
 */
export async function setEntriesAside(
  directory: string,
  folder: string,
  tests: readonly string[],
): Promise<void> {
  if (!isThere(`${directory}/`)) return;
  const real = Deno.realPathSync(directory);
  const others = STAYING.flatMap((name) => ["!", "-name", name]);
  const found = await run(
    "find",
    real,
    "-mindepth",
    "1",
    "-maxdepth",
    "1",
    ...others,
    ...tests,
    "-print0",
  );
  // No server starts without `mysql`. `PG_VERSION` tells a second run that something is left.
  const rank = (path: string) =>
    path.endsWith("/mysql") ? -1 : path.endsWith("/PG_VERSION") ? 1 : 0;
  const paths = found.split("\0").filter((path) => path !== "" && path !== folder)
    .sort((a, b) => rank(a) - rank(b));
  if (paths.length > 0) await moveData({ paths, folder, isUrgent: false });
  if (!isThere(folder)) return;
  await run("chown", "--no-dereference", `--reference=${real}`, "--", folder);
  await outputOf(["rmdir", "--", folder]);
}
