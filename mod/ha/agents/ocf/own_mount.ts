/**
 * The mounts that `pentad protect` defines. Their agent, `Filesystem`, starts dozens of programs for
 * one system call, so the driver tries that call first. The agent still gets every unusual case,
 * unless a user can redirect the path or the agent is not installed (`mount_guard.ts`). Pure.
 *
 * @module
 */
import { MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import { findPoolDevice } from "../../../base/snapshots/mappings.ts";
import type { MountSpec } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import { formatMetadata } from "./built_in.ts";

const PARAMETERS = ["device", "directory", "fstype", "options", "force_unmount"];
/** With the agent's own timeouts. */
export const OWN_MOUNT_METADATA: string = formatMetadata("Filesystem", PARAMETERS, 40);

/** Returns null for any other resource, and once an administrator has added an option. */
export function findOwnMount(action: OcfAction): Omit<MountSpec, "id"> | null {
  const { provider, type, parameters, checkLevel } = action;
  if (provider !== "heartbeat" || type !== "Filesystem" || checkLevel !== 0) return null;
  if (Object.keys(parameters).some((name) => !PARAMETERS.includes(name))) return null;
  const { device: source = "", directory: target = "", fstype, options } = parameters;
  if (fstype === "none" && options === "bind" && isOwn(source) && target.startsWith("/")) {
    return { type: "bind", source, target };
  }
  return options === undefined ? findServiceDisk(action) : null;
}

/** True for such a mount even with an administrator's mount options, or XFS. It needs no agent. */
export function isServiceMount(action: OcfAction): boolean {
  const { options = "", ...given } = action.parameters;
  const rest = given.fstype === "xfs" ? { ...given, fstype: "ext4" } : given;
  const parameters = options.split(",").includes("bind") ? { ...rest, options: "bind" } : rest;
  return findOwnMount({ ...action, parameters }) !== null;
}

/** Returns the mount of a service's disk, whichever options it has; null for any other resource. */
export function findServiceDisk(action: OcfAction): Omit<MountSpec, "id"> | null {
  if (action.provider !== "heartbeat" || action.type !== "Filesystem") return null;
  const { device: source = "", directory: target = "", fstype } = action.parameters;
  const isDisk = fstype === "ext4" && /^\/dev\/drbd\d+$/.test(findPoolDevice(source) ?? source);
  return isDisk && isOwn(target) ? { type: "ext4", source, target } : null;
}

function isOwn(path: string): boolean {
  return path.startsWith(`${MOUNTS_FOLDER}/`);
}
