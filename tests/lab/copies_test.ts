/**
 * A replicated disk on two nodes with their own kernels and DRBD, and a witness on a third machine.
 * PENTAD_LAB_ROUNDS: how many failures happen; PENTAD_TEST_ACCIDENTS: how many accidents, in the
 * order that PENTAD_SEED or PENTAD_TEST_SEED determines.
 */
import assert from "node:assert/strict";
import { Prng } from "../../mod/base/prng.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { redisMissing } from "../daemon/databases/redis_world.ts";
import { testSeed } from "../support/seed.ts";
import { playAccidents } from "./drbd/accidents.ts";
import {
  BACK_SECONDS,
  commandInside,
  commandOn,
  current,
  removeDisk,
  writer,
} from "./drbd/commands.ts";
import { runGeneratedClient } from "./drbd/generated_client.ts";
import { playMistakes } from "./drbd/mistakes.ts";
import { BEGIN_SECONDS } from "./forming.ts";
import { LabNode } from "./lab_node.ts";
import { type Entry, Ledger } from "./ledger.ts";
import { LATE_SECONDS, ROUNDS, TIMING, type Trio, trioTests } from "./trio.ts";

const prng = new Prng(testSeed());

const hasDrbd = await Deno.stat("/sbin/drbdadm").then(() => true, () => false);
const missing = labMissing() ?? (hasDrbd ? null : "there is no drbdadm (drbd-utils)");
const lab = trioTests("a replicated disk", missing);

const WRITER = new URL("./programs/blocks.sh", import.meta.url).pathname;
const FREEZE = new URL("./programs/freeze_main.ts", import.meta.url).pathname;
const DEVICE = "/dev/drbd200";
const PREPARE = "modprobe loop; [ -e /disk/data.img ] || truncate -s 32M /disk/data.img; " +
  "losetup /dev/loop0 /disk/data.img";
const FILE = "/var/lib/pentad-disks/shop.img";
/** A volume group on a loop device; a lab host has no udev. */
const GROUP = "mkdir -p /etc/lvm && " +
  "echo 'activation { udev_sync=0 udev_rules=0 verify_udev_operations=1 }' > /etc/lvm/lvmlocal.conf && " +
  "modprobe -a loop dm_mod && truncate -s 64M /disk/vg.img && losetup /dev/loop5 /disk/vg.img && " +
  "vgcreate vg0 /dev/loop5";
const ACTIVATE = "modprobe -a loop dm_mod; losetup /dev/loop5 /disk/vg.img; " +
  "vgchange --activate y vg0";

/** Drops what this host's DRBD sends for pentad's disks, until the host boots. */
const LOSE_DRBD = "ip rule add ipproto tcp dport 5420-5429 blackhole && " +
  "ip rule add ipproto tcp sport 5420-5429 blackhole";

/** A DRBD resource that was set up without pentad. */
const FOREIGN = `resource old {
  device /dev/drbd0; disk /dev/loop3; meta-disk internal;
  on h1 { address 10.77.1.1:7788; }
  on h2 { address 10.77.1.2:7788; }
}
`;
const FOREIGN_UP = "modprobe -a loop drbd && truncate -s 16M /disk/old.img && " +
  "losetup /dev/loop3 /disk/old.img && cp /lab/old.res /etc/drbd.d/ && " +
  "drbdadm create-md --force old && drbdadm up old";

/** A command that exits once DRBD on the writer reports this state for the other copy. */
function untilCopy(state: string): string {
  return `until grep -Eq 'ds:UpToDate/(${state})' /proc/drbd; do sleep 0.01; done`;
}

/** What happens to the two nodes and the network; returns once it is done. */
type Failure = (trio: Trio, owner: LabNode) => Promise<void>;

const POWER_CUT: readonly [string, Failure] = [
  "the node that writes loses power",
  async (_, owner) => await owner.host.cut(),
];
/** The first one happens in each run of the tests; PENTAD_LAB_ROUNDS adds others at random. */
const FAILURES: readonly (readonly [string, Failure])[] = [
  POWER_CUT,
  ["the other node loses power", async (trio, owner) => await trio.other(owner).host.cut()],
  ["the cable between the two is cut", async (trio, owner) => {
    const [a, b] = [owner.name, trio.other(owner).name];
    await Promise.all([trio.lab.network.block(a, b), trio.lab.network.block(b, a)]);
  }],
  ["the node that writes loses its network", async (trio, owner) => {
    await trio.lab.network.block(owner.name, "any");
    await trio.lab.network.block("any", owner.name);
  }],
  ["all cables are cut until nobody may write", async (trio) => {
    for (const { name } of trio.nodes) {
      await trio.lab.network.block(name, "any");
      await trio.lab.network.block("any", name);
    }
    await new Promise((done) => setTimeout(done, TIMING.leaseMs + TIMING.watchdogMs));
    await trio.lab.network.unblock();
  }],
  ["the node that writes loses power as soon as the other one is up to date again", async (
    trio,
    owner,
  ) => {
    const other = trio.other(owner);
    await other.host.cut();
    await owner.host.must(untilCopy("DUnknown|Outdated"));
    await other.boot();
    // From here until a majority has recorded it, only the previous writer may continue.
    await owner.host.must(untilCopy("UpToDate"));
    await owner.host.cut();
    await owner.boot();
  }],
  ["both lose power, and the one that wrote comes back first", async (trio, owner) => {
    await Promise.all(trio.nodes.map(({ host }) => host.cut()));
    await owner.boot();
    await trio.other(owner).boot();
  }],
  ["both lose power, and the other one comes back first", async (trio, owner) => {
    await Promise.all(trio.nodes.map(({ host }) => host.cut()));
    await trio.other(owner).boot();
    await owner.boot();
  }],
];

lab(
  "under any failure, every acknowledged write survives and only one node writes",
  async (trio) => {
    for (const { host } of trio.nodes) {
      await host.must(`${PREPARE}; sed -i '1a ${PREPARE}' /disk/boot.sh; sync`);
    }
    const command = await commandOn(trio.nodes[0], trio);
    // The first attempt is refused, and must leave the other node's device as it was.
    const [a, b] = trio.nodes;
    await b.host.must("mkswap /dev/loop0");
    await assert.rejects(command("disk add data --from /dev/loop0"), /is not empty .*TYPE="swap"/);
    await b.host.must("wipefs --all /dev/loop0");
    await until("the device is empty again", LATE_SECONDS, async () => {
      return (await a.host.run("[ ! -e /etc/drbd.d/data.res ] && ! blkid -p /dev/loop0")).code ===
        0;
    });
    assert.equal(await command("disk add data --from /dev/loop0"), DEVICE);
    await current(trio, "both");
    const ledger = new Ledger(trio.lab, DEVICE);
    await ledger.install();
    await command(`ha add exec:ledger --command '${ledger.command}'`);
    const both = "--resources disk:data,exec:ledger";
    await command(`ha rules add resource-affinity ledger ${both} --affinity positive`);
    await command(`ha rules add ordering disk-first ${both} --strict 1`);

    for (let round = 1; round <= ROUNDS; round++) {
      const { host } = await ledger.goesOn(BACK_SECONDS);
      const owner = trio.nodes.find(({ name }) => name === host) ?? trio.nodes[0];
      const random = prng.pick(FAILURES) ?? POWER_CUT;
      const [what, fail] = round === 1 ? POWER_CUT : random;
      await new Promise((done) => setTimeout(done, prng.fraction() * 2 * TIMING.beatMs));
      await fail(trio, owner);
      // A real host restarts after a watchdog reset, but a lab host must be booted explicitly.
      const on = trio.nodes.filter((node) => node.host.pid() !== null);
      const meanwhile = async () => {
        for (const node of on) if (node.host.pid() === null) await node.boot();
      };
      await ledger.goesOn(BACK_SECONDS, { meanwhile });
      ledger.assertWhole();
      console.log(`${round}: ${what}: no write for ${longestGap(ledger.entries())} ms`);
      await trio.whole();
      await current(trio, "both");
    }
    await command("ha remove exec:ledger");
    await removeDisk(command);
    const sums = await Promise.all(
      trio.nodes.map(({ host }) =>
        host.must("dd if=/dev/loop0 bs=1M count=16 iflag=direct status=none | sha256sum")
      ),
    );
    assert.equal(sums[0], sums[1], "both copies are equal again");
  },
);

lab(
  "each node creates its volume; the disk grows, is verified, and gets another device",
  async (trio) => {
    await Deno.copyFile(WRITER, `${trio.lab.share}/blocks.sh`);
    const [a, b] = trio.nodes;
    // One node has LVM, and the other one creates a file.
    await a.host.must(`${GROUP} && sed -i '1a ${ACTIVATE}' /disk/boot.sh && sync`);
    const command = await commandOn(a, trio);
    assert.match(await command("disk add shop --size 24M --dry-run 2>&1"), /h1 .*group vg0: /);
    const tooLarge = "disk add shop --size 1G --dry-run";
    await assert.rejects(command(tooLarge), /pentad-disks\/" has room for .* no volume group has/);
    await assert.rejects(command(`${tooLarge} --from vg0`), /"vg0" has room for 60 MiB/);
    const device = await command("disk add shop --size 24M");
    await current(trio, "both", "shop");
    assert.match(await command("disk show shop"), /h1:\/dev\/vg0\/pentad-shop[^]*h2:.*shop\.img/);
    const owner = await writer(trio, trio.nodes, "shop");
    await owner.host.must(`/lab/blocks.sh ${device} 1 20`);
    // A boot test reads a snapshot of the logical volume, while DRBD uses it.
    await a.host.must(`${(await trio.lab.program(FREEZE)).join(" ")} shop 20`);
    assert.equal((await a.host.must("lvs --noheadings -o lv_name")).trim(), "pentad-shop");
    // At night, a disk that has never been verified is verified automatically, which would repair
    // the damage below.
    assert.match(await command("disk verify shop"), /the two copies are identical/);

    await b.host.must(`dd if=/dev/urandom of=${FILE} bs=4096 seek=1000 count=3 conv=notrunc,fsync`);
    assert.match(await command("disk verify shop"), /^12 KiB differed/);
    await current(trio, "both", "shop");
    assert.match(await command("disk verify shop"), /the two copies are identical/);

    const fileBytes = await b.host.must(`stat -c %s ${FILE}`);
    await assert.rejects(command("disk grow shop 100M"), /h1: .*"vg0" has room for 32 MiB/);
    assert.equal(await b.host.must(`stat -c %s ${FILE}`), fileBytes, "no volume grows in vain");
    await command("disk grow shop 32M");
    assert.ok(
      Number(await b.host.must(`cat /sys/block/${device.slice("/dev/".length)}/size`)) * 512 >=
        32 * 1024 ** 2,
    );
    await b.host.must(
      `${
        PREPARE.replaceAll("data.img", "other.img").replaceAll("loop0", "loop7").replace(
          "32M",
          "48M",
        )
      }`,
    );
    await command(`disk replace shop --on ${b.name}=/dev/loop7`);
    await current(trio, "both", "shop");
    await owner.host.must(`/lab/blocks.sh ${device} check 20`);
    await removeDisk(command, "shop");
  },
);

lab(
  "an old copy is used only after its loss is accepted, and the newer one is replaced",
  async (trio) => {
    await Deno.copyFile(WRITER, `${trio.lab.share}/blocks.sh`);
    const device = await (await commandOn(trio.nodes[0], trio))("disk add last --size 4M");
    await current(trio, "both", "last");
    const owner = await writer(trio, trio.nodes, "last");
    const other = trio.other(owner);
    const command = await commandOn(other, trio);
    const verdict = (cause: string) =>
      other.until(
        `the verdict is "${cause}"`,
        ({ resources }) =>
          resources.some(({ id, protection }) => id === "disk:last" && protection?.cause === cause),
        BACK_SECONDS,
      );
    await verdict("ready");
    await owner.host.must(`/lab/blocks.sh ${device} 1 5 && ${LOSE_DRBD}`);
    await current(trio, `only ${owner.name}`, "last");
    await verdict("copy-old");
    await owner.host.must(`/lab/blocks.sh ${device} 6 9`);
    await owner.host.cut();
    await other.until(
      "the old copy is refused",
      ({ resources }) => resources.some(({ id, state }) => id === "disk:last" && state === "error"),
      BACK_SECONDS,
    );
    const use = `disk use last --on ${other.name}`;
    await assert.rejects(command(use), /storage.would-lose/);
    await command(`${use} --accept-loss`);
    await writer(trio, [other], "last");
    await other.host.must(`/lab/blocks.sh ${device} check 5`);

    await trio.whole();
    await command(`disk replace last --on ${owner.name}`);
    await current(trio, "both", "last");
    await removeDisk(command, "last");
  },
);

lab("an existing DRBD disk is adopted while it is mounted", async (trio) => {
  await Deno.writeTextFile(`${trio.lab.share}/old.res`, FOREIGN);
  await Promise.all(trio.nodes.map(({ host }) => host.must(FOREIGN_UP)));
  // Whichever node the scores favour, the writer must keep the disk.
  const busy = await trio.serving();
  await busy.host.must(
    "timeout 60 drbdadm wait-connect old && drbdadm new-current-uuid --clear-bitmap old && " +
      "drbdadm primary old && mkfs.ext4 -q /dev/drbd0 && mkdir -p /mnt/old && " +
      "mount /dev/drbd0 /mnt/old",
  );
  const command = await commandInside(trio.other(busy), trio);
  await command("disk adopt old");
  assert.equal(await writer(trio, trio.nodes, "old"), busy);
  await busy.host.must("echo kept > /mnt/old/file && umount /mnt/old");
  const definitions = await busy.api("GET", "/v1/config/ha/resources.cfg");
  assert.doesNotMatch(await definitions.text(), /adopt/);
  await removeDisk(command, "old");
});

lab("mistakes with one disk harm no other, and each copy finds its device again", playMistakes);

lab(
  "after any accident, the records that are left are in use, or their copy is named",
  playAccidents,
);

trioTests("a generated client", missing ?? redisMissing())(
  "builds a disk, a database and a group, moves them and removes them",
  runGeneratedClient,
);

// This test comes last, because it leaves a cluster of three.
lab("a copy moves to a third node, which its former node cannot impersonate", async (trio) => {
  await Deno.copyFile(WRITER, `${trio.lab.share}/blocks.sh`);
  // An earlier test leaves a volume group, which would be preferred to a file.
  const add = "disk add roam --size 4M --from /var/lib/pentad-disks";
  const device = await (await commandOn(trio.nodes[0], trio))(add);
  await current(trio, "both", "roam");
  const owner = await writer(trio, trio.nodes, "roam");
  const [former, third] = [trio.other(owner), await joinThird(trio)];
  const command = await commandOn(owner, trio);
  const file = "/var/lib/pentad-disks/roam.img";
  await owner.host.run(`blkdiscard ${device}`);
  for (const { host } of trio.nodes) {
    assert.ok(parseInt(await host.must(`du -m ${file}`)) >= 4, "its blocks stay reserved");
  }
  await owner.host.must(`/lab/blocks.sh ${device} 1 5`);
  await former.host.must("cp /etc/drbd.d/roam.res /lab/former.res");
  const move = (from: LabNode, place = "") =>
    command(`disk move roam --from ${from.name} --to ${third.name}${place}`);
  await assert.rejects(move(owner), /storage.disk-used/);
  await assert.rejects(move(former, "=/dev/sdz"), /there is no device/);
  await until("the former node lets go", LATE_SECONDS, async () => {
    return (await former.host.run("ls /etc/drbd.d/roam.res")).code !== 0;
  });

  // It returns with the configuration that it had, as after a reboot during the move.
  const loop = `$(sed -n 's/^# The copy of this host: //p' /lab/former.res)`;
  await until("the file is detached", LATE_SECONDS, async () => {
    return await former.host.must(`losetup --associated ${file}`) === "";
  });
  // Without its first line, the file is not pentad's, so the daemon does not take the copy down
  // again at the next change of the record.
  const restore = "sed 1d /lab/former.res > /etc/drbd.d/roam.res";
  await former.host.must(`losetup ${loop} ${file} && ${restore} && drbdadm up roam`);
  await until("it is turned away", LATE_SECONDS, async () => {
    return (await owner.host.run("dmesg | grep 'roam: Authentication of peer failed'")).code === 0;
  });
  await current(trio, `only ${owner.name}`, "roam");
  await former.host.must("drbdadm down roam && rm /etc/drbd.d/roam.res");

  await command(`disk replace roam --on ${third.name}=/disk/copies`);
  assert.match(await command("disk show roam"), /h3:\/disk\/copies\/roam\.img/);
  await command(`ha migrate disk:roam ${third.name}`);
  await third.host.must(`/lab/blocks.sh ${device} check 5`);
  third.hangUp();
});

/** Makes the witness's host a member. */
async function joinThird({ lab, nodes: [member] }: Trio): Promise<LabNode> {
  const third = new LabNode(lab, 3);
  await third.install({ local: true });
  await third.start();
  await third.until("the daemon answers", () => true, BEGIN_SECONDS);
  const { ticket } = await member.ask("POST", "/v1/join/tickets", {});
  await third.ask("POST", "/v1/join", { ticket }, BEGIN_SECONDS);
  return third;
}

/** The longest time between two of the newest acknowledged writes. */
function longestGap(entries: readonly Entry[]): number {
  const times = entries.slice(-40).map(({ at }) => at);
  return Math.round(Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at))));
}
