/**
 * Where a node keeps its copy of a replicated disk: on a block device, in a file, or on a volume
 * that the node creates first. Pure.
 *
 * @module
 */

/**
 * Lets the node choose where to store its copy: in a volume group if one has room, otherwise in a
 * file.
 */
export const ANYWHERE = "*";
/**
 * The directory for file-backed disk copies; outside pentad's state directory, as they are user
 * data.
 */
export const FILES_FOLDER = "/var/lib/pentad-disks/";
/** udev links each zvol here, by its name. */
export const ZVOLS = "/dev/zvol/";
/** `GROUP/POOL` of LVM, or a dataset of ZFS. */
export const POOL_NAME = /^[\w+][\w+.-]*(\/[\w+][\w+.-]*)*$/;

/** What provides a thin pool. */
export type PoolKind = "lvm" | "zfs";

/** A device path, limited to characters that need no quoting in DRBD's configuration files. */
const DEVICE = /^\/dev(\/[\w+.:@-]+)+$/;
/** The name of a volume group, as permitted by lvm(8). */
const GROUP = /^[A-Za-z0-9_+.][\w+.-]{0,126}$/;
const PATH_MAX = 1024;

export function isDevicePath(place: string): boolean {
  return DEVICE.test(place) && !hasDots(place);
}

/** True if `place` is the path of a backing file, rather than a device or a directory. */
export function isFilePath(place: string): boolean {
  return isPath(place) && !place.endsWith("/") && !/^\/dev(\/|$)/.test(place);
}

/** True if the volume has yet to be created: in a volume group, or in a directory (`/PATH/`). */
export function isToBeMade(place: string): boolean {
  return place === ANYWHERE || GROUP.test(place) || (isPath(place) && place.endsWith("/"));
}

/**
 * Returns the place for a thin pool such as `pve/data`, and any other text as it is. That place looks
 * like a volume group, so an older node reports it as missing, and can still read the record.
 */
export function encodePool(text: string): string {
  return POOL_NAME.test(text) ? text.replaceAll("/", "++") : text;
}

/** Like {@link encodePool}, but a dataset such as `tank` cannot be taken for a volume group. */
export function encodePoolStrictly(name: string): string {
  return name.includes("/") ? encodePool(name) : `${name}++.`;
}

/** The reverse; null if the place is no thin pool. */
export function decodePool(place: string): string | null {
  if (!GROUP.test(place) || !/.\+\+./.test(place)) return null;
  return place.replaceAll("++", "/").replace(/\/\.$/, "");
}

/** Returns the dataset that holds a zvol; null for any other place. */
export function findDataset(place: string): string | null {
  return place.startsWith(ZVOLS) && place.slice(ZVOLS.length, place.lastIndexOf("/")) || null;
}

export function adviseExtension(kind: PoolKind): string {
  return kind === "lvm" ? "extend it with lvextend" : "raise its quota, or enlarge its ZFS pool";
}

/** Returns the path of the volume that a node creates for a disk in a volume group or directory. */
export function volumeIn(home: string, name: string): string {
  return home.startsWith("/") ? `${home}${name}.img` : `/dev/${home}/pentad-${name}`;
}

/**
 * Returns the volume group, dataset or directory in which a node has created the volume `place`; null
 * if an administrator has provided that device.
 */
export function homeOf(place: string, name: string): string | null {
  const dataset = findDataset(place);
  if (dataset !== null) return place.endsWith(`/pentad-${name}`) ? encodePool(dataset) : null;
  const group = place.split("/")[2] ?? "";
  const home = isFilePath(place) ? place.slice(0, place.lastIndexOf("/") + 1) : group;
  return volumeIn(home, name) === place ? home : null;
}

export function isPlace(place: string): boolean {
  return isDevicePath(place) || isFilePath(place) || isToBeMade(place);
}

function isPath(text: string): boolean {
  // deno-lint-ignore no-control-regex -- paths appear in events, which must stay on one line
  return text.length <= PATH_MAX && /^\/[^\x00-\x1f\x7f]+$/.test(text) && !hasDots(text);
}

function hasDots(path: string): boolean {
  return path.split("/").includes("..");
}
