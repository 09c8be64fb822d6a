/** Real DRBD on thin volumes: a reboot is told from a power cut and from a restored image. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { must, until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { untilRecord } from "../drbd/commands.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Site } from "./site.ts";

const NAME = "after a reboot no copy is compared or quarantined, but a restored image is caught";
const missing = labMissing() ?? programsMissing("drbdadm", "systemctl", "lvs", "thin_check", "gcc");

/** A resource, a disk that is primary without being one, and a disk that nobody uses. */
const DISKS = ["web", "held", "idle"];
const VOLUME = "/dev/pve/pentad-web";
/** A lab host has no udev. Each boot brings the pool back, and runs /disk/once before the daemon. */
const POOL = `cat > /disk/pool.sh <<'END'
echo 'activation { udev_sync=0 udev_rules=0 verify_udev_operations=1 monitoring=0 }' > /etc/lvm/lvmlocal.conf
modprobe -a loop dm_mod dm-thin-pool; losetup /dev/loop0 /disk/pve; vgchange -ay
[ ! -e /disk/once ] || { sh /disk/once; rm /disk/once; sync; }
END
truncate -s 130M /disk/pve; sh /disk/pool.sh; sed -i '1a sh /disk/pool.sh' /disk/boot.sh
vgcreate pve /dev/loop0; lvcreate --type thin-pool -L 100M -n data pve; sync`;

/** Changes its buffer during direct writes, as a guest does that swaps with `cache=none`. */
const WRITER = `#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>
_Alignas(4096) volatile unsigned buffer[1 << 18];
void *change(void *none) {
  for (;; usleep(200)) for (int at = 0; at < 1 << 18; at += 1024) buffer[at]++;
}
int main(void) {
  int disk = open("/dev/drbd200", O_WRONLY | O_DIRECT);
  pthread_t thread;
  pthread_create(&thread, 0, change, 0);
  for (int n = 0; n < 12; n++) if (write(disk, (void *)buffer, sizeof buffer) < 0) return 1;
  return fsync(disk) != 0;
}`;

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      for (const step of [addDisks, makeCopiesDiffer, rebootInTurn, cutStandby, restoreImage]) {
        await step(site);
        site.tell(step.name);
      }
    }),
});

async function addDisks(site: Site): Promise<void> {
  const [first] = site.nodes;
  await Promise.all(site.nodes.map((node) => site.run(node, POOL)));
  for (const name of DISKS) {
    const more = name === "web" ? "" : "--no-resource";
    await site.run(first, `pentad disk add ${name} --size 16M --from pve/data ${more}`);
  }
  await useOnFirst(site);
  // After this comparison, no weekly one is due.
  await site.run(first, "drbdadm primary held; pentad disk verify held; pentad disk verify web");
}

async function makeCopiesDiffer(site: Site): Promise<void> {
  const program = `${site.lab.share}/writer`;
  await Deno.writeTextFile(`${program}.c`, WRITER);
  await must("gcc", "-pthread", "-o", program, `${program}.c`);
  await until("the copies differ", BEGIN_SECONDS, async () => {
    await site.run(site.nodes[0], "/lab/writer");
    return !await areEqual(site);
  });
}

async function rebootInTurn(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  const before = await untilCurrent(site);
  for (const nodes of [[second], [first], [first, second]]) {
    await Promise.all(nodes.map(shutDown));
    if (!nodes.includes(first)) await writeLastMiB(site);
    const after = await untilCurrent(site);
    assert.deepEqual(
      after.map(({ comparison, unverified }) => [comparison, unverified]),
      before.map(({ comparison }) => [comparison, []]),
    );
    assert.ok(await areEqual(site, 15), "the changes were copied");
    site.tell(`rebooted ${nodes.map(({ name }) => name)}`);
  }
  assert.ok(!await areEqual(site), "nothing else was copied");
}

/** The writer has rebooted since the blocks came to differ, and is still trusted to repair them. */
async function cutStandby(site: Site): Promise<void> {
  await useOnFirst(site);
  await site.nodes[1].host.cut();
  await expectRepair(site);
}

/** An image of a disk that was idle at the shutdown has a seal, and the present generation. */
async function restoreImage(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  await first.ask("PATCH", "/v1/ha/resources/disk:web", { state: "stopped" }, BEGIN_SECONDS);
  await untilWriter(first, null);
  await site.run(second, `echo 'dd if=${VOLUME} of=/disk/image bs=1M' > /disk/once; sync`);
  await shutDown(second);
  await untilCurrent(site);
  await site.run(first, "drbdadm wait-connect web; drbdadm primary web");
  await writeLastMiB(site);
  await site.run(second, `echo 'dd if=/disk/image of=${VOLUME} bs=1M' > /disk/once; sync`);
  await shutDown(second);
  await expectRepair(site);
}

async function expectRepair(site: Site): Promise<void> {
  const [first] = site.nodes;
  const before = await untilRecord(first, { name: "web", what: "it is read" }, () => true);
  await site.whole();
  const { comparison, rejected } = await untilRecord(
    first,
    { name: "web", what: "the copies are compared" },
    ({ comparison }) =>
      comparison?.asked !== before.comparison?.asked && comparison?.ended !== null,
  );
  assert.notEqual(comparison?.differed, 0);
  assert.deepEqual(rejected, []);
  await until("the copies are equal", BEGIN_SECONDS, () => areEqual(site));
  await untilCurrent(site);
}

async function shutDown({ host }: LabNode): Promise<void> {
  await host.run("systemctl start --no-block --job-mode=replace-irreversibly reboot.target");
  await host.gone(BEGIN_SECONDS);
}

async function useOnFirst(site: Site): Promise<void> {
  const [first] = site.nodes;
  await site.untilProtected(first);
  const { writer } = await first.ask("GET", "/v1/disks/web");
  if (writer !== first.name) await site.run(first, "pentad ha relocate disk:web h1");
  await untilWriter(first, first.name);
}

async function untilWriter(node: LabNode, name: string | null): Promise<void> {
  await until(`the writer is ${name}`, BEGIN_SECONDS, async () => {
    return (await node.ask("GET", "/v1/disks/web")).writer === name;
  });
}

/** Boots the hosts, and returns the records once both copies are current and checked in this boot. */
async function untilCurrent(site: Site): Promise<readonly ReplicatedDisk[]> {
  await site.whole();
  const ids = await Promise.all(site.nodes.map(async (node) => {
    const { out } = await site.run(node, "tr -d - < /proc/sys/kernel/random/boot_id");
    return [node.name, out.trim().slice(-16)] as const;
  }));
  return await Promise.all(
    DISKS.map((name) =>
      untilRecord(site.nodes[0], { name, what: `${name} is current` }, ({ current, boots }) => {
        return current.length === 2 && ids.every(([node, id]) => boots[node] === id);
      })
    ),
  );
}

async function writeLastMiB(site: Site): Promise<void> {
  await site.run(
    site.nodes[0],
    "dd if=/dev/urandom of=/dev/drbd200 bs=1M seek=15 count=1 conv=fsync",
  );
}

async function areEqual(site: Site, fromMiB = 0): Promise<boolean> {
  const script = `set -o pipefail
dd if=${VOLUME} bs=1M skip=${fromMiB} count=${16 - fromMiB} iflag=direct | md5sum`;
  const [one, other] = await Promise.all(site.nodes.map((node) => site.run(node, script)));
  return one?.out === other?.out;
}
