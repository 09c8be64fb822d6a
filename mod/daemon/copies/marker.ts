/**
 * This host's persistent state for its copies of replicated disks: one file per disk, which
 * survives a reboot. The same directory holds empty marker files: one for each scheduled copy, and
 * `minor-N` for each disk, because DRBD sometimes identifies a disk by its minor number.
 *
 * @module
 */
import { bytesDurable } from "../../host/linux/fs/atomic_write.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";

/** An object whose `known` field is the directory that holds the per-disk state files. */
interface Known {
  readonly known: string;
}

/** A host's persistent state for one disk. Paths that do not apply are empty strings. */
export interface CopyMarker {
  /** Path of the device or file on which this host has created its copy of the disk. */
  readonly made: string;
  /** The volume to delete if the disk cannot be created. */
  readonly goes: string;
  /**
   * A device that was empty before pentad set it up; it is wiped again if creating the disk fails.
   */
  readonly blank: string;
  /**
   * The location that was requested for this host's copy (`wish`: a volume group, a directory, or
   * `*` for anywhere), and the volume path that this host chose for it (`place`). Kept until the
   * disk's record in the configuration tree names that path.
   */
  readonly chosen: { readonly wish: string; readonly place: string } | null;
}

/** The names of the disks that were set up on this host. */
export function disksHere({ known }: Known): readonly string[] {
  if (!isThere(known)) return [];
  return [...Deno.readDirSync(known)].map(({ name }) => name)
    .filter((name) => smallText(`${known}/${name}`) !== "");
}

export function readMarker({ known }: Known, name: string): CopyMarker {
  const path = `${known}/${name}`;
  const lines = isThere(path) ? smallText(path).split("\n") : [];
  const [made = "", goes = "", blank = "", wish = "", place = ""] = lines;
  return { made, goes, blank, chosen: place === "" ? null : { wish, place } };
}

export function writeMarker(
  { known }: Known,
  name: string,
  { made, goes, blank, chosen }: CopyMarker,
): void {
  const lines = [made, goes, blank, ...chosen === null ? [] : [chosen.wish, chosen.place]];
  const [path, text] = [`${known}/${name}`, `${lines.join("\n")}\n`];
  if (!isThere(path) || smallText(path) !== text) {
    bytesDurable(path, new TextEncoder().encode(text));
  }
}

export function removeMarker({ known }: Known, name: string): void {
  const path = `${known}/${name}`;
  if (isThere(path)) Deno.removeSync(path);
}
