/**
 * Maps FUSE node IDs, by which the kernel identifies inodes, to the files and directories in the
 * mount.
 *
 * An inode of the tree uses its own number as its FUSE node ID; the root, virtual files and links
 * have small numbers. A file that was created but not committed has no inode in the tree yet,
 * because inode numbers are derived from the log. It gets an ID at or above {@link PENDING_FIRST},
 * and keeps it after the commit for as long as the kernel knows it, so that programs see the same
 * file before and after.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { StoredRow } from "../../host/ports.ts";
import { ROOT_INO } from "../state/rows.ts";
import type { Tree } from "../state/tree.ts";
import { ORPHAN_BYTES_MAX } from "./limits.ts";
import { join } from "./permissions.ts";
import { type Special, specialNamed, specialOf } from "./virtual/names.ts";

/** The FUSE node ID of the root directory. */
export const ROOT_NODE = 1;
/**
 * Lowest FUSE node ID for new files that have not been committed yet. The inode numbers of
 * committed files never get this high.
 */
export const PENDING_FIRST = 2 ** 52;

/** A file that has been created but not yet committed, and so exists only on this node. */
export interface PendingFile {
  readonly node: number;
  /** Inode number of the parent directory in the replicated tree. */
  readonly directory: number;
  readonly name: string;
  readonly mtime: number;
}

/** What a FUSE node ID stands for. */
export type Place =
  | { readonly place: "root" }
  | { readonly place: "special"; readonly special: Special }
  | { readonly place: "row"; readonly row: StoredRow }
  | { readonly place: "pending"; readonly pending: PendingFile }
  /**
   * A file that is unlinked but still open on this node. `data` is null if its content was too long
   * to be kept.
   */
  | {
    readonly place: "orphan";
    readonly data: Uint8Array | null;
    readonly mtime: number;
    /**
     * True if another node removed or replaced the file, in which case the programs writing to it
     * here are unaware that it is unlinked.
     */
    readonly foreign: boolean;
  };

/** A file, directory or link that can be looked up by name; this excludes unlinked files. */
export type Findable = Exclude<Place, { place: "orphan" }>;

/** Maps FUSE node IDs to inodes. */
export class Nodes {
  readonly #tree: () => Tree;
  /** Number of LOOKUPs of each FUSE node ID that the kernel has not forgotten yet. */
  readonly #known = new Map<number, number>();
  readonly #pending = new Map<number, PendingFile>();
  /**
   * New files that have not been committed yet, by the inode of their directory and then by name.
   */
  readonly #names = new Map<number, Map<string, PendingFile>>();
  /**
   * Maps the FUSE node ID that a new file was given before its first commit to the file's inode in
   * the tree.
   */
  readonly #inos = new Map<number, number>();
  /**
   * The reverse of `#inos`: maps an inode to the FUSE node IDs that the file was given before its
   * first commit.
   */
  readonly #aliases = new Map<number, number[]>();
  readonly #orphans = new Map<number, Extract<Place, { place: "orphan" }>>();
  #orphanBytes = 0;
  #next = PENDING_FIRST;

  constructor(tree: () => Tree) {
    this.#tree = tree;
  }

  /** Number of new files that have not been committed yet. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  /**
   * Returns the file, directory or link that a FUSE node ID stands for; null if it stands for none.
   */
  find(node: number): Place | null {
    if (node === ROOT_NODE) return { place: "root" };
    const special = specialOf(node);
    if (special !== undefined) return { place: "special", special };
    const pending = this.#pending.get(node);
    if (pending !== undefined) return { place: "pending", pending };
    const row = this.#tree().view.row(this.#inos.get(node) ?? node);
    if (row !== null) return { place: "row", row };
    return this.#orphans.get(node) ?? null;
  }

  /**
   * The inode that a FUSE node ID stands for, or stood for; the FUSE node ID itself for a file that
   * was never committed.
   */
  inoOf(node: number): number {
    return this.#inos.get(node) ?? node;
  }

  /**
   * Maps a FUSE node ID to its inode in the replicated file tree; null if it is not a directory.
   */
  directory(node: number): number | null {
    if (node === ROOT_NODE) return ROOT_INO;
    const place = this.find(node);
    return place?.place === "row" && place.row.kind === "directory" ? place.row.ino : null;
  }

  /**
   * Returns the file, directory or link with this name in a directory; null if there is none.
   * `directory` is an inode of the tree.
   */
  lookup(directory: number, name: string): Findable | null {
    const special = directory === ROOT_INO ? specialNamed(name) : undefined;
    if (special !== undefined) return { place: "special", special };
    const row = this.#tree().view.child(directory, name);
    if (row !== null) return { place: "row", row };
    const pending = this.pendingNamed(directory, name);
    return pending === undefined ? null : { place: "pending", pending };
  }

  /** The new, uncommitted file with this name in a directory; undefined if there is none. */
  pendingNamed(directory: number, name: string): PendingFile | undefined {
    return this.#names.get(directory)?.get(name);
  }

  /** The new, uncommitted files in a directory. */
  pendingIn(directory: number): Iterable<PendingFile> {
    return this.#names.get(directory)?.values() ?? [];
  }

  /** All new files that have not been committed yet. */
  allPending(): readonly PendingFile[] {
    return [...this.#pending.values()];
  }

  /** The FUSE node ID of a directory, given its inode in the replicated file tree. */
  static nodeOfDirectory(ino: number): number {
    return ino === ROOT_INO ? ROOT_NODE : ino;
  }

  /** The FUSE node ID of a file, directory or link. */
  nodeOf(place: Findable): number {
    switch (place.place) {
      case "root":
        return ROOT_NODE;
      case "special":
        return place.special.node;
      case "pending":
        return place.pending.node;
      case "row":
        return this.#aliases.get(place.row.ino)?.at(-1) ?? place.row.ino;
    }
  }

  /**
   * The path of a file, directory or link; null if it has no path, for example because it is
   * unlinked.
   */
  pathOf(place: Place): string | null {
    switch (place.place) {
      case "root":
        return "";
      case "special":
        return place.special.name;
      case "row":
        return this.#tree().view.pathOf(place.row.ino);
      case "pending": {
        const { directory, name } = place.pending;
        const parent = this.#tree().view.pathOf(directory);
        return parent === null ? null : join(parent, name);
      }
      case "orphan":
        return null;
    }
  }

  /** Creates a file that exists only on this node until it is committed. */
  create(directory: number, name: string, mtime: number): PendingFile {
    const pending: PendingFile = { node: this.#next++, directory, name, mtime };
    this.#put(pending);
    return pending;
  }

  /** Renames a file that has not been committed yet. */
  move(pending: PendingFile, directory: number, name: string): void {
    this.#take(pending);
    this.#put({ ...pending, directory, name });
  }

  /**
   * Called when a new file has been committed for the first time, or when another node has
   * committed a file with the same name. From now on, the new file's FUSE node ID refers to the
   * committed inode `ino`.
   */
  bind(pending: PendingFile, ino: number): void {
    this.#take(pending);
    this.#inos.set(pending.node, ino);
    this.#aliases.set(ino, [...this.#aliases.get(ino) ?? [], pending.node]);
  }

  /** Unlinks a file that was never committed. */
  drop(pending: PendingFile, stillOpen: boolean): void {
    this.#take(pending);
    if (stillOpen) {
      this.orphan(pending.node, { data: new Uint8Array(0), mtime: pending.mtime }, false);
    }
  }

  /**
   * Called when a file is unlinked while it is still open under this FUSE node ID: keeps its
   * content.
   */
  orphan(
    node: number,
    { data, mtime }: Pick<StoredRow, "data" | "mtime">,
    foreign: boolean,
  ): void {
    const kept = this.#orphanBytes + data.length <= ORPHAN_BYTES_MAX ? data : null;
    this.#orphanBytes += kept?.length ?? 0;
    this.#orphans.set(node, { place: "orphan", data: kept, mtime, foreign });
  }

  /** Replaces the content of an unlinked file; false if there is no room for it. */
  rewrite(node: number, data: Uint8Array): boolean {
    const orphan = this.#orphans.get(node);
    if (orphan === undefined) return false;
    const bytes = this.#orphanBytes - (orphan.data?.length ?? 0) + data.length;
    if (bytes > ORPHAN_BYTES_MAX) return false;
    this.#orphanBytes = bytes;
    this.#orphans.set(node, { ...orphan, data });
    return true;
  }

  /** Called when no program has the file with this FUSE node ID open any more. */
  closed(node: number): void {
    const orphan = this.#orphans.get(node);
    this.#orphanBytes -= orphan?.data?.length ?? 0;
    this.#orphans.delete(node);
    if (!this.#known.has(node)) this.#forgetAlias(node);
  }

  /** Increments the kernel's lookup count for a FUSE node ID. */
  count(node: number): void {
    this.#known.set(node, (this.#known.get(node) ?? 0) + 1);
  }

  /**
   * Called when the kernel forgets this many LOOKUPs of a FUSE node ID; `open` indicates whether
   * the file is still open.
   */
  forget(node: number, count: number, open: boolean): void {
    const left = (this.#known.get(node) ?? 0) - count;
    if (left > 0) {
      this.#known.set(node, left);
      return;
    }
    this.#known.delete(node);
    if (!open) this.#forgetAlias(node);
  }

  /** True if the kernel knows this FUSE node ID. */
  knows(node: number): boolean {
    return node === ROOT_NODE || this.#known.has(node);
  }

  /** All FUSE node IDs that the kernel knows. */
  known(): IterableIterator<number> {
    return this.#known.keys();
  }

  /** The FUSE node IDs by which the kernel currently knows an inode of the replicated file tree. */
  knownAs(ino: number): number[] {
    return this.numbersOf(ino).filter((each) => this.knows(each));
  }

  /** All FUSE node IDs under which an inode of the replicated file tree might be open. */
  numbersOf(ino: number): number[] {
    return [ino, ...this.#aliases.get(ino) ?? []];
  }

  #put(pending: PendingFile): void {
    const { directory, name, node } = pending;
    const names = this.#names.get(directory) ?? new Map<string, PendingFile>();
    assert(!names.has(name), "No two pending files have the same name");
    this.#names.set(directory, names.set(name, pending));
    this.#pending.set(node, pending);
  }

  #take({ directory, name, node }: PendingFile): void {
    const names = this.#names.get(directory);
    names?.delete(name);
    if (names?.size === 0) this.#names.delete(directory);
    this.#pending.delete(node);
  }

  #forgetAlias(node: number): void {
    const ino = this.#inos.get(node);
    if (ino === undefined) return;
    this.#inos.delete(node);
    const left = this.#aliases.get(ino)?.filter((each) => each !== node) ?? [];
    if (left.length > 0) this.#aliases.set(ino, left);
    else this.#aliases.delete(ino);
  }
}
