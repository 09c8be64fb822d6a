/**
 * This host's persistent state for its copies of replicated disks: one file per disk, which
 * survives a reboot. The same directory holds empty marker files: one for each scheduled copy, and
 * `minor-N` for each disk, because DRBD sometimes identifies a disk by its minor number.
 *
 * @module
 */
import {
  listFolder,
  readSmallText,
  removePath,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";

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
  /**
   * The device UUID of metadata that this host has replaced with its own. The disk's record still
   * names it if the power or the majority was lost before the new UUID could be stored.
   */
  readonly replaced: string;
  /** The former size of an enlarged device, until DRBD's metadata is at its new end; otherwise 0. */
  readonly metadataEnd: number;
}

/** The names of the disks that were set up on this host. */
export async function disksHere({ known }: Known): Promise<readonly string[]> {
  const names = await listFolder(known);
  const texts = await Promise.all(names.map((name) => readSmallText(`${known}/${name}`)));
  return names.filter((_, at) => Boolean(texts[at]));
}

export async function readMarker({ known }: Known, name: string): Promise<CopyMarker> {
  const lines = (await readSmallText(`${known}/${name}`))?.split("\n") ?? [];
  const [made = "", goes = "", blank = "", wish = "", place = "", replaced = ""] = lines;
  const chosen = place === "" ? null : { wish, place };
  return { made, goes, blank, chosen, replaced, metadataEnd: Number(lines[6]) || 0 };
}

export async function writeMarker(
  { known }: Known,
  name: string,
  { made, goes, blank, chosen, replaced, metadataEnd }: CopyMarker,
): Promise<void> {
  const lines = [made, goes, blank, chosen?.wish ?? "", chosen?.place ?? "", replaced];
  if (metadataEnd > 0) lines.push(String(metadataEnd));
  const [path, text] = [`${known}/${name}`, `${lines.join("\n")}\n`];
  if (await readSmallText(path) !== text) await writeDurably(path, text);
}

export async function removeMarker({ known }: Known, name: string): Promise<void> {
  await removePath(`${known}/${name}`);
}
