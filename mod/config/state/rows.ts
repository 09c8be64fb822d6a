/**
 * The rows of the replicated tree: one for each file and directory. They are found by path, by
 * inode, or by name in a directory. A row is never modified, only replaced; `tree.ts` decides which
 * changes are allowed.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { Slabs } from "../../base/codec/slabs.ts";
import { nodeId } from "../../base/id.ts";
import type { StoredRow } from "../../host/ports.ts";
import type { Change } from "../../streams.ts";
import { type Guest, GuestIndex, guestOf, vmidOf } from "./vmid_index.ts";

/** Inode number of the root directory, which has no row. */
export const ROOT_INO = 0;

/** Read access to the tree's rows by path, by inode and by name. */
export type RowsView = Pick<
  Rows,
  | "bytes"
  | "child"
  | "children"
  | "childrenOf"
  | "find"
  | "guests"
  | "names"
  | "pathOf"
  | "row"
  | "size"
>;

/** The rows of a tree, indexed by inode and by name. */
export class Rows {
  readonly #rows = new Map<number, StoredRow>();
  readonly #children = new Map<number, Map<string, number>>([[ROOT_INO, new Map()]]);
  readonly #guests = new GuestIndex();
  #bytes = 0;

  /**
   * Indexes the stored `rows`. The database has already checked that they form a tree, so this is
   * only asserted here.
   */
  constructor(rows: readonly StoredRow[]) {
    for (const row of rows) {
      if (row.kind === "directory") this.#children.set(row.ino, new Map());
    }
    for (const row of rows) {
      const siblings = this.#children.get(row.parent);
      assert(siblings !== undefined && !siblings.has(row.name), "Stored rows form a tree");
      siblings.set(row.name, row.ino);
      this.#rows.set(row.ino, row);
      this.#bytes += row.data.length;
    }
    for (const row of rows) this.#noteGuest(row);
  }

  /** The guests whose configuration files are in the tree, by inode and by VMID. */
  get guests(): Pick<GuestIndex, "all" | "get" | "places"> {
    return this.#guests;
  }

  /** Total size of all files, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of files and directories. */
  get size(): number {
    return this.#rows.size;
  }

  /** The row at a path, or null. */
  find(path: string): StoredRow | null {
    let ino = ROOT_INO;
    if (path === "") return null;
    for (let from = 0; from <= path.length;) {
      const slash = path.indexOf("/", from);
      const to = slash < 0 ? path.length : slash;
      const next = this.#children.get(ino)?.get(path.slice(from, to));
      if (next === undefined) return null;
      ino = next;
      from = to + 1;
    }
    return this.#rows.get(ino) ?? null;
  }

  /** The row of an inode, or null. */
  row(ino: number): StoredRow | null {
    return this.#rows.get(ino) ?? null;
  }

  /** The row with the given name in a directory, or null. */
  child(directory: number, name: string): StoredRow | null {
    const ino = this.#children.get(directory)?.get(name);
    return ino === undefined ? null : this.row(ino);
  }

  /** The inodes in a directory by name; null if there is no such directory. */
  names(directory: number): ReadonlyMap<string, number> | null {
    return this.#children.get(directory) ?? null;
  }

  /** The path of an inode: empty for the root, null if there is no such inode. */
  pathOf(ino: number): string | null {
    if (ino === ROOT_INO) return "";
    const names: string[] = [];
    for (let at = ino; at !== ROOT_INO;) {
      const row = this.#rows.get(at);
      if (row === undefined) return null;
      names.unshift(row.name);
      at = row.parent;
    }
    return names.join("/");
  }

  /**
   * The children of a directory (the root for the empty path), sorted by name; null if there is no
   * such directory.
   */
  children(path: string): readonly StoredRow[] | null {
    return this.childrenOf(path)?.sort((a, b) => a.name < b.name ? -1 : 1) ?? null;
  }

  /**
   * Like {@link children}, but unsorted: for a hundred thousand rows this takes a tenth of the
   * time.
   */
  childrenOf(path: string): StoredRow[] | null {
    const row = this.find(path);
    if (path !== "" && row?.kind !== "directory") return null;
    const names = this.#children.get(row?.ino ?? ROOT_INO);
    return Array.from(names?.values() ?? [], (ino) => this.#rows.get(ino)).filter(isThere);
  }

  /** Returns every row. */
  all(): readonly StoredRow[] {
    return [...this.#rows.values()];
  }

  /** Returns the changes that would build this tree from an empty one. */
  changes(): readonly Change[] {
    const changes: Change[] = [];
    const visit = (ino: number, prefix: string): void => {
      for (const [name, child] of this.#children.get(ino) ?? []) {
        const row = this.#rows.get(child);
        if (row === undefined) continue;
        changes.push(changeOf(prefix + name, row));
        if (row.kind === "directory") visit(child, `${prefix}${name}/`);
      }
    };
    visit(ROOT_INO, "");
    return changes;
  }

  /** Adds a row to its directory, where its name must be free. */
  place(row: StoredRow): void {
    this.#rows.set(row.ino, row);
    this.#children.get(row.parent)?.set(row.name, row.ino);
    if (row.kind === "directory" && !this.#children.has(row.ino)) {
      this.#children.set(row.ino, new Map());
    }
    this.#bytes += row.data.length;
    this.#noteGuest(row);
  }

  /** Replaces the row of an inode that keeps its directory and name. */
  renew(old: StoredRow, row: StoredRow): void {
    assert(
      old.parent === row.parent && old.name === row.name,
      "A row that is replaced in place keeps its directory and name",
    );
    this.#rows.set(row.ino, row);
    this.#bytes += row.data.length - old.data.length;
  }

  /**
   * Removes a file or directory from its parent. A directory's list of children is kept until
   * {@link forget} is called.
   */
  displace(row: StoredRow): void {
    this.#rows.delete(row.ino);
    this.#guests.delete(row.ino);
    const siblings = this.#children.get(row.parent);
    if (siblings?.get(row.name) === row.ino) siblings.delete(row.name);
    this.#bytes -= row.data.length;
  }

  /** Discards a directory's list of children, once the directory has been deleted for good. */
  forget(ino: number): void {
    this.#children.delete(ino);
  }

  /** Moves the contents of all files into `slabs`. The tree may change at each yield. */
  *defragment(slabs: Slabs): Generator<void> {
    for (const [ino, row] of this.#rows) {
      this.#rows.set(ino, { ...row, data: slabs.share(row.data) });
      yield;
    }
  }

  #noteGuest(row: StoredRow): void {
    if (row.kind !== "file" || vmidOf(row.name) === null) return;
    const path = this.pathOf(row.ino);
    const guest: Guest | null = path === null ? null : guestOf(path);
    if (guest !== null) this.#guests.add(row.ino, guest);
  }
}

/** Builds the change notification that other cores, such as HA, get for a file or directory. */
export function changeOf(path: string, row: StoredRow): Change {
  const { kind, version } = row;
  return {
    path,
    kind,
    version,
    data: kind === "file" ? row.data : null,
    writer: nodeId(row.writer),
  };
}

/** True for a row, as opposed to the result of a lookup that found none. */
export function isThere(row: StoredRow | null | undefined): row is StoredRow {
  return row !== undefined && row !== null;
}
