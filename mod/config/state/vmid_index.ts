/**
 * The guests that are configured in the tree: `nodes/NODE/{qemu-server,lxc}/VMID.conf`. A VMID is
 * unique in the whole cluster, so two nodes can never both own the same guest. Every replica
 * refuses a transaction that would use a VMID twice.
 *
 * @module
 */

/** Maps each directory of guest configuration files to the guest type shown in `.vmlist`. */
const KINDS: Readonly<Record<string, GuestKind>> = { "qemu-server": "qemu", lxc: "lxc" };

export type GuestKind = "qemu" | "lxc";

/** Where a guest is configured. */
export interface Guest {
  /**
   * The guest's id, taken from its file name. It is kept as a string, because it may have more
   * digits than a number can hold.
   */
  readonly vmid: string;
  readonly node: string;
  readonly kind: GuestKind;
}

/** Extracts the VMID from a file name such as `100.conf`; null for any other name. */
export function vmidOf(name: string): string | null {
  if (!name.endsWith(".conf")) return null;
  return /^([1-9]\d*)\.conf$/.exec(name)?.[1] ?? null;
}

/** Returns the guest that the file at a path configures, or null. */
export function guestOf(path: string): Guest | null {
  if (!path.startsWith("nodes/")) return null;
  const [, node, folder, name, ...deeper] = path.split("/");
  if (node === undefined || deeper.length > 0) return null;
  const kind = Object.hasOwn(KINDS, folder ?? "") ? KINDS[folder ?? ""] : undefined;
  const vmid = name === undefined ? null : vmidOf(name);
  return kind === undefined || vmid === null ? null : { vmid, node, kind };
}

/**
 * Tracks which file configures which VMID. Files are identified by inode, so that a moved file can
 * be removed from the index without its old path.
 */
export class GuestIndex {
  readonly #guests = new Map<number, Guest>();
  readonly #places = new Map<string, Set<number>>();

  /** Records that the file with this inode number configures a guest. */
  add(ino: number, guest: Guest): void {
    this.#guests.set(ino, guest);
    const places = this.#places.get(guest.vmid);
    if (places === undefined) this.#places.set(guest.vmid, new Set([ino]));
    else places.add(ino);
  }

  /**
   * Removes the file with this inode number from the index, because it was deleted or is about to
   * move.
   */
  delete(ino: number): void {
    const guest = this.#guests.get(ino);
    if (guest === undefined) return;
    this.#guests.delete(ino);
    const places = this.#places.get(guest.vmid);
    places?.delete(ino);
    if (places?.size === 0) this.#places.delete(guest.vmid);
  }

  /** Returns the guest that is configured by the file with this inode number, or undefined. */
  get(ino: number): Guest | undefined {
    return this.#guests.get(ino);
  }

  /**
   * Returns the inodes of the files that configure this VMID. There is at most one, unless the tree
   * is older than the rule that VMIDs are unique.
   */
  places(vmid: string): ReadonlySet<number> {
    return this.#places.get(vmid) ?? NOWHERE;
  }

  /** All guests, by the inode of their configuration file. */
  all(): Iterable<readonly [number, Guest]> {
    return this.#guests;
  }
}

const NOWHERE: ReadonlySet<number> = new Set();
