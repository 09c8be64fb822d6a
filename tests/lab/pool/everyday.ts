/** What a disk with snapshots goes through when nothing is damaged. @module */
import assert from "node:assert/strict";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { locateMapping } from "../../../mod/base/snapshots/mappings.ts";
import { DiskDriver } from "../../../mod/ha/agents/disk/disk_driver.ts";
import { untilDone } from "../../../mod/ha/agents/disk/drbd.ts";
import { growFileSystem } from "../../../mod/host/linux/data/service_disk.ts";
import { cancelPool, growPool, preparePool } from "../../../mod/host/linux/pool/creation.ts";
import {
  dropSnapshots,
  editNotes,
  measureHeld,
  nameSnapshot,
  readPool,
  takeSnapshot,
} from "../../../mod/host/linux/pool/snapshots.ts";
import {
  buildSnapshot,
  openSnapshot,
  returnTo,
  showSnapshot,
} from "../../../mod/host/linux/pool/views.ts";
import {
  DEVICE,
  DISK,
  type LabDisk,
  MIB,
  readState,
  ROOT,
  shell,
  UNNAMED,
  VOLUME_BYTES,
} from "./disk.ts";

const { readTextFileSync: read, writeTextFileSync: write } = Deno;

export async function playSnapshots(disk: LabDisk): Promise<void> {
  await disk.create("pool");
  await shell(`echo one > ${ROOT}/file; head -c 4M /dev/urandom > ${ROOT}/large`);
  const request = { origin: "schedule", name: null, token: "first" } as const;
  const first = await takeSnapshot(ROOT, request);
  assert.deepEqual(await takeSnapshot(ROOT, request), first);
  await shell(`echo two > ${ROOT}/file
    dd if=/dev/urandom of=${ROOT}/large bs=1M count=2 conv=notrunc status=none`);
  const second = await takeSnapshot(ROOT, { origin: "request", name: "second" });
  await assert.rejects(nameSnapshot(ROOT, first.id, "second"), /has the name/);
  await editNotes(ROOT, () => "pinned");

  const alone = await measureHeld(ROOT, [first.id]);
  const both = await measureHeld(ROOT, [first.id, second.id]);
  assert.ok(alone >= 4 * MIB && both >= alone + 2 * MIB && both < alone + 4 * MIB, `${both}`);
  {
    await using opened = await openSnapshot(ROOT, first.id);
    assert.equal(read(`${opened.path}/file`), "one\n");
    assert.throws(() => write(`${opened.path}/file`, ""), /Read-only/);
  }

  const prepare = (path: string) => write(`${path}/carried`, "kept");
  const undo = await returnTo(ROOT, first.id, { token: "return", prepare });
  assert.deepEqual(await returnTo(ROOT, first.id, { token: "return", prepare }), undo);
  write(`${ROOT}/file`, "three\n");
  await dropSnapshots(ROOT, [undo.id]);
  await disk.remount();
  assert.deepEqual([read(`${ROOT}/file`), read(`${ROOT}/carried`)], ["one\n", "kept"]);

  await returnTo(ROOT, undo.id, { token: "undo", prepare() {} });
  await disk.unmount();
  await disk.demote();
  assert.equal(await shell("dmsetup ls"), "No devices found");
  await disk.promote();
  assert.equal(await disk.mount({ options: "noatime" }), null);
  assert.equal(read(`${ROOT}/file`), "three\n");

  const built = await buildSnapshot(ROOT, { ...UNNAMED, token: "built" }, prepare);
  for (const _ of [1, 2]) await showSnapshot(ROOT, built.id, "/srv/shown");
  const state = await readPool(ROOT);
  assert.deepEqual([read("/srv/shown/carried"), state?.notes], ["kept", "pinned"]);
  assert.deepEqual(state?.snapshots.map(({ name }) => name), [null, "second", null, null, null]);
  await dropSnapshots(ROOT, state.snapshots.map(({ id }) => id));
  assert.deepEqual([...Deno.readDirSync("/srv/shown")], []);
  assert.ok((await readState()).usedBytes < state.usedBytes - 2 * MIB);
}

/** A snapshot that is being read holds back neither a drop nor the keeper. */
export async function playForcedClose(disk: LabDisk): Promise<void> {
  const ends = [(id: number) => dropSnapshots(ROOT, [id]), () => disk.killAll()];
  for (const end of ends) {
    const { id } = await takeSnapshot(ROOT, UNNAMED);
    const opened = await openSnapshot(ROOT, id);
    {
      using reader = Deno.openSync(`${opened.path}/large`);
      await end(id);
      assert.throws(() => reader.readSync(new Uint8Array(MIB)), /Input\/output/);
    }
    await assert.rejects(async () => await opened[Symbol.asyncDispose](), /closed while/);
  }
  await disk.mustBeReleased();
  assert.equal(await shell("dmsetup ls"), "No devices found");
}

/** The disk runs with the cleanup record of version 0.4.0, as after an upgrade. */
export async function playConversion(disk: LabDisk): Promise<void> {
  await disk.create("plain", VOLUME_BYTES);
  await disk.killAll();
  const command = ["sh", "-c", untilDone(["busy"]), "sh", "secondary", "r0"];
  const environment = { PATH: disk.processes.places.path };
  await disk.promote({ undo: "command", command, environment, timeoutMs: 30_000 });
  const monitor = { ...DISK, intervalMs: 1000 };
  await new Promise((done) => new DiskDriver(disk.processes).monitor(monitor, done));
  assert.equal(await disk.mount(), null);

  await shell(`head -c 8M /dev/urandom > ${ROOT}/large`);
  await assert.rejects(preparePool(ROOT), /needs a disk of/);
  await disk.resize(sizeDeviceFor(VOLUME_BYTES));
  await preparePool(ROOT);
  assert.equal(await cancelPool(ROOT), true);
  await disk.remount();
  assert.equal(await readPool(ROOT), null);

  await preparePool(ROOT);
  const sum = await shell(`echo later > ${ROOT}/file; cat ${ROOT}/large ${ROOT}/file | cksum`);
  await disk.remount();
  assert.equal((await readPool(ROOT))?.volumeBytes, VOLUME_BYTES);
  assert.equal(await cancelPool(ROOT), false);
  assert.equal(await shell(`cat ${ROOT}/large ${ROOT}/file | cksum`), sum);

  await disk.killAll();
  await disk.mustBeReleased();
  await disk.promote();
  await shell(`if mount -t ext4 ${DEVICE} /mnt; then exit 1; fi`);
  assert.equal(await disk.mount(), null);
}

export async function playGrowth(disk: LabDisk): Promise<void> {
  const measure = async () => Number(await shell(`df --output=size -B1 ${ROOT} | tail -n 1`));
  const { id } = await takeSnapshot(ROOT, { origin: "schedule", name: null });
  const before = await readState();
  await disk.resize(sizeDeviceFor(VOLUME_BYTES) + 16 * MIB);
  await growPool(ROOT);
  assert.equal((await readPool(ROOT))?.poolBytes, before.poolBytes + 16 * MIB);

  const request = { root: ROOT, device: DEVICE, volumeBytes: 4 * VOLUME_BYTES };
  await assert.rejects(growFileSystem(request), /needs a disk of/);
  await disk.resize(sizeDeviceFor(request.volumeBytes));
  await growFileSystem(request);
  assert.ok(await measure() > 3 * VOLUME_BYTES);

  await returnTo(ROOT, id, { token: "smaller", prepare() {} });
  await disk.remount();
  assert.ok(await measure() > 3 * VOLUME_BYTES);
  await disk.unmount();
  await shell(`e2fsck -fn ${locateMapping(DEVICE, "live")}`);
  await disk.demote();
}
