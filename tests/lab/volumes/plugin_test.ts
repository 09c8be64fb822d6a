/** The storage plugin for Proxmox VE against real daemons, DRBD and thin pools. */
import assert from "node:assert/strict";
import { messageOf } from "../../../mod/base/problem/message_of.ts";
import { DEVICE_PREFIX } from "../../../mod/base/volumes/volume.ts";
import { MIGRATION_DIRECTORY } from "../../../mod/proxmox/guests/migration_calls.ts";
import { VOLUME_FUNCTIONS } from "../../../mod/proxmox/storage/release_commands.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Site } from "../protect/site.ts";
import { cutDuring, DEVICE, LabStorage, VOLUME } from "./storage.ts";

const NAME = "volumes have one writer, and their copies and snapshots stay equal";
const missing = labMissing() ?? programsMissing("drbdadm", "systemctl", "lvs", "thin_delta");
const MIB = 1024 ** 2;
const STEPS = [
  allocate,
  rollBackElsewhere,
  migrate,
  promoteApart,
  cloneTemplate,
  fillPool,
  cutInSnapshot,
  cutInRollback,
  free,
];

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      const storage = await LabStorage.create(site, 100);
      for (const step of STEPS) {
        await step(storage, ...site.nodes).catch((cause) => {
          throw new Error(`${step.name}: ${messageOf(cause)}`, { cause });
        });
        site.tell(step.name);
      }
    }),
});

async function allocate(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  assert.deepEqual(await storage.call(first, "alloc_image", 100, "raw", "", 16 * 1024), [VOLUME]);
  const long = "vm-100-state-a-snapshot-with-a-very-long-name";
  await storage.call(second, "alloc_image", 100, "raw", long, 528);
  await storage.call(second, "activate_volume", long);
  assert.equal(
    Number((await site.run(second, `blockdev --getsize64 ${DEVICE_PREFIX}${long}`)).out),
    528 * 1024,
  );
  await storage.call(first, "free_image", long);
  const images = (await storage.call(second, "list_images")).flat().map(Object);
  assert.deepEqual(images.map((each) => ({ ...each, ctime: each.ctime > 0 })), [
    { volid: `pentad:${VOLUME}`, format: "raw", size: 16 * MIB, vmid: 100, ctime: true },
  ]);
  const [total, , used] = await storage.call(first, "status");
  assert.ok(total === 100 * MIB && Number(used) < MIB);
  await assert.rejects(storage.call(first, "alloc_image", 100, "raw", VOLUME, 4), /already exists/);
  await assert.rejects(first.ask("DELETE", `/v1/disks/${VOLUME}`), /remove it in Proxmox VE/);
}

async function rollBackElsewhere(
  storage: LabStorage,
  first: LabNode,
  second: LabNode,
): Promise<void> {
  const before = await storage.write(first, 1, 4);
  await storage.call(first, "volume_snapshot", VOLUME, "small");
  await storage.call(first, "volume_resize", VOLUME, 32 * MIB);
  await storage.site.run(first, `cmp -i 16M:0 -n 16M ${DEVICE} /dev/zero`);
  await storage.site.run(first, `blkdiscard -o 1M -l 1M ${DEVICE}`);
  await storage.expectCopies(await storage.write(first, 3, 15));
  await storage.call(second, "activate_volume", VOLUME, "small");
  assert.equal(await storage.sum(second, `${DEVICE}@small`), before);
  await storage.call(second, "volume_snapshot_rollback", VOLUME, "small");
  await storage.expectCopies(before);
}

/** Each `sleep` stands for a QEMU that has the volume open. VM 200 has borrowed it. */
async function migrate(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const open =
    `exec 3<> ${DEVICE}; sleep infinity < /dev/null > /dev/null 2>&1 & echo $! > /run/guest.pid`;
  const define = `printf "lock: migrate\\nscsi0: pentad:${VOLUME}\\n" | pentad config set`;
  const write = `dd if=/dev/urandom of=${DEVICE} bs=4k count=1 oflag=direct`;
  await site.run(
    first,
    "for each in nodes nodes/h1 nodes/h2 nodes/h1/qemu-server nodes/h2/qemu-server; do " +
      `pentad config mkdir $each; done; ${define} nodes/h1/qemu-server/200.conf`,
  );
  const before = await storage.write(first, 0, 1);
  await site.run(first, open);
  await assert.rejects(
    storage.call(second, "activate_volume", VOLUME),
    /in use on h1.*pentad protect vm:200/,
  );
  await site.run(second, `mkdir ${MIGRATION_DIRECTORY}; touch ${MIGRATION_DIRECTORY}/200.ticket.1`);
  await storage.call(second, "activate_volume", VOLUME);
  await site.run(second, `rm -r ${MIGRATION_DIRECTORY}; ${open}`);
  assert.equal(await storage.sum(second), before);
  await assert.rejects(site.run(second, write));
  const last = await storage.write(first, 0, 1);
  await storage.sendMemory(first, 200);
  const waiting = storage.sum(second);
  await site.run(
    first,
    `pentad config rm nodes/h1/qemu-server/200.conf; ${define} nodes/h2/qemu-server/200.conf`,
  );
  assert.equal(await waiting, last);
  await site.run(second, write);
  await assert.rejects(site.run(first, write), /Input\/output error/);
  const after = await storage.sum(second);
  for (const node of site.nodes) {
    const kill =
      `set +e; id=200; ${VOLUME_FUNCTIONS}unblock_volumes; kill $(cat /run/guest.pid); release_volumes`;
    await site.run(node, kill);
  }
  assert.equal((await site.run(second, "drbdsetup role 200")).out.trim(), "Secondary/Secondary");
  await site.run(first, "pentad config rm nodes/h2/qemu-server/200.conf");
  await storage.expectCopies(after);
}

/** This is what DRBD sees if the link breaks between the checks of an activation and its promotion. */
async function promoteApart(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const definition = "nodes/h2/qemu-server/100.conf";
  await site.run(first, `echo 'scsi0: pentad:${VOLUME}' | pentad config set ${definition}`);
  for (const node of site.nodes) await storage.call(node, "deactivate_volume", VOLUME);

  const promotion = await site.try(
    first,
    `drbdadm disconnect ${VOLUME}; drbdsetup primary 200 2>&1`,
  );
  assert.match(promotion.out, /peer is not outdated/);
  assert.match((await site.run(first, "cat /proc/drbd")).out, /200: .*ro:Secondary.* ds:UpToDate/);
  assert.deepEqual((await first.ask("GET", `/v1/disks/${VOLUME}`)).current, ["h1", "h2"]);

  await storage.expectCopies(await storage.write(second, 0, 1));
  await site.run(first, `pentad config rm ${definition}`);
}

/** DRBD must not copy a clone, and yet both hosts have its data, also once the template is gone. */
async function cloneTemplate(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const base = "base-300-disk-0";
  await storage.call(first, "alloc_image", 300, "raw", "", 4096);
  const device = await storage.open(first, "vm-300-disk-0");
  await site.run(first, `mkfs.ext4 -q ${device}`);
  const sum = await storage.sum(first, device);
  assert.deepEqual(await storage.call(first, "create_base", "vm-300-disk-0"), [base]);
  assert.deepEqual(await storage.call(first, "clone_image", base, 301), ["vm-301-disk-0"]);
  assert.equal((await site.run(first, `blockdev --getro ${device}`)).out.trim(), "1");
  await storage.call(first, "free_image", base);

  assert.equal(await storage.sum(first, await storage.open(first, "vm-301-disk-0")), sum);
  const renamed = await storage.call(first, "rename_volume", "vm-301-disk-0", 300);
  assert.deepEqual(renamed, ["pentad:vm-300-disk-0"]);
  assert.equal(await storage.sum(second, await storage.open(second, "vm-300-disk-0")), sum);
  assert.match((await site.run(second, "grep -A1 ^202: /proc/drbd")).out, / ns:0 nr:0 /);
  await storage.call(second, "free_image", "vm-300-disk-0");
}

async function fillPool(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const [, room] = await storage.call(first, "status");
  await site.run(
    first,
    `lvchange --errorwhenfull y pve/data; lvcreate -V 100M -T pve/data -n other
    head -c ${Number(room) - MIB} /dev/zero | dd of=/dev/pve/other bs=1M conv=fsync`,
  );
  await first.until(
    "the pool is measured",
    ({ disks }) => disks?.[0]?.pools?.some(({ percent }) => percent >= 90) === true,
    BEGIN_SECONDS,
  );
  const full = /h1: .*at least 90 % full/;
  await assert.rejects(storage.call(second, "volume_snapshot", VOLUME, "late"), full);
  await assert.rejects(storage.call(second, "volume_resize", VOLUME, 64 * MIB), full);
  await assert.rejects(storage.call(second, "alloc_image", 100, "raw", "", 1024), full);
  // The writer's own pool overflows, and then it loses power.
  const written = await storage.write(first, 0, 16);
  await first.host.cut();
  await site.whole();
  // The pool gets room only after the resynchronization has failed too.
  await until(
    "status names the detached copy",
    BEGIN_SECONDS,
    async () => (await site.try(second, "pentad status")).out.includes("DRBD has detached"),
  );
  await site.run(first, "lvremove -y pve/other");
  await storage.expectCopies(written);
}

async function cutInSnapshot(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const before = await storage.write(first, 0, 1);
  await storage.call(first, "volume_snapshot", VOLUME, "good");
  const late = "vm-100-disk-1";
  await storage.call(first, "alloc_image", 100, "raw", late, 1024);
  await cutDuring(site, second, "lvm", () => storage.call(first, "volume_snapshot", VOLUME, "cut"));
  await storage.write(first, 2, 2);
  await assert.rejects(
    storage.call(first, "volume_snapshot_rollback", VOLUME, "cut"),
    /has no snapshot "cut"/,
  );
  await storage.call(first, "volume_snapshot", VOLUME, "vzdump");
  await storage.call(first, "volume_snapshot_delete", VOLUME, "vzdump");
  await storage.call(first, "volume_snapshot_rollback", VOLUME, "good");
  // The label passes to a clone while h2 still has the former volume.
  await storage.call(first, "free_image", late);
  assert.deepEqual(await storage.call(first, "clone_image", VOLUME, 100, "good"), [late]);
  const clone = await storage.open(first, late);
  assert.equal(await storage.sum(first, clone), before);
  await site.run(first, `echo alone | dd of=${clone} conv=fsync`);
  const changed = await storage.sum(first, clone);
  await site.whole();
  await storage.expectCopies(before);
  await until(
    "h2 has its copy",
    BEGIN_SECONDS,
    async () => (await first.ask("GET", `/v1/disks/${late}`)).current.length === 2,
  );
  assert.equal(await storage.sum(second, await storage.open(second, late)), changed);
  await storage.call(second, "free_image", late);
}

/** The rollback has copied the first blocks when it comes to those that it must discard. */
async function cutInRollback(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  await storage.call(second, "activate_volume", VOLUME, "small");
  const small = await storage.sum(second, `${DEVICE}@small`);
  await storage.call(first, "activate_volume", VOLUME);
  await site.run(first, "blkdiscard -f -l 1M /dev/drbd200");
  await cutDuring(
    site,
    first,
    "blkdiscard",
    () => storage.call(first, "volume_snapshot_rollback", VOLUME, "small"),
  );
  await second.until(
    "h2 goes on alone",
    ({ nodes, quorate }) => quorate && nodes.some(({ state }) => state !== "online"),
    BEGIN_SECONDS,
  );
  await storage.call(second, "activate_volume", VOLUME);
  assert.equal(await storage.sum(second), small);
  await site.whole();
  await storage.expectCopies(small);
}

async function free(storage: LabStorage, first: LabNode): Promise<void> {
  await storage.call(first, "free_image", VOLUME);
  await until(
    "the record is gone",
    BEGIN_SECONDS,
    async () => (await first.ask("GET", "/v1/volumes")).volumes.length === 0,
  );
  for (const node of storage.site.nodes) {
    const { out } = await storage.site.run(node, "lvs; dmsetup ls; losetup; ls /etc/drbd.d");
    assert.doesNotMatch(out, /vm-+\d|dm-\d/);
  }
}
