/** Growth and snapshots on real DRBD, also while a host is off or catching up, and across power cuts. */
import assert from "node:assert/strict";
import { messageOf } from "../../../mod/base/problem/message_of.ts";
import { DEVICE_PREFIX } from "../../../mod/base/volumes/volume.ts";
import { VOLUME_KIND } from "../../../mod/operations/volumes/stored.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Site } from "../protect/site.ts";
import { cutDuring, DEVICE, LabStorage, VOLUME } from "./storage.ts";

const NAME = "volumes grow and get snapshots without the other host, which then catches up";
const missing = labMissing() ?? programsMissing("drbdadm", "systemctl", "lvs", "thin_delta");
const MIB = 1024 ** 2;
const COPY = `pve/pentad-${VOLUME}`;
const STEPS = [
  restoreRecord,
  growDuringComparison,
  workAlone,
  growDuringResync,
  growDetached,
  cutDuringGrowth,
  snapshotGuest,
  replaceCopy,
  checkRoom,
];

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      const storage = await LabStorage.create(site, 100);
      await storage.call(site.nodes[0], "alloc_image", 100, "raw", "", 16 * 1024);
      for (const step of STEPS) {
        await step(storage, ...site.nodes).catch((cause) => {
          throw new Error(`${step.name}: ${messageOf(cause)}`, { cause });
        });
        site.tell(step.name);
      }
    }),
});

/** The first growth is so small that the disk stays as it is. */
async function restoreRecord(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const path = `ha/volumes/${VOLUME}`;
  const backup = JSON.parse((await site.run(first, `pentad config get ${path}`)).out);
  const restored = JSON.stringify(VOLUME_KIND.afterRestore(backup));
  for (const mib of [17, 24]) {
    const sum = await grow(storage, first, mib);
    await site.run(first, `echo '${restored}' | pentad config set ${path}`);
    await storage.call(second, "activate_volume", VOLUME);
    assert.equal(await storage.sum(second), sum);
    await storage.expectCopies(sum);
  }
}

async function growDuringComparison(storage: LabStorage, first: LabNode): Promise<void> {
  const { site } = storage;
  await storage.call(first, "volume_snapshot", VOLUME, "both");
  await setRate(site, "80k");
  const comparison = site.try(first, `pentad disk verify ${VOLUME}`);
  await awaitOutput(site, first, "cat /proc/drbd", /VerifyS[^]*verified: +[1-9]/);
  const sum = await grow(storage, first, 32);
  await setRate(site, "80M");
  await comparison;
  await awaitOutput(
    site,
    first,
    `pentad config get ha/disks/${VOLUME}`,
    /"ended":\d+,"differed":0/,
  );
  assert.match((await site.run(first, "dmesg")).out, /Starting Online Verify from sector [1-9]/);
  await storage.expectCopies(sum);
}

async function workAlone(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  await storage.call(first, "volume_snapshot", VOLUME, "gone");
  await site.run(second, "mv /sbin/lvextend /sbin/lvextend.off; sync");
  await second.host.cut();
  const before = await grow(storage, first, 40);
  for (const name of ["alone", "vzdump"]) {
    await storage.call(first, "volume_snapshot", VOLUME, name);
  }
  for (const name of ["gone", "vzdump"]) {
    await storage.call(first, "volume_snapshot_delete", VOLUME, name);
  }
  await grow(storage, first, 48);
  await storage.call(first, "volume_snapshot_rollback", VOLUME, "alone");
  await storage.call(first, "activate_volume", VOLUME);
  assert.equal(await storage.sum(first), before);

  await site.whole();
  await awaitOutput(site, first, "pentad status", /h2: its copy cannot grow/);
  const sum = await grow(storage, first, 56);
  await site.run(second, "mv /sbin/lvextend.off /sbin/lvextend");
  await storage.expectCopies(sum);

  await awaitOutput(site, second, "pentad status", /h2 lacks snapshots[^]*@alone/);
  await storage.call(second, "activate_volume", VOLUME);
  await assert.rejects(
    storage.call(second, "volume_rollback_is_possible", VOLUME, "alone"),
    /"alone" is only on h1/,
  );
  await storage.call(second, "volume_snapshot_delete", VOLUME, "alone");
  await awaitSnapshots(site, 1);
}

async function growDuringResync(
  storage: LabStorage,
  first: LabNode,
  second: LabNode,
): Promise<void> {
  const { site } = storage;
  await storage.call(first, "activate_volume", VOLUME);
  await setRate(site, "40k");
  await site.run(second, `drbdadm disconnect ${VOLUME}`);
  await storage.write(first, 0, 4);
  await awaitOutput(site, first, "cat /proc/drbd", /SyncSource/);
  await storage.call(first, "volume_snapshot", VOLUME, "behind");
  assert.deepEqual(await listMissing(first), [{ snapshot: "behind", node: "h2" }]);
  await storage.call(first, "volume_snapshot_rollback", VOLUME, "behind");
  await storage.call(first, "volume_snapshot_delete", VOLUME, "behind");
  const sum = await grow(storage, first, 64);
  await setRate(site, "80M");
  await storage.expectCopies(sum);
}

/** DRBD is connected without the old copy, which must keep its metadata. */
async function growDetached(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const { identities } = JSON.parse(
    (await site.run(first, `pentad config get ha/disks/${VOLUME}`)).out,
  );
  const uuid = new RegExp(identities[second.name].uuid.replace(/^0+/, ""));
  await site.run(second, "mount --bind /bin/false $(command -v drbdadm); drbdsetup detach 200");
  const sum = await grow(storage, first, 72);
  await awaitOutput(site, second, "dmesg", /size = 76 MB/);
  await site.run(second, "umount -l $(command -v drbdadm)");
  await storage.expectCopies(sum);
  await awaitOutput(site, second, `blkid -p /dev/${COPY}`, uuid);
}

/** The only current copy is enlarged, and its bitmap has to grow, but DRBD has not moved that yet. */
async function cutDuringGrowth(
  storage: LabStorage,
  first: LabNode,
  second: LabNode,
): Promise<void> {
  const { site } = storage;
  await second.host.cut();
  // The first write is then only in the bitmap, and the second only in the activity log.
  await storage.write(first, 8, 1);
  await storage.call(first, "deactivate_volume", VOLUME);
  await site.run(first, `drbdadm detach ${VOLUME}; drbdadm attach ${VOLUME}`);
  const before = await storage.write(first, 44, 1);
  const resize = () => storage.call(first, "volume_resize", VOLUME, 136 * MIB);
  await cutDuring(site, first, "drbdadm", resize);
  await site.whole();
  await storage.expectCopies(before);
  await storage.expectCopies(await grow(storage, first, 136));
  assert.match((await site.run(first, `pentad disk verify ${VOLUME}`)).out, /identical/);
  for (const node of site.nodes) {
    const { out } = await site.run(node, `lvs --noheadings -o data_percent ${COPY}`);
    assert.ok(Number(out) < 15, `${node.name} has allocated ${out}`);
  }
}

/** Proxmox VE asks for two of the three drives, and then cleans up after a failure elsewhere. */
async function snapshotGuest(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const [data, tpm] = ["vm-100-disk-1", "vm-100-disk-2"] as const;
  for (const name of [data, tpm]) {
    await storage.call(first, "alloc_image", 100, "raw", name, 1024);
    await storage.call(first, "activate_volume", name);
  }
  const drives = `scsi0: pentad:${VOLUME}\nscsi1: pentad:${data}\ntpmstate0: pentad:${tpm}\n`;
  await site.run(
    first,
    `for each in nodes nodes/h1 nodes/h1/qemu-server; do pentad config mkdir $each; done
    echo '${drives}\n[all]\n${drives}snapstate: prepare' | pentad config set nodes/h1/qemu-server/100.conf
    exec 3<> ${DEVICE_PREFIX}${tpm}; sleep infinity < /dev/null > /dev/null 2>&1 &
    echo cached >&3`,
  );
  await storage.call(first, "volume_snapshot", VOLUME, "all");
  await storage.call(second, "activate_volume", tpm, "all");
  assert.equal((await site.run(second, `head -c 6 ${DEVICE_PREFIX}${tpm}@all`)).out, "cached");
  await storage.call(first, "volume_snapshot", data, "all");
  await assert.rejects(storage.call(first, "volume_snapshot", data, "all"), /already/);
  for (const name of [VOLUME, data]) {
    await storage.call(first, "volume_snapshot_delete", name, "all");
  }
  await awaitSnapshots(site, 1);
}

async function replaceCopy(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  await site.run(first, `pentad disk replace ${VOLUME} --on h2=/disk/copies`);
  await awaitOutput(site, first, "pentad status", /h2 lacks snapshots[^]*@both/);
  await assert.rejects(
    storage.call(second, "volume_rollback_is_possible", VOLUME, "both"),
    /only on h1/,
  );
  await storage.call(second, "volume_snapshot_delete", VOLUME, "both");
  assert.deepEqual(await listMissing(first), []);
}

/** The guest itself fills the pool on h1, and something else the one on h2. */
async function checkRoom(storage: LabStorage, first: LabNode, second: LabNode): Promise<void> {
  const { site } = storage;
  const check = (mib: number) =>
    first.ask("POST", "/v1/restore-check", {
      storage: "pentad",
      vmid: 100,
      size_bytes: mib * MIB,
    }, BEGIN_SECONDS);
  await site.run(
    first,
    "printf 'pentad: pentad\\n\\tvgname pve\\n\\tthinpool data\\n' | pentad config set storage.cfg",
  );
  await site.run(second, "lvcreate -V 40M -T pve/data -n other; blkdiscard -z /dev/pve/other");
  await storage.write(first, 0, 92);
  await check(30);
  await assert.rejects(check(70), /pve\/data on h2 would have room for/);

  const name = "vm-100-disk-3";
  await assert.rejects(
    storage.call(first, "alloc_image", 100, "raw", "vm-100-disk-4", 1024),
    /90 % full/,
  );
  const volume = { name, storage: "pentad", size_bytes: MIB, pool: "pve/data", replacement: true };
  await first.ask("POST", "/v1/volumes", volume, BEGIN_SECONDS);
  await awaitOutput(site, first, `pentad config get ha/disks/${name}`, /"isNew":false/);
}

/** Checks that the new part is empty, writes to its end, and returns the volume's checksum. */
async function grow(storage: LabStorage, node: LabNode, mib: number): Promise<string> {
  const [former] = await storage.call(node, "volume_size_info", VOLUME);
  await storage.call(node, "volume_resize", VOLUME, mib * MIB);
  await storage.site.run(
    node,
    `cmp -i ${former}:0 -n ${mib * MIB - Number(former)} ${DEVICE} /dev/zero`,
  );
  return await storage.write(node, mib - 1, 1);
}

async function setRate(site: Site, rate: string): Promise<void> {
  for (const node of site.nodes) {
    await site.run(node, `drbdsetup disk-options 200 --resync-rate=${rate}`);
  }
}

async function listMissing(node: LabNode): Promise<unknown> {
  return (await node.ask("GET", "/v1/volumes")).volumes[0].missing_snapshots;
}

async function awaitSnapshots(site: Site, count: number): Promise<void> {
  for (const node of site.nodes) {
    await awaitOutput(
      site,
      node,
      "lvs -o lv_name | grep -c 'pentad-.*_'",
      new RegExp(`^${count}\n`),
    );
  }
}

async function awaitOutput(site: Site, node: LabNode, script: string, text: RegExp): Promise<void> {
  const isShown = async () => text.test((await site.try(node, script)).out);
  await until(`${script} prints ${text} on ${node.name}`, BEGIN_SECONDS, isShown);
}
