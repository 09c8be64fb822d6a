/**
 * Sets a user's data aside, and puts it back. Nothing here deletes a file, and a second run finishes
 * an interrupted one. A look by name only chooses what to do; each change goes through a handle.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import {
  type DataUser,
  describeUser,
  isInTheWay,
  NOTE,
  TRY_AGAIN,
} from "../../../base/shell/data_worker.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { folderOf, isThere, linkAt } from "../fs/files.ts";
import {
  findUntrustedLink,
  openEntry,
  openOwnedPath,
  type PathHandle,
  UntrustedLinkError,
} from "../fs/resolver.ts";
import { mountBelow, readMounts } from "../fuse/mountinfo.ts";
import { outputOf } from "../system/command.ts";
import { CopySandbox, SOURCE, TARGET } from "./copy_sandbox.ts";
import { run } from "./programs.ts";
import { mustFitInto } from "./room.ts";
import { unsealDirectory } from "./seal.ts";
import { findUsers } from "./users.ts";
import { findDevice, isBlank, isInFstab, moveVolume } from "./volumes.ts";
import { DataWorkerError } from "./worker_call.ts";

const NAMED_MAX = 3;
/** Without Debian's flag, an upgrade of MariaDB takes the directory for one of MySQL. */
const STAYING = ["lost+found", "debian-*.flag"];

/** Throws if one of the paths has a user for which `isObstacle` is true. */
export async function mustBeUnused(
  paths: readonly string[],
  isObstacle: (user: Pick<DataUser, "usage">) => boolean,
): Promise<void> {
  const users = (await findUsers(paths, { isObstacle })).filter(isObstacle);
  if (users.length === 0) return;
  throw new Error(`${firstOf(users.map(describeUser), NAMED_MAX, "; ")}; stop that first`);
}

/** Throws if a process writes below a path, so that a last copy would not be the last. */
export function mustHaveNoWriter(path: string): Promise<void> {
  return mustBeUnused([path], ({ usage }) => usage === "writes");
}

interface Move {
  readonly from: PathHandle;
  readonly names: readonly string[];
  /** The directory that gets them. */
  readonly to: PathHandle;
  /** The new name, if a single one changes it. */
  readonly newName?: string;
}

/** A process that mounts only a parent directory sees the rename, so it does not block the move. */
function isLeftBehind(user: Pick<DataUser, "usage">): boolean {
  return isInTheWay(user) && user.usage !== "mounts-parent";
}

async function moveEntries({ from, names, to, newName }: Move): Promise<void> {
  const commandFor = (source: string, target: string) => {
    const paths = names.map((name) => `${source}/${name}`);
    const words = newName === undefined
      ? ["-t", target, "--", ...paths]
      : ["-T", "--", ...paths, `${target}/${newName}`];
    return ["mv", "--backup=numbered", ...words];
  };

  const mounts = readMounts();
  const isRename = from.info.dev === to.info.dev &&
    mountBelow(mounts, from.path) === mountBelow(mounts, to.path);
  if (isRename) await run(...commandFor(from.pinned, to.pinned));
  else {
    await using sandbox = await CopySandbox.open(from, to);
    await sandbox.run(commandFor(SOURCE, TARGET));
  }
  await run("sync", "-f", "--", to.pinned, from.pinned);
}

/** Makes an earlier run's rename durable. */
async function flushAbove(path: string): Promise<void> {
  using entry = await openEntry(path);
  await run("sync", "-f", "--", entry.parent.pinned);
}

async function mustBeTrusted(path: string): Promise<void> {
  const link = await findUntrustedLink(path);
  if (link !== null) throw new UntrustedLinkError(link);
}

/** Renames a file or directory that nobody uses. If `kept` exists, an earlier run has done that. */
export async function setAside(path: string, kept: string): Promise<void> {
  await mustBeTrusted(path);
  await mustBeTrusted(kept);
  await unsealDirectory(path);
  // After a boot, a volume may be late.
  if (isInFstab(path) && (findDevice(path) !== null || (isThere(path) && isBlank(path)))) {
    if (findDevice(kept) === null) await mustBeUnused([path], isLeftBehind);
    await moveVolume(path, kept);
  } else if (isInFstab(kept)) await moveVolume(path, kept);
  else if (isThere(kept)) await flushAbove(kept);
  else {
    await mustBeUnused([path], isLeftBehind);
    await displace(path, kept);
  }
}

/** Renames a file or directory that is in the way of a service's start, whoever uses it. */
export async function displace(path: string, newPath: string): Promise<void> {
  using source = await openEntry(path);
  await mustFitInto(folderOf(newPath), [source.path]);
  using target = await openEntry(newPath, { create: 0o700 });
  await moveEntries({
    from: source.parent,
    names: [source.name],
    to: target.parent,
    newName: target.name,
  });
}

/** Renames `source`, if it exists, to `path`. What is there becomes `kept`, unless it is empty. */
export async function putInPlace(source: string, path: string, kept: string): Promise<void> {
  if (!isThere(source)) return await flushAbove(path);
  await mustBeTrusted(source);
  await unsealDirectory(path);
  const isHalfMoved = isInFstab(path) &&
    (findDevice(source) !== null || (findDevice(path) !== null && isBlank(source)));
  if (isInFstab(source) || isHalfMoved) {
    if (findDevice(path) === null && isThere(path) && !isBlank(path)) await displace(path, kept);
    return await moveVolume(source, path);
  }
  if (findDevice(path) !== null) throw new DataWorkerError(`${path} is still mounted`, TRY_AGAIN);
  using entry = await openEntry(path, { create: 0o700 });
  if (isThere(entry.at) && (await outputOf(["rmdir", "--", entry.at])).code !== 0) {
    await displace(path, kept);
  }
  await displace(source, path);
}

/**
 * Reverses {@link setAside}, and keeps whatever has appeared at the old path in the meantime. A user's
 * link is no original: it has made `setAside` fail, and must not also keep the service from starting.
 */
export async function putBack(path: string, kept: string): Promise<void> {
  const link = await findUntrustedLink(kept);
  if (link === null) await putInPlace(kept, path, `${path}.set-aside`);
  else console.error(`${NOTE}${path} stays as it is, because ${link} is a user's symbolic link`);
}

/**
 * Removes a mount point that nothing is mounted on, because the next mount would hide what is written
 * there, and a mirror would take it for the data. Its files are kept. An immutable one stays.
 */
export async function removeMountPoint(path: string): Promise<void> {
  if (!isThere(path) || findDevice(path) !== null) return;
  using entry = await openEntry(path);
  if (linkAt(entry.at) || (await outputOf(["rmdir", "--", entry.at])).code === 0) return;
  if (isBlank(entry.at)) return;

  const kept = `${path}.set-aside`;
  const outcome = await displace(path, kept).then(
    () => `are now in ${kept}`,
    (error) => `stay hidden there, because ${messageOf(error).split("\n")[0]}`,
  );
  console.error(`${NOTE}files that were written to ${path} without its volume ${outcome}`);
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
  using from = await openOwnedPath(directory);
  using parent = await openOwnedPath(folderOf(folder.replace(/\/+$/, "")));
  const folderName = folder.split("/").findLast((name) => name !== "") ?? "";
  const entry = parent.at(folderName);

  const names = (await listEntries(from, tests))
    .filter((name) => from.path !== parent.path || name !== folderName);
  const paths = names.map((name) => `${from.path}/${name}`);
  if (names.length > 0) {
    await mustBeUnused(paths, isLeftBehind);
    await mustFitInto(folder, paths);
  } else if (!isThere(entry)) return;

  using to = linkAt(entry)
    ? await openOwnedPath(folder)
    : await parent.openBelow(folderName, 0o700);
  if (names.length > 0) await moveEntries({ from, names, to });
  await Deno.chown(to.pinned, from.info.uid, from.info.gid);
  await outputOf(["rmdir", "--", entry]);
}

/** Returns the names in the order in which they must move. */
async function listEntries(directory: PathHandle, tests: readonly string[]): Promise<string[]> {
  const top = [`${directory.pinned}/`, "-mindepth", "1", "-maxdepth", "1"];
  const others = STAYING.flatMap((name) => ["!", "-name", name]);
  const found = await run("find", ...top, ...others, ...tests, "-printf", "%P\\0");
  // No server starts without `mysql`. `PG_VERSION` tells a second run that something is left.
  const rank = (name: string) => name === "mysql" ? -1 : name === "PG_VERSION" ? 1 : 0;
  return found.split("\0").filter((name) => name !== "").sort((a, b) => rank(a) - rank(b));
}
