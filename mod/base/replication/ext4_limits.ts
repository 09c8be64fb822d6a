/**
 * What the ext4 on a new disk cannot hold, although XFS, btrfs or ZFS can. The numbers are those for
 * blocks of 4096 bytes and inodes of 256 bytes, without the feature `ea_inode`. Pure.
 *
 * @module
 */
import { formatBytes } from "../size.ts";

export const EXT4_BLOCK_BYTES = 4096;
/** An extent tree counts a file's blocks in 32 bits. */
export const EXT4_FILE_BYTES_MAX = (2 ** 32 - 1) * EXT4_BLOCK_BYTES;
export const EXT4_LINKS_MAX = 65_000;
export const EXT4_NAME_BYTES_MAX = 255;
/** The room for extended attributes in an inode, and in the one block that a file gets for them. */
const ATTRIBUTE_ROOM = { inode: 88, block: 4060 } as const;
const ATTRIBUTE_HEADER_BYTES = 16;
/** ext4 stores these beginnings of a name as a number. */
const ATTRIBUTE_PREFIX = /^(user\.|trusted\.|security\.|system\.posix_acl_\w+)/;
/** The others belong to one kind of file system, and are not copied. */
const COPIED_ATTRIBUTE = /^(user\.|security\.|trusted\.(?!SGI_ACL_)|system\.posix_acl_)/;
/** ext4 stores the four entries of an ACL that name nobody in half the bytes. */
const ACL_SAVING_BYTES = 16;
const MISFITS_MAX = 5;

export interface AttributeSize {
  readonly name: string;
  readonly bytes: number;
}

/** A file that ext4 cannot hold, with the limit that it exceeds. */
export interface Ext4Misfit {
  readonly what: string;
  readonly remedy: string;
}

/** Returns where ext4 stores the extended attributes of one file. */
export function placeAttributes(
  attributes: readonly AttributeSize[],
): "inode" | "block" | "nowhere" {
  const pad = (bytes: number) => Math.ceil(bytes / 4) * 4;
  let inInode = 0;
  let inBlock = 0;

  for (const { name, bytes } of attributes.filter((each) => COPIED_ATTRIBUTE.test(each.name))) {
    const stored = name.startsWith("system.") ? bytes - ACL_SAVING_BYTES : bytes;
    const needed = ATTRIBUTE_HEADER_BYTES + pad(name.replace(ATTRIBUTE_PREFIX, "").length) +
      pad(stored);
    if (inInode + needed <= ATTRIBUTE_ROOM.inode) inInode += needed;
    else inBlock += needed;
  }
  if (inBlock === 0) return "inode";
  return inBlock <= ATTRIBUTE_ROOM.block ? "block" : "nowhere";
}

/** Collects the first misfits of one tree. `quote` returns a file's path, and is rarely called. */
export class Ext4Misfits {
  readonly found: Ext4Misfit[] = [];
  /** How many names have been seen of each file that has too many. Some may lie outside the tree. */
  readonly #names = new Map<string, number>();

  checkSize(bytes: number, quote: () => string): void {
    if (bytes <= EXT4_FILE_BYTES_MAX) return;
    this.#add(
      `${quote()} is ${formatBytes(bytes)} long, but a file on ext4 must be shorter than 16 TiB`,
      "shorten or split the file, or move it away",
    );
  }

  checkName(nameBytes: number, quote: () => string): void {
    if (nameBytes <= EXT4_NAME_BYTES_MAX) return;
    this.#add(
      `the name of ${quote()} has ${nameBytes} bytes, but ext4 allows ${EXT4_NAME_BYTES_MAX}`,
      "give the file a shorter name",
    );
  }

  /** Counts one name of a file that has more than {@link EXT4_LINKS_MAX} of them. */
  countName({ id, links }: { id: string; links: number }, quote: () => string): void {
    const names = (this.#names.get(id) ?? 0) + 1;
    this.#names.set(id, names);
    if (names !== EXT4_LINKS_MAX + 1) return;
    this.#add(
      `${quote()} has ${links} names (hard links), but ext4 allows ${EXT4_LINKS_MAX} for one file`,
      "replace some of the names with copies; find -samefile lists them",
    );
  }

  checkAttributes(attributes: readonly AttributeSize[], quote: () => string): void {
    if (placeAttributes(attributes) !== "nowhere") return;
    const bytes = attributes.reduce((sum, each) => sum + each.name.length + each.bytes, 0);
    this.#add(
      `${quote()} has ${bytes} bytes of extended attributes and ACLs, but ext4 holds only about ` +
        "4000 for one file",
      "list them with getfattr -d -m -, and remove the large ones with setfattr -x",
    );
  }

  #add(what: string, remedy: string): void {
    if (this.found.length < MISFITS_MAX) this.found.push({ what, remedy });
  }
}
