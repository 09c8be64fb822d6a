/**
 * Determines from sysfs what a device file is and which paths lead to its disk
 * (Documentation/ABI/stable/sysfs-block, scsi_generic, and dm's `dm/uuid`).
 *
 * @module
 */
import type { DiskFailure } from "../../ports.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { existsInMemory } from "../fs/memory_paths.ts";

/** The device files of a disk. */
export interface DevicePlace {
  readonly kind: "scsi" | "nvme";
  /** The device file for reading and writing blocks. */
  readonly data: string;
  /** The device files to send SCSI or NVMe commands to: one per path (I_T nexus), never none. */
  readonly paths: readonly string[];
}

/** Where sysfs is mounted. */
const SYS = "/sys";
/** Major number of SCSI generic devices: SCSI_GENERIC_MAJOR in linux/major.h. */
const SG_MAJOR = 21;
/** Maximum number of paths to one disk; any more is treated as an error. */
export const PATHS_MAX = 64;

/**
 * The states in which a path accepts commands: one for a SCSI device (`sdev_states` in
 * drivers/scsi/scsi_sysfs.c), and one for an NVMe controller (drivers/nvme/host/sysfs.c).
 */
const WORKING: readonly string[] = ["running", "live"];

/** Finds the device files for `path`, whose device number is `rdev`. */
export function placeOf(path: string, rdev: number, sys = SYS): DevicePlace | DiskFailure {
  const { major, minor } = split(rdev);
  if (major === SG_MAJOR) return placeOfGeneric(path, minor, sys);
  const folder = `${sys}/dev/block/${major}:${minor}`;
  if (existsInMemory(`${folder}/partition`)) {
    return { failure: "unsupported", detail: `"${path}" is a partition; use the whole disk` };
  }
  if (/^mpath-/.test(readableValue(`${folder}/dm/uuid`) ?? "")) {
    const slaves = readableNames(`${folder}/slaves`);
    // Leave out paths whose link is down: opening one fails, or blocks until the kernel gives up.
    const alive = slaves.filter((name) => {
      const state = readableValue(`${folder}/slaves/${name}/device/state`);
      return state === null || WORKING.includes(state);
    });
    const paths = (alive.length > 0 ? alive : slaves).map((name) => `/dev/${name}`);
    const count = paths.length;
    const kind = slaves.every((name) => /^nvme/.test(name)) ? "nvme" : "scsi";
    if (count >= 1 && count <= PATHS_MAX) return { kind, data: path, paths };
    return { failure: "absent", detail: `"${path}" has ${count} paths` };
  }
  const nvme = readableNames(`${folder}/device`).some((name) => /^nvme\d/.test(name)) ||
    /^\/dev\/nvme/.test(path);
  return { kind: nvme ? "nvme" : "scsi", data: path, paths: [path] };
}

/** Returns the directory in sysfs of the block device with this number. */
export function locateInSysfs(rdev: number): string {
  const { major, minor } = split(rdev);
  return `/sys/dev/block/${major}:${minor}`;
}

/** Splits a device number into its major and minor number, as sys/sysmacros.h does. */
function split(rdev: number): { major: number; minor: number } {
  const low = rdev >>> 0;
  const high = Math.floor(rdev / 2 ** 32);
  const major = ((low >>> 8) & 0xfff) | ((high & 0xfffff000) >>> 0);
  const minor = (low & 0xff) | ((low >>> 12) & 0xffffff00);
  return { major, minor };
}

/**
 * Finds the disk that belongs to a SCSI generic device. Commands then go to the generic device,
 * reads and writes to the disk.
 */
function placeOfGeneric(path: string, minor: number, sys: string): DevicePlace | DiskFailure {
  const blocks = readableNames(`${sys}/class/scsi_generic/sg${minor}/device/block`);
  const [name] = blocks;
  if (name === undefined) {
    return { failure: "unsupported", detail: `"${path}" is not a disk` };
  }
  return { kind: "scsi", data: `/dev/${name}`, paths: [path] };
}
