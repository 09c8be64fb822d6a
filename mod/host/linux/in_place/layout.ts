/**
 * Gives a volume the layout of a service's disk, and takes that back. On such a disk, only root can
 * enter the top, and each directory lies below it at its own path. So the volume's entries move down.
 *
 * They are only renamed, and the journal keeps the renames in order. The marker tells whose entries
 * the top has: without it the user's, and with it pentad's. So either function can follow any part
 * of either one.
 *
 * @module
 */
import { type OwnVolume, sizeRenames } from "../../../base/replication/in_place.ts";
import type { DataRequest, DataResult } from "../../../base/shell/data_verbs.ts";
import { NOTE } from "../../../base/shell/data_worker.ts";
import { formatBytes } from "../../../base/size.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { run } from "../data/programs.ts";
import { removeTree } from "../data/remove_tree.ts";
import { folderOf, isThere } from "../fs/files.ts";
import { outputOf } from "../system/command.ts";

/** Copies and updates keep these at the top of a disk. */
const NOTES = /^\.(copied|conffile-sums|reverted|unconfigured-.+)$/;
const OBSTACLES_MAX = 5;

type VolumeNames = Pick<OwnVolume, "path" | "token">;

/** Moves the content of the volume that is mounted at `top` to its path below that. */
export async function nestContent(top: string, { path, token }: VolumeNames): Promise<void> {
  const { content, marker } = locateParts(top, token);
  if (!isThere(marker)) {
    await run("mkdir", "-p", content);
    await moveEntries(top, content, token);
    await copyAttributes(top, content);
    await run("mkdir", "-m", "700", marker);
  }
  if (!isThere(content)) return;

  // A new temporary directory belongs to root, is closed to others, and has no ACL.
  const model = await Deno.makeTempDir({ prefix: "pentad-top-" });
  await copyAttributes(model, top).finally(() => Deno.remove(model));
  await run("mkdir", "-p", `${top}/lost+found`, folderOf(top + path));
  await run("mv", "-T", content, top + path);
}

/** Reverses that. Of all else on the disk, it deletes only `copies` and pentad's own notes. */
export async function restoreContent(
  top: string,
  { path, token }: VolumeNames,
  copies: readonly string[],
): Promise<void> {
  const { content, marker } = locateParts(top, token);
  const rest = `pentad-leftovers-${token}`;
  if (isThere(marker)) {
    if (!isThere(content)) await run("mv", "-T", top + path, content);
    await moveEntries(top, marker, token);

    const notes = listNames(marker).filter((name) => NOTES.test(name));
    // What cannot be deleted becomes a leftover, so that the service need not wait.
    for (const place of [...copies, ...notes]) {
      await removeTree(`${marker}/${place}`).catch(() => {});
    }
    await outputOf(["find", marker, "-mindepth", "1", "-type", "d", "-empty", "-delete"]);

    await copyAttributes(content, top);
    if (listNames(marker).length === 0) await run("rmdir", marker);
    else await run("mv", "-T", marker, `${top}/${rest}`);
  }

  if (isThere(content)) {
    await moveEntries(content, top, token);
    await run("rmdir", content);
  }
  if (isThere(`${top}/${rest}`)) {
    console.error(`${NOTE}${path}/${rest} has the other files of the disk, until you delete it`);
  }
}

/** Returns what would keep the entries of a directory from moving up or down. */
export async function listRenameObstacles(
  { path }: DataRequest<"list-rename-obstacles">,
): Promise<DataResult<"list-rename-obstacles">> {
  const needed = sizeRenames(await countEntries(path));
  if ((capacitySync(path)?.freeBytes ?? needed) < needed) {
    return [{ what: "its volume is full", remedy: `make room for ${formatBytes(needed)}` }];
  }

  // lsattr fails for each link, but goes on. The flags mean immutable, append-only, and a project.
  const { out } = await outputOf(["lsattr", "-a", path]);
  return out.matchAll(/^(\S+) (\/.*)/gm).flatMap(([, flags = "", entry = ""]) => {
    const [flag] = (entry === `${path}/.` ? /[iaP]/ : /[ia]/).exec(flags) ?? [];
    if (flag === undefined || entry === `${path}/..`) return [];
    const what = `${JSON.stringify(entry)} has the attribute ${flag}`;
    return [{ what, remedy: `remove that with chattr -${flag}, and set it again afterwards` }];
  }).take(OBSTACLES_MAX).toArray();
}

export async function countEntries(path: string): Promise<number> {
  return (await outputOf(["find", path, "-maxdepth", "1", "-printf", "."])).out.length;
}

function locateParts(top: string, token: string): Record<"content" | "marker", string> {
  return { content: `${top}/.pentad-${token}.content`, marker: `${top}/.pentad-${token}.nested` };
}

function listNames(directory: string): string[] {
  return Array.from(Deno.readDirSync(directory), ({ name }) => name);
}

/** Renames all entries but pentad's two, whatever the encoding of their names. It replaces nothing. */
async function moveEntries(from: string, to: string, token: string): Promise<void> {
  // After an interruption, e2fsck may have created a second one.
  for (const directory of [from, to]) {
    const isTwice = isThere(`${from}/lost+found`) && isThere(`${to}/lost+found`);
    if (isTwice) await run("rmdir", "--ignore-fail-on-non-empty", `${directory}/lost+found`);
  }

  const find = [
    "find",
    from,
    "-mindepth",
    "1",
    "-maxdepth",
    "1",
    "!",
    "-name",
    `.pentad-${token}.*`,
  ];
  await run(...find, "-exec", "mv", "--no-clobber", "-t", to, "{}", "+");
  const left = await run(...find, "-printf", "%f", "-quit");
  if (left !== "") throw new Error(`cannot move ${JSON.stringify(left)} into ${to}`);
}

/** Copies a directory's owner, mode, ACLs and extended attributes. */
async function copyAttributes(from: string, to: string): Promise<void> {
  const kept = ["--owner", "--group", "--numeric-ids", "--perms", "--acls", "--xattrs"];
  await run("rsync", "--dirs", "--exclude=/*", ...kept, `${from}/`, `${to}/`);
}
