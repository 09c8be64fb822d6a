/**
 * Cuts the power after each write of each change to a pool. dm-log-writes records what reaches the
 * disk, and every state in that record must hold the old contents or the new ones. Between two flushes
 * a disk may reorder, so the last write of each such group is also tried without the others.
 *
 * @module
 */
import assert from "node:assert/strict";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { locateMapping, nameMapping } from "../../../mod/base/snapshots/mappings.ts";
import { formatDisk, growFileSystem } from "../../../mod/host/linux/data/service_disk.ts";
import { activateDisk } from "../../../mod/host/linux/pool/activation.ts";
import { preparePool } from "../../../mod/host/linux/pool/creation.ts";
import { releaseMappings } from "../../../mod/host/linux/pool/device_mapper.ts";
import { readAt, writeAt } from "../../../mod/host/linux/pool/header.ts";
import { dropSnapshots, readPool, takeSnapshot } from "../../../mod/host/linux/pool/snapshots.ts";
import { openSnapshot, returnTo } from "../../../mod/host/linux/pool/views.ts";
import { MIB, shell, UNNAMED, VOLUME_BYTES } from "./disk.ts";

/** These nodes only have DRBD's names. One records, and the other shows a state after a cut. */
const [RECORDED, REPLAYED] = ["/dev/drbd8", "/dev/drbd9"];
const ROOT = `${MOUNTS_FOLDER}/cut`;
const GROWN_BYTES = 2 * VOLUME_BYTES;
const SECTOR = 512;
const [FLUSH, FUA] = [1n, 2n];

interface Write {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export async function playCutSnapshots(): Promise<void> {
  await createDisk("pool");
  await cutEverywhere("take", () => takeSnapshot(ROOT, UNNAMED));
  await whileMounted(RECORDED, () => shell(`echo two > ${ROOT}/file`));
  const prepare = (path: string) => Deno.writeTextFileSync(`${path}/file`, "+", { append: true });
  await cutEverywhere("return", () => returnTo(ROOT, 1, { token: "return", prepare }));
  await cutEverywhere("drop", () => dropSnapshots(ROOT, [0, 1]));
}

export async function playCutGrowth(): Promise<void> {
  await createDisk("pool");
  await whileMounted(RECORDED, () => takeSnapshot(ROOT, UNNAMED));
  const request = { root: ROOT, device: RECORDED, volumeBytes: GROWN_BYTES };
  await cutEverywhere("growth", () => growFileSystem(request), GROWN_BYTES);
}

export async function playCutConversion(): Promise<void> {
  await createDisk("plain");
  await cutEverywhere("conversion", async () => {
    await preparePool(ROOT);
    await shell(`umount ${ROOT}`);
    await shell(`mount ${await activateDisk(RECORDED)} ${ROOT}`);
  });
}

/** Maps {@link RECORDED} with the room for a file system of this size. */
function mapDisk(
  target: "linear /dev/loop5 0" | "log-writes /dev/loop5 /dev/loop6",
  bytes: number,
) {
  return shell(`dmsetup remove recorded || :; rm -f ${RECORDED}
    dmsetup create recorded --table "0 ${bytes / SECTOR} ${target}"; dmsetup mknodes recorded
    cp -aL /dev/mapper/recorded ${RECORDED}`);
}

async function createDisk(kind: "pool" | "plain"): Promise<void> {
  await shell(`modprobe dm-log-writes; mkdir -p ${ROOT}; dmsetup remove recorded || :
    for loop in 5 6 7; do
      losetup -d /dev/loop$loop || :; rm -f /disk/$loop; truncate -s 160M /disk/$loop
      losetup /dev/loop$loop /disk/$loop
    done; cp -a /dev/loop7 ${REPLAYED}`);
  const hasPool = kind === "pool";
  await mapDisk("linear /dev/loop5 0", hasPool ? sizeDeviceFor(VOLUME_BYTES) : VOLUME_BYTES);
  await formatDisk({
    device: RECORDED,
    inodes: 64,
    volumeBytes: hasPool ? VOLUME_BYTES : undefined,
  });
  await whileMounted(RECORDED, () => shell(`echo one > ${ROOT}/file; seq 50000 > ${ROOT}/large`));
}

async function whileMounted<T>(device: string, work: () => Promise<T>): Promise<T> {
  await shell(`mount -t ext4 ${await activateDisk(device)} ${ROOT}`);
  try {
    return await work();
  } finally {
    await shell(`umount ${ROOT}`);
    await releaseMappings(device);
  }
}

async function cutEverywhere(
  name: string,
  change: () => Promise<unknown>,
  volumeBytes = VOLUME_BYTES,
): Promise<void> {
  await shell("cp --sparse=always /disk/5 /disk/state");
  const before = await describeState([]);
  await mapDisk("log-writes /dev/loop5 /dev/loop6", sizeDeviceFor(volumeBytes));
  await whileMounted(RECORDED, change);
  await mapDisk("linear /dev/loop5 0", sizeDeviceFor(volumeBytes));

  const states: string[] = [];
  const reordered: string[] = [];
  for (const group of await readLog()) {
    if (group.length > 1) reordered.push(await describeState(group.slice(-1)));
    for (const { offset, bytes } of group) await writeAt("/disk/state", offset, bytes);
    states.push(await describeState([]));
  }

  const after = states.at(-1);
  const turn = states.indexOf(after ?? "");
  assert.notEqual(after, before);
  assert.deepEqual(states, states.map((_, index) => index < turn ? before : after));
  assert.deepEqual(reordered.filter((state) => state !== before && state !== after), []);
  console.log(`${name}: ${states.length + reordered.length} cuts, ${before} -> ${after}`);
}

/** Returns the recorded writes, in groups that end where the disk has made them durable. */
async function readLog(): Promise<readonly (readonly Write[])[]> {
  const readNumbers = async (at: number) =>
    new BigUint64Array((await readAt("/disk/6", at, 32)).buffer);
  const [, , entries = 0n] = await readNumbers(0);
  const groups: Write[][] = [[]];
  for (let [entry, at] = [0n, SECTOR]; entry < entries; entry++) {
    const [sector = 0n, sectors = 0n, flags = 0n] = await readNumbers(at);
    const bytes = await readAt("/disk/6", at + SECTOR, Number(sectors) * SECTOR);
    at += SECTOR + bytes.length;
    if (flags & FLUSH) groups.push([]);
    if (bytes.length > 0) groups.at(-1)?.push({ offset: Number(sector) * SECTOR, bytes });
    if (flags & FUA) groups.push([]);
  }
  return groups.filter((group) => group.length > 0);
}

/** Starts on a copy of the present state with further writes, checks it, and says what it holds. */
async function describeState(writes: readonly Write[]): Promise<string> {
  await shell(`cp --sparse=always /disk/state /disk/7; blockdev --flushbufs ${REPLAYED}`);
  for (const { offset, bytes } of writes) await writeAt(REPLAYED, offset, bytes);
  const read = (path: string) => shell(`echo $(cat ${path}/file; cksum < ${path}/large)`);

  const source = await activateDisk(REPLAYED);
  await shell(`mount -t ext4 ${source} ${ROOT}`);
  const parts = [await read(ROOT)];
  const pool = await readPool(ROOT);
  for (const { id } of pool?.snapshots ?? []) {
    await using opened = await openSnapshot(ROOT, id);
    parts.push(`snapshot ${id}: ${await read(opened.path)}`);
  }
  await shell(`umount ${ROOT}; e2fsck -fn ${source}`);
  if (pool === null) return `plain ${parts.join()}`;

  const meta = locateMapping(REPLAYED, "meta");
  const volumes = await shell(
    `dmsetup remove ${nameMapping(REPLAYED, "live")} ${
      nameMapping(REPLAYED, "pool")
    }; thin_check -q ${meta}; thin_dump ${meta} | grep -c '<device'`,
  );
  assert.equal(Number(volumes), pool.snapshots.length + 1, "no volume is left over");
  await releaseMappings(REPLAYED);
  return `${pool.volumeBytes / MIB} MiB ${parts.join(", ")}`;
}
