/**
 * `ha/volumes/DISK`: a volume of a Proxmox VE storage. Its data is the replicated disk of the same
 * name, whose record stays apart, because older versions drop the fields that they do not know.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { VOLUMES_FOLDER } from "../tree_paths.ts";
import { isBetween, isDiskName } from "../cluster/replicated_disk.ts";
import { isNode, isSize, matches, SECTOR_BYTES } from "./fields.ts";
import { isSnapshot, type Snapshot, SNAPSHOT_ID } from "./snapshot.ts";
import { isDevicePath } from "../cluster/disk_place.ts";

export { SECTOR_BYTES, VOLUMES_FOLDER };

/** Followed by {@link nameDevice}, this is the device that Proxmox VE opens. */
export const DEVICE_PREFIX = "/dev/mapper/pentad_";
/** Has a file with DRBD's minor number for each volume that this host may have promoted. */
export const MINORS_FOLDER = "/run/pentad-volumes";
/** Has an empty file `VMID.DEVICE` for each volume and each of its owners. */
export const OWNERS_FOLDER = `${MINORS_FOLDER}/owners`;
/** The type in `storage.cfg`, and the ID of the storage that `protect` creates. */
export const STORAGE_TYPE = "pentad";
/** The ID tells the type, so a guest's definition alone says which volumes are pentad's. */
export const STORAGE_ID = /^pentad(?:-[\w.-]{1,64})?$/;
export const VOLUME_NAME = /^(?:vm|base)-(\d{1,9})-[\w.-]{1,80}$/;
/** The snapshot from which a template is cloned. Proxmox VE gives no snapshot such a name. */
export const BASE_SNAPSHOT = "__base__";

export const PHASES = ["wanted", "expected", "sending", "held", "sent"] as const;
const DEVICE_NAME = /^\w[\w.-]{0,110}$/;
const BYTES_MAX = 60 * 1024;

/** A node's request that the other one let go of the volume. */
export interface Claim {
  readonly node: string;
  /**
   * `wanted`: only if nobody uses it. The others are the steps of a live migration to `node`
   * (`mod/storage/volumes/DESIGN.md`).
   */
  readonly phase: typeof PHASES[number];
  /** The guest that migrates. Older versions leave it out, and mean the one in the label. */
  readonly vmid?: number | undefined;
}

/** The snapshot whose blocks a clone shares. */
export interface CloneOrigin {
  /** Its ID. */
  readonly snapshot: string;
  /** The origin's device on each node that makes a clone. The other node copies the data. */
  readonly places: Readonly<Record<string, string>>;
}

export interface Volume {
  /** Its label: the name that Proxmox VE knows, such as `vm-100-disk-0`. */
  readonly name: string;
  /** The name of its mapping, unless that is its label. */
  readonly device?: string | undefined;
  /** When it was created, in milliseconds since 1970; older versions leave it out. */
  readonly createdAt?: number | undefined;
  /** Present while a clone is being created. */
  readonly origin?: CloneOrigin | undefined;
  readonly storage: string;
  /** The exact size that the guest sees. The disk may be larger. */
  readonly bytes: number;
  readonly snapshots: readonly Snapshot[];
  readonly claim: Claim | null;
  /** The ID of the snapshot that is being written back. Until then, the data is of no use. */
  readonly rollback: string | null;
  /** While the disk grows: the offset at which each copy has its former metadata. */
  readonly residue?: number | undefined;
  /** Set if it was created in place of a guest's volumes, which may still have filled the pool. */
  readonly isReplacement?: true | undefined;
  /** Set by a restore of the configuration, until `bytes` has been compared with the disk. */
  readonly isRestored?: true | undefined;
  /** Null unless the volume was deleted: then the copies that are still to be removed, by node. */
  readonly remains: Readonly<Record<string, string>> | null;
}

/** Returns the name of a volume's mapping, which stays the same when its label changes. */
export function nameDevice({ device, name }: Volume): string {
  return device ?? name;
}

export function volumePath(disk: string): string {
  return `${VOLUMES_FOLDER}/${disk}`;
}

/** Returns the disk whose volume the file at `path` describes; null for other files. */
export function volumeAt(path: string): string | null {
  const disk = path.slice(VOLUMES_FOLDER.length + 1);
  return path === volumePath(disk) && isDiskName(disk) ? disk : null;
}

/** Returns null if the record is invalid. */
export function parseVolume(bytes: Uint8Array): Volume | null {
  if (bytes.length > BYTES_MAX) return null;
  try {
    const value: unknown = JSON.parse(decodeText(bytes) ?? "");
    return isVolume(value) ? value : null;
  } catch {
    return null;
  }
}

export function printVolume(volume: Volume): Uint8Array {
  return encodeText(`${JSON.stringify(volume)}\n`);
}

function isVolume(value: unknown): value is Volume {
  const { name, storage, bytes, snapshots, claim, rollback, residue, remains } = Object(value);
  const { device = name, createdAt = 0, origin } = Object(value);
  return matches(name, VOLUME_NAME) && matches(storage, STORAGE_ID) && isSize(bytes) &&
    matches(device, DEVICE_NAME) && isBetween(createdAt, 0) &&
    (origin === undefined || isOrigin(origin)) &&
    Array.isArray(snapshots) && snapshots.every(isSnapshot) &&
    (residue === undefined || isSize(residue)) &&
    (claim === null || isClaim(claim)) &&
    (rollback === null || matches(rollback, SNAPSHOT_ID)) &&
    (remains === null || Object.values(remains).every((place) => typeof place === "string"));
}

function isOrigin(value: unknown): value is CloneOrigin {
  const { snapshot, places } = Object(value);
  return matches(snapshot, SNAPSHOT_ID) && places instanceof Object &&
    Object.values(places).every((place) => typeof place === "string" && isDevicePath(place));
}

function isClaim(value: unknown): value is Claim {
  const { node, phase, vmid = 0 } = Object(value);
  return isNode(node) && PHASES.includes(phase) && isBetween(vmid, 0);
}
