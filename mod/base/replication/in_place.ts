/**
 * A disk that is protected in place was an administrator's volume before, and its file system fills
 * that device. So DRBD keeps its metadata elsewhere. Pure.
 *
 * @module
 */
import { homeOf, isDevicePath } from "../cluster/disk_place.ts";

/** systemd prefers a unit in this directory to the administrator's own, and to /etc/fstab. */
export const OVERRIDES_FOLDER = "/etc/systemd/system.control";
export const RULES_FOLDER = "/etc/udev/rules.d";

const BYTES_PER_ENTRY = 512;
const SPARE_BYTES = 4 * 1024 ** 2;

/** What the record of such a disk knows about the file system. */
export interface FormerMount {
  readonly uuid: string;
  /** The name of its mount unit, whether that came from a file or from /etc/fstab. */
  readonly unit: string;
}

/** A data directory that is the mount point of a volume. */
export interface OwnVolume extends FormerMount {
  readonly path: string;
  /** A name that the device keeps after a boot. For `unprotect`, this may be a file. */
  readonly device: string;
  readonly bytes: number;
  /** The least that a program can write. Each copy must accept that. */
  readonly sectorBytes: number;
  readonly type: "ext4" | "xfs";
  /** The fields of its line in /etc/fstab. A mount unit is described in the same way. */
  readonly entry: { readonly source: string; readonly options: string; readonly pass: number };
  /** A random word in the names of pentad's directories on the volume. */
  readonly token: string;
}

/** A directory that lies on a volume apart from the system's, and whether that can stay in place. */
export type VolumeFinding =
  & { readonly path: string; readonly usedBytes: number; readonly freeBytes: number }
  & ({ readonly obstacle: string } | { readonly volume: OwnVolume; readonly topEntries: number });

/** `root` is where the service's disk is mounted. */
export interface VolumeHandover {
  readonly volume: OwnVolume;
  readonly root: string;
}

interface VolumeLack {
  readonly what: string;
  readonly remedy: string;
}

export interface InPlaceVerbs {
  "inspect-volumes"(request: { paths: readonly string[] }): readonly VolumeFinding[];
  "check-volume-standby"(
    request: { volume: OwnVolume; device: string | null },
  ): readonly VolumeLack[];
  "list-rename-obstacles"(request: { path: string }): readonly VolumeLack[];
  "take-volume"(request: VolumeHandover): void;
  /** `copies` are the places on the disk whose content the host has elsewhere. */
  "return-volume"(request: VolumeHandover & { copies: readonly string[] }): void;
}

/** Returns the free space that it takes to move so many entries, which need a second directory meanwhile. */
export function sizeRenames(entries: number): number {
  return entries * BYTES_PER_ENTRY + SPARE_BYTES;
}

/** Both fields end up in a host's configuration, so neither may need quoting. */
export function isFormerMount(value: unknown): value is FormerMount {
  const { uuid, unit } = Object(value);
  return typeof uuid === "string" && /^[0-9a-f-]{36}$/.test(uuid) &&
    typeof unit === "string" && /^[\w\\][\w:.\\-]{0,230}\.mount$/.test(unit);
}

/** Returns true if the copy at `place` has external metadata. A volume that pentad creates never has. */
export function hasExternalMetadata(
  name: string,
  { inPlace }: { readonly inPlace?: FormerMount | undefined },
  place: string,
): boolean {
  return inPlace !== undefined && isDevicePath(place) && homeOf(place, name) === null;
}

/** Returns the volume's mount options, without those that only say when it is mounted. */
export function listMountOptions({ type, entry }: OwnVolume): string[] {
  const own = entry.options.split(",")
    .filter((option) => !/^(|defaults|rw|auto|nofail|nouuid|comment=.*|x-.*)$/i.test(option));
  // A host that was cloned from the other one may have mounted a file system with the same UUID.
  return type === "xfs" ? [...own, "nouuid"] : own;
}
