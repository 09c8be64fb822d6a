/**
 * Tries what `deno task compare` cannot reach on ZFS: unusual properties, writes within a block, chains
 * of clones, a replaced copy and a full pool. Run it as root on a spare machine with ZFS, DRBD and
 * udev. Two datasets of a pool in a temporary file stand for two hosts. Their resources have no files
 * for drbdadm, so load DRBD with `usermode_helper=/bin/true`.
 */
import assert from "node:assert/strict";
import { encodePool, encodePoolStrictly } from "../../../mod/base/cluster/disk_place.ts";
import { checkNeed } from "../../../mod/daemon/members/successor_check.ts";
import { identityOf, signatureOf } from "../../../mod/daemon/copies/identity.ts";
import { nameSnapshot } from "../../../mod/daemon/copies/managers/manager.ts";
import { ZFS } from "../../../mod/daemon/copies/managers/zfs.ts";
import { must } from "../../../mod/daemon/copies/programs.ts";
import { limitDiscards, tuneForPool } from "../../../mod/daemon/copies/thin_pools.ts";
import * as volumes from "../../../mod/daemon/copies/volumes.ts";
import { ThinSnapshot } from "../../../mod/daemon/volumes/thin_snapshot.ts";
import { until } from "../../../scripts/lab/shell.ts";

const MIB = 1024 ** 2;
const [SMALL, LARGE] = [16 * MIB, 24 * MIB];
const POOL = "pentad-test";
const FIRST = describeCopy(`${POOL}/a`, 900, 901);
const SECOND = describeCopy(`${POOL}/b/deep`, 901, 900);
const COPIES = [FIRST, SECOND];
const EXTENT = { device: FIRST.device, bytes: SMALL };
type Copy = typeof FIRST;

function describeCopy(dataset: string, minor: number, peer: number) {
  const path = `/dev/zvol/${dataset}/pentad-web`;
  return { dataset, minor, peer, path, device: `/dev/drbd${minor}` };
}

function shell(script: string): Promise<string> {
  return must("sh", "-ec", script);
}

function plan(name: string, wish: string, size = SMALL): Promise<string> {
  return volumes.planVolume(name, wish, { size, begun: "" });
}

function sum(device: string): Promise<string> {
  return shell(`test -b ${device}; dd if=${device} bs=1M count=16 iflag=direct | md5sum`);
}

async function write(offsetKiB: number, kib: number): Promise<void> {
  await shell(`dd if=/dev/urandom of=${FIRST.device} bs=${kib}K count=1 seek=${offsetKiB}K \\
    iflag=fullblock oflag=direct,seek_bytes`);
}

async function measureMiB(path: string): Promise<number> {
  const name = path.replace("/dev/zvol/", "");
  return Number(await shell(`zpool sync ${POOL}; zfs get -Hpo value referenced ${name}`)) / MIB;
}

async function expectCopies(expected: string, mib: number): Promise<void> {
  for (const { path } of COPIES) {
    assert.equal(await sum(path), expected);
    assert.equal(Math.floor(await measureMiB(path)), mib);
  }
}

async function attach({ path, minor, peer }: Copy): Promise<void> {
  await limitDiscards(await volumes.openVolume(path));
  const { "max-buffers": buffers, ...disk } = tuneForPool({});
  const options = Object.entries(disk).map(([key, value]) => `--${key}=${value}`).join(" ");
  await shell(`drbdmeta --force ${minor} v08 ${path} internal create-md
    drbdmeta --force ${minor} v08 ${path} internal write-dev-uuid 1234567890abc${minor}
    drbdsetup new-resource r${minor}; drbdsetup new-minor r${minor} ${minor} 0
    drbdsetup attach ${minor} ${path} ${path} internal ${options}
    drbdsetup connect r${minor} 127.0.0.1:7${minor} 127.0.0.1:7${peer} --protocol=C \\
      --max-buffers=${buffers}`);
}

async function waitForDisks(state: string): Promise<void> {
  await until(state, 120, async () => (await shell("drbdsetup dstate 900")).trim() === state);
}

async function create(): Promise<void> {
  await assert.rejects(plan("web", encodePool(`${POOL}/typo`)), /no thin pool "pentad-test\/typo"/);
  assert.equal(await plan("web", POOL), await plan("web", encodePoolStrictly(POOL)));
  const huge = await plan("huge", POOL, 100 * 1024 * MIB);
  await volumes.makeVolume(huge, 100 * 1024 * MIB, POOL);
  assert.ok(await measureMiB(huge) < 1);
  await volumes.deleteVolume(huge);
  for (const copy of COPIES) {
    const wish = encodePool(copy.dataset);
    assert.equal(await plan("web", wish), copy.path);
    await volumes.makeVolume(copy.path, SMALL, wish);
    await assert.rejects(plan("web", wish), /exists, and may hold/);
    await attach(copy);
    assert.equal(
      (await identityOf(copy.path, copy.path, (await signatureOf(copy.path)).uuid))?.path,
      null,
    );
    assert.deepEqual(await volumes.measurePool(copy.path), { name: copy.dataset, percent: 0 });
  }
  const properties = await shell(`zfs get -Ho value sync,compression ${SECOND.dataset}/pentad-web`);
  assert.equal(properties, "standard\nzle\n");
  await waitForDisks("Inconsistent/Inconsistent");
  await shell("drbdsetup new-current-uuid 900 --clear-bitmap; drbdsetup primary 900");
  await expectCopies(await shell("head -c 16M /dev/zero | md5sum"), 0);
}

async function rollBack(): Promise<void> {
  await write(1024, 4096);
  const before = await sum(FIRST.device);
  const own = new ThinSnapshot(FIRST.path, "0a");
  const other = new ThinSnapshot(SECOND.path, "0a");
  for (const each of [[own, other], [own]]) await ThinSnapshot.takeAll(each);
  await grow();
  await write(1028, 4);
  await write(15 * 1024, 1024);
  await shell(`blkdiscard -f -o 2052K -l 2M ${FIRST.device}`);
  const after = await sum(FIRST.device);
  await expectCopies(after, 3);
  const later = new ThinSnapshot(FIRST.path, "0b");
  await ThinSnapshot.takeAll([later]);
  assert.equal(await sum(await other.open()), before);
  await own.checkWriteBack(EXTENT, true);
  // An interrupted rollback leaves this behind.
  await shell(`zfs snapshot ${FIRST.dataset}/pentad-web@pentad-rollback`);
  await own.writeBack(EXTENT);
  await expectCopies(before, 4);
  await later.writeBack(EXTENT);
  await expectCopies(after, 3);
  for (const each of [later, later, other]) await each.remove();
  assert.equal(await later.exists(), false);
}

async function grow(): Promise<void> {
  for (const { path } of COPIES) {
    assert.equal(await volumes.whyNoRoom(path, path, LARGE), null);
    for (const size of [LARGE, SMALL]) await volumes.growVolume(path, size);
    assert.ok(volumes.usableBytes(await volumes.bytesOf(path)) >= LARGE);
  }
  await shell("drbdsetup resize 900 --assume-clean");
  await until("DRBD grows", 60, async () => await volumes.bytesOf(FIRST.device) >= LARGE);
}

/** Each zvol is deleted before its clones. The last step finds what this leaves behind. */
async function deleteOrigins(): Promise<void> {
  const locate = (name: string) => `/dev/zvol/${SECOND.dataset}/pentad-${name}`;
  const sums = new Map<string, string>();
  await ZFS.create(locate("base"), SMALL, undefined);
  const clones = [["base", "a", "b"], ["base", "c"], ["c", "d"]].map((row) => row.map(locate));
  for (const [at, [origin = "", ...paths]] of clones.entries()) {
    await shell(`dd if=/dev/urandom of=${origin} bs=64K seek=${at} count=1 oflag=direct`);
    const snapshot = nameSnapshot(origin, `1${at}`);
    await ZFS.snapshots.take([snapshot]);
    for (const path of paths) await ZFS.snapshots.clone(snapshot, path);
    for (const path of [origin, ...paths]) sums.set(path, await sum(origin));
  }

  await ZFS.snapshots.remove(nameSnapshot(locate("base"), "10"));
  assert.deepEqual(await ZFS.snapshots.listIds(locate("base")), ["11"]);
  for (const gone of ["base", "c", "a", "d", "b"].map(locate)) {
    await volumes.deleteVolume(gone);
    sums.delete(gone);
    for (const [path, expected] of sums) {
      assert.equal(await sum(path), expected);
      assert.deepEqual(await ZFS.snapshots.listIds(path), path === locate("c") ? ["12"] : []);
    }
  }
}

async function replace(): Promise<void> {
  const place = encodePool(SECOND.dataset);
  const need = { kind: "disk", name: "web", place, bytes: LARGE, spare: 0, address: null } as const;
  await assert.rejects(checkNeed(need, [need]), /exists, and may hold the data/);
  await shell("drbdsetup down r901");
  await volumes.deleteVolume(SECOND.path);
  await assert.rejects(volumes.openVolume(SECOND.path), volumes.MissingVolumeError);
  await checkNeed(need, [need]);
  await volumes.remakeVolume("web", SECOND.path, LARGE);
  await attach(SECOND);
  await waitForDisks("UpToDate/UpToDate");
  await expectCopies(await sum(FIRST.device), 3);
}

async function fill(): Promise<void> {
  const { dataset, path } = FIRST;
  const used = Number(await shell(`zpool sync ${POOL}; zfs get -Hpo value used ${dataset}`));
  for (const percent of [80, 90]) {
    await shell(`zfs set quota=${Math.round(used * 100 / (percent + 5))} ${dataset}`);
    assert.equal((await volumes.measurePool(path))?.percent, percent);
  }
  const room = await ZFS.measureRoom(dataset, ["pentad-web"]);
  assert.ok(room !== null && room.held > 3 * MIB && room.held + room.free <= room.size);
  const full = /at least 90 % full; raise its quota/;
  await assert.rejects(plan("more", encodePool(dataset)), full);
  assert.match(await volumes.whyNoRoom(path, path, 2 * LARGE) ?? "", full);
  await assert.rejects(new ThinSnapshot(path, "0a").checkWriteBack(EXTENT, false), /has no room/);
}

async function remove(): Promise<void> {
  const foreign = `${POOL}/pentad-foreign`;
  await shell(`drbdsetup down r900; drbdsetup down r901; zfs create -s -V 1M ${foreign}`);
  await new ThinSnapshot(FIRST.path, "0a").remove();
  for (const path of [FIRST.path, SECOND.path, `/dev/zvol/${foreign}`]) {
    await volumes.deleteVolume(path);
  }
  assert.equal(await shell(`zfs list -Hro name -t volume,snapshot ${POOL}`), `${foreign}\n`);
}

await shell(
  "test -d /sys/module/zfs; test -e /proc/drbd; test ! -e /dev/drbd900 -a ! -e /dev/drbd901",
);
const folder = await Deno.makeTempDir();
await shell(`truncate -s 256M ${folder}/pool; zpool create -m none ${POOL} ${folder}/pool`);
try {
  await shell(`zfs create -o compression=lz4 ${FIRST.dataset}
    zfs create -p -o compression=off -o sync=disabled ${SECOND.dataset}`);
  for (const step of [create, rollBack, deleteOrigins, replace, fill, remove]) {
    await step();
    console.log(`ok ${step.name}`);
  }
} finally {
  await shell(`drbdsetup down r900; drbdsetup down r901; udevadm settle; zpool destroy ${POOL}`);
  await Deno.remove(folder, { recursive: true });
}
