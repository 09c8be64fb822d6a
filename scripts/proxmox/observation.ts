/**
 * Reads what one twin has. The data comes from below DRBD, so that looking activates nothing in
 * pentad, and sees each copy.
 *
 * @module
 */
import { CLOUD_INIT, type Drive, listDrives } from "../../mod/base/proxmox/drives.ts";
import type { Cluster } from "./cluster.ts";
import type { Guest } from "./guests.ts";
import type { Host } from "./host.ts";
import { type Backing, type ListedVolume, listLogicalVolumes } from "./inventory.ts";

/** The file to which a container appends a line for each write, on each of its volumes. */
export const WRITES_FILE = "writes";

/** A saved memory is at the start of a volume of more than 500 MiB. */
const OPAQUE_BYTES_MAX = 8 * 1024 ** 2;

/** The hashes of blocks by their offsets, or the lines of {@link WRITES_FILE} by their first words. */
export type Content = Readonly<Record<string, string>>;

export interface ObservedCopy {
  readonly node: string;
  /** Null for a file system of ZFS, which is no measure for ext4. */
  readonly allocated: number | null;
  readonly blocks: Content;
  readonly content: Content;
}

export interface ObservedVolume extends Omit<ListedVolume, "copies"> {
  /** Its first place in the definition, such as `scsi0`, by which its twin is found. */
  readonly role: string;
  /** `opaque` data contains keys or times, and so differs from its twin's. */
  readonly format: "blocks" | "files" | "opaque";
  readonly copies: readonly ObservedCopy[];
}

export interface Observation {
  readonly vmid: number;
  readonly guest: Pick<Guest, "definition" | "isRunning"> | undefined;
  readonly volumes: readonly ObservedVolume[];
}

/** Returns a drive's volume, without the base that ZFS names for a linked clone. */
export function volumeOf({ source }: Drive): string {
  return source.replace(/:.*\//, ":");
}

/** Reads the volumes that the guest attaches, and those that carry its VMID. */
export async function observe(
  cluster: Cluster,
  { vmid, guest }: { readonly vmid: number; readonly guest: Guest | undefined },
  listed: readonly ListedVolume[],
): Promise<Observation> {
  const drives = listDrives(guest?.definition ?? "");
  const volumes: ObservedVolume[] = [];
  let unattached = 0;
  for (const volume of listed.toSorted((a, b) => a.id.localeCompare(b.id))) {
    const drive = drives.find((each) => volumeOf(each) === volume.id);
    if (drive === undefined && volume.vmid !== vmid) continue;
    const role = drive
      ? [drive.key, drive.snapshot].filter(Boolean).join("@")
      : `unattached${unattached++}`;
    const isOpaque = role.startsWith("tpmstate") || volume.id.includes("-state-") ||
      CLOUD_INIT.test(volume.id);
    const format = guest?.kind === "ct" ? "files" : isOpaque ? "opaque" : "blocks";
    const bytes = Math.min(volume.bytes, isOpaque ? OPAQUE_BYTES_MAX : Infinity);
    const copies = await Promise.all(
      volume.copies.map((copy) => readCopy(cluster.host(copy.node), { ...copy, bytes }, format)),
    );
    volumes.push({ ...volume, role, format, copies });
  }
  return { vmid, guest, volumes };
}

async function readCopy(
  host: Host,
  backing: Backing,
  format: ObservedVolume["format"],
): Promise<ObservedCopy> {
  const { node, path, directory, bytes, allocated } = backing;
  if (directory !== undefined) {
    const [text = ""] = Object.values(await host.readFiles(`${directory}/${WRITES_FILE}`));
    return { node, allocated: null, blocks: {}, content: parseLines(text) };
  }
  if (allocated === null) {
    // Proxmox VE keeps a template's volumes inactive, and activates any volume that it needs.
    await host.must(`lvchange --activate y --ignoreactivationskip ${path}`);
    const [active] = await listLogicalVolumes(host, path);
    return await readCopy(host, { ...backing, allocated: active?.allocated ?? 0 }, format);
  }

  const blocks = await host.hashBlocks(path, bytes);
  if (format !== "files") return { node, allocated, blocks, content: blocks };
  const text = await host.must(`debugfs -c -D -R 'cat /${WRITES_FILE}' ${path}`);
  return { node, allocated, blocks, content: parseLines(text) };
}

function parseLines(text: string): Content {
  return Object.fromEntries(
    [...text.matchAll(/^(write-\d+) (\w+)$/gm)].map((line) => line.slice(1)),
  );
}
