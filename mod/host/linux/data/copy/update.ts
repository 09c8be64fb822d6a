/**
 * Copies the changes that a walk has found. The service may have gone on since, so an entry is only
 * recorded as copied if the very file of the listing was read.
 *
 * @module
 */
import type { CopyPass } from "../../../../base/shell/data_verbs.ts";
import { HERE } from "../../../ffi/abi.ts";
import { copyAttributes } from "./attributes.ts";
import type { Original } from "./contents.ts";
import type { Descriptor } from "./descriptor.ts";
import { copyFile, type Place } from "./file_copy.ts";
import { findSharedCopies, linkCopy, type SharedCopy } from "./hard_links.ts";
import { FileStatus, type Listing, SELF } from "./listing.ts";
import { CopyProgress } from "./progress.ts";
import type { Change, Pair, WalkedDirectory } from "./walk.ts";

interface OpenDirectory {
  readonly path: readonly string[];
  readonly source: Descriptor | null;
  readonly target: Descriptor;
}

export class TreeUpdate {
  /** The new records of the stamp. */
  readonly records = new Map<string, Listing>();
  /** True if a directory has vanished, and so may be somewhere that the walk has missed. */
  hasLostDirectory = false;

  readonly #top: Pair;
  readonly #pass: CopyPass;
  readonly #shared: Map<string, SharedCopy>;
  readonly #progress: CopyProgress;
  #doneBytes = 0;

  constructor(top: Pair, walked: readonly WalkedDirectory[], pass: CopyPass) {
    this.#top = top;
    this.#pass = pass;
    this.#shared = findSharedCopies(walked);
    this.#progress = new CopyProgress(`${top.source.quote()}, `, countBytes(walked));
  }

  /** Brings one directory of the walk up to date, without those inside it. */
  copyDirectory({ path, listing, changes }: WalkedDirectory): void {
    if (changes === null) return;
    const top = this.#top;
    using source = listing.length === 0 ? null : top.source.openDirectory(path);
    using target = top.target.openDirectory(path) ?? top.target.reportMissing(path.join("/"));
    if (source === null) {
      this.#excuseVanished(path);
      this.hasLostDirectory = true;
    }

    for (const change of changes.toSorted(compareChanges)) {
      if (!this.#copyChange(change, { path, source, target })) change.status.distrust();
    }
    this.records.set(FileStatus.read(target).version, listing);
  }

  /** Returns false unless the copy is that of the listed file now. */
  #copyChange(change: Change, { path, source, target }: OpenDirectory): boolean {
    const { name, status: listed } = change;
    using file = source?.openEntry(name);
    const status = file && FileStatus.read(file);
    if (!file || status?.type !== listed.type) {
      this.#excuseVanished([...path, name]);
      return false;
    }

    const original = { file, status };
    const place = { directory: target, name };
    const isListed = status.id === listed.id;
    if (name === SELF) copyAttributes(original, target);
    else if (isListed && listed.hasOtherNames) {
      return this.#copyShared(original, place, { path, name, status: listed });
    } else {
      // The earlier copy may have other names, which must not get this file's contents.
      if (!isListed) target.unlink(name);
      this.#copyFile(original, place);
    }
    return isListed;
  }

  #copyShared(original: Original, place: Place, own: SharedCopy & { status: FileStatus }): boolean {
    const { id, type } = own.status;
    const other = this.#shared.get(id);
    const isElsewhere = other !== undefined && (other.path !== own.path || other.name !== own.name);
    // The number of a file that was deleted during the walk may have gone to one of another type.
    const canShare = isElsewhere && (other.status?.type ?? HERE.S_IFREG) === type;
    if (canShare && linkCopy(this.#top.target, other, place) && other.status !== null) {
      return other.status.equals(own.status);
    }

    this.#copyFile(original, place);
    this.#shared.set(id, own);
    return true;
  }

  #copyFile(original: Original, place: Place): void {
    copyFile(original, place, (bytes) => this.#progress.report(this.#doneBytes += bytes));
  }

  #excuseVanished(path: readonly string[]): void {
    if (this.#pass === "last") this.#top.source.reportMissing(path.join("/"));
  }
}

/** Disks read fastest in the order of the inodes. The directory comes last, because of its time. */
function compareChanges(first: Change, second: Change): number {
  return Number(first.name === SELF) - Number(second.name === SELF) ||
    Number(first.status.long("inode") - second.status.long("inode"));
}

/** Returns the bytes to read, of which a file with several names has its share once. */
function countBytes(walked: readonly WalkedDirectory[]): number {
  const counted = new Set<string>();
  let bytes = 0;
  for (const { status } of walked.flatMap(({ changes }) => changes ?? [])) {
    if (status.type !== HERE.S_IFREG || (status.hasOtherNames && counted.has(status.id))) continue;
    if (status.hasOtherNames) counted.add(status.id);
    bytes += status.dataBytes;
  }
  return bytes;
}
