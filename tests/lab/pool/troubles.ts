/** A pool that is full or damaged, and a worker that dies at the worst moment. @module */
import assert from "node:assert/strict";
import { readNotes } from "../../../mod/base/snapshots/notes.ts";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { locateMapping, nameMapping } from "../../../mod/base/snapshots/mappings.ts";
import { prepareWorkerCall } from "../../../mod/host/linux/data/worker_call.ts";
import { growPool, preparePool } from "../../../mod/host/linux/pool/creation.ts";
import { readAt, readHeader, writeAt } from "../../../mod/host/linux/pool/header.ts";
import { dropSnapshots, takeSnapshot } from "../../../mod/host/linux/pool/snapshots.ts";
import { returnTo } from "../../../mod/host/linux/pool/views.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { until } from "../../../scripts/lab/shell.ts";
import {
  DEVICE,
  type LabDisk,
  MIB,
  readState,
  ROOT,
  shell,
  UNNAMED,
  VOLUME_BYTES,
} from "./disk.ts";

const SECONDS = 120;
const [POOL, LIVE] = [nameMapping(DEVICE, "pool"), nameMapping(DEVICE, "live")];
const REWRITE = `dd if=/dev/zero of=${ROOT}/large bs=1M count=8 conv=notrunc,fsync status=none`;
const NO_TIMEOUT = "echo 0 > /sys/module/dm_thin_pool/parameters/no_space_timeout";

/** Returns a write that waits for room. */
async function fillPool(): Promise<{ readonly write: Promise<unknown> }> {
  await shell(NO_TIMEOUT);
  const countFree = () => readState().then(({ poolBytes, usedBytes }) => poolBytes - usedBytes);
  await shell(REWRITE);
  await takeSnapshot(ROOT, UNNAMED);
  for (let free = await countFree(); free > 7 * MIB; free = await countFree()) {
    const count = Math.min(8, Math.floor(free / MIB) - 6);
    await shell(REWRITE.replace("count=8", `count=${count}`));
    await takeSnapshot(ROOT, UNNAMED);
  }

  const write = shell(REWRITE);
  await until("the pool is full", SECONDS, async () => /out_of_data/.test(await readStatus()));
  return { write };
}

function readStatus(): Promise<string> {
  return shell(`dmsetup status --noflush ${POOL}`);
}

/** Writes wait, and go on without an error once a snapshot is dropped, or the disk has grown. */
export async function playFullPool(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  const first = await fillPool();
  await assert.rejects(takeSnapshot(ROOT, UNNAMED), /Cannot find room.*are in use/);
  await dropSnapshots(ROOT, (await readState()).snapshots.map(({ id }) => id));
  await first.write;

  await disk.create("pool");
  const second = await fillPool();
  await disk.resize(sizeDeviceFor(VOLUME_BYTES) + 24 * MIB);
  await growPool(ROOT);
  await second.write;
  assert.equal(await shell("cat /sys/fs/ext4/dm-*/errors_count"), "0");
}

/** The host fails while its pool is full, and the next mount has a journal to replay. */
export async function playMountWhenFull(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  await shell(`echo kept > ${ROOT}/file`);
  const { write } = await fillPool();
  const { snapshots } = await readState();
  await shell(`dd if=${DEVICE} of=/disk/crashed bs=1M iflag=direct conv=sparse status=none`);
  await dropSnapshots(ROOT, snapshots.map(({ id }) => id));
  await write;

  await disk.killAll();
  await disk.promote();
  await shell(`dd if=/disk/crashed of=${DEVICE} bs=1M oflag=direct status=none`);
  assert.equal(await disk.mount(), null);
  const state = await readState();
  assert.equal(Deno.readTextFileSync(`${ROOT}/file`), "kept\n");
  assert.deepEqual(state.snapshots, snapshots.slice(1));
  assert.equal(readNotes(state).shortage?.count, 1);
}

/** pentad stops short of full metadata. If something else fills it, growth is the way out. */
export async function playFullMetadata(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  await shell(`echo kept > ${ROOT}/file; sync -f ${ROOT}`);
  const addVolumes = (from: number, count: number) =>
    shell(`for id in $(seq ${from} ${from + count - 1}); do
      dmsetup message ${POOL} 0 "create_thin $id" || break; done`);
  let next = 1000;
  for (; (await readState()).metadataShare < 0.94; next += 16) await addVolumes(next, 16);
  await assert.rejects(takeSnapshot(ROOT, UNNAMED), /metadata is nearly full/);
  await shell(REWRITE);

  await addVolumes(next, 500);
  assert.match(await readStatus(), / ro /);
  await assert.rejects(takeSnapshot(ROOT, UNNAMED), /made their pool read-only/);

  await shell("truncate -s 900M /disk/0; losetup -c /dev/loop0");
  await disk.resize(800 * MIB);
  await growPool(ROOT);
  await disk.remount();
  await takeSnapshot(ROOT, UNNAMED);
  assert.equal(Deno.readTextFileSync(`${ROOT}/file`), "kept\n");
}

/** An error makes the kernel ask for a check, which the next mount carries out. */
export async function playCheck(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  await disk.unmount();
  await disk.demote();
  await disk.promote();
  const offset = (await readHeader(DEVICE)).catalog.metadata[0]?.offset ?? 0;
  const superblock = await readAt(DEVICE, offset, 4096);
  const view = new DataView(superblock.buffer);
  view.setUint32(4, 1, true);
  view.setUint32(0, sumSuperblock(superblock), true);
  await writeAt(DEVICE, offset, superblock);

  assert.equal(await disk.mount(), null);
  assert.match(await readStatus(), / rw .* - \d+$/);
}

/** The agent ends a process in the way of the unmount, and e2fsck gets the volume in the pool. */
export async function playRepair(disk: LabDisk): Promise<void> {
  const visitor = new Deno.Command("sleep", { args: ["1000"], cwd: ROOT }).spawn();
  await disk.unmount();
  assert.ok(!(await visitor.status).success);

  const live = locateMapping(DEVICE, "live");
  await shell(`debugfs -w -R "ssv state 2" ${live}; if e2fsck -fy ${DEVICE}; then exit 1; fi`);
  assert.equal(await disk.mount(), null);
  assert.match(await shell(`dumpe2fs -h ${live}`), /^Filesystem state: +clean$/m);
}

/** This is dm-thin's checksum: CRC-32C without the final inversion, and a constant. */
function sumSuperblock(block: Uint8Array): number {
  let sum = ~0;
  for (const byte of block.subarray(4)) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0x82f63b78 : 0);
  }
  return (sum ^ 160774) >>> 0;
}

/** One damaged copy is mended. Anything worse is refused, and nothing on the disk changes. */
export async function playDamage(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  await shell(`echo old > ${ROOT}/file`);
  const { id } = await takeSnapshot(ROOT, UNNAMED);
  await returnTo(ROOT, id, {
    token: "new",
    prepare: (path) => void Deno.writeTextFileSync(`${path}/file`, "new"),
  });
  await disk.unmount();
  const { catalogOffset, catalog } = await readHeader(DEVICE);
  const [labels, slots] = [[1024, 61440], [catalogOffset, catalogOffset + MIB / 2]];

  for (const offset of [...labels, ...slots]) {
    await writeAt(DEVICE, offset + 26, new Uint8Array([0xff]));
    assert.equal(await disk.mount(), null);
    assert.equal(Deno.readTextFileSync(`${ROOT}/file`), "new");
    assert.ok((await readHeader(DEVICE)).isWhole);
    await disk.unmount();
  }

  const byte = new Uint8Array([0xff]);
  await mustRefuse(disk, labels.map((at) => [at + 26, byte]), /its label are damaged/);
  await mustRefuse(disk, slots.map((at) => [at + 26, byte]), /its catalog are damaged/);
  await mustRefuse(disk, [[0, new Uint8Array(MIB)]], /label has been erased/);
  const metadata = catalog.metadata[0]?.offset ?? 0;
  await mustRefuse(disk, [[metadata, new Uint8Array(4096)]], /beginning of its metadata/);
  await mustRefuse(disk, [[metadata + 100, byte]], /wrong checksum/);
  assert.equal(await disk.mount(), null);
}

/** A converted disk still holds the old file system's blocks, which must never be taken for it. */
export async function playDamageAfterConversion(disk: LabDisk): Promise<void> {
  await disk.create("plain", VOLUME_BYTES);
  await disk.resize(sizeDeviceFor(VOLUME_BYTES));
  await preparePool(ROOT);
  await disk.remount();
  await disk.unmount();

  const superblock = await readAt(locateMapping(DEVICE, "live"), 1024, 1024);
  await mustRefuse(disk, [[1024, superblock]], /overwritten its label/);
  await mustRefuse(disk, [[0, new Uint8Array(65536)]], /./);
  assert.equal(await disk.mount(), null);
}

/** Damages the disk, tries to mount it, and takes the damage back. */
async function mustRefuse(
  disk: LabDisk,
  damage: readonly (readonly [offset: number, bytes: Uint8Array])[],
  why: RegExp,
): Promise<void> {
  const restart = () => disk.killAll().then(() => disk.promote());
  await restart();
  const saved = await Array.fromAsync(damage, ([at, { length }]) => readAt(DEVICE, at, length));
  for (const [at, bytes] of damage) await writeAt(DEVICE, at, bytes);
  const sum = await shell(`cksum < ${DEVICE}`);

  const failure = await disk.mount() ?? assert.fail("the disk has been mounted");
  console.log(failure);
  assert.match(failure, why);
  await restart();
  assert.equal(await shell(`cksum < ${DEVICE}`), sum);
  for (const [index, [at]] of damage.entries()) {
    await writeAt(DEVICE, at, saved[index] ?? new Uint8Array());
  }
}

/** The service goes on if the worker's whole group dies, or else the shell that has suspended it. */
export async function playDeathWhileSuspended(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  const victims = { worker: "-$(cat /run/worker)", shell: "$PPID" };
  for (const [name, victim] of Object.entries(victims)) {
    const dmsetup = `#!/bin/bash
case "$*" in *create_snap*) kill -KILL -- ${victim} ;; esac; exec /usr/sbin/dmsetup "$@"`;
    await shell("mkdir -p /disk/bin");
    Deno.writeTextFileSync("/disk/bin/dmsetup", dmsetup, { mode: 0o755 });
    const request = { root: ROOT, ...UNNAMED };
    const { command, env } = prepareWorkerCall({ verb: "take-snapshot", request });
    const take = 'echo $$ > /run/worker; PATH=/disk/bin:$PATH exec "$@"';
    await outputOf(["setsid", "--wait", "sh", "-c", take, "sh", ...command], { env });

    const isActive = async () =>
      await shell(`dmsetup info -c --noheadings -o suspended ${LIVE}`) === "Active";
    if (name === "worker") await until("the volume is resumed", SECONDS, isActive);
    else assert.ok(!await isActive());
    assert.deepEqual((await readState()).snapshots, []);
    assert.ok(await isActive());
    await shell(`${REWRITE}; dmsetup status ${POOL}`);
    assert.ok((await readState()).usedBytes < 10 * MIB, "no clone is left");
  }
}
