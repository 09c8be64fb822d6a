/** Describes replicated disks and scheduled copies for `pentad status`. @module */
import { isKernelRelease } from "../../base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { POOL_MODULE } from "../../base/platform/next_kernel.ts";
import type { ScheduledCopy } from "../../base/cluster/scheduled_copy.ts";
import { listMissing } from "../../base/volumes/snapshot.ts";
import type { Volume } from "../../base/volumes/volume.ts";
import type { DiskStatus, ScheduledStatus } from "../../node/view.ts";
import type { DrbdState } from "../../storage/mod.ts";
import { isPublicAddress } from "../../base/cluster/own_network.ts";
import { diskBytes } from "./growth/growth.ts";
import { listWrongSectors } from "../../base/replication/storage_traits.ts";

export function diskStatus(
  name: string,
  disk: ReplicatedDisk,
  { self, state, work, hosts, volume }: {
    readonly volume: Volume | null;
    /** The peer address of each member. */
    readonly hosts: Readonly<Record<string, string>>;
    readonly self: string;
    readonly state: DrbdState | null;
    readonly work: DiskStatus["work"];
  },
): DiskStatus {
  const { nodes, current, lastCurrent, at, minor, faults, flaws, identities, addresses } = disk;
  const peer = nodes.find((node) => node !== self) ?? null;
  const exposed = nodes.flatMap((node) => addresses[node] ?? hosts[node] ?? []).filter(
    isPublicAddress,
  );
  const pools = Object.entries(identities).flatMap(([node, { pool }]) =>
    pool ? [{ node, name: pool.name, percent: pool.percent }] : []
  );
  const kernels = Object.entries(identities).flatMap(([node, identity]) => {
    const { unfitKernel: kernel, kernelWithoutPool } = identity;
    if (isKernelRelease(kernel)) return [{ node, kernel }];
    if (!disk.hasPool || !isKernelRelease(kernelWithoutPool)) return [];
    return [{ node, kernel: kernelWithoutPool, module: POOL_MODULE }];
  });
  const wrongSectors = listWrongSectors(disk);
  const missing = volume === null
    ? []
    : listMissing(volume.snapshots, nodes).map((each) => ({ volume: volume.name, ...each }));
  return {
    ...{ name, device: `/dev/drbd${minor}`, nodes, current, since: new Date(at).toISOString() },
    size_bytes: diskBytes(minor) || null,
    writer: state?.isPrimary ? self : state?.isPeerPrimary ? peer : null,
    waits: state?.isFrozen === true,
    work,
    faults: Object.entries(faults).map(([node, why]) => ({ node, why })),
    flaws: Object.entries(flaws).map(([node, flaw]) => ({ node, flaw })),
    ...(exposed.length > 0 && { public_addresses: exposed }),
    ...(disk.sole && { sole_owner: disk.sole.node }),
    ...(disk.copyOf && { kept_copy: { source: disk.copyOf.name, bytes: disk.size ?? 0 } }),
    ...(missing.length > 0 && { missing_snapshots: missing }),
    ...(pools.length > 0 && { pools }),
    ...(wrongSectors.length > 0 && { wrong_sectors: wrongSectors }),
    ...(kernels.length > 0 && { unfit_kernels: kernels }),
    ...(current.length === 0 && { last_current: lastCurrent }),
  };
}

export function scheduledStatus(
  name: string,
  { path, source, everyMs, maxLossMs, snapshots, faults }: ScheduledCopy,
): ScheduledStatus {
  const others = Object.entries(snapshots).filter(([node]) => node !== source);
  return {
    name,
    path,
    source,
    every_ms: everyMs,
    max_loss_ms: maxLossMs,
    copies: others.map(([node, held]) => ({
      node,
      as_of: held === null ? null : new Date(held.at).toISOString(),
      fault: faults[node] ?? faults[source] ?? null,
    })),
  };
}
