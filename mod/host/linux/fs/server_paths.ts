/**
 * Creates what a database's server needs, but cannot create by itself. Its user often owns the
 * directory above, so each change goes through a handle.
 *
 * @module
 */
import { outputOf } from "../system/command.ts";
import { nullIfAbsent, offThread, pathExists } from "./off_thread.ts";
import { openDirectory, openEntry } from "./resolver.ts";

interface ServerUser {
  readonly uid: number;
  readonly gid: number;
}

/** Returns the IDs of a user; throws if this host has none of that name. */
export async function lookUpUser(name: string): Promise<ServerUser> {
  const { out } = await outputOf(["getent", "passwd", "--", name]);
  const [, , uid, gid] = out.split(":");
  if (gid === undefined) throw new Error(`There is no user ${name}`);
  return { uid: Number(uid), gid: Number(gid) };
}

/** Creates a directory that belongs to the user, unless something has that name. */
export async function provideDirectory(path: string, user: string, mode: number): Promise<void> {
  if (await pathExists(path)) return;
  const { uid, gid } = await lookUpUser(user);

  await offThread(path, async () => {
    using entry = await openEntry(path, { owner: uid, create: 0o755 });
    await Deno.mkdir(entry.at, { mode });
    using made = await entry.parent.openBelow(entry.name);
    for await (const _ of Deno.readDir(made.pinned)) throw replaced(path);
    await Deno.chown(made.pinned, uid, gid);
  });
}

/** Gives a directory to the user, whether or not it exists already. */
export async function assignDirectory(path: string, user: string): Promise<void> {
  const { uid, gid } = await lookUpUser(user);
  await offThread(path, async () => {
    using directory = await openDirectory(path, { owner: uid, create: 0o755 });
    if (directory.info.uid !== uid) await Deno.chown(directory.pinned, uid, gid);
  });
}

/** Creates an empty file that belongs to the user, unless something has that name. */
export async function provideFile(path: string, user: string, mode: number): Promise<void> {
  if (await pathExists(path)) return;
  const { uid, gid } = await lookUpUser(user);

  await offThread(path, async () => {
    using entry = await openEntry(path, { owner: uid });
    using file = await Deno.open(entry.at, { write: true, createNew: true, mode });
    using made = await entry.parent.openChild(entry.name);
    if (made.info.ino !== (await file.stat()).ino) throw replaced(path);
    await Deno.chown(made.pinned, uid, gid);
  });
}

/** Replaces a file in one of the user's directories with one that only root can read. */
export async function writeSecret(path: string, user: string, text: string): Promise<void> {
  const { uid } = await lookUpUser(user);
  await offThread(path, async () => {
    using entry = await openEntry(path, { owner: uid });
    await Deno.remove(entry.at).catch(nullIfAbsent);
    await Deno.writeTextFile(entry.at, text, { createNew: true, mode: 0o600 });
  });
}

function replaced(path: string): Error {
  return new Error(`${path} was replaced while pentad created it`);
}
