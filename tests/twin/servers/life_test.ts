/** A machine becomes a server, outlives the host that has copied it, and becomes a machine again. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { COMMAND_LIMIT_S, NODES } from "../bed/bed.ts";
import { prepareDeploy } from "../lifecycle/replace.ts";
import { completeReboots } from "../lifecycle/update_cases.ts";
import { awaitEnd, awaitTask, expectServing, PROTECT, UNPROTECT } from "./office.ts";
import { command, expectProtected, loseHost, resetSource, testOffice } from "./steps.ts";

testOffice("a whole server keeps its address and every confirmed write", {
  async "one command protects it"(bed) {
    assert.match(await command(bed, "nodeA", PROTECT), /office survives the loss of any one host/);
    await expectServing(bed, "server");
  },

  async "its export changes nothing"(bed) {
    await bed.shell("nodeB", "pentad export > /root/file; pentad apply /root/file --dry-run");
  },

  async "the source stays parked after a power cut"(bed) {
    await resetSource(bed);
    await bed.shell("plain", "if systemctl is-active nginx redis-server cron; then exit 1; fi");
    await expectServing(bed, "server");
  },

  async "it answers in the same way after a move"(bed) {
    const said = await command(bed, "nodeA", "pentad protect office --prove --yes");
    assert.match(said, /on nodeB, .*port 80 .*200/);
    await expectServing(bed, "server");
  },

  "the other host takes over after a power cut": (bed) => loseHost(bed, "nodeA"),

  async "a new host replaces the lost one"(bed) {
    await bed.renew("nodeA");
    await command(bed, "nodeB", await prepareDeploy(bed, "nodeA"));
    await expectProtected(bed, "nodeB");
  },

  async "an update of the hosts moves it there, once"(bed) {
    const countBoots = async () =>
      Number(await bed.shell("client", "ssh plain journalctl -q --list-boots | wc -l"));
    const boots = await countBoots();
    await bed.shell("nodeA", "systemd-run pentad update --command true --reboot always --yes");
    const rebooted = [];
    await until("both hosts reboot", 3 * COMMAND_LIMIT_S, async () => {
      return rebooted.push(...await completeReboots(bed)) === NODES.length;
    });
    assert.equal(await awaitEnd(bed), "done");
    await bed.expectAllOn("nodeA");
    await expectServing(bed, "server");
    assert.equal(await countBoots(), boots + 1);
  },

  async "it goes on if the source dies in the pause of unprotect"(bed) {
    await bed.shell("nodeB", `systemd-run ${UNPROTECT}`);
    await awaitTask(bed, "copying the last changes back");
    await bed.rack.cutPower("plain");
    assert.equal(await awaitEnd(bed), "undone");
    await bed.shell("nodeB", "pentad operation list --all --json | grep 'plain is gone for good'");
    await bed.boot("plain");
    await expectServing(bed, "server");
  },

  async "unprotect returns it from the new host, and the machine boots"(bed) {
    assert.match(await command(bed, "nodeB", UNPROTECT), /office is a plain server on plain/);
    await expectServing(bed, "source");
    await resetSource(bed);
    await expectServing(bed, "source");
    for (const node of bed.liveNodes) await bed.expectTrue(node, "! ip link | grep pentad");
  },
});
