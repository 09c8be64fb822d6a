/**
 * Decides which file systems an observer watches. Each local one is watched, moves with a resource, or
 * is a gap. An unread event keeps its file system busy, so none that pentad may unmount is watched.
 *
 * @module
 */
import {
  ANY_DISK,
  isHarmless,
  isWithin,
  MOUNTS_FOLDER,
} from "../../../base/requirements/places.ts";
import { type Mount, mountAt, mountBelow } from "../fuse/mountinfo.ts";
import type { Fanotify } from "./fanotify.ts";
import { readText } from "./files.ts";

const SYSTEM = ["/", "/var/lib"];
const DRBD_DEVICE = /^147:/;
/** Nobody can keep a file on these. A chroot has them in unusual places. */
const UNWRITABLE =
  /^(proc|sysfs|dev(pts|tmpfs)|cgroup2?|nsfs|mqueue|rpc_pipefs|squashfs|fuse\.(lxcfs|pentad|snapfuse))$/;

/** True if a look at it waits for a server or a process, which may be dead. */
export function isRemote({ type }: Mount): boolean {
  return /^(nfs4?|cifs|smb3|ceph|autofs|gfs2|ocfs2|fuse(\..*)?)$/.test(type);
}

export class Coverage {
  /** The mount points of the local file systems that cannot be watched. */
  gaps: readonly string[] = [];
  readonly #group: Pick<Fanotify, "watch" | "ignoreMount">;
  #watched: ReadonlySet<string> = new Set();

  constructor(group: Pick<Fanotify, "watch" | "ignoreMount">) {
    this.#group = group;
  }

  /**
   * Follows the host's mounts. Resources unmount the `managed` paths. Each mark is set again, because
   * it ends with its mount, and the next one there may have the same IDs.
   */
  update(mounts: readonly Mount[], managed: readonly string[]): void {
    const moving = new Set(
      mounts.filter(({ target, device }) =>
        managed.includes(target) || target.startsWith(`${MOUNTS_FOLDER}/`) ||
        DRBD_DEVICE.test(device)
      ).map(({ device }) => device),
    );
    // A resource may be a mere bind mount of the system's own file system.
    for (const path of SYSTEM) moving.delete(mountBelow(mounts, path)?.device ?? "");

    const watched = new Set<string>();
    const gaps = [];
    for (const mount of mounts.filter((each) => mayHoldData(each, mounts))) {
      const { target, device, type, source } = mount;
      if (moving.has(device)) {
        if (this.#watched.has(device)) this.#group.watch(target, "remove");
      } else if (managed.includes(ANY_DISK) && mayBeShared(mount, mounts)) {
        if (this.#watched.has(device)) this.#group.watch(target, "remove");
        gaps.push(target);
      } else if (!isRemote(mount)) {
        this.#group.ignoreMount(target);
        if (this.#group.watch(target, "add")) watched.add(device);
        else gaps.push(target);
      } else if (type.startsWith("fuse") && !source.includes(":")) gaps.push(target);
    }
    this.#watched = watched;
    this.gaps = gaps;
  }
}

/** False for a file system that no other host can mount, or that this one mounts at boot. */
function mayBeShared({ source, type, device }: Mount, mounts: readonly Mount[]): boolean {
  if (!source.startsWith("/dev/") && type !== "zfs") return false;
  const atBoot = readText("/etc/fstab").split("\n").filter((line) => !/^\s*#|noauto/.test(line))
    .map((line) => mountAt(mounts, line.trim().split(/\s+/)[1] ?? ""));
  return ![...atBoot, ...SYSTEM.map((path) => mountBelow(mounts, path))]
    .some((each) => each?.device === device);
}

function mayHoldData(mount: Mount, mounts: readonly Mount[]): boolean {
  const { target, type, parent } = mount;
  if (UNWRITABLE.test(type) || (isHarmless(target) && !isWithin(target, "/var/log"))) return false;
  // The path of a covered mount leads to another file system, which may be a service's disk.
  const isCovered = mounts.some((each) =>
    each.parent === parent && target.startsWith(`${each.target}/`)
  );
  return !isCovered && mountAt(mounts, target) === mount;
}
