/**
 * Reads and edits the files of jobs. A file of cron may be root's link into an application's
 * directory, whose user can replace what is there at any moment. So each access goes through the
 * resolver, and checks the very inode that it uses.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { nullIfAbsent, offThread } from "../fs/off_thread.ts";
import { openEntry, openPath } from "../fs/resolver.ts";

const BYTES_MAX = 128 * 1024;
/** cron skips a file of this owner. It is -1 in 16 bits, so Debian and systemd give it to no user. */
export const GUARD_UID = 65_535;

export interface JobFile {
  /** Where it is, without links. */
  readonly path: string;
  readonly info: Deno.FileInfo;
  readonly bytes: Buffer;
}

/** Reads a small regular file; returns null if it is missing. Throws at a link of a user's. */
export function readJobFile(path: string): Promise<JobFile | null> {
  return offThread(path, async () => {
    using file = await openPath(path);
    const { info } = file;
    if (!info.isFile) throw new Error(`${path} is not a regular file`);
    if (info.size > BYTES_MAX) throw new Error(`${path} is longer than ${BYTES_MAX} bytes`);
    return { path: file.path, info, bytes: Buffer.from(await Deno.readFile(file.pinned)) };
  }).catch(nullIfAbsent);
}

/** Returns the text of a file; it is empty if the file is binary, or cannot be read safely. */
export async function readJobText(path: string): Promise<string> {
  const file = await readJobFile(path).catch(() => null);
  return file === null || file.bytes.includes(0) ? "" : new TextDecoder().decode(file.bytes);
}

/** Like {@link readJobFile}, and also throws if cron would refuse the file for its owner or mode. */
export async function readCronFile(path: string): Promise<JobFile | null> {
  const file = await readJobFile(path);
  if (file === null) return null;

  const { uid, mode } = file.info;
  const owner = uid === GUARD_UID && file.path === path ? GUARD_UID : 0;
  if (uid !== owner || ((mode ?? 0) & 0o022) !== 0) {
    throw new Error(`others than root may write to ${path}`);
  }
  if ((await offThread(path, Deno.lstat)).uid !== owner) {
    throw new Error(`the link ${path} does not belong to root`);
  }
  return file;
}

/** Replaces a file in one step, and keeps its group and mode. */
export function replaceJobFile(
  { path, info, bytes }: JobFile,
  modified: Date,
  uid = 0,
): Promise<void> {
  return offThread(path, async () => {
    using entry = await openEntry(path);
    mustBeSame(path, await Deno.lstat(entry.at), info);

    // cron skips a name with a dot.
    const name = `.${entry.name}.pentad`;
    await Deno.remove(entry.parent.at(name)).catch(nullIfAbsent);
    using file = await Deno.open(entry.parent.at(name), {
      createNew: true,
      write: true,
      mode: 0o600,
    });
    using handle = await entry.parent.openChild(name);
    mustBeSame(path, handle.info, await file.stat());

    await Deno.writeFile(handle.pinned, bytes);
    await Deno.chown(handle.pinned, uid, info.gid);
    await Deno.chmod(handle.pinned, (info.mode ?? 0o644) & 0o777);
    await file.utime(modified, modified);
    await file.sync();

    await Deno.rename(entry.parent.at(name), entry.at);
    using directory = await Deno.open(entry.parent.pinned);
    await directory.sync();
  });
}

function mustBeSame(path: string, found: Deno.FileInfo, expected: Deno.FileInfo): void {
  if (found.ino === expected.ino && found.dev === expected.dev) return;
  throw new Error(`${path} was replaced while pentad was editing it`);
}

/** Changes the mode of a regular file. A link, or a missing file, is left alone. */
export async function changeJobMode(path: string, change: (mode: number) => number): Promise<void> {
  await offThread(path, async () => {
    using entry = await openEntry(path);
    using file = await entry.parent.openChild(entry.name);
    if (file.info.isFile) await Deno.chmod(file.pinned, change((file.info.mode ?? 0) & 0o7777));
  }).catch(nullIfAbsent);
}
