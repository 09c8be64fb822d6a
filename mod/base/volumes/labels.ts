/**
 * Finds a volume by its label, which is the name that Proxmox VE knows. A label can change, and pass
 * to another volume. The name of the volume's disk is its identity, and never changes.
 *
 * @module
 */
import { ProblemError } from "../problem/problem.ts";
import {
  DEVICE_PREFIX,
  nameDevice,
  parseVolume,
  STORAGE_ID,
  VOLUME_NAME,
  volumeAt,
} from "./volume.ts";

/** Older nodes take a volume's label for its identity, and for its owner. */
export const LABELS_SINCE = "0.4.0";

/** A disk, with `STORAGE:LABEL` if it holds a volume. */
export interface LabelledDisk {
  readonly name: string;
  readonly volume?: string | undefined;
}

/** An index of the volumes that are not deleted. */
export class VolumeLabels {
  /** Changes whenever a lookup may have another result. */
  revision = 0;
  readonly #disks = new Map<string, string>();
  readonly #volumeIds = new Map<string, string>();
  readonly #devices = new Map<string, string>();

  clear(): void {
    this.#devices.clear();
    this.#disks.clear();
    this.#volumeIds.clear();
    this.revision++;
  }

  /** Takes note of any file in the tree; `bytes` is null if it was removed. */
  note(path: string, bytes: Uint8Array | null): void {
    const disk = volumeAt(path);
    if (disk === null) return;
    const volume = bytes && parseVolume(bytes);
    const volumeId = volume?.remains === null ? `${volume.storage}:${volume.name}` : undefined;
    if (volume === null) this.#devices.delete(disk);
    else this.#devices.set(disk, DEVICE_PREFIX + nameDevice(volume));

    const former = this.#volumeIds.get(disk);
    if (former === volumeId) return;

    this.revision++;
    this.#volumeIds.delete(disk);
    // The same transaction may have given the former label to another volume already.
    const freed = parseLabel(former ?? "");
    if (freed !== null && this.#disks.get(freed) === disk) this.#disks.delete(freed);
    if (volume === null || volumeId === undefined) return;
    this.#volumeIds.set(disk, volumeId);
    this.#disks.set(volume.name, disk);
  }

  findDisk(label: string | null): string | null {
    return this.#disks.get(label ?? "") ?? null;
  }

  /** Returns the path that a guest opens for `STORAGE:LABEL`; null if that is no volume. */
  findDevice(volumeId: string): string | null {
    return this.#devices.get(this.findDisk(parseLabel(volumeId)) ?? "") ?? null;
  }

  describe(disk: string): LabelledDisk {
    const volume = this.#volumeIds.get(disk);
    return volume === undefined ? { name: disk } : { name: disk, volume };
  }
}

/** Returns the label in a volume ID such as `pentad:vm-100-disk-0`; null for other storages. */
export function parseLabel(volumeId: string): string | null {
  const [storage = "", label = ""] = volumeId.split(":");
  return STORAGE_ID.test(storage) && VOLUME_NAME.test(label) ? label : null;
}

/** Returns the number in a label. That guest need not be the volume's owner. */
export function parseVmid(label: string): number {
  return Number(VOLUME_NAME.exec(label)?.[1]);
}

/** True for the label of a template's volume, which is read-only. */
export function isBase(label: string): boolean {
  return label.startsWith("base-");
}

/** True if a user's name for a disk has to go through {@link resolveDisk}. */
export function mayNameVolume(text: string): boolean {
  return VOLUME_NAME.test(text) || parseLabel(text) !== null;
}

/** Returns what to call a disk in front of users. Every command accepts that name. */
export function showDiskName({ name, volume }: LabelledDisk): string {
  return volume === undefined || parseLabel(volume) === name ? name : volume;
}

/** Returns the disk that a user means by its name, label or volume ID. Throws if two match. */
export function resolveDisk(disks: readonly LabelledDisk[], given: string): string {
  const [disk, other] = disks.filter(({ name, volume }) =>
    [name, volume, parseLabel(volume ?? "")].includes(given)
  );
  if (disk === undefined || other === undefined) return disk?.name ?? given;
  const choices = `${showDiskName(disk)} or ${showDiskName(other)}`;
  throw new ProblemError("storage.no-disk", `"${given}" is ambiguous; specify ${choices}`);
}
