/** Finds the volume that has a label, and chooses the identity of a new one. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { isDiskName } from "../../base/cluster/replicated_disk.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { LABELS_SINCE } from "../../base/volumes/labels.ts";
import { type Volume, volumePath } from "../../base/volumes/volume.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { diskExists } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import type { Ground } from "../operation.ts";
import { listVolumes, readVolume, type StoredVolume } from "./stored.ts";

/**
 * The disks of the volumes that have changed their labels. No later volume gets such a name, because
 * a restored configuration would open it under the other label.
 */
const RETIRED_FILE = TREE_FILES.renamedVolumes.path;
const RETIRED_MAX = 1500;

/** Returns null unless a volume has this label, and is not deleted. */
export function findVolume(files: Draft, label: string | null): StoredVolume | null {
  if (label === null) return null;
  const hasLabel = ({ name, remains }: Volume) => name === label && remains === null;
  const disk = nameDisk(label);
  const volume = readVolume(files, disk);
  if (volume !== null && hasLabel(volume)) return { disk, volume };
  return listVolumes(files).find((each) => hasLabel(each.volume)) ?? null;
}

export function requireVolume(files: Draft, label: string): StoredVolume {
  const found = findVolume(files, label);
  if (found !== null) return found;
  throw new ProblemError("storage.no-volume", `there is no volume "${label}"`);
}

export function requireFreeLabel(files: Draft, label: string): void {
  if (findVolume(files, label) === null) return;
  throw new ProblemError("storage.disk-exists", `the volume "${label}" already exists`);
}

/**
 * Returns the names of the disk and the mapping that a new volume gets. They follow from the tree
 * alone, because Proxmox VE asks for the path of a cloud-init drive before it creates that.
 */
export function chooseIdentity(files: Draft, label: string): { disk: string; device: string } {
  const retired = listRetired(files);
  for (let number = 0;; number++) {
    const device = number === 0 ? label : `${label}.${number}`;
    const disk = nameDisk(device);
    const isTaken = files.read(volumePath(disk)) !== null || diskExists(files, disk);
    if (!isTaken && !retired.includes(disk)) return { disk, device };
  }
}

export function retireIdentity(files: Draft, disk: string): void {
  const retired = [...new Set([...listRetired(files), disk])].slice(-RETIRED_MAX);
  files.write(RETIRED_FILE, `${retired.join("\n")}\n`);
}

/** Throws if a member would misread what `purpose` stores. */
export function requireLabels({ status }: Ground, purpose: string): void {
  const old = status.nodes.find(({ version }) => predates(version, LABELS_SINCE));
  if (old === undefined) return;
  const why = `${purpose} needs pentad ${LABELS_SINCE} on ${old.name}; run pentad upgrade --all`;
  throw new ProblemError("storage.volume-unready", why);
}

/** Shortens the name of a mapping to one that a disk can have. */
function nameDisk(device: string): string {
  if (isDiskName(device)) return device;
  return `${device.replaceAll(".", "_").slice(0, 23)}-${crc32(encodeText(device)).toString(16)}`;
}

function listRetired(files: Draft): readonly string[] {
  return files.text(RETIRED_FILE).split("\n").filter(isDiskName);
}
