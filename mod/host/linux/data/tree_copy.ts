/**
 * Makes one tree equal to another, in passes that may be repeated.
 *
 * rsync skips a file with the same size and modification time, which misses a program that restores
 * that time or writes through a mapping. So whatever has changed its status since the previous pass
 * began is copied in any case. So is a path that leads to another inode now, as after the renaming of
 * a directory. After an interrupted pass, which may have been a power cut, no copied file is trusted.
 *
 * @module
 */
import type { CopyPass } from "../../../base/shell/data_verbs.ts";
import { isThere } from "../fs/files.ts";
import { removePath } from "../fs/off_thread.ts";
import type { PathHandle } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";
import { CopySandbox, SOURCE, TARGET } from "./copy_sandbox.ts";
import { encodeRecords, readRecords, run } from "./programs.ts";
import { mustBeMounted } from "./volumes.ts";

export const RSYNC = [
  "rsync",
  "--archive",
  "--hard-links",
  "--acls",
  "--xattrs",
  "--sparse",
  "--numeric-ids",
  "--one-file-system",
  "--modify-window=-1",
  "--force",
];
/** rsync exits with these if a file has vanished while its attributes were read, or before that. */
export const PARTIAL_TRANSFER = 23;
export const FILE_VANISHED = 24;
const ATTEMPTS_MAX = 3;
/** Some file systems store times in steps of this length. */
const TIME_STEP_MS = 2000;
const LARGE = ["-size", "+1M"];

/** rsync has not been able to copy some files of a running service. */
class PartialTransferError extends Error {}

export interface TreeCopy {
  readonly from: PathHandle;
  readonly to: PathHandle;
  /**
   * A file in a directory that only root can write to. It lists the inode and the path of each file
   * of the previous pass, and has the time at which that began.
   */
  readonly stamp: string;
  readonly pass: CopyPass;
}

/** Makes one pass, and resolves when the copy is durable. */
export async function copyTree(copy: TreeCopy): Promise<void> {
  const { from, to, stamp } = copy;
  await mustBeMounted(from.path);
  await mustBeMounted(to.path);
  await using sandbox = await CopySandbox.open(from, to);

  await beginPass(copy);
  if (isThere(stamp) && await copyChangedFiles(copy, sandbox)) {
    await transfer(copy, sandbox, ["--delete"]);
  } else {
    await run(...findFiles(to, ...LARGE, "-delete"));
    await transfer(copy, sandbox, ["--delete", "--ignore-times"]);
  }

  await run("sync", "-f", "--", to.pinned);
  await Deno.rename(`${stamp}.next`, stamp);
}

/** Deletes a stamp with the work files of an unfinished pass, so that the next pass trusts nothing. */
export async function removeStamp(stamp: string): Promise<void> {
  for (const path of [stamp, `${stamp}.next`, `${stamp}.list`]) await removePath(path);
}

/** Writes the next stamp, whose presence marks the pass as unfinished. */
async function beginPass({ from, stamp }: TreeCopy): Promise<void> {
  const next = `${stamp}.next`;
  if (isThere(next)) await removePath(stamp);

  // find fails if a running service removes a directory meanwhile. The next pass takes a file that
  // the list lacks for a new one.
  const { code, err } = await outputOf(findFiles(from, "-fprintf", next, "%i %P\\0"));
  if (code > 1 || err.includes(next)) throw new Error(`cannot list ${from.path}: ${err.trim()}`);
  await run("sort", "-z", "-o", next, "--", next);
  const began = new Date(Date.now() - TIME_STEP_MS);
  await Deno.utime(next, began, began);

  // Flushing the source makes each mapped page report its next change.
  await run("sync", "-f", "--", next, from.pinned);
}

/**
 * Copies the files whose status or inode has changed, whatever their size and time say. Returns false
 * if the running service has made their list useless, as by putting a link in a directory's place.
 */
async function copyChangedFiles(copy: TreeCopy, sandbox: CopySandbox): Promise<boolean> {
  const { from, stamp } = copy;
  const list = `${stamp}.list`;
  await run(...findFiles(from, "-cnewer", stamp, "-fprintf", list, "%P\\0"));
  for await (const paths of compareStamps(stamp, "new")) {
    await Deno.writeFile(list, encodeRecords(paths), { append: true });
  }

  try {
    if (Deno.statSync(list).size === 0) return true;
    await removeLargeOutdated(copy, sandbox, list);
    await transfer(copy, sandbox, ["--ignore-times", "--ignore-missing-args"], list);
    return true;
  } catch (error) {
    if (error instanceof PartialTransferError) return false;
    throw error;
  } finally {
    await Deno.remove(list);
  }
}

/** rsync writes a file beside its old copy, which would take room for both. So large ones go first. */
async function removeLargeOutdated(
  { to, stamp }: TreeCopy,
  sandbox: CopySandbox,
  list: string,
): Promise<void> {
  const found = await Array.fromAsync(readRecords(...findFiles(to, ...LARGE, "-printf", "%P\\0")));
  const large = new Set(found.flat());
  if (large.size === 0) return;

  const outdated: Uint8Array[] = [];
  for (const batches of [readRecords("cat", "--", list), compareStamps(stamp, "gone")]) {
    for await (const batch of batches) {
      const paths = batch.filter((path) => large.has(path)).map((path) => `${TARGET}/${path}`);
      if (paths.length > 0) outdated.push(encodeRecords(paths));
    }
  }
  await sandbox.run(["xargs", "-0r", "rm", "-f", "--"], ReadableStream.from(outdated));
}

/** Yields the paths of the entries that only this pass has, or only the previous one. */
async function* compareStamps(stamp: string, which: "new" | "gone"): AsyncGenerator<string[]> {
  const hidden = which === "new" ? "-13" : "-23";
  for await (const entries of readRecords("comm", "-z", hidden, "--", stamp, `${stamp}.next`)) {
    yield entries.map((entry) => entry.slice(entry.indexOf(" ") + 1));
  }
}

/** Runs rsync on the whole tree, or on the files in `list`. Only in a live pass may files vanish. */
async function transfer(
  { pass }: TreeCopy,
  sandbox: CopySandbox,
  options: readonly string[],
  list?: string,
): Promise<void> {
  const selection = list === undefined ? [] : ["--from0", "--files-from=-"];
  const command = [...RSYNC, ...options, ...selection, `${SOURCE}/`, `${TARGET}/`];
  for (let attempt = 1;; attempt++) {
    const input = list === undefined ? undefined : Deno.openSync(list).readable;
    const { code, err } = await sandbox.attempt(command, input);
    if (code === 0 || (pass === "live" && code === FILE_VANISHED)) return;
    if (pass === "last" || code !== PARTIAL_TRANSFER) {
      throw new Error(err || `rsync exited with ${code}`);
    }
    if (attempt === ATTEMPTS_MAX) throw new PartialTransferError(err);
  }
}

/** Returns a command for the regular files of a tree. find walks by descriptor, so it stays inside. */
function findFiles(top: PathHandle, ...expression: readonly string[]): readonly string[] {
  return ["find", `${top.pinned}/`, "-xdev", "-ignore_readdir_race", "-type", "f", ...expression];
}
