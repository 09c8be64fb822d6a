/** What happens to a protected server: its administrator's commands, and the faults of its host. */
import assert from "node:assert/strict";
import { serverLinks, serverUnit } from "../../../../mod/base/server/boot.ts";
import { promised } from "../../../support/promised.ts";
import type { Bed } from "../../bed/bed.ts";
import { awaitWrites, expectServing, PROTECT } from "../office.ts";
import { command, testOffice } from "../steps.ts";

const SHELL = "pentad ha shell server:office --";
const BOOT_ID = `${SHELL} cat /proc/sys/kernel/random/boot_id`;
const UNIT = serverUnit("office");
const GROUP = `/sys/fs/cgroup/machine.slice/${UNIT}`;
const { uplink } = serverLinks("office");

/** Runs a script, after which the server must boot again on the same host. */
async function expectNewBoot(bed: Bed, script: string): Promise<void> {
  const former = await bed.rack.must("nodeA", BOOT_ID);
  await bed.shell("nodeA", script);
  await bed.expectTrue("nodeA", `id=$(${BOOT_ID}); [ $id != ${former} ]`);
}

const STEPS: Readonly<Record<string, (bed: Bed) => Promise<void>>> = {
  async "its shell passes input, output and status on, and is not the host's root"(bed) {
    const ran = await bed.run("nodeA", `echo in | ${SHELL} sh -c 'cat; hostname >&2; exit 7'`);
    assert.deepEqual(ran, { code: 7, out: "in", err: "plain\n" });
    const typed = `echo 'echo $PWD-$HOSTNAME; exit' | script -qec '${SHELL}' /dev/null`;
    assert.match(await bed.shell("nodeA", typed), /\/root-plain/);
    assert.match((await bed.run("nodeB", `${SHELL} true`)).err, /it is started on nodeA/);

    await bed.shell("nodeA", "cp -a /dev/drbd200 /var/lib/pentad-services/office/rootfs/disk");
    const read = await bed.run("nodeA", `${SHELL} sh -c 'head -c 1 /disk; rm /disk'`);
    assert.match(read.err, /not permitted/);
  },

  async "both hosts reach it, and it reaches them"(bed) {
    for (const node of bed.liveNodes) {
      await bed.expectTrue(node, "curl -sfm 3 http://plain/");
      await bed.shell("nodeA", `${SHELL} ping -c 1 ${node}`);
    }
  },

  async "a failed unit and a lost address are shown, and restart nothing"(bed) {
    const boot = await bed.rack.must("nodeA", BOOT_ID);
    await bed.shell("nodeA", `${SHELL} sh -c 'systemd-run --unit=payroll false; ifdown eth0'`);
    const fix = await bed.expectWarning("nodeB", /lacks its address .*payroll.service failed/);
    assert.match(fix, /on nodeA, run pentad ha shell server:office/);

    await bed.shell("nodeA", `${SHELL} sh -c 'systemctl reset-failed; ifup eth0'`);
    await bed.expectTrue("nodeB", "pentad ha list | grep ^server:office | grep -v degraded");
    assert.equal(await bed.rack.must("nodeA", BOOT_ID), boot);
  },

  "reboot boots it again": (bed) => expectNewBoot(bed, `${SHELL} systemd-run reboot`),

  async "poweroff holds it"(bed) {
    await bed.run("nodeA", `${SHELL} poweroff`);
    const fix = await bed.expectWarning("nodeB", /held on nodeA: .*powered off/);
    assert.match((await bed.run("nodeA", `${SHELL} true`)).err, /is powered off/);
    await bed.shell("nodeB", fix.replace("run ", ""));
    assert.match(await bed.shell("nodeB", "pentad ha logs server:office -n 999"), /Powering off/);
  },

  "a crash boots it again": (bed) =>
    expectNewBoot(bed, `systemctl kill --kill-whom=main -s KILL ${UNIT}`),

  async "it gains and loses the host's privileges, and its files keep their owners"(bed) {
    for (const [level, firstId] of [["host", "0"], ["none", "2013265920"]]) {
      const set = `pentad ha set server:office --privileges ${level}`;
      await expectNewBoot(bed, `${set}; pentad ha restart server:office`);
      const ids = await bed.rack.must("nodeA", `${SHELL} cat /proc/self/uid_map`);
      assert.equal(ids.split(/ +/)[1], firstId);
      await awaitWrites(bed);
      await bed.expectTrue("client", "ssh plain systemctl is-system-running");
      assert.equal(await bed.rack.must("client", "ssh plain stat -c %u /home/ann"), "100000");
    }
  },

  async "it outlives a pause, in which it is silent"(bed) {
    const boot = await bed.rack.must("nodeA", BOOT_ID);

    await bed.shell("client", "touch /given/drbd/cut");
    // This drops only the hosts' own traffic, so the server could still be heard.
    for (const port of [0, 1]) await bed.rack.network.isolate(port);
    await bed.expectTrue("nodeA", `grep 'frozen 1' ${GROUP}/cgroup.events`);
    await bed.expectTrue("nodeA", "pentad status | grep paused");
    const { out } = await bed.run("client", `arping -c 3 -I eth0 ${bed.rack.address("plain")}`);
    promised(out.includes("Received 0 "), `a paused server answers ARP: ${out}`);

    await bed.rack.network.heal();
    await expectServing(bed, "server");
    await bed.shell("client", "rm /given/drbd/cut");
    assert.equal(await bed.rack.must("nodeA", BOOT_ID), boot);
  },

  async "it outlives a restart of the daemon"(bed) {
    const boot = await bed.rack.must("nodeA", BOOT_ID);
    await bed.shell("nodeA", "systemctl restart pentad");
    await bed.expectAllOn("nodeA");
    assert.equal(await bed.rack.must("nodeA", BOOT_ID), boot);
  },

  async "the keeper ends it if the daemon hangs"(bed) {
    await bed.rack.network.isolate(0);
    await bed.shell("nodeA", "systemctl kill --kill-whom=main -s STOP pentad");
    await bed.expectAllOn("nodeB");
    await bed.expectTrue("nodeA", `[ ! -e ${GROUP} ]; [ ! -e /sys/class/net/${uplink} ]`);
  },
};

/** Leaves the server down. */
async function expectRefusedStart(bed: Bed): Promise<void> {
  await bed.shell("nodeB", "pentad ha stop server:office");
  await bed.expectTrue("nodeB", `[ ! -e /sys/class/net/${uplink} ]`);
  await bed.shell("client", `ip address add ${bed.rack.address("plain")}/32 dev eth0`);
  await bed.shell("nodeB", "pentad ha start server:office");
  await bed.expectTrue("nodeB", `pentad events | grep 'is in use'; [ ! -e ${GROUP} ]`);
}

testOffice("a server reboots, powers off, pauses and dies like a machine", {
  async "one command protects it"(bed) {
    await command(bed, "nodeA", PROTECT);
  },
  ...Object.fromEntries(
    Object.entries(STEPS).map(([title, step]) => [
      title,
      (bed: Bed) => step(bed).then(() => expectServing(bed, "server")),
    ]),
  ),
  "it does not start while another machine has its address": expectRefusedStart,
});
