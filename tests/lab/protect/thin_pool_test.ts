/** A replicated disk in the thin pools of two hosts, laid out as Proxmox VE's installer does it. */
import assert from "node:assert/strict";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Site } from "./site.ts";

const NAME = "a disk in a thin pool stays thin, and a full pool loses no write";
const missing = labMissing() ?? programsMissing("drbdadm", "systemctl", "lvs", "thin_check");

/** A lab host has no udev. The pool has 100 MiB, so each percent is one of them. */
const POOL =
  `echo 'activation { udev_sync=0 udev_rules=0 verify_udev_operations=1 monitoring=0 }' > /etc/lvm/lvmlocal.conf
modprobe -a loop dm_mod dm-thin-pool; truncate -s 130M /disk/pve
vgcreate pve $(losetup --find --show /disk/pve); lvcreate --type thin-pool -L 100M -n data pve`;

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      await Promise.all(site.nodes.map((node) => site.run(node, POOL)));
      for (const step of [addLarge, replaceCopy, fillPool]) {
        await step(site);
        site.tell(step.name);
      }
    }),
});

async function measureMiB(site: Site, node: LabNode): Promise<number> {
  const { out } = await site.run(node, "dmsetup status pve-data-tpool");
  return Number(/ (\d+)\/1600 /.exec(out)?.[1]) / 16;
}

async function addLarge(site: Site): Promise<void> {
  const [first] = site.nodes;
  assert.match(
    (await site.try(first, "pentad disk add data --size 1G --from pve/typo")).err,
    /no thin pool "pve\/typo" \(pve\/data\)/,
  );
  await site.run(first, "lvcreate -an --addtag pentad -V 4M -T pve/data -n pentad-old");
  assert.match(
    (await site.try(first, "pentad disk add old --size 1M --from pve/data")).err,
    /may hold the data of a removed disk/,
  );
  await site.run(first, "lvremove -y pve/pentad-old");
  await site.run(first, shellBlocks("reference/disks.md", "Thin pools").join());
  await site.untilProtected(first);
  for (const node of site.nodes) assert.ok(await measureMiB(site, node) < 5);
  await site.run(
    first,
    "pentad export > all.yaml; grep 'from: pve/data' all.yaml; pentad apply all.yaml --dry-run",
  );
}

async function replaceCopy(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  await site.run(first, "pentad disk add web --size 64M; pentad disk grow web 128M");
  await site.untilProtected(first);
  const { writer } = await first.ask("GET", "/v1/disks/web");
  if (writer !== first.name) await site.run(first, "pentad ha relocate disk:web h1");
  await site.run(
    first,
    "dd if=/dev/urandom of=/dev/drbd201 bs=1M count=20 conv=fsync; blkdiscard -l 10M /dev/drbd201",
  );
  await site.run(first, "pentad disk replace web --on h2=pve/data");
  await expectEqual(site);
  for (const node of [first, second]) assert.ok(await measureMiB(site, node) < 20);
}

async function fillPool(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  await site.run(
    second,
    "lvcreate -V 80M -T pve/data -n other; dd if=/dev/zero of=/dev/pve/other bs=1M count=78 conv=fsync",
  );
  await first.until(
    "the pool is measured",
    ({ disks }) => disks?.[0]?.pools?.some(({ percent }) => percent === 90) === true,
    BEGIN_SECONDS,
  );
  assert.match(
    (await site.try(first, "pentad status")).out,
    /thin pool pve\/data on h2 is running out of room/,
  );
  assert.match((await site.try(first, "pentad disk grow web 1G")).err, /at least 90 % full/);
  await site.run(
    first,
    "head -c 40M /dev/urandom > /disk/new; dd if=/disk/new of=/dev/drbd201 bs=1M conv=fsync",
  );
  await until(
    "the full copy is old",
    BEGIN_SECONDS,
    async () => `${(await first.ask("GET", "/v1/disks/web")).current}` === "h1",
  );
  await site.run(second, "lvremove -y pve/other");
  await expectEqual(site);
  await site.run(first, "cmp -n 40M /disk/new /dev/drbd201");
}

async function expectEqual(site: Site): Promise<void> {
  await site.untilProtected(site.nodes[0]);
  const script = "dd if=/dev/pve/pentad-web bs=1M count=128 iflag=direct | md5sum";
  const [one, other] = await Promise.all(site.nodes.map((node) => site.run(node, script)));
  assert.equal(one?.out, other?.out);
}
