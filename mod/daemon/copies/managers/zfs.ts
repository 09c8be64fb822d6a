/** Sparse zvols, the datasets that hold them, and their snapshots. @module */
import { adviseExtension, ZVOLS } from "../../../base/cluster/disk_place.ts";
import { LIST_DATASETS, parseDatasets } from "../../../base/text/zfs_datasets.ts";
import { pathExists } from "../../../host/linux/fs/off_thread.ts";
import { must, run } from "../programs.ts";
import { roundToLevel, type SnapshotName, type ThinPool, type VolumeManager } from "./manager.ts";
import { reserveForRoot } from "./zfs_root.ts";
import { poll } from "../../../host/waiting.ts";

/** The property of the zvols that pentad has created, and may delete. */
const OWNED = "pentad:owned";
/** The default depends on the version, but both copies must have the same size. */
const BLOCK_BYTES = 16 * 1024;
/** The host must not find a guest's partitions, nor keep a snapshot busy by probing it. */
const HIDDEN = ["volmode=dev", "snapdev=hidden"];
/** How long udev may take over a device. */
const UDEV_MS = 20_000;
const LOOK_MS = 100;

/** What the origin has not written since the snapshot is what the two share. */
const MEASURE = `zvol=\${old#${ZVOLS}}
kept=$(zfs get -Hpo value referenced $zvol@$id)
present=$(zfs get -Hpo value referenced $zvol)
written=$(zfs get -Hpo value written@$id $zvol)
echo $((kept - present + written))`;

/**
 * ZFS names the changed blocks only in a stream between two snapshots. Object 1 is a zvol's data, and
 * a negative length reaches to its end. A stream that breaks off has no END record.
 */
const RANGES = `zvol=\${old#${ZVOLS}}
zfs destroy $zvol@pentad-rollback 2> /dev/null || :
zfs snapshot $zvol@pentad-rollback
status=0
ranges=$(zfs send --raw -i @$id $zvol@pentad-rollback | zstream dump -v | awk -v size=$size '
  function field(name, at) {
    for (at = 2; at < NF; at++) if ($at == name) return $(at + 2) + 0
    unknown = 1
  }
  function flush() { if (to > from) printf "%s %.0f %.0f\\n", kind, from, to - from }
  $1 == "END" { whole = 1 }
  $1 ~ /^(WRITE|FREE$)/ && field("object") == 1 {
    what = $1 == "FREE" ? "hole" : "data"
    offset = field("offset")
    bytes = field($1 == "WRITE" ? "logical_size" : "length")
    if (what != kind || offset != to) { flush(); kind = what; from = offset }
    to = (bytes < 0 || offset + bytes > size) ? size : offset + bytes
  }
  END { flush(); exit !whole || unknown }') || status=$?
zfs destroy $zvol@pentad-rollback
[ $status = 0 ] || { echo "zfs send did not list the changes of $zvol" >&2; exit 1; }`;

export const ZFS: VolumeManager = {
  listPools,
  async measureRoom(pool, volumes) {
    const columns = "name,used,available";
    const { code, output } = await run("zfs", "list", "-Hpd1", "-o", columns, "--", pool);
    if (code !== 0) return null;

    const rows = output.trim().split("\n").map((line) => line.split("\t"));
    const [, used = 0, free = 0] = rows[0]?.map(Number) ?? [];
    const held = rows.filter(([name = ""]) => volumes.includes(name.slice(pool.length + 1)));
    return { size: used + free, free, held: held.reduce((sum, row) => sum + Number(row[1]), 0) };
  },
  async isOwn(path) {
    if (!/\/pentad-[^/@]+$/.test(path)) return false;
    const { output } = await run("zfs", "get", "-Ho", "value", "-s", "local", OWNED, toName(path));
    return output.trim() === "on";
  },
  async create(path, bytes) {
    await reserveForRoot(toName(path));
    const options = formatOptions(`volblocksize=${BLOCK_BYTES}`, ...await chooseProperties(path));
    await must("zfs", "create", "-s", "-V", formatSize(bytes), ...options, toName(path));
    await ZFS.activate(path);
  },
  async activate(path) {
    if (await waitForUdev(() => isLinkFinal(path))) return;
    throw new Error(`"${path}" has not appeared; check that udev runs, and that ZFS has its keys`);
  },
  async extend(path, bytes) {
    // Unlike lvextend, this would shrink a volume too.
    if (Number(await must("zfs", "get", "-Hpo", "value", "volsize", toName(path))) >= bytes) return;
    await must("zfs", "set", `volsize=${formatSize(bytes)}`, toName(path));
  },
  async remove(path) {
    await detachClones(path);
    await destroy(path);
  },
  snapshots: {
    async listIds(origin) {
      const options = ["-Ht", "snapshot", "-o", "name,defer_destroy"];
      const { code, output, said } = await run("zfs", "list", ...options, toName(origin));
      if (code !== 0 && !said.includes("does not exist")) throw new Error(said);
      // A snapshot that only waits for its clones to go counts as removed.
      return output.match(/(?<=@)\w+(?=\toff)/g) ?? [];
    },
    async take(snapshots) {
      const names = snapshots.map(({ origin, id }) => `${toName(origin)}@${id}`);
      const byPool = Map.groupBy(names, (name) => name.split("/")[0]);
      for (const own of byPool.values()) await must("zfs", "snapshot", ...own);
    },
    async open({ origin, id, path }) {
      if (!await exists(path)) {
        const options = formatOptions("readonly=on", ...HIDDEN);
        await must("zfs", "clone", ...options, `${toName(origin)}@${id}`, toName(path));
      }
      await ZFS.activate(path);
    },
    async remove({ origin, id, path }) {
      await destroy(path);
      // A snapshot that has clones disappears with the last of them.
      await must("zfs", "destroy", "-d", `${toName(origin)}@${id}`);
    },
    clone,
    writesInPlace: false,
    measureScript: MEASURE,
    rangesScript: RANGES,
  },
};

async function listPools(): Promise<readonly ThinPool[]> {
  const datasets = parseDatasets((await must("sh", "-c", LIST_DATASETS)).split("\n"));
  return datasets.map(({ name, free, percent, zvols }) => ({
    name,
    percent: roundToLevel(percent),
    group: `zvol/${name}`,
    free,
    isZeroing: true,
    volumes: zvols.map((zvol) => `${ZVOLS}${zvol.name}`),
    remedy: adviseExtension("zfs"),
  })).sort((a, b) => b.free - a.free);
}

/** Returns the properties of a new copy. A clone inherits from its dataset too, not from its origin. */
async function chooseProperties(path: string): Promise<readonly string[]> {
  const parent = toName(path.slice(0, path.lastIndexOf("/")));
  const inherited = await must("zfs", "get", "-Ho", "value", "compression,sync", parent);
  const [compression, sync] = inherited.split("\n");
  return [
    `${OWNED}=on`,
    ...HIDDEN,
    // With any compression, the zeros of a resynchronization or a rollback take no room.
    ...compression === "off" ? ["compression=zle"] : [],
    // DRBD relies on its flushes to know what to copy after a power cut.
    ...sync === "disabled" ? ["sync=standard"] : [],
  ];
}

async function clone({ origin, id }: SnapshotName, path: string): Promise<void> {
  const options = formatOptions(...await chooseProperties(path));
  await must("zfs", "clone", ...options, `${toName(origin)}@${id}`, toName(path));
  await ZFS.activate(path);
}

/**
 * Lets a zvol be destroyed while it has clones. The clone of its latest snapshot inherits those that
 * are still needed, and ZFS destroys each of them with its last clone.
 */
async function detachClones(path: string): Promise<void> {
  const name = toName(path);
  const options = ["-Ht", "snapshot", "-o", "clones", "-S", "createtxg"];
  const listed = await must("zfs", "list", ...options, name);
  for (const heir of listed.split(/[,\n]/)) {
    if (!await ZFS.isOwn(`${ZVOLS}${heir}`)) continue;
    await must("zfs", "destroy", "-d", `${name}@%`);
    await must("zfs", "promote", heir);
    return;
  }
}

async function destroy(path: string): Promise<void> {
  await waitForUdev(async () => {
    const { errors } = await run("zfs", "destroy", "-r", toName(path));
    return !errors.includes("is busy");
  });
  if (await exists(path)) await must("zfs", "destroy", "-r", toName(path));
  // A link that lingers would lead to the next zvol that is created.
  await run("rm", "-f", path);
}

async function exists(path: string): Promise<boolean> {
  const { code, said } = await run("zfs", "get", "-H", "type", toName(path));
  if (code !== 0 && !said.includes("does not exist")) throw new Error(said);
  return code === 0;
}

/**
 * A new zvol first gets a device with partitions, which ZFS then replaces in the background. Until
 * udev has caught up, the link may vanish again, or lead to another zvol that got the first number.
 */
async function isLinkFinal(path: string): Promise<boolean> {
  if (!await pathExists(path) || !await forbidsPartitions(path)) return false;
  // This event waits for the earlier ones of this device, but not for those of a suspended disk.
  const { code } = await run("udevadm", "trigger", "--settle", path);
  return code === 0 && await forbidsPartitions(path);
}

async function forbidsPartitions(path: string): Promise<boolean> {
  const { output } = await run("udevadm", "info", "--attribute-walk", path);
  return output.includes('ATTR{range}=="1"');
}

/** ZFS does not wait for udev, which opens each new device, and then links it. */
async function waitForUdev(isDone: () => Promise<boolean>): Promise<boolean> {
  return await poll(isDone, { limitMs: UDEV_MS, everyMs: LOOK_MS });
}

function toName(path: string): string {
  return path.slice(ZVOLS.length);
}

function formatSize(bytes: number): string {
  return String(Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES);
}

function formatOptions(...properties: readonly string[]): string[] {
  return properties.flatMap((each) => ["-o", each]);
}
