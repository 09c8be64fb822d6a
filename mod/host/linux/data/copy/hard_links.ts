/** Gives the names of one file a single copy, whichever pass has met each of them. @module */
import { HERE } from "../../../ffi/abi.ts";
import type { Descriptor } from "./descriptor.ts";
import type { Place } from "./file_copy.ts";
import { encodeName, libc } from "./libc.ts";
import { type FileStatus, hasEntry, parseListing } from "./listing.ts";
import type { WalkedDirectory } from "./walk.ts";

/** Where the copy of a file with several names is. */
export interface SharedCopy {
  readonly path: readonly string[];
  readonly name: string;
  /** What it is a copy of; null if it has yet to be updated. */
  readonly status: FileStatus | null;
}

/**
 * Returns the copies that the changed files can share, by the files' IDs. Renaming a directory changes
 * none of its files, so a new name may belong to a file that is unchanged elsewhere.
 */
export function findSharedCopies(walked: readonly WalkedDirectory[]): Map<string, SharedCopy> {
  const copies = new Map<string, SharedCopy>();
  const wanted = new Set<string>();
  for (const { path, changes } of walked) {
    for (const { name, status, hasCopy } of changes ?? []) {
      if (!status.hasOtherNames) continue;
      wanted.add(status.id);
      if (hasCopy) copies.set(status.id, { path, name, status: null });
    }
  }
  if (wanted.size === 0) return copies;

  const isWanted = (status: FileStatus) => status.hasOtherNames && wanted.has(status.id);
  for (const { path, listing, changes } of walked) {
    if (!hasEntry(listing, isWanted)) continue;
    const unchanged = parseListing(listing);
    for (const { name } of changes ?? []) unchanged.delete(name);
    for (const [name, status] of unchanged) {
      if (isWanted(status)) copies.set(status.id, { path, name, status });
    }
  }
  return copies;
}

/** Makes a place another name of a copy below `top`. Returns false if that copy does not exist. */
export function linkCopy(top: Descriptor, copy: SharedCopy, { directory, name }: Place): boolean {
  using parent = top.openDirectory(copy.path);
  using file = parent?.openEntry(copy.name);
  if (!file) return false;

  directory.unlink(name);
  const { AT_FDCWD, AT_SYMLINK_FOLLOW } = HERE;
  const link = () =>
    libc().linkat(
      AT_FDCWD,
      file.pinned,
      directory.fd,
      encodeName(name),
      AT_SYMLINK_FOLLOW,
    );
  directory.call(link, "create", { name });
  return true;
}
