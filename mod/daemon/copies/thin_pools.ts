/** This host's thin pools of LVM and ZFS. @module */
import { POOL_FULL_PERCENT, type PoolUse } from "../../base/cluster/disk_facts.ts";
import { findDataset } from "../../base/cluster/disk_place.ts";
import { DEFAULT_TUNING, type DiskTuning, parseRate } from "../../base/cluster/disk_tuning.ts";
import { LVM } from "./managers/lvm.ts";
import type { ThinPool, VolumeManager } from "./managers/manager.ts";
import { ZFS } from "./managers/zfs.ts";
import { locateInSysfs } from "../../host/linux/disk/device_paths.ts";
import { offThread, statPath } from "../../host/linux/fs/off_thread.ts";

export function chooseManager(volume: string): VolumeManager {
  return findDataset(volume) === null ? LVM : ZFS;
}

/** Asks only the managers of these volumes, because the other one may be missing, or hang. */
export async function listPools(volumes: readonly string[]): Promise<readonly ThinPool[]> {
  const managers = [...new Set(volumes.map(chooseManager))];
  return (await Promise.all(managers.map((each) => each.listPools()))).flat();
}

export async function findPool(volume: string): Promise<ThinPool | undefined> {
  return (await listPools([volume])).find(({ volumes }) => volumes.includes(volume));
}

export function findPoolUse(pools: readonly ThinPool[], volume: string): PoolUse | undefined {
  const pool = pools.find(({ volumes }) => volumes.includes(volume));
  return pool && { name: pool.name, percent: pool.percent };
}

/** Says why a pool gets no new or larger volume; null if it does. It may promise more than it has. */
export function whyPoolUnfit({ name, percent, isZeroing, remedy }: ThinPool): string | null {
  if (percent >= POOL_FULL_PERCENT) {
    return `the thin pool ${name} is at least ${percent} % full; ${remedy}`;
  }
  return isZeroing
    ? null
    : `the thin pool ${name} does not zero new blocks; run lvchange --zero y ${name}`;
}

/**
 * Keeps the target of a resynchronization thin. DRBD discards what is zero on the source only if a
 * request covers a whole chunk. Its rate controller cuts requests anywhere. A
 * fixed rate in steps of 10 MiB/s asks for whole MiB, ten times a second.
 */
export function tuneForPool(tuning: DiskTuning): DiskTuning {
  const rateMiB = (parseRate({ ...DEFAULT_TUNING, ...tuning }["c-max-rate"]) ?? 0) / 1024 ** 2;
  return {
    "rs-discard-granularity": "65536",
    "c-plan-ahead": "0",
    "resync-rate": `${10 * Math.max(1, Math.floor(rateMiB / 10))}M`,
    // Half of these pages may be in flight, which permits 80 MiB/s.
    "max-buffers": "4096",
    ...tuning,
  };
}

/**
 * DRBD in Linux 6.1 holds a device's largest discard in 32 bits. It takes a thin volume's 16 GiB for
 * none, and then writes out all zeros. The limit must be lower when DRBD attaches the volume.
 */
export async function limitDiscards(device: string): Promise<void> {
  const queue = `${locateInSysfs((await statPath(device))?.rdev ?? 0)}/queue`;
  // A device without discards refuses any limit.
  await offThread(`${queue}/discard_max_bytes`, (path) => Deno.writeTextFile(path, `${1024 ** 3}`))
    .catch(() => {});
}
