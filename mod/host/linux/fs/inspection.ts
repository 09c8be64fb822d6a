/**
 * Looks at files on behalf of readiness checks, one call at a time and off the main thread. A call
 * that hangs cannot be cancelled, so no further call is made on its file system until it returns.
 * That leaves the other threads to starts and monitors.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { mayExecute } from "../../ffi/access.ts";
import { capacity } from "../../ffi/statvfs.ts";
import type { DeadEnd, FileFacts, InspectionPort, ReachTarget } from "../../ports.ts";
import { isReachable } from "../checks/reach.ts";
import { mountBelow, readMounts } from "../fuse/mountinfo.ts";
import { isAbsence } from "./files.ts";
import { listFolder, offThread } from "./off_thread.ts";

/** Long enough for a disk to spin up. */
const ANSWER_MS: Millis = 10_000;
/** Maximum number of calls that may hang at once. */
export const HUNG_CALLS_MAX = 3;
/** A larger executable is taken to be no script. */
const SCRIPT_BYTES_MAX = 256 * 1024;
/** The kernel reads no more of a script's first line: BINPRM_BUF_SIZE. */
const SHEBANG_BYTES_MAX = 256;
/** As many links as the kernel follows: MAXSYMLINKS. */
const LINKS_MAX = 40;
/** A start writes a few small files; this is enough for a group of resources. */
const ROOM_BYTES_MIN = 256 * 1024;
const ROOM_INODES_MIN = 32;
const USUAL_PATH = "/usr/sbin:/usr/bin:/sbin:/bin";

export class LinuxInspectionPort implements InspectionPort {
  readonly path = Deno.env.get("PATH") ?? USUAL_PATH;
  readonly #runDirectory: string;
  readonly #answerMs: Millis;
  /** For each call that hangs, its mount point; its own path if that is on the root file system. */
  readonly #hung = new Set<string>();
  #queue: Promise<unknown> = Promise.resolve();

  constructor(runDirectory: string, answerMs: Millis = ANSWER_MS) {
    this.#runDirectory = runDirectory;
    this.#answerMs = answerMs;
  }

  inspect(path: string, known: FileFacts | undefined, done: (facts: FileFacts) => void): void {
    this.#enqueue(path, () => factsOf(path, known))
      .then((facts) => done(typeof facts === "string" ? { state: facts } : facts));
  }

  reach(target: ReachTarget, done: (isReached: boolean) => void): void {
    isReachable(target).then(done, () => done(false));
  }

  trace(path: string, done: (end: DeadEnd) => void): void {
    this.#enqueue(path, deadEndOf)
      .then((end) => done(typeof end === "string" ? { path, isInEmptyFolder: false } : end));
  }

  checkRoom(done: (fullFolder: string | null) => void): void {
    this.#enqueue(this.#runDirectory, isFull)
      .then((answer) => done(answer === true ? this.#runDirectory : null));
  }

  #enqueue<T>(path: string, call: (path: string) => Promise<T>): Promise<T | "hung" | "unknown"> {
    const result = this.#queue.then(() => this.#limited(path, call));
    this.#queue = result;
    return result;
  }

  async #limited<T>(
    path: string,
    call: (path: string) => Promise<T>,
  ): Promise<T | "hung" | "unknown"> {
    for (const place of this.#hung) if (`${path}/`.startsWith(`${place}/`)) return "hung";
    if (this.#hung.size >= HUNG_CALLS_MAX) return "unknown";
    const late = Promise.withResolvers<"hung">();
    const timer = setTimeout(() => late.resolve("hung"), this.#answerMs);
    const answer = call(path).catch(() => "unknown" as const);
    const result = await Promise.race([answer, late.promise]);
    clearTimeout(timer);
    if (result === "hung") {
      const place = placeOf(path);
      this.#hung.add(place);
      answer.then(() => this.#hung.delete(place));
    }
    return result;
  }
}

/** A path on the root file system may hang because it is a link to another one. */
function placeOf(path: string): string {
  try {
    const target = mountBelow(readMounts(), path)?.target ?? "/";
    return target === "/" ? path : target;
  } catch {
    return path;
  }
}

async function isFull(folder: string): Promise<boolean> {
  const room = await offThread(folder, capacity);
  // A file system without a limit reports 0 as its size.
  return room !== null && ((room.bytes > 0 && room.freeBytes < ROOM_BYTES_MIN) ||
    (room.inodes > 0 && room.freeInodes < ROOM_INODES_MIN));
}

async function factsOf(path: string, known: FileFacts | undefined): Promise<FileFacts> {
  try {
    const { isFile, mode, ino, size, ctime, mtime } = await offThread(path, Deno.stat);
    const isExecutable = isFile && ((mode ?? 0) & 0o111) !== 0;
    // A remount changes nothing about the file, so this is asked every time.
    const isDenied = isExecutable && !await offThread(path, mayExecute);
    const stamp = `${ino} ${size} ${mode} ${mtime?.getTime()} ${ctime?.getTime()} ${isDenied}`;
    if (known?.state === "present" && known.stamp === stamp) return known;
    if (isDenied || (isExecutable && size === 0)) {
      const defect = isDenied ? "noexec" : "empty";
      return { state: "present", isExecutable, defect, stamp, shebang: null };
    }
    // The whole file is read, because the runtime closes an open one on the main thread. On the
    // daemon's own mount, that thread would wait for itself.
    const mayBeScript = isExecutable && size <= SCRIPT_BYTES_MAX;
    const bytes = mayBeScript ? await offThread(path, Deno.readFile) : null;
    const head = new TextDecoder().decode(bytes?.subarray(0, SHEBANG_BYTES_MAX));
    const shebang = /^#!([^\n]*)/.exec(head)?.[1] ?? null;
    return { state: "present", isExecutable, stamp, shebang };
  } catch (error) {
    const isMissing = isAbsence(error) || error instanceof Deno.errors.FilesystemLoop;
    return { state: isMissing ? "missing" : "unknown" };
  }
}

async function deadEndOf(path: string): Promise<DeadEnd> {
  const found: string[] = [];
  const left = path.split("/");
  for (let links = 0; left.length > 0 && links <= LINKS_MAX;) {
    const name = left.shift() ?? "";
    if (name === "..") found.pop();
    if (["", ".", ".."].includes(name)) continue;
    const next = `/${[...found, name].join("/")}`;
    // deno-lint-ignore no-await-in-loop -- each step depends on the previous one
    const step = await stepAt(next);
    if (step === "missing") return deadEnd(`/${found.join("/")}`, [next, ...left].join("/"));
    if (step === "present") found.push(name);
    else {
      links++;
      if (step.link.startsWith("/")) found.length = 0;
      left.unshift(...step.link.split("/"));
    }
  }
  return { path, isInEmptyFolder: false };
}

async function stepAt(path: string): Promise<"missing" | "present" | { readonly link: string }> {
  const info = await offThread(path, Deno.lstat).catch(() => null);
  if (info === null) return "missing";
  return info.isSymlink ? { link: await offThread(path, Deno.readLink) } : "present";
}

async function deadEnd(folder: string, path: string): Promise<DeadEnd> {
  return { path, isInEmptyFolder: (await listFolder(folder)).length === 0 };
}
