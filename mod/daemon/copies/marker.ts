/**
 * What this host remembers of its copies of replicated disks: a file for each disk, which outlasts a
 * reboot. Beside it are empty ones: `minor-N`, by which the kernel names a disk in some events, and those
 * of scheduled copies.
 *
 * @module
 */
import { bytesDurable } from "../../host/linux/fs/atomic_write.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";

/** The directory of these files. */
interface Known {
  readonly known: string;
}

/** What a host remembers of a disk; each path is empty if there is none. */
export interface CopyMarker {
  /** Where this host has made a copy. */
  readonly made: string;
  /** The volume that goes if the disk cannot be made. */
  readonly goes: string;
  /** The device that was empty before, and is to be empty again if the disk cannot be made. */
  readonly blank: string;
}

/** The names of the disks that were set up on this host. */
export function disksHere({ known }: Known): readonly string[] {
  if (!isThere(known)) return [];
  return [...Deno.readDirSync(known)].map(({ name }) => name)
    .filter((name) => smallText(`${known}/${name}`) !== "");
}

export function readMarker({ known }: Known, name: string): CopyMarker {
  const path = `${known}/${name}`;
  const [made = "", goes = "", blank = ""] = isThere(path) ? smallText(path).split("\n") : [];
  return { made, goes, blank };
}

export function writeMarker(
  { known }: Known,
  name: string,
  { made, goes, blank }: CopyMarker,
): void {
  const [path, text] = [`${known}/${name}`, `${made}\n${goes}\n${blank}\n`];
  if (!isThere(path) || smallText(path) !== text) {
    bytesDurable(path, new TextEncoder().encode(text));
  }
}

export function removeMarker({ known }: Known, name: string): void {
  const path = `${known}/${name}`;
  if (isThere(path)) Deno.removeSync(path);
}
