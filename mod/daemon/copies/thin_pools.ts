/** This host's thin pools of LVM. @module */
import type { PoolUse } from "../../base/cluster/disk_facts.ts";
import { DEFAULT_TUNING, type DiskTuning } from "../../base/cluster/disk_tuning.ts";
import { mustLvm, run } from "./programs.ts";

const COLUMNS = "vg_name,lv_name,lv_attr,pool_lv,lv_size,data_percent,metadata_percent";
/** Each change of level is a commit. */
const LEVELS = [100, 90, 80];

export interface ThinPool extends PoolUse {
  readonly group: string;
  readonly free: number;
  /** Otherwise the unwritten part of a chunk has old data, which differs between the hosts. */
  readonly isZeroing: boolean;
  /** The paths of its volumes. */
  readonly volumes: readonly string[];
}

/** Starts with the pool that has the most room. */
export async function listPools(): Promise<readonly ThinPool[]> {
  const format = ["--noheadings", "--nosuffix", "--units", "b", "--separator", ";", "-o", COLUMNS];
  const rows = (await mustLvm("lvs", ...format)).split("\n").map((line) => line.trim().split(";"));
  return rows.flatMap(([group = "", pool, attributes = "", , size, data, metadata]) => {
    if (attributes[0] !== "t") return [];
    const used = Math.max(Number(data), Number(metadata));
    return [{
      name: `${group}/${pool}`,
      percent: LEVELS.find((level) => used >= level) ?? 0,
      group,
      free: Number(size) * (1 - Number(data) / 100),
      isZeroing: attributes[7] === "z",
      volumes: rows.filter((row) => row[0] === group && row[3] === pool).map((row) =>
        `/dev/${group}/${row[1]}`
      ),
    }];
  }).sort((a, b) => b.free - a.free);
}

export function findPoolUse(pools: readonly ThinPool[], volume: string): PoolUse | undefined {
  const pool = pools.find(({ volumes }) => volumes.includes(volume));
  return pool && { name: pool.name, percent: pool.percent };
}

/** Says why a pool gets no new or larger volume; null if it does. It may promise more than it has. */
export function whyPoolUnfit({ name, percent, isZeroing }: ThinPool): string | null {
  if (percent >= 90) {
    return `the thin pool ${name} is at least ${percent} % full; extend it with lvextend`;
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
  const [, number, unit = ""] =
    /^(\d+)([kmg]?)/i.exec({ ...DEFAULT_TUNING, ...tuning }["c-max-rate"] ?? "") ?? [];
  const rateMiB = Number(number ?? 0) * 1024 ** ("kmg".indexOf(unit.toLowerCase()) - 1);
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
  const script = 'echo 1073741824 > "/sys/dev/block/$(mountpoint -x "$1")/queue/discard_max_bytes"';
  await run("sh", "-c", script, "sh", device);
}
