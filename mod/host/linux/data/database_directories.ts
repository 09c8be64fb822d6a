/**
 * Sets a database's data aside, next to its directory. The server names that directory, and its user
 * may own the one above, so root moves nothing out of a directory that is not that user's.
 *
 * For a new copy, the place is reserved first. It tells a resumed copy that what it finds is still
 * the old data, not half of the new.
 *
 * @module
 */
import type { DatabaseDirectory } from "../../../base/shell/data_verbs.ts";
import { isThere } from "../fs/files.ts";
import { nullIfAbsent } from "../fs/off_thread.ts";
import { openDirectory, openEntry, type PathHandle } from "../fs/resolver.ts";
import { lookUpUser, provideDirectory } from "../fs/server_paths.ts";
import { outputOf } from "../system/command.ts";
import { run } from "./programs.ts";
import { mustHaveRoom, NoRoomError } from "./room.ts";
import { setEntriesAside } from "./set_aside.ts";

const ASIDE = ".before-pentad.";
const RESERVED = `${ASIDE}new`;
/** A new copy is taken to be this much larger than the old. */
const GROWTH = 1.25;

/** Returns false if the old data cannot be kept beside a new copy. */
export async function reserveAside(request: DatabaseDirectory): Promise<boolean> {
  using data = await openData(request);
  if (data === null) return false;
  // A link leads to data on another disk, such as a tablespace, which would be left behind.
  const links = ["-maxdepth", "2", "-type", "l", "!", "-name", "*.conf", "-print", "-quit"];
  if ((await outputOf(["find", `${data.pinned}/`, ...links])).out !== "") return false;

  const bytes = parseInt((await outputOf(["du", "-s", "-B1", `${data.pinned}/`])).out);
  using entry = await openEntry(data.path + RESERVED);
  try {
    for (const { path } of [data, entry.parent]) mustHaveRoom(path, bytes * GROWTH, "a new copy");
  } catch (error) {
    if (error instanceof NoRoomError) return false;
    throw error;
  }

  using _reserved = await openDirectory(entry.path, { create: 0o700 });
  await run("sync", "--", entry.parent.pinned);
  return true;
}

/** True from the reservation until the old data has been moved. */
export async function isAsideReserved(request: DatabaseDirectory): Promise<boolean> {
  using data = await openData(request);
  return data !== null && isThere(data.path + RESERVED);
}

/**
 * Moves the entries that pass the `tests` of find(1) into the reserved directory. Returns where they
 * are; null if nothing was reserved, or nothing was there. The server must be stopped.
 */
export async function moveAside(
  request: DatabaseDirectory & { readonly tests: readonly string[] },
): Promise<string | null> {
  using data = await openData(request);
  if (data === null || !isThere(data.path + RESERVED)) return null;
  await moveEntries(data, RESERVED, request.tests);

  using entry = await openEntry(data.path + RESERVED);
  if (!isThere(entry.at)) return null;
  const stamp = new Date().toISOString().replace(/:|\.\d+/g, "");
  await Deno.rename(entry.at, entry.at.replace(/new$/, stamp));
  await run("sync", "--", entry.parent.pinned);
  return data.path + ASIDE + stamp;
}

/** Leaves an empty data directory. What it held is next to it, under its name with `suffix`. */
export async function clearData(path: string, user: string, suffix: string): Promise<void> {
  await provideDirectory(path, user, 0o700);
  using data = await openData({ data: path, user });
  if (data !== null) await moveEntries(data, suffix, []);
}

/** Reverses {@link clearData}. */
export async function restoreData(path: string, user: string, suffix: string): Promise<void> {
  using data = await openData({ data: path, user });
  using kept = data && await openDirectory(data.path + suffix).catch(nullIfAbsent);
  if (data === null || kept === null) return;

  // An interrupted run has left that directory to root, and the data directory gets its owner.
  await Deno.chown(kept.pinned, data.info.uid, data.info.gid);
  await setEntriesAside(kept.path, data.path, []);
  using entry = await openEntry(kept.path);
  await Deno.remove(entry.at);
}

/** The lock waits for a script of an earlier daemon, which may still be making a copy. */
async function moveEntries(
  data: PathHandle,
  suffix: string,
  tests: readonly string[],
): Promise<void> {
  using lock = await Deno.open(data.pinned);
  await lock.lock(true);
  await setEntriesAside(data.path, data.path + suffix, tests);
}

/** Returns null if the directory does not exist, or is a new file system that is still root's. */
async function openData({ data, user }: DatabaseDirectory): Promise<PathHandle | null> {
  const { uid, gid } = await lookUpUser(user);
  const found = await openDirectory(data, { owner: uid }).catch(nullIfAbsent);
  if (found === null || found.info.uid === uid || found.info.gid === gid) return found;

  using foreign = found;
  for await (const { name } of Deno.readDir(foreign.pinned)) {
    if (name === "lost+found") continue;
    throw new Error(
      `${data} does not belong to ${user}; if it is the database's, change its owner`,
    );
  }
  return null;
}
