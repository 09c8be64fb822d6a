/** Open files with their uncommitted changes, and open directories with their entries. @module */
import { Draft } from "./dirty_file.ts";
import type { Flight } from "./pending_transactions.ts";
import {
  HANDLES_MAX,
  OTHERS_HANDLES_MAX,
  OTHERS_NAMES_MAX,
  PINNED_BYTES_MAX,
  SNAPSHOT_NAMES_MAX,
  USER_HANDLES_MAX,
} from "./limits.ts";
import type { Attributes, Caller, Errno, OpenFlags } from "./protocol/requests.ts";

/** Called at the end of a commit, with its error or null. */
export type Waiter = (errno: Errno | null) => void;

/** Changes that are being committed. */
export interface Commit {
  readonly draft: Draft;
  readonly waiters: Waiter[];
  flight: Flight | null;
  /**
   * True if it is unknown whether this commit succeeded. It must then be resent before the next
   * commit begins.
   */
  unknown: boolean;
}

/** An open file. */
export interface OpenFile {
  readonly id: number;
  readonly node: number;
  readonly flags: OpenFlags;
  /** The process that opened the file. */
  readonly caller: Caller;
  /** True if the file was created by opening it through this handle. */
  readonly creator: boolean;
  /** The content of a virtual file when it was opened; null for a real file. */
  readonly text: Uint8Array | null;
  draft: Draft;
  commit: Commit | null;
  /** Callbacks of requests that arrived during a commit and are waiting for the next commit. */
  waiting: Waiter[];
  /**
   * The error of a failed write; null if no write has failed. After a failed write, the written
   * data is incomplete, so none of it is committed.
   */
  broken: Errno | null;
  /** True if a lock was taken through this handle. */
  locked: boolean;
  /**
   * Owners of fcntl(2) locks that were taken through this handle. A FLUSH releases the locks of the
   * process that is closing the file. The locks left at RELEASE belong to the open file itself
   * (F_OFD_SETLK), and the kernel does not report them in any other way.
   */
  readonly lockOwners: Set<bigint>;
  /**
   * True if the lock that protected the written data was lost or is being released: this data is
   * never committed, not even by a commit in progress.
   */
  fenced: boolean;
  /**
   * The error from the last commit, already reported to the program; null if there was no error.
   */
  lost: Errno | null;
  /**
   * The version of the content that the program is reading. It is kept until the end of the file
   * has been read, so that the program does not get parts of two versions.
   */
  pin: Uint8Array | null;
  /** Offset in the file at which the last read ended. */
  readTo: number;
  /**
   * Lock owner of the process that read last; null if nothing was read or the process is unknown.
   */
  reader: bigint | null;
  /** True if the last file descriptor was closed. */
  closed: boolean;
  /** Sequence number of the last change through this handle, counted over all handles. */
  touched: number;
  /** Time of the last change through this handle, in seconds since 1970. */
  touchedAt: number;
}

/** One entry in an open directory. */
export interface Entry {
  readonly name: string;
  readonly node: number;
  readonly kind: Attributes["kind"];
}

/**
 * Prevents all further commits of an open file whose lock is being released: changes that were not
 * committed under the lock never will be, not even by a retry.
 */
export function fence(file: OpenFile, why: Errno): void {
  file.broken ??= why;
  file.fenced = true;
}

/** An open directory. */
interface OpenDirectory {
  entries: readonly Entry[];
  readonly uid: number;
  /** True once a program has started reading the directory; a rewind then refreshes the list. */
  read: boolean;
}

/** The table of open files and directories. */
export class Handles {
  readonly #files = new Map<number, OpenFile>();
  readonly #byNode = new Map<number, Set<OpenFile>>();
  readonly #directories = new Map<number, OpenDirectory>();
  /** Number of open handles for each non-root user. */
  readonly #byUser = new Map<number, number>();
  #others = 0;
  #names = 0;
  #pinned = 0;
  #next = 1;
  #touches = 0;

  /** True if this user may open another file or directory. */
  hasRoom({ uid }: Caller): boolean {
    if (this.#files.size + this.#directories.size >= HANDLES_MAX) return false;
    if (uid === 0) return true;
    return this.#others < OTHERS_HANDLES_MAX && (this.#byUser.get(uid) ?? 0) < USER_HANDLES_MAX;
  }

  #count(uid: number, change: 1 | -1): void {
    if (uid === 0) return;
    this.#others += change;
    const count = (this.#byUser.get(uid) ?? 0) + change;
    if (count === 0) this.#byUser.delete(uid);
    else this.#byUser.set(uid, count);
  }

  /** Opens a file. */
  open(
    node: number,
    opened: Pick<OpenFile, "caller" | "creator" | "flags" | "text">,
  ): OpenFile {
    const file: OpenFile = {
      ...{ id: this.#next++, node, ...opened },
      ...{ draft: new Draft(), commit: null, waiting: [], broken: null, lost: null },
      ...{ locked: false, lockOwners: new Set<bigint>(), fenced: false },
      ...{ pin: null, readTo: 0, reader: null, closed: false, touched: 0, touchedAt: 0 },
    };
    this.#files.set(file.id, file);
    this.#count(file.caller.uid, 1);
    const same = this.#byNode.get(node);
    if (same === undefined) this.#byNode.set(node, new Set([file]));
    else same.add(file);
    return file;
  }

  /** The open file with this handle, if it belongs to this FUSE node ID; otherwise undefined. */
  file(id: number, node: number): OpenFile | undefined {
    const file = this.#files.get(id);
    return file?.node === node && !file.closed ? file : undefined;
  }

  /** All open files. */
  all(): Iterable<OpenFile> {
    return this.#files.values();
  }

  /**
   * All open files with this FUSE node ID, including closed ones that are still waiting for their
   * commit.
   */
  on(node: number): Iterable<OpenFile> {
    return this.#byNode.get(node) ?? [];
  }

  /** True if a file with this FUSE node ID is open. */
  isOpen(node: number): boolean {
    return this.#byNode.has(node);
  }

  /**
   * The most recently written open file with this FUSE node ID that has uncommitted changes;
   * undefined if there is none.
   */
  writer(node: number): OpenFile | undefined {
    let last: OpenFile | undefined;
    for (const file of this.on(node)) {
      if (file.draft.empty && file.commit === null) continue;
      if (last === undefined || file.touched > last.touched) last = file;
    }
    return last;
  }

  /** Records that the file was written to through this handle. */
  touch(file: OpenFile, seconds: number): void {
    file.touched = ++this.#touches;
    file.touchedAt = seconds;
  }

  /**
   * Pins a handle to one version of the file's content, which it then keeps reading. If `content`
   * is null, the handle reads the current version.
   */
  pin(file: OpenFile, content: Uint8Array | null): void {
    this.#pinned -= file.pin?.length ?? 0;
    const room = content !== null && this.#pinned + content.length <= PINNED_BYTES_MAX;
    file.pin = room ? content : null;
    this.#pinned += file.pin?.length ?? 0;
  }

  /** Number of uncommitted bytes in all files. */
  buffered(): number {
    let bytes = 0;
    for (const { draft, commit } of this.#files.values()) {
      bytes += draft.bytes + (commit?.draft.bytes ?? 0);
    }
    return bytes;
  }

  /** Removes a closed file from the table. */
  close(file: OpenFile): void {
    this.pin(file, null);
    if (this.#files.delete(file.id)) this.#count(file.caller.uid, -1);
    const same = this.#byNode.get(file.node);
    same?.delete(file);
    if (same?.size === 0) this.#byNode.delete(file.node);
  }

  /** Opens a directory; returns null if the listings of all open directories would be too large. */
  openDirectory(entries: readonly Entry[], { uid }: Caller): number | null {
    if (this.#names + entries.length > namesMax(uid)) return null;
    this.#names += entries.length;
    const id = this.#next++;
    this.#directories.set(id, { entries, uid, read: false });
    this.#count(uid, 1);
    return id;
  }

  /** The entries of an open directory, or undefined. */
  entries(id: number): readonly Entry[] | undefined {
    return this.#directories.get(id)?.entries;
  }

  /**
   * Called when a program reads an open directory from the beginning. The first time, returns the
   * entries that the directory had when it was opened; after that, calls `look` to list the
   * directory again.
   */
  renew(id: number, look: () => readonly Entry[]): readonly Entry[] | undefined {
    const open = this.#directories.get(id);
    if (open === undefined) return undefined;
    if (open.read) {
      const entries = look();
      const names = this.#names + entries.length - open.entries.length;
      // If the new listing would exceed the limit on names in open directories, keep the old
      // listing.
      if (names <= namesMax(open.uid)) [this.#names, open.entries] = [names, entries];
    }
    open.read = true;
    return open.entries;
  }

  /** Removes a closed directory; false if it was not open. */
  closeDirectory(id: number): boolean {
    const open = this.#directories.get(id);
    if (open === undefined) return false;
    this.#names -= open.entries.length;
    this.#count(open.uid, -1);
    return this.#directories.delete(id);
  }
}

/**
 * The limit on the total number of entries in all open directories, as it applies to this user.
 */
function namesMax(uid: number): number {
  return uid === 0 ? SNAPSHOT_NAMES_MAX : OTHERS_NAMES_MAX;
}
