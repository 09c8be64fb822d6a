/** Deletes a tree in which a user may be placing links. @module */
import { nullIfAbsent } from "../fs/off_thread.ts";
import { openEntry, type PathHandle } from "../fs/resolver.ts";
import { run } from "./programs.ts";

/** Deletes whatever has this path. If that is a link, only the link goes. */
export async function removeTree(path: string): Promise<void> {
  using entry = await openEntry(path).catch(nullIfAbsent);
  if (entry !== null) await removeChild(entry.parent, entry.name);
}

/** Deletes an entry of an open directory. rm walks by descriptor, so it stays inside. */
export async function removeChild(directory: PathHandle, name: string): Promise<void> {
  await run("rm", "-rf", "--one-file-system", "--", directory.at(name));
}
