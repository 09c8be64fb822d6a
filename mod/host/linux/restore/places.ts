/**
 * Finds and copies places of a disk, such as `rootfs/etc/postfix`. Each name is opened in the open
 * directory above it, and no link is followed, whatever the service renames meanwhile.
 *
 * @module
 */
import { encodeText } from "../../../base/codec/bytes.ts";
import { HERE } from "../../ffi/abi.ts";
import type { Descriptor } from "../data/copy/descriptor.ts";
import { decodeName } from "../data/copy/libc.ts";
import { FileStatus } from "../data/copy/listing.ts";
import { TreeUpdate } from "../data/copy/update.ts";
import { type Pair, type WalkedDirectory, walkTree } from "../data/copy/walk.ts";

/** The names that lead to a place, with one character for each byte. */
export type Names = readonly string[];

export function splitPlace(place: string): Names {
  return decodeName(encodeText(place)).split("/");
}

/** Opens what is at a place, even if that is a link; null if the names lead to nothing. */
export function openPlace(top: Descriptor, names: Names): Descriptor | null {
  using parent = top.openDirectory(names.slice(0, -1));
  return parent?.openEntry(names.at(-1) ?? "") ?? null;
}

export function inspectPlace(top: Descriptor, names: Names): FileStatus | null {
  using found = openPlace(top, names);
  return found && FileStatus.read(found);
}

/** Throws if something other than a directory is on the way to a path. `where` names the tree. */
export function mustLeadThroughDirectories(
  top: Descriptor,
  { path, place }: { readonly path: string; readonly place: string },
  where: string,
): void {
  const names = splitPlace(place);
  for (let depth = 1; depth < names.length; depth++) {
    const type = inspectPlace(top, names.slice(0, depth))?.type;
    if (type === undefined) return;
    if (type === HERE.S_IFDIR) continue;

    const detour = path.split("/").slice(0, depth - names.length).join("/");
    const kind = type === HERE.S_IFLNK
      ? "a symbolic link, which pentad does not follow"
      : "no directory";
    throw new Error(`${where}, ${detour} is ${kind}; name the real path, or restore ${detour}`);
  }
}

/**
 * Makes the target equal to the source at these places, and in the directories on the way to them.
 * Names of one file stay so, also across places. `approve` sees the work before any file is copied.
 */
export function copyPlaces(
  top: Pair,
  places: readonly Names[],
  approve: (walked: readonly WalkedDirectory[]) => void = () => {},
): void {
  const walked = walkTree(top, new Map(), (path) => {
    const below = places.filter((names) => path.every((name, at) => name === (names[at] ?? name)));
    const isInside = below.some((names) => names.length <= path.length);
    return isInside ? null : new Set(below.map((names) => names[path.length] ?? ""));
  });
  approve(walked);

  const update = new TreeUpdate(top, walked, "last");
  for (const directory of walked) update.copyDirectory(directory);
}
