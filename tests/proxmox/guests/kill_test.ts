/** The keeper's commands, on hosts where neither a daemon nor `/etc/pve` can help. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import {
  LIMIT_VARIABLE,
  PAUSED_VARIABLE,
  UNDO_LIMIT_MS,
} from "../../../mod/host/linux/process/cleanup_records.ts";
import { killStep, standingStep } from "../../../mod/proxmox/guests/kill_commands.ts";
import type { Guest } from "../../../mod/proxmox/guests/pve_calls.ts";
import { PveHosts, pveHostsMissing } from "../../daemon/proxmox/pve_hosts.ts";
import { pause } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { isSkipped } from "../../support/skip.ts";
import { StandIns } from "../stand_ins/stand_ins.ts";

Deno.test({
  name: "a kill ends the guest and the tasks that would start it, and nothing else",
  ignore: isSkipped("kills of guests", await pveHostsMissing()),
}, async () => {
  const hosts = await PveHosts.make({ names: ["pve1", "pve2"] });
  const pve = await StandIns.install(hosts);
  const kill = (kind: Guest["kind"], vmid: number) =>
    hosts.must(0, ...killStep({ kind, vmid }, "").command);
  try {
    for (const at of [0, 1]) {
      await hosts.must(at, "touch", "/etc/pve-stand-in/without-ipc");
      for (const id of ["vm:100", "vm:1000", "ct:101", "vm:102"]) await pve.define(at, id);
    }
    for (const vmid of ["100", "1000"]) await hosts.must(0, "qm", "start", vmid);
    await hosts.must(0, "pct", "start", "101");
    const gates = [0, 1].map((at) => pve.hold(at, "qmrollback"));
    const rollbacks = [0, 1].map((at) => hosts.run(at, "qm", "rollback", "102", "memory"));
    while (!gates.every((gate) => gate.isReached())) await pause(50);
    await hosts.must(0, "rm", "-r", "/etc/pve");

    await kill("vm", 100);
    await kill("ct", 101);
    await kill("vm", 102);
    promised(pve.pidOf(0, 100) === null && pve.pidOf(0, 101) === null, "the guests are gone");
    promised(!pve.hasTask(0, "qmrollback"), "no task is left that would start the guest");
    assert.ok(pve.hasTask(1, "qmrollback"), "the task of the other host goes on");

    // A PID file may outlive its process, and then name another one.
    const other = pve.pidOf(0, 1000);
    Deno.writeTextFileSync(hosts.path(0, "/run/qemu-server/100.pid"), `${other}\n`);
    await kill("vm", 100);
    await kill("ct", 101);
    assert.ok(other !== null && pve.pidOf(0, 1000) === other);
    for (const gate of gates) gate.release();
    await Promise.all(rollbacks);
    assert.deepEqual(pve.journal(102), ["pve2 boot"]);
  } finally {
    await pve.close();
    await hosts.close();
  }
});

Deno.test({
  name: "the standing record ends the listed guests and their tasks, but not in a mere stop",
  ignore: isSkipped("kills of guests", await pveHostsMissing()),
}, async () => {
  const hosts = await PveHosts.make({ names: ["pve1"] });
  const pve = await StandIns.install(hosts);
  const listed = ["vm:100", "ct:101", "vm:102", "vm:103", "ct:104"].map(resourceId);
  const { command, timeoutMs } = standingStep(listed, "");
  const kill = (limitMs: number, paused = "") =>
    hosts.must(
      0,
      "env",
      `${LIMIT_VARIABLE}=${limitMs}`,
      `${PAUSED_VARIABLE}=${paused}`,
      ...command,
    );
  const listRunning = () => [100, 101, 103, 1000].filter((vmid) => pve.pidOf(0, vmid) !== null);
  try {
    await hosts.must(0, "touch", "/etc/pve-stand-in/without-ipc");
    for (const id of [...listed, "vm:1000", "vm:1020"]) await pve.define(0, id);
    for (const vmid of ["100", "1000"]) await hosts.must(0, "qm", "start", vmid);
    await hosts.must(0, "pct", "start", "101");
    const gates = ["qmrollback", "vzdump", "qmstart"].map((type) => pve.hold(0, type));
    const tasks = ["qm rollback 102 memory", "vzdump 103", "qm start 1020"]
      .map((line) => hosts.run(0, ...line.split(" ")));
    while (!gates.every((gate) => gate.isReached())) await pause(50);

    await kill(timeoutMs);
    assert.deepEqual(listRunning(), [100, 101, 103, 1000]);
    await kill(UNDO_LIMIT_MS, "vm:100 vm:1030");
    assert.deepEqual(listRunning(), [100, 1000]);
    await kill(UNDO_LIMIT_MS);
    assert.deepEqual(listRunning(), [1000]);
    promised(!pve.hasTask(0, "qmrollback") && !pve.hasTask(0, "vzdump"), "their tasks are gone");
    for (const gate of gates) gate.release();
    await Promise.all(tasks);
    assert.deepEqual([pve.journal(102), pve.journal(1020)], [[], ["pve1 boot"]]);
  } finally {
    await pve.close();
    await hosts.close();
  }
});
