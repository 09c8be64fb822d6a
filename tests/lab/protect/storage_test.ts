/** Real LUKS, real WireGuard and SCSI disks with real sector sizes, on two hosts with DRBD. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Site } from "./site.ts";

const NAME = "a copy keeps the encryption and the sector size of its data";
const missing = labMissing() ??
  programsMissing("drbdadm", "systemctl", "nginx", "cryptsetup", "lvs", "wg");

const MARK = "confidential-order-4711";
const PROTECT = "pentad protect nginx --data /srv/shop --address 10.77.1.100/24 --size 16M";

/** A lab host has no udev. The plain group has more room than the encrypted one. */
const GROUPS = `modprobe -a loop dm_crypt xts ecb; export DM_DISABLE_UDEV=1
echo 'activation { udev_sync=0 udev_rules=0 verify_udev_operations=1 monitoring=0 }' > /etc/lvm/lvmlocal.conf
truncate -s 96M /disk/vault.img; truncate -s 128M /disk/roomy.img; echo example > /run/key
vgcreate roomy $(losetup --find --show /disk/roomy.img); loop=$(losetup --find --show /disk/vault.img)
cryptsetup luksFormat -q --type luks1 --pbkdf-force-iterations 1000 $loop /run/key
cryptsetup open --key-file /run/key $loop vault; systemctl --quiet enable --now nginx`;
const FILL = `vgcreate vault /dev/mapper/vault; lvcreate -L 16M -n srv vault
mkfs.ext4 -q /dev/vault/srv; mount /dev/vault/srv /srv; mkdir /srv/shop; echo ${MARK} > /srv/shop/order`;

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      await Promise.all(site.nodes.map((node) => site.run(node, GROUPS)));
      for (
        const step of [
          refuseSectors,
          nameUnlikeCopies,
          measureOlderDisk,
          refuseExposure,
          keepEncryption,
        ]
      ) {
        await step(site);
        site.tell(step.name);
      }
    }),
});

async function expectRefusal(site: Site, command: string, ...reasons: RegExp[]): Promise<string> {
  const { code, err } = await site.try(site.nodes[0], command);
  assert.equal(code, 1, err);
  for (const reason of reasons) assert.match(err, reason);
  return err;
}

/** A loop device would not do: on the lab's kernel it takes a misaligned write, which a disk refuses. */
function addScsiDisk(site: Site, node: LabNode, sectorBytes: number): Promise<unknown> {
  return site.run(
    node,
    `modprobe sd_mod; modprobe scsi_debug sector_size=${sectorBytes} dev_size_mb=16 delay=0
    until [ -b /dev/sda ] && blockdev --getss /dev/sda; do sleep 0.1; done`,
  );
}

async function refuseSectors(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  await addScsiDisk(site, first, 512);
  await addScsiDisk(site, second, 4096);
  const tooLarge = /\/dev\/sda on h2 has sectors of 4096 bytes, so it would fail/;
  await expectRefusal(site, "pentad disk add data --from /dev/sda", tooLarge);
  for (const node of site.nodes) await site.run(node, "cmp -n 16M /dev/sda /dev/zero");

  await site.run(first, "pentad disk add data --size 8M --from h1=/dev/sda h2=/disk/copies");
  await site.untilProtected(first);
  await expectRefusal(site, "pentad disk replace data --on h2=/dev/sda", tooLarge);
  const { disks: [data] = [] } = await first.mustStatus();
  assert.deepEqual([data?.current, data?.wrong_sectors], [["h1", "h2"], undefined]);
}

async function nameUnlikeCopies(site: Site): Promise<void> {
  const [first] = site.nodes;
  await site.run(first, "pentad disk add wide --size 8M --from h1=/disk/copies h2=/dev/sda");
  await site.untilProtected(first);
  const { out } = await site.run(first, "cat /sys/block/drbd201/queue/logical_block_size");
  assert.equal(out.trim(), "4096", "a file takes the sector size of the other copy");

  await site.run(first, "pentad disk replace wide --on h1=roomy");
  assert.match(
    (await site.try(first, "pentad status")).out,
    /disk wide has sectors of 4096 bytes, but its copy on h1 has sectors of 512/,
  );
}

/** A record of version 0.4.0 has no sector sizes, and the upgrade restarts the daemons. */
async function measureOlderDisk(site: Site): Promise<void> {
  const [first] = site.nodes;
  await site.untilProtected(first);
  await site.run(
    first,
    `pentad config get ha/disks/wide | sed -E 's/,"(sectorBytes|isEncrypted)":\\w+//g' > /run/older
    ! grep sectorBytes /run/older; pentad config set ha/disks/wide < /run/older`,
  );
  for (const node of site.nodes) {
    await site.run(node, "systemctl restart pentad");
    await site.whole();
  }

  const isNamed = ({ disks = [] }: StatusDocument) =>
    disks.some(({ wrong_sectors: [copy] = [] }) => copy?.node === "h2" && copy.wanted === 512);
  await first.until("the copy with the larger sectors is named", isNamed, BEGIN_SECONDS);
  await site.run(first, "pentad disk replace wide --on h2=roomy");
  assert.doesNotMatch((await site.try(first, "pentad status")).out, /sectors/);
}

async function refuseExposure(site: Site): Promise<void> {
  const [first] = site.nodes;
  await site.run(first, FILL);

  const refusal = await expectRefusal(
    site,
    `${PROTECT} --yes`,
    /\/srv\/shop is encrypted \(dm-crypt in \/dev\/mapper\/vault\), but the copy on h2 \(roomy\) is not/,
    /the link between [\d.]+ and [\d.]+ is not encrypted; .* --waive encryption:link/,
  );
  assert.doesNotMatch(refusal, /the copy on h1/);
  const { out } = await site.try(first, `${PROTECT} --waive encryption --dry-run 2>&1`);
  assert.match(out, /accepted: \/srv\/shop is encrypted/);
}

async function keepEncryption(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  await site.run(second, "vgcreate vault /dev/mapper/vault");
  await connectWithWireGuard(site);
  const { out } = await site.run(first, `${PROTECT} --link wg0 --yes 2>&1`);
  assert.match(out, /and so is each copy and the link/);
  // Without -z, grep would take a whole image for one line, and run out of memory.
  const search = (files: string) => site.try(second, `sync; grep -qaz ${MARK} ${files}`);
  assert.equal((await search("/dev/vault/pentad-nginx")).code, 0);
  assert.equal((await search("/disk/vault.img /disk/roomy.img")).code, 1);

  await expectRefusal(
    site,
    "pentad disk replace nginx --on h2=roomy",
    /the disk nginx is encrypted, but the copy on h2 \(roomy\) is not encrypted/,
  );
  await expectRefusal(site, "pentad storage link 10.77.1.0/24 nginx", /--waive encryption:link/);
}

async function connectWithWireGuard(site: Site): Promise<void> {
  const keys = [];
  for (const node of site.nodes) {
    keys.push((await site.run(node, "wg genkey | tee /run/wg.key | wg pubkey")).out.trim());
  }
  for (const [at, node] of site.nodes.entries()) {
    await site.run(
      node,
      `ip link add wg0 type wireguard || { modprobe tun; systemd-run --service-type=forking wireguard-go wg0; }
      wg set wg0 listen-port 51820 private-key /run/wg.key peer ${keys[1 - at]} \\
        endpoint 10.77.1.${2 - at}:51820 allowed-ips 10.99.0.0/24
      ip address add 10.99.0.${at + 1}/24 dev wg0; ip link set wg0 up`,
    );
  }
}
