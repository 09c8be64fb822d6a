/** Finds out what a plan must know about a tree before it is copied. @module */
import {
  EXT4_BLOCK_BYTES,
  EXT4_LINKS_MAX,
  Ext4Misfits,
  placeAttributes,
} from "../../../../base/replication/ext4_limits.ts";
import type { TreeMeasures } from "../../../../base/shell/data_verbs.ts";
import { HERE } from "../../../ffi/abi.ts";
import { nullIfAbsent } from "../../fs/off_thread.ts";
import { openDirectory } from "../../fs/resolver.ts";
import { measureAttributes } from "./attribute_sizes.ts";
import { Descriptor } from "./descriptor.ts";
import { type FileStatus, listTree, parseListing, SELF } from "./listing.ts";
import { BUSY_S, timeLastCopy } from "./rehearsal.ts";

/** The last copy of less than this is too short to be worth a rehearsal. */
const REHEARSED = { files: 5000, busyBytes: 10e6 };
const STATX_ATTR_ENCRYPTED = 0x800;
/** ext4 keeps a shorter target of a symbolic link in the inode. */
const LONG_LINK_BYTES = 60;

/** A directory that does not exist has nothing. */
export async function measureTree(path: string): Promise<TreeMeasures> {
  const tally = new Tally();
  using handle = await openDirectory(path).catch(nullIfAbsent);
  if (handle === null) return tally.sumUp(0);

  const openTop = () => Descriptor.openTop(handle.pinned, handle.path);
  using top = openTop();
  tally.addTree(top);
  if (!tally.isLarge) return tally.sumUp(0);

  // Only a second walk finds the caches as warm as the last copy will.
  using again = openTop();
  return tally.sumUp(timeLastCopy(again));
}

class Tally {
  readonly #busySince = Date.now() / 1000 - BUSY_S;
  readonly #users = new Set<number>();
  readonly #groups = new Set<number>();
  readonly #misfits = new Ext4Misfits();
  #files = 0;
  #bytes = 0;
  #busyBytes = 0;
  #flaggedFiles = 0;
  #firstFlagged: string | null = null;
  #firstEncrypted: string | null = null;

  get isLarge(): boolean {
    return this.#files >= REHEARSED.files || this.#busyBytes >= REHEARSED.busyBytes;
  }

  addTree(top: Descriptor): void {
    for (const { directory, listing } of listTree(top)) {
      for (const [name, status] of parseListing(listing)) {
        const quote = () => directory.quote(name === SELF ? "" : name);
        this.#misfits.checkName(name.length, quote);
        // A directory counts in its own listing.
        if (status.type === HERE.S_IFDIR && name !== SELF) continue;

        const attributes = measureAttributes(directory, name);
        this.#addFile(status, placeAttributes(attributes) !== "inode");
        this.#misfits.checkAttributes(attributes, quote);
        this.#inspectFile(status, quote);
      }
    }
  }

  sumUp(copyMs: number): TreeMeasures {
    return {
      files: this.#files,
      bytes: Math.round(this.#bytes),
      busyBytes: Math.round(this.#busyBytes),
      copyMs,
      owners: [
        ...this.#users.values().map((id) => `user ${id}`),
        ...this.#groups.values().map((id) => `group ${id}`),
      ],
      flaggedFiles: this.#flaggedFiles,
      firstFlagged: this.#firstFlagged,
      misfits: this.#misfits.found,
      firstEncrypted: this.#firstEncrypted,
    };
  }

  #inspectFile(status: FileStatus, quote: () => string): void {
    if (status.isFlagged) this.#firstFlagged ??= quote();
    if ((status.word("attributes") & STATX_ATTR_ENCRYPTED) !== 0) this.#firstEncrypted ??= quote();

    this.#misfits.checkSize(status.size, quote);
    const links = status.word("links");
    if (status.hasOtherNames && links > EXT4_LINKS_MAX) {
      this.#misfits.countName({ id: status.id, links }, quote);
    }
  }

  #addFile(status: FileStatus, hasAttributeBlock: boolean): void {
    const names = status.hasOtherNames ? status.word("links") : 1;
    const bytes = countBlocks(status, hasAttributeBlock) * EXT4_BLOCK_BYTES / names;
    const isBusy = status.type === HERE.S_IFREG && status.long("mtime") > this.#busySince;

    this.#files++;
    this.#bytes += bytes;
    if (isBusy) this.#busyBytes += bytes;
    if (status.isFlagged) this.#flaggedFiles++;
    this.#users.add(status.word("uid"));
    this.#groups.add(status.word("gid"));
  }
}

/** Returns the blocks that a file takes on ext4. XFS and btrfs keep small things in the inode. */
function countBlocks(status: FileStatus, hasAttributeBlock: boolean): number {
  const isLongLink = status.type === HERE.S_IFLNK && status.size >= LONG_LINK_BYTES;
  const hasOwnBlock = status.type === HERE.S_IFDIR || isLongLink;
  const present = Math.ceil(512 * Number(status.long("blocks")) / EXT4_BLOCK_BYTES);
  return Math.max(present, Number(hasOwnBlock) + Number(hasAttributeBlock));
}
