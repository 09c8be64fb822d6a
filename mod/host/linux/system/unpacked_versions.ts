/**
 * Manages the directories into which the self-extracting executable was unpacked, one per version.
 *
 * These directories are kept: this version's, the previously started version's (a rollback needs
 * it), and any whose runtime is used by a running process. The executable's launcher script holds a
 * shared lock from before it checks a directory until that directory's runtime is running, so that
 * the directory cannot be removed in between. A cleanup holds the lock exclusively, and never waits
 * for it: the next start tries again.
 *
 * @module
 */
import { openLibc } from "../../ffi/libc.ts";

/**
 * The descriptor on which the launcher script holds the lock; the program inherits it across
 * execve(2).
 */
const LOCK_FD = 9;
/** Name of the directory for one version: the first 16 hex digits of a digest. */
const VERSION = /^[0-9a-f]{16}$/;
/**
 * Name of a file or directory that is being unpacked or removed, or that a killed process has left
 * half-done. It contains the id of that process.
 */
const UNFINISHED = /^unpacking\.(\d+)(\.tar\.gz|\.gone\.[0-9a-f]{16})?$/;

/**
 * Called at startup when the program was unpacked into the directory `own`. Releases the launcher
 * script's lock, and removes directories that are no longer needed.
 */
export function settleUnpacked(own: string): void {
  const base = own.slice(0, own.lastIndexOf("/"));
  try {
    // Processes that a daemon starts do not run through the launcher script, so in them `LOCK_FD`
    // is not the launcher's lock and must not be closed.
    if (Deno.readLinkSync(`/proc/self/fd/${LOCK_FD}`) !== Deno.realPathSync(`${base}/lock`)) return;
  } catch {
    return;
  }
  // int close(int fd);
  openLibc({ close: { parameters: ["i32"], result: "i32" } }).close(LOCK_FD);
  try {
    clearUnpacked(base, own.slice(base.length + 1));
  } catch {
    // A failed cleanup costs disk space, and nothing else.
  }
}

/**
 * Removes the directories below `base` that are no longer needed; `own` is the name of this
 * program's directory.
 */
export function clearUnpacked(base: string, own: string): void {
  const before = listOf(base);
  if (before.versions.length <= 2 && before.unfinished.length === 0) return;
  using lock = Deno.openSync(`${base}/lock`, { read: true, write: true });
  if (!lock.tryLockSync(true)) return;
  const { versions, unfinished } = listOf(base);
  const others = versions.filter((name) => name !== own)
    .map((name) => ({ name, usedAt: usedAt(`${base}/${name}`) }))
    .sort((a, b) => b.usedAt - a.usedAt);
  const running = runtimesInUse();
  const gone = unfinished.map((name) => `${base}/${name}`);
  for (const { name } of others.slice(1)) {
    const folder = `${base}/${name}`;
    if (running.has(identityOf(`${folder}/deno`) ?? "none")) continue;
    // Rename the directory before deleting it, so that the next process to get the lock never finds
    // it half deleted.
    const away = `${base}/unpacking.${Deno.pid}.gone.${name}`;
    Deno.renameSync(folder, away);
    gone.push(away);
  }
  lock.unlockSync();
  for (const path of gone) remove(path);
}

/**
 * Removes everything that was unpacked below `base`, even this program's own directory, except for
 * versions that another process is running. Removes nothing while another pentad process is
 * starting. Returns true if nothing is left.
 */
export function clearAllUnpacked(base: string): boolean {
  try {
    using lock = Deno.openSync(`${base}/lock`, { read: true, write: true });
    if (!lock.tryLockSync(true)) return false;
    const running = runtimesInUse(String(Deno.pid));
    const { versions, unfinished } = listOf(base);
    const gone = versions.map((name) => `${base}/${name}`)
      .filter((folder) => !running.has(identityOf(`${folder}/deno`) ?? "none"));
    for (const path of [...gone, ...unfinished.map((name) => `${base}/${name}`)]) remove(path);
    if (gone.length < versions.length) return false;
    remove(`${base}/lock`);
    Deno.removeSync(base);
    return true;
  } catch {
    // Either `base` contains files that pentad did not unpack, or it does not exist. Only the
    // latter counts as success.
    return identityOf(base) === null;
  }
}

/**
 * Lists the version directories, and the unfinished leftovers of processes that have exited. Links
 * are skipped, because pentad never creates any here.
 */
function listOf(base: string) {
  const entries = [...Deno.readDirSync(base)].filter(({ isSymlink }) => !isSymlink);
  const versions = entries.filter(({ name, isDirectory }) => isDirectory && VERSION.test(name));
  const unfinished = entries.filter(({ name }) => {
    const pid = UNFINISHED.exec(name)?.[1];
    return pid !== undefined && pid !== String(Deno.pid) && identityOf(`/proc/${pid}`) === null;
  });
  return {
    versions: versions.map(({ name }) => name),
    unfinished: unfinished.map(({ name }) => name),
  };
}

/** When a version was last started, in milliseconds since 1970; 0 if unknown. */
function usedAt(folder: string): number {
  for (const mark of ["used", "whole"]) {
    try {
      return Deno.statSync(`${folder}/${mark}`).mtime?.getTime() ?? 0;
    } catch {
      // Older versions of pentad do not write the marker file `used` at each start: fall back to
      // `whole`, which is written when unpacking completes.
    }
  }
  return 0;
}

/**
 * Returns the executables that are currently running, identified as in {@link identityOf}. The
 * process with the pid `except` is ignored.
 */
function runtimesInUse(except = ""): Set<string> {
  const found = new Set<string>();
  for (const { name } of Deno.readDirSync("/proc")) {
    const identity = /^\d+$/.test(name) && name !== except ? identityOf(`/proc/${name}/exe`) : null;
    if (identity !== null) found.add(identity);
  }
  return found;
}

/** Returns a file's device and inode; null if it is missing or not accessible. */
function identityOf(path: string): string | null {
  try {
    const { dev, ino } = Deno.statSync(path);
    return `${dev}:${ino}`;
  } catch {
    return null;
  }
}

function remove(path: string): void {
  try {
    Deno.removeSync(path, { recursive: true });
  } catch (error) {
    // Another pentad process has already removed this file or directory.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
