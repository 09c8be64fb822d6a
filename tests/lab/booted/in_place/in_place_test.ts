/** A volume is protected where it lies, with real DRBD, udev, LVM and boots. PENTAD_LAB_STORIES selects. */
import assert from "node:assert/strict";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { isSkipped, programsMissing } from "../../../support/skip.ts";
import { log } from "../reader.ts";
import type { BootedSite, NodeName } from "../site.ts";
import { type Cuts, runWithCuts } from "./cuts.ts";
import { DATA, scriptPartition, scriptProtect, Tally, useSite } from "./tally.ts";

const NAME = "a volume that is protected in place keeps every file, whatever is cut when";
const missing = labMissing() ?? programsMissing("debootstrap");
/** This is no multiple of DRBD's block. */
const SECTORS = 131_075;
const UNPROTECT = "pentad unprotect tally --yes";

const PROTECT_CUTS: Cuts = {
  nodeA: [
    "systemctl stop *tally*",
    `umount ${DATA}`,
    "mv -T *.content *",
    "drbdadm create-md *",
    "drbdadm primary --force *",
    "mount */dev/drbd*",
    "systemctl *start *tally*",
  ],
  nodeB: ["drbdadm create-md *"],
};
const UNPROTECT_CUTS: Cuts = {
  nodeA: [
    "drbdadm secondary *",
    "drbdsetup down *",
    "rmdir *.nested",
    "systemctl daemon-reload",
  ],
  nodeB: [],
};

const MAKE_LV = "vgcreate -q data /dev/ubdb; lvcreate -qy -L 304M -n tally data";
const MOUNT_UNIT = `${MAKE_LV}; mkfs.xfs -qf /dev/data/tally
printf '%s\\n' [Mount] What=/dev/data/tally Where=${DATA} [Install] WantedBy=local-fs.target \\
  > /etc/systemd/system/srv-tally.mount
systemctl -q enable --now srv-tally.mount`;

async function reboot(site: BootedSite, node: NodeName): Promise<void> {
  await site.cutPower(node);
  await site.boot(node);
}

async function moveTo(site: BootedSite, tally: Tally, node: NodeName): Promise<void> {
  await site.heal();
  await site.run(node, `pentad ha relocate group:tally ${node}`);
  await tally.expectOn(node);
}

/** Boots a host without pentad. Neither the boot nor root can mount the volume by these names. */
async function expectUnmountable(site: BootedSite, node: NodeName, names: string): Promise<void> {
  await site.run(node, "systemctl -q disable pentad; sync");
  await reboot(site, node);
  const mounted = await site.run(
    node,
    `systemctl -q is-active local-fs.target; udevadm settle; mount -a || :
    for name in ${names}; do mount -o ro $name /mnt || :; done
    grep -E ' /(srv|mnt)' /proc/mounts || :`,
  );
  assert.equal(mounted, "");
}

/** Until it is replaced, nodeB's copy is detached, and nobody can mount it. */
async function replaceWithoutMetadata(site: BootedSite): Promise<void> {
  await site.until("the metadata is missed", async () => {
    return /metadata .* is gone/.test(JSON.stringify((await site.nodes.nodeA.status())?.disks));
  });
  await assert.rejects(
    site.run("nodeB", "mount -o ro,norecovery /dev/data/tally /mnt"),
    /busy|already mounted|Can't open blockdev/,
  );

  await site.run("nodeA", "pentad disk replace tally --on nodeB");
  await site.heal();
}

async function powerCuts(site: BootedSite): Promise<void> {
  const tally = await Tally.install(site, scriptPartition(SECTORS));
  const table = await site.run("nodeA", "cat /etc/fstab");

  const input = { service: "tally", data: [DATA] };
  await runWithCuts(site, { verb: "protect", input }, PROTECT_CUTS);
  await tally.expectOn("nodeA");
  await moveTo(site, tally, "nodeB");
  await moveTo(site, tally, "nodeA");

  await runWithCuts(site, { verb: "unprotect", input: { service: "tally" } }, UNPROTECT_CUTS);
  await tally.expectOn("nodeA");
  await tally.expectReleased();
  assert.equal(await site.run("nodeA", "cat /etc/fstab"), table);
  await site.run("nodeA", `systemctl stop tally ${DATA}; e2fsck -fn /dev/ubdb1`);
}

async function restoredTable(site: BootedSite): Promise<void> {
  const tally = await Tally.install(site, scriptPartition(SECTORS));
  await site.run(
    "nodeA",
    `cp /etc/fstab /root; ${scriptProtect()}; test ! -e /var/lib/pentad-disks/tally.img`,
  );
  await site.run(
    "nodeA",
    `cp /root/fstab /etc; echo 'LABEL=tally /srv/tally2 ext4 nofail 0 2' >> /etc/fstab
    systemctl daemon-reload`,
  );
  await tally.expectOn("nodeA");

  await site.heal();
  await expectUnmountable(site, "nodeA", "/dev/ubdb1 LABEL=tally");
  await tally.expectOn("nodeB");
  await site.run("nodeA", "systemctl -q enable --now pentad");
  await moveTo(site, tally, "nodeA");
  await moveTo(site, tally, "nodeB");

  await site.run("nodeB", UNPROTECT);
  await tally.expectReleased();
  await reboot(site, "nodeB");
  await tally.expectOn("nodeB");
}

async function logicalVolumes(site: BootedSite): Promise<void> {
  const tally = await Tally.install(site, MOUNT_UNIT);
  const protect = scriptProtect("--standby-device /dev/data/tally");
  await site.run("nodeB", MAKE_LV);
  await site.run("nodeA", `${protect}; ${protect}; pentad export | pentad apply - --dry-run`);

  const grow = scriptProtect("--size 400M");
  await assert.rejects(site.run("nodeA", grow), /first enlarge it to 400 MiB/);
  await site.run("nodeB", "lvextend -q -L 400M data/tally");
  await site.run("nodeA", `lvextend -q -L 400M data/tally; ${grow}`);
  await site.run("nodeA", `xfs_info ${DATA} | grep blocks=102400`);
  await site.heal();
  await site.run(
    "nodeA",
    `mkdir /srv/more; touch /srv/more/file; ${scriptProtect("--data /srv/more")}`,
  );
  await site.run("nodeA", "pentad service unmanage tally; pentad service manage tally");
  log("it has grown, and has another directory");

  // The writer returns with an empty volume, and with metadata that calls it up to date.
  await site.heal();
  await expectUnmountable(site, "nodeA", "/dev/data/tally");
  await site.run("nodeA", "dd if=/dev/zero of=/dev/data/tally bs=1M count=32 oflag=direct");
  await site.run("nodeA", "systemctl -q enable --now pentad");
  await tally.expectOn("nodeB");
  await moveTo(site, tally, "nodeA");

  await expectUnmountable(site, "nodeB", "/dev/data/tally");
  await site.run("nodeB", "rm /var/lib/pentad-disks/*.metadata; systemctl -q enable --now pentad");
  await replaceWithoutMetadata(site);

  // This time, DRBD lets go of the volume while its host is up.
  await site.run("nodeB", "rm /var/lib/pentad-disks/*.metadata");
  await site.run("nodeB", "pentad disk tune tally --max-rate 200M");
  await replaceWithoutMetadata(site);

  await site.run("nodeA", `${UNPROTECT}; test -f /srv/more/file; ! grep tally /etc/fstab`);
  await tally.expectReleased();
  await reboot(site, "nodeA");
  await tally.expectOn("nodeA");
}

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    useSite(async (site) => {
      const chosen = new RegExp(Deno.env.get("PENTAD_LAB_STORIES") ?? "");
      for (const story of [restoredTable, logicalVolumes, powerCuts]) {
        if (!chosen.test(story.name)) continue;
        await site.protect([]);
        await story(site);
        log(`ok ${story.name}`);
      }
    }),
});
