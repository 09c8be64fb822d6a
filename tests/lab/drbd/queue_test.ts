/** The queue of resynchronizations and comparisons, with DRBD and whole daemons. */
import assert from "node:assert/strict";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { programsMissing } from "../../support/skip.ts";
import { trioTests } from "../trio.ts";
import { commandOn, current, untilRecord, writer } from "./commands.ts";
import { addZeroDisk, untilDevice } from "./large_disks.ts";

const lab = trioTests("the queue of disks", labMissing() ?? programsMissing("drbdadm"));

lab("a short copy goes first unless it is paused, and a comparison goes last", async (trio) => {
  const [node] = trio.nodes;
  const { host } = node;
  const command = await commandOn(node, trio);
  const large = await addZeroDisk(trio, "large", 200);
  assert.match(await host.must("drbdsetup show large"), /al-extents\s+3200;/);

  const small = await addZeroDisk(trio, "small", 2);
  await untilDevice(node, large, ({ isQueued }) => isQueued);
  await host.must("drbdadm pause-sync small");
  await untilDevice(node, large, ({ job }) => job?.isPaused === false);
  await host.must("drbdadm resume-sync small");
  await current(trio, "both", "small");
  await untilDevice(node, large, ({ job }) => job?.isPaused === false);

  await node.ask("POST", "/v1/disks/small/verify", {});
  await host.must("drbdadm primary small");
  await node.until(
    "the comparison waits",
    ({ disks = [] }) => disks.some(({ work }) => work?.doing === "comparing" && work.waiting),
  );
  await command("disk remove large");
  await untilDevice(node, small, ({ job }) => job?.doing === "comparing");
  const ended = { name: "small", what: "the comparison has ended" };
  const { comparison } = await untilRecord(node, ended, (disk) => disk.comparison?.ended !== null);
  assert.equal(comparison?.differed, 0);
  assert.match(await host.must("dmesg"), /Starting Online Verify from sector 2097152/);
});

lab("a disk grows before its resynchronization has ended", async (trio) => {
  const command = await commandOn(trio.nodes[0], trio);
  const device = await command("disk add data --size 16M");
  const owner = await writer(trio, trio.nodes);
  await current(trio, "both");
  await command("disk verify data");
  await owner.host.must(`set -e; drbdadm pause-sync data; drbdadm disconnect data
    dd if=/dev/urandom of=${device} bs=1M count=8 oflag=direct`);
  const minor = Number(device.slice("/dev/drbd".length));
  await untilDevice(owner, minor, ({ job }) => job?.doing === "copying");

  await command("disk grow data 32M");
  await owner.host.must(`dd if=/dev/urandom of=${device} bs=1M seek=31 count=1 oflag=direct`);
  await owner.host.must("drbdadm resume-sync data");
  await current(trio, "both");
  assert.match(await command("disk verify data"), /the two copies are identical/);
});

lab("a resynchronization ends although its source has missed the end", async (trio) => {
  const [source, target] = trio.nodes;
  const { host } = source;
  const minor = await addZeroDisk(trio, "tiny", 1 / 64);
  const write = `dd if=/dev/zero of=/dev/drbd${minor} bs=4K count=1 oflag=direct`;
  await current(trio, "both", "tiny");
  // The data gets a device of its own, which can be suspended without the metadata.
  await host.must(`set -e; dmsetup table tiny | head -1 | dmsetup create --noudevsync blocks
    dmsetup mknodes
    dmsetup table tiny | sed 's|zero|linear /dev/mapper/blocks 0|' | dmsetup load tiny
    dmsetup resume --noudevsync tiny`);

  await host.must(`set -e; drbdadm primary tiny; drbdadm pause-sync tiny
    drbdadm disconnect tiny; ${write}`);
  for (const node of trio.nodes) await untilDevice(node, minor, ({ job }) => job !== null);

  await host.must(`dmsetup suspend --noudevsync blocks; ${write} >/dev/null 2>&1 &`);
  await untilDevice(target, minor, ({ job }) => job === null);
  await host.must("dmsetup resume --noudevsync blocks; drbdadm resume-sync tiny");
  await untilDevice(source, minor, ({ job }) => job?.leftBytes === 0 && !job.isPaused);

  await current(trio, "both", "tiny");
  assert.match(await host.must("dmesg"), /was SyncSource/);
});
