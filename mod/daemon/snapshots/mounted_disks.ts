/** Finds the services that have snapshots, and those whose disks this host has. @module */
import { diskPath, parseDisk } from "../../base/cluster/replicated_disk.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { findPoolDevice } from "../../base/snapshots/mappings.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import { mountAt, readMounts } from "../../host/linux/fuse/mountinfo.ts";
import { rootOf } from "../../operations/protect/group/members.ts";
import { parsePlans, type Plan } from "../../operations/protect/plan.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";

/** A protected service whose disk has a pool. */
export interface PoolDisk {
  readonly name: string;
  /** Where the host that runs the service mounts the disk. */
  readonly root: string;
  readonly plan: Plan;
}

/** Reads this node's copy of the tree, so it needs no majority. */
export function listPoolDisks({ node: { config } }: NodeRuntime): readonly PoolDisk[] {
  const read = (path: string) => config.read(path) ?? new Uint8Array();
  return (parsePlans(decodeText(read(PROTECTED_FILE)) ?? "") ?? [])
    .filter(({ service, disk }) => disk && parseDisk(read(diskPath(service.name)))?.hasPool)
    .map((plan) => ({ name: plan.service.name, root: rootOf(plan), plan }));
}

/** The kernel decides, so a disk also counts while HA is disarmed, or the service is unmanaged. */
export function listMountedDisks(
  runtime: NodeRuntime,
  disks = listPoolDisks(runtime),
): readonly PoolDisk[] {
  const mounts = disks.length === 0 ? [] : readMounts();
  return disks.filter(({ root, plan }) => {
    const source = mountAt(mounts, root)?.source;
    // A disk that is being converted counts once its mount or its plan says that this is done.
    return source !== undefined && (findPoolDevice(source) ?? plan.disk?.deviceBytes) !== undefined;
  });
}
