/**
 * File calls that wait for a disk on one of the runtime's blocking threads, so that a disk that
 * hangs delays only their callers.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { folderOf, isAbsence, SMALL_BYTES_MAX } from "./files.ts";
import { isDiskFull, isReusable, listSparePaths, SPARE_BYTES } from "./spare_files.ts";

/**
 * How many calls may wait for disks at once, in the state directory and elsewhere. The runtime has 32
 * blocking threads, and nothing can cancel a call that hangs. The others stay free for the log's
 * tail, the mount, `/proc` and name lookups.
 */
export const [STATE_CALLS_MAX, DISK_CALLS_MAX] = [4, 10];
const STDERR = "/dev/stderr";

/** A share of the runtime's blocking threads. */
interface Share {
  free: number;
  /** Starts the calls that wait for a thread, the oldest first. */
  readonly waiting: (() => void)[];
}

const stateShare: Share = { free: STATE_CALLS_MAX, waiting: [] };
const otherShare: Share = { free: DISK_CALLS_MAX, waiting: [] };
let stateDirectory: string | null = null;
/** For each path, the end of its most recently queued call. */
const lanes = new Map<string, Promise<unknown>>();
/** For each path whose call is running, when that call began; the oldest first. */
const running = new Map<string, Millis>();

/**
 * Gives the state directory threads of its own, so that a service's disk that hangs cannot keep the
 * node from saving a key or a witness's revision.
 */
export function reserveThreadsFor(state: string): void {
  stateDirectory = state;
}

/**
 * Makes asynchronous calls on a path that may be on a disk. Calls on the same path run one after the
 * other, in order, so a file that hangs takes only one thread. `call` must not queue another
 * call, and should wait for nothing but the disk.
 */
export function offThread<T>(path: string, call: (path: string) => Promise<T>): Promise<T> {
  const result = (lanes.get(path) ?? Promise.resolve()).then(() => run(path, call));
  const leave = () => void (lanes.get(path) === lane && lanes.delete(path));
  const lane: Promise<unknown> = result.then(leave, leave);
  lanes.set(path, lane);
  return result;
}

async function run<T>(path: string, call: (path: string) => Promise<T>): Promise<T> {
  const share = stateDirectory !== null && isIn(stateDirectory, path) ? stateShare : otherShare;
  if (share.free > 0) share.free--;
  else await new Promise<void>((resolve) => share.waiting.push(resolve));
  running.set(path, performance.now());
  try {
    return await call(path);
  } finally {
    running.delete(path);
    const next = share.waiting.shift();
    if (next === undefined) share.free++;
    else next();
  }
}

function isIn(folder: string, path: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/** How long the oldest running call in `folder` has waited; 0 if there is none. */
export function longestWaitIn(folder: string): Millis {
  for (const [path, began] of running) if (isIn(folder, path)) return performance.now() - began;
  return 0;
}

/**
 * Resolves when the calls that are now queued in `folder` have ended and all lines are printed, or
 * after `limitMs`.
 */
export async function settledIn(folder: string, limitMs?: Millis): Promise<void> {
  const ends = [...lanes].filter(([path]) => isIn(folder, path) || path === STDERR);
  const late = Promise.withResolvers<void>();
  const timer = limitMs === undefined ? undefined : setTimeout(late.resolve, limitMs);
  await Promise.race([Promise.all(ends.map(([, end]) => end)), late.promise]);
  clearTimeout(timer);
}

/** Prints a line to stderr, which may be a file, or a pipe to a logger whose disk hangs. */
export function printLine(text: string): void {
  const bytes = new TextEncoder().encode(`${text}\n`);
  // Without a share: the last words of a daemon must not queue behind a disk that hangs.
  const printed = (lanes.get(STDERR) ?? Promise.resolve()).then(async () => {
    for (let at = 0; at < bytes.length;) at += await Deno.stderr.write(bytes.subarray(at));
  });
  lanes.set(STDERR, printed.catch(() => {}));
}

/** Returns the result of stat(2), which follows links; null if nothing is there. */
export function statPath(path: string): Promise<Deno.FileInfo | null> {
  return offThread(path, Deno.stat).catch(nullIfAbsent);
}

/** True if a file, directory or link has this name, even a dangling link. */
export async function pathExists(path: string): Promise<boolean> {
  return await offThread(path, Deno.lstat).catch(nullIfAbsent) !== null;
}

/**
 * Returns the text of a small file; null if it does not exist. Throws if it is not a regular file,
 * or if it is longer than `bytesMax`.
 */
export function readSmallText(path: string, bytesMax = SMALL_BYTES_MAX): Promise<string | null> {
  return offThread(path, async () => {
    const { isFile, size } = await Deno.stat(path);
    if (!isFile) throw new Error(`"${path}" is not a regular file`);
    if (size > bytesMax) throw new Error(`"${path}" is longer than ${bytesMax} bytes`);
    return new TextDecoder().decode(await Deno.readFile(path));
  }).catch(nullIfAbsent);
}

/** Returns the names in a directory, sorted; empty if it does not exist. */
export async function listFolder(folder: string): Promise<string[]> {
  const entries = await offThread(folder, () => Array.fromAsync(Deno.readDir(folder)))
    .catch(nullIfAbsent);
  return (entries ?? []).map(({ name }) => name).sort();
}

/** Creates a directory, and those above it, unless it exists. */
export function makeFolder(path: string, mode = 0o700): Promise<void> {
  return offThread(path, () => Deno.mkdir(path, { recursive: true, mode }));
}

/** Removes a file, a link or an empty directory, unless it is already gone. */
export async function removePath(path: string): Promise<void> {
  await offThread(path, Deno.remove).catch(nullIfAbsent);
}

/**
 * Creates or replaces a file atomically, and resolves when it is durable. By default, only its owner
 * may read it. On a full disk, it uses a spare file of the state directory.
 */
export function writeDurably(path: string, data: Uint8Array | string, mode = 0o600): Promise<void> {
  return offThread(path, () => replaceFile(path, data, mode));
}

/** Like {@link writeDurably}, as one step of a call that {@link offThread} runs. */
export async function replaceFile(
  path: string,
  data: Uint8Array | string,
  mode = 0o600,
): Promise<void> {
  const bytes = typeof data === "string" ? new TextEncoder().encode(data) : data;
  const temporary = `${path}.new`;
  // The runtime closes an open file on the calling thread, and closing one with unwritten data can
  // wait for the disk. `writeFile` closes its file on the blocking thread.
  let spare: string | null = null;
  try {
    await Deno.writeFile(temporary, bytes, { mode });
    await flush(temporary);
  } catch (error) {
    if (isDiskFull(error) && bytes.length <= SPARE_BYTES) spare = await claimSpare(temporary);
    if (spare === null) throw error;
    await Deno.chmod(temporary, mode);
    await overwrite(temporary, bytes);
  }

  const isKept = spare !== null && await linkIfReusable(path, `${spare}.old`).catch(() => false);
  await Deno.rename(temporary, path);
  await flush(folderOf(path));
  if (spare !== null && isKept) await Deno.rename(`${spare}.old`, spare).catch(() => {});
}

/** Moves a spare file to `path`, and returns where it was; null if its file system has none. */
async function claimSpare(path: string): Promise<string | null> {
  for (const spare of stateDirectory === null ? [] : listSparePaths(stateDirectory)) {
    if (await Deno.rename(spare, path).then(() => true, () => false)) return spare;
  }
  return null;
}

async function overwrite(path: string, bytes: Uint8Array): Promise<void> {
  using file = await Deno.open(path, { write: true });
  for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
  await file.truncate(bytes.length);
  await file.sync();
}

async function linkIfReusable(path: string, name: string): Promise<boolean> {
  await Deno.remove(name).catch(nullIfAbsent);
  if (!isReusable(await Deno.lstat(path))) return false;
  await Deno.link(path, name);
  return true;
}

async function flush(path: string): Promise<void> {
  using file = await Deno.open(path);
  await file.sync();
}

/** For `catch`: returns null if a path does not exist, and throws any other error again. */
export function nullIfAbsent(error: unknown): null {
  if (isAbsence(error)) return null;
  throw error;
}
