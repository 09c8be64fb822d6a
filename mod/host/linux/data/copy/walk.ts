/**
 * The one walk of a pass. It compares each directory of the source with what its copy holds, gives
 * the copy the same directories, and deletes what is of no more use there. It copies no file yet, so
 * one that has moved never needs its room twice.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import type { Descriptor } from "./descriptor.ts";
import { encodeName, libc } from "./libc.ts";
import {
  FileStatus,
  isSameListing,
  type Listing,
  parseListing,
  readListing,
  readSelected,
  SELF,
} from "./listing.ts";
import type { Records } from "./stamp.ts";

/** A file, or the directory itself, whose copy is not known to be current. */
export interface Change {
  readonly name: string;
  readonly status: FileStatus;
  /** True if an earlier copy is there to be updated. */
  readonly hasCopy: boolean;
}

export interface WalkedDirectory {
  /** The names that lead to it from the top. */
  readonly path: readonly string[];
  /** It lacks even {@link SELF} if the directory has vanished. */
  readonly listing: Listing;
  /** Null if the directory's record is still right. */
  readonly changes: readonly Change[] | null;
}

/** A directory of the source, and its copy. */
export interface Pair {
  readonly source: Descriptor;
  readonly target: Descriptor;
}

/** Returns the only names that count in the directory at `path`; null if all do. */
export type Selection = (path: readonly string[]) => ReadonlySet<string> | null;

interface Visit {
  readonly path: readonly string[];
  readonly source: Descriptor | null;
  readonly target: Descriptor;
  readonly isNew: boolean;
}

const VANISHED = { listing: new Uint8Array(), subdirectories: [] };

/** Returns all directories of the source. With a selection, both trees seem to have nothing else. */
export function walkTree(
  top: Pair,
  records: Records,
  select: Selection = () => null,
): readonly WalkedDirectory[] {
  const device = FileStatus.read(top.source).long("device");
  const walked: WalkedDirectory[] = [];

  const visit = ({ path, source, target, isNew }: Visit) => {
    const names = select(path);
    const found = source === null ? VANISHED : readSelected(source, names);
    if (source !== null) mustBeOn(device, source, found.listing);
    const recorded = isNew ? undefined : records.get(FileStatus.read(target).version);
    const { listing, changes, subdirectories } = recorded && isSameListing(recorded, found.listing)
      ? { ...found, listing: recorded, changes: null }
      : { ...found, ...compareDirectory(found.listing, target, { recorded, names }) };
    walked.push({ path, listing, changes });

    for (const name of subdirectories) {
      const existing = target.openDirectory([name]);
      using copy = existing ?? makeDirectory(target, name);
      using original = source?.openDirectory([name]) ?? null;
      visit({ path: [...path, name], source: original, target: copy, isNew: existing === null });
    }
  };
  visit({ ...top, path: [], isNew: false });
  return walked;
}

/** Neither the measuring nor the search for writers enters a subvolume, so only an empty one passes. */
function mustBeOn(device: bigint, directory: Descriptor, listing: Listing): void {
  if (FileStatus.read(directory).long("device") === device || parseListing(listing).size <= 1) {
    return;
  }
  throw new Error(
    `cannot copy ${directory.quote()}, because it is a subvolume; move it away, or put its files ` +
      "into an ordinary directory",
  );
}

/** Deletes the useless entries of a copy, and returns what it lacks then. */
function compareDirectory(
  listing: Listing,
  target: Descriptor,
  { recorded, names }: { recorded: Listing | undefined; names: ReadonlySet<string> | null },
) {
  const entries = parseListing(listing);
  const held = parseListing(recorded ?? readSelected(target, names).listing);
  const isTrusted = recorded !== undefined;
  held.delete(SELF);

  const changes: Change[] = [];
  const subdirectories: string[] = [];
  for (const [name, status] of entries) {
    const former = held.get(name);
    const isCurrent = isTrusted && former?.equals(status) === true;
    const hasCopy = isCurrent || (former !== undefined && isReusable(former, status, isTrusted));
    if (hasCopy) held.delete(name);
    if (status.type === HERE.S_IFDIR && name !== SELF) subdirectories.push(name);
    else if (!isCurrent) changes.push({ name, status, hasCopy });
  }

  for (const [name, status] of held) removeEntry(target, name, status);
  return { changes, subdirectories };
}

/**
 * A write to a copy shows under all its names, so it must belong to the same file as before, or have
 * no other name. A file that has lost most of its data gives its room back at once.
 */
function isReusable(former: FileStatus, status: FileStatus, isTrusted: boolean): boolean {
  if (former.type !== status.type) return false;
  if (status.type !== HERE.S_IFREG) return status.type === HERE.S_IFDIR;
  const isOwn = isTrusted ? former.id === status.id : !former.hasOtherNames;
  return isOwn && 2 * status.size >= former.size;
}

export function makeDirectory(parent: Descriptor, name: string): Descriptor {
  parent.call(() => libc().mkdirat(parent.fd, encodeName(name), 0o700), "create", { name });
  return parent.openDirectory([name]) ?? parent.reportMissing(name);
}

function removeEntry(parent: Descriptor, name: string, { type }: FileStatus): void {
  using directory = type === HERE.S_IFDIR ? parent.openDirectory([name]) : null;
  if (directory === null) return parent.unlink(name);

  for (const [child, status] of parseListing(readListing(directory).listing)) {
    if (child !== SELF) removeEntry(directory, child, status);
  }
  parent.unlink(name, HERE.AT_REMOVEDIR);
}
