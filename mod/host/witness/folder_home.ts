/**
 * A folder that stores a witness volume, on NFS, SMB or any other file system that the nodes share.
 * Each revision is a separate file whose name contains its number. The file is written under a
 * temporary name and put in place by a hard link, which fails if the name exists. So if two nodes
 * replace the same revision, only one succeeds.
 *
 * rename(2) is not suitable, not even with RENAME_NOREPLACE: over SMB, Linux first checks whether
 * the name exists and then asks the server to replace it.
 *
 * A client may see an outdated listing of the folder, so a listing is only the starting point of
 * the search. A revision is the newest one if its successor cannot be opened, and it can itself
 * still be opened after that. This holds because files are removed in the order of their numbers,
 * and only once {@link KEPT} newer ones exist: if a file is there, no later one was removed. For
 * the same reason, a write counts as successful only if the file of the preceding revision still
 * exists: otherwise the write may have reused the name of a removed file. The first revision has no
 * predecessor, so its writer must also be the first to create the marker file `begun`, which is
 * never removed.
 *
 * All calls are blocking.
 *
 * @module
 */
import { toHex } from "../../base/codec/bytes.ts";
import { syncDirectory } from "../linux/fs/atomic_write.ts";
import type { DiskFailure } from "../ports.ts";
import { COPY_BYTES_MAX, type HomeAnswer, type HomeStep } from "./shared_volume.ts";

/** Number of earlier revisions that are kept. */
export const KEPT = 256;
/** Maximum number of old revision files that are removed after one change. */
const REMOVED_MAX = 32;
/** Maximum number of entries in a witness folder; a folder with more is not a witness. */
const ENTRIES_MAX = 4 * KEPT;

/** Name of the marker file that is created with the first revision. */
const BEGUN = "begun";
const REVISION = /^revision-(\d{1,15})$/;
/** Name of a file that was written but not put in place yet: its revision and a random suffix. */
const ASIDE = /^new-(\d{1,15})-[0-9a-f]{16}$/;

type Swap = Extract<HomeStep, { step: "swap" }>;

/** Stores a witness volume in a shared folder. */
export class FolderHome {
  readonly #path: string;
  readonly #kept: number;

  constructor(path: string, kept = KEPT) {
    this.#path = path;
    this.#kept = kept;
  }

  /** Reads or replaces the stored volume, as `step` requests; the caller handles pauses. */
  perform(step: Exclude<HomeStep, { step: "pause" }>): HomeAnswer {
    try {
      return step.step === "read" ? this.#read() : this.#swap(step);
    } catch (error) {
      return { answer: "failed", failure: folderFailure(error, this.#path) };
    }
  }

  #read(): HomeAnswer {
    let newest = this.#list().revisions.at(-1);
    if (newest === undefined) return exists(`${this.#path}/${BEGUN}`) ? this.#old() : NOTHING;
    for (let steps = 0; exists(this.#place(newest + 1)); newest++) {
      if (++steps > this.#kept) return this.#old();
    }
    try {
      const bytes = readBounded(this.#place(newest));
      return { answer: "found", bytes, version: String(newest) };
    } catch (error) {
      if (isGone(error)) return this.#old();
      throw error;
    }
  }

  /**
   * Handles a stale directory listing: creates and removes a file, which makes the NFS or SMB
   * client discard its cached listing.
   */
  #old(): HomeAnswer {
    const name = this.#aside(0);
    writeDurable(name, new Uint8Array(0));
    remove(name);
    return {
      answer: "lost",
      busy: false,
      detail: `The file server still shows the old contents of "${this.#path}"`,
    };
  }

  #swap({ over, revision, bytes }: Swap): HomeAnswer {
    if (over === null) makeFolder(this.#path);
    const aside = this.#aside(revision);
    let first = true;
    try {
      writeDurable(aside, bytes);
      const refused = linkOnce(aside, this.#place(revision));
      if (refused !== null) return refused;
      // Create the `begun` marker for revision 2 as well, because the node that wrote the first
      // revision may have died before it created the marker.
      if (revision <= 2) first = linkOnce(aside, `${this.#path}/${BEGUN}`) === null;
    } finally {
      remove(aside);
    }
    try {
      syncFolder(this.#path);
      const newest = this.#isNewest(over, revision);
      return newest && (first || over !== null) ? DONE : OVERTAKEN;
    } catch (error) {
      const { detail } = folderFailure(error, this.#path);
      return { answer: "lost", busy: false, detail };
    }
  }

  /** Checks that a revision that has just been written is the newest one. */
  #isNewest(over: string | null, revision: number): boolean {
    const follows = over === null || exists(this.#place(Number(over)));
    const listed = this.#list();
    this.#clear(listed);
    return follows && listed.revisions.at(-1) === revision;
  }

  #list(): Listed {
    const revisions: number[] = [];
    const asides: { readonly name: string; readonly revision: number }[] = [];
    let count = 0;
    for (const name of namesIn(this.#path)) {
      if (++count > ENTRIES_MAX) {
        throw new Error(`The directory contains more than ${ENTRIES_MAX} files`);
      }
      const revision = REVISION.exec(name)?.[1];
      const aside = ASIDE.exec(name)?.[1];
      if (revision !== undefined) revisions.push(Number(revision));
      if (aside !== undefined) asides.push({ name, revision: Number(aside) });
    }
    return { revisions: revisions.sort((a, b) => a - b), asides };
  }

  /**
   * Removes old revision files, oldest first. Stops at the first failure, because a revision must
   * never be removed while an older one still exists.
   */
  #clear({ revisions, asides }: Listed): void {
    const first = (revisions.at(-1) ?? 0) - this.#kept;
    const old = revisions.filter((each) => each < first).slice(0, REMOVED_MAX);
    if (!old.every((each) => remove(this.#place(each)))) return;
    const dead = asides.filter(({ revision }) => revision < first).slice(0, REMOVED_MAX);
    for (const { name } of dead) remove(`${this.#path}/${name}`);
  }

  /** Returns a new temporary name for the file of a revision. */
  #aside(revision: number): string {
    return `${this.#path}/new-${revision}-${toHex(crypto.getRandomValues(new Uint8Array(8)))}`;
  }

  #place(revision: number): string {
    return `${this.#path}/revision-${revision}`;
  }
}

/** The files in the folder that belong to the witness. */
interface Listed {
  /** The stored revisions, in ascending order. */
  readonly revisions: readonly number[];
  readonly asides: readonly { readonly name: string; readonly revision: number }[];
}

const NOTHING: HomeAnswer = { answer: "nothing" };
const DONE: HomeAnswer = { answer: "done" };
/**
 * The result of a write whose revision turns out not to be the newest. Either the write took effect
 * and another node has already replaced it, or it was based on an outdated revision. The caller
 * finds out which from the change ids that are stored in the newest revision.
 */
const OVERTAKEN: HomeAnswer = {
  ...{ answer: "lost", busy: false },
  detail: "Other nodes changed the witness during each attempt",
};

/**
 * Creates only the last folder of the path: if its parent is missing, a file system is not mounted.
 */
function makeFolder(path: string): void {
  try {
    Deno.mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
  }
}

/** Creates a hard link; returns null on success, or a conflict if `to` already exists. */
function linkOnce(from: string, to: string): HomeAnswer | null {
  try {
    Deno.linkSync(from, to);
    return null;
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) return { answer: "conflict" };
    if (!NO_LINKS.includes(codeOf(error))) throw error;
    const detail =
      `"${to.slice(0, to.lastIndexOf("/"))}" does not support hard links, so two nodes ` +
      "could win a tie-break at the same time; use a file system that supports them";
    return { answer: "failed", failure: { failure: "unsupported", detail } };
  }
}

/**
 * Syncs the folder. SMB does not support this for folders and returns an error, which is ignored.
 */
function syncFolder(path: string): void {
  try {
    syncDirectory(path);
  } catch (error) {
    if (!["EINVAL", ...NO_LINKS].includes(codeOf(error))) throw error;
  }
}

/** Returns the names of all files in a folder; an empty list if the folder does not exist. */
function namesIn(path: string): string[] {
  const list = () => [...Deno.readDirSync(path)].map(({ name }) => name);
  try {
    return list();
  } catch (error) {
    if (!isGone(error)) throw error;
  }
  // An NFS or SMB client may remember that the folder is missing until it lists the parent folder.
  Array.from(Deno.readDirSync(path.slice(0, path.lastIndexOf("/")) || "/"));
  try {
    return list();
  } catch (error) {
    if (isGone(error)) return [];
    throw error;
  }
}

function readBounded(path: string): Uint8Array {
  using file = Deno.openSync(path);
  const all = new Uint8Array(COPY_BYTES_MAX + 1);
  let length = 0;
  while (length < all.length) {
    const got = file.readSync(all.subarray(length));
    if (got === null) break;
    length += got;
  }
  return all.slice(0, length);
}

function writeDurable(path: string, bytes: Uint8Array): void {
  using file = Deno.openSync(path, { write: true, createNew: true, mode: 0o600 });
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  file.syncSync();
}

function exists(path: string): boolean {
  try {
    Deno.openSync(path).close();
    return true;
  } catch (error) {
    if (isGone(error)) return false;
    throw error;
  }
}

/** Removes a file; returns false if it still exists. */
function remove(path: string): boolean {
  try {
    Deno.removeSync(path);
    return true;
  } catch (error) {
    return isGone(error);
  }
}

/**
 * True if the file does not exist. NFS reports ESTALE for a file that another client has removed.
 */
function isGone(error: unknown): boolean {
  return error instanceof Deno.errors.NotFound || codeOf(error) === "ESTALE";
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

/** Explains what is wrong with a folder, based on the errno of the failed call. */
export function folderFailure(error: unknown, path: string): DiskFailure {
  const code = codeOf(error);
  const known = FAILURES[code];
  if (known !== undefined) return { failure: known[0], detail: `"${path}" ${known[1]}` };
  const why = error instanceof Error ? error.message : String(error);
  return { failure: "io", detail: `Cannot access "${path}": ${why}` };
}

/** The errors that link(2) returns on a file system without hard links. */
const NO_LINKS: readonly string[] = ["EPERM", "ENOSYS", "EOPNOTSUPP", "ENOTSUP", "EMLINK"];

const NO_RIGHTS = "is not writable by this node; give root write access (NFS: no_root_squash)";
const FAILURES: Readonly<Record<string, readonly [DiskFailure["failure"], string]>> = {
  EROFS: ["denied", "is read-only; mount it read-write"],
  EACCES: ["denied", NO_RIGHTS],
  EPERM: ["denied", NO_RIGHTS],
  ENOSPC: ["io", "is full; free some space there"],
  EDQUOT: ["io", "is full: the quota is exhausted; free some space there"],
  ENOENT: ["absent", "does not exist; check that the file system is mounted"],
  ENOTDIR: ["absent", "is not a directory"],
  ESTALE: ["absent", "was removed on the server; remount the directory"],
};
