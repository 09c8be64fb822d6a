/** Logical volumes, thin pools and their snapshots. @module */
import type { PoolRoom } from "../../../base/cluster/disk_facts.ts";
import { adviseExtension } from "../../../base/cluster/disk_place.ts";
import { LVM_FUNCTION, mustLvm, runLvm, runLvmShell } from "../programs.ts";
import { CHECK_THIN_DELTA, FIELD_FUNCTION, FIND_RANGES } from "../scheduled/thin_transfer.ts";
import { roundToLevel, type SnapshotName, type ThinPool, type VolumeManager } from "./manager.ts";

const COLUMNS = "vg_name,lv_name,lv_attr,pool_lv,lv_size,data_percent,metadata_percent";
/** LVM tag of the volumes that pentad has created, and may delete. */
const TAG = "pentad";
/**
 * LVM reserves and locks memory before it suspends a volume, in case the host pages to that. It never
 * does to a guest's, and this takes two thirds of a snapshot's time.
 */
const NO_RESERVE = "activation { reserved_memory = 0 reserved_stack = 0 }";
const RANGES = [LVM_FUNCTION, FIELD_FUNCTION, CHECK_THIN_DELTA, FIND_RANGES].join("\n");

export const LVM: VolumeManager = {
  listPools,
  measureRoom,
  async isOwn(path) {
    if (!/^\/dev\/[^/]+\/pentad-/.test(path)) return false;
    const { code, output } = await runLvm("lvs", "--noheadings", "-o", "lv_tags", path);
    return code === 0 && output.trim().split(",").includes(TAG);
  },
  async create(path, bytes, pool) {
    const [, , group = "", volume = ""] = path.split("/");
    const wiped = ["--yes", "--wipesignatures", "y", "--addtag", TAG];
    const where = pool
      ? ["--virtualsize", `${bytes}b`, "--thin", pool]
      : ["--size", `${bytes}b`, group];
    await mustLvm("lvcreate", ...wiped, "--name", volume, ...where);
  },
  async activate(path) {
    await mustLvm("lvchange", "--activate", "y", path);
  },
  async extend(path, bytes) {
    await mustLvm("lvextend", "--size", `${bytes}b`, path);
  },
  async remove(path) {
    await mustLvm("lvremove", "--yes", path);
  },
  snapshots: {
    async listIds(origin) {
      const paths = (await listPools()).flatMap(({ volumes }) => volumes);
      const prefix = `${origin}_`;
      return paths.filter((path) => path.startsWith(prefix)).map((path) =>
        path.slice(prefix.length)
      );
    },
    take: takeSnapshots,
    async clone(snapshot, path) {
      const name = path.slice(path.lastIndexOf("/") + 1);
      const usable = ["--permission", "rw", "--setactivationskip", "n", "--addtag", TAG];
      await mustLvm("lvcreate", "--snapshot", ...usable, "--name", name, snapshot.path);
    },
    async open({ path }) {
      await mustLvm("lvchange", "--activate", "y", "--ignoreactivationskip", path);
    },
    async close({ path }) {
      await runLvm("lvchange", "--activate", "n", path);
    },
    remove: ({ path }) => LVM.remove(path),
    writesInPlace: true,
    measureScript: `${RANGES}
echo "$ranges" | awk '$1 == "data" { sum += $3 } END { printf "%.0f", sum }'`,
    rangesScript: RANGES,
  },
};

async function takeSnapshots(snapshots: readonly SnapshotName[]): Promise<void> {
  const commands = snapshots.map(({ origin, path }, at) => {
    const name = path.slice(path.lastIndexOf("/") + 1);
    // No device appears, and one backup of LVM's metadata covers them all.
    const speed = ["--noudevsync", ...at < snapshots.length - 1 ? ["--autobackup", "n"] : []];
    return ["lvcreate", ...speed, "--snapshot", "--permission", "r", "--name", name, origin];
  });
  const { output, said } = await runLvmShell(commands, NO_RESERVE);
  if (output.match(/" created\.$/gm)?.length !== snapshots.length) {
    throw new Error(`lvcreate: ${said}`);
  }
}

async function listPools(): Promise<readonly ThinPool[]> {
  const rows = await listRows();
  return rows.flatMap(([group = "", pool, attributes = "", , size, data, metadata]) => {
    if (attributes[0] !== "t") return [];
    const used = Math.max(Number(data), Number(metadata));
    return [{
      name: `${group}/${pool}`,
      percent: roundToLevel(used),
      group,
      free: Number(size) * (1 - Number(data) / 100),
      isZeroing: attributes[7] === "z",
      volumes: rows.filter((row) => row[0] === group && row[3] === pool).map((row) =>
        `/dev/${group}/${row[1]}`
      ),
      remedy: adviseExtension("lvm"),
    }];
  }).sort((a, b) => b.free - a.free);
}

/** Returns the {@link COLUMNS} of each logical volume. */
async function listRows(): Promise<readonly string[][]> {
  const format = ["--noheadings", "--nosuffix", "--units", "b", "--separator", ";", "-o", COLUMNS];
  return (await mustLvm("lvs", ...format)).split("\n").map((line) => line.trim().split(";"));
}

async function measureRoom(pool: string, volumes: readonly string[]): Promise<PoolRoom | null> {
  const rows = await listRows();
  const own = rows.find(([group, name]) => `${group}/${name}` === pool);
  if (own === undefined) return null;

  const sumUsed = (some: readonly string[][]) =>
    some.reduce((sum, [, , , , size, percent]) => sum + Number(size) * Number(percent) / 100, 0);
  // The snapshots of pentad are named VOLUME_ID, and those of Proxmox VE snap_VOLUME_NAME.
  const { named = [], others = [] } = Object.groupBy(
    rows.filter(([group, , , home]) => `${group}/${home}` === pool),
    ([, name]) => volumes.some((each) => `_${name}_`.includes(`_${each}_`)) ? "named" : "others",
  );
  const size = Number(own[4]);
  const used = sumUsed([own]);
  // LVM does not measure an inactive volume, which may hold whatever the others do not.
  const unexplained = named.some((row) => row[5] === "") ? used - sumUsed(others) : 0;
  return { size, free: size - used, held: Math.max(sumUsed(named), unexplained) };
}
