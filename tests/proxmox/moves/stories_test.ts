/** Planned moves of guests through Proxmox VE's migration, in the simulator. @module */
import assert from "node:assert/strict";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import type { ResourceId } from "../../../mod/base/id.ts";
import { CLEAN_UP_MS } from "../../../mod/proxmox/guests/migration.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { CT, PveCluster, VM } from "./pve_cluster.ts";

function pair(...ids: ResourceId[]) {
  const pve = new PveCluster(1, ids);
  const order = (line: string) => () => pve.admin.order(line);
  const kinds = () => pve.tasks.map(({ order }) => `${order.id} ${order.isLive ? "live" : "cold"}`);
  const said = (text: string) => pve.log.filter((line) => line.includes(text)).length;
  return { pve, a: pve.host(0), b: pve.host(1), order, kinds, said };
}

Deno.test("maintenance moves a machine live and a container with a restart, there and back", () => {
  const { pve, a, b, kinds } = pair(VM, CT);
  for (const [mode, host] of [["on", b], ["off", a]] as const) {
    pve.admin.order(`maintenance nodeA ${mode}`);
    for (const id of [VM, CT]) pve.untilSettled(id, host);
  }
  assert.deepEqual(kinds().sort(), ["ct:101 cold", "ct:101 cold", "vm:100 live", "vm:100 live"]);
  assert.deepEqual([pve.boots.get(VM), pve.boots.get(CT)], [1, 3]);
  assert.equal(a.tickets.size + b.tickets.size, 0);
});

Deno.test("a relocation and the move of a stopped guest are offline migrations", () => {
  const { pve, a, b, kinds, said } = pair(VM);
  pve.admin.order("migrate vm:100 nodeB cold");
  pve.untilSettled(VM, b);
  assert.ok(pve.hasReason("ha.transferring"));
  pve.want(VM, { state: "stopped" });
  pve.until("it is stopped", () => pve.entry(VM)?.state === "stopped");
  pve.admin.order("migrate vm:100 nodeA");
  pve.until("it has moved", () => pve.entry(VM)?.node === a.node.id);
  assert.deepEqual([pve.entry(VM)?.state, pve.owner(VM), pve.runners(VM)], ["stopped", a, []]);
  assert.deepEqual(kinds(), ["vm:100 cold", "vm:100 cold"]);
  assert.equal(said("boots vm:100"), 2);
});

Deno.test("a machine on a replicated disk refuses to migrate, and moves offline", () => {
  const { pve, a, b, kinds } = pair(VM);
  pve.admin.write(a.pathOf(VM), "memory: 64\nscsi0: /dev/pentad/data,shared=1\n");
  pve.wait(1000);
  pve.admin.order("migrate vm:100 nodeB");
  pve.until("it is refused", () => pve.hasReason("ha.order-refused"));
  assert.deepEqual(kinds(), []);
  pve.admin.order("maintenance nodeA on");
  pve.untilSettled(VM, b);
  assert.deepEqual(kinds(), ["vm:100 cold"]);
});

Deno.test("a machine on the storage pentad migrates live", () => {
  const { pve, a, b, kinds } = pair(VM);
  for (const { node } of [a, b]) node.host.inspection.missing.clear();
  pve.admin.write(a.pathOf(VM), "memory: 64\nscsi0: pentad:vm-100-disk-0,size=1G\n");
  pve.wait(1000);
  pve.admin.order("migrate vm:100 nodeB");
  pve.untilSettled(VM, b);
  assert.deepEqual(kinds(), ["vm:100 live"]);
});

Deno.test("a host that shuts down takes its guests to the other one first", () => {
  const { pve, a, b, kinds } = pair(VM, CT);
  pve.stepMs = [2000, 2000];
  a.node.runtime?.onDrained(() => a.node.host.shutDown(null));
  a.node.runtime?.request({ request: "ha.shutdown", tag: "test", how: "poweroff" });
  for (const id of [VM, CT]) pve.untilSettled(id, b);
  assert.deepEqual(kinds().sort(), ["ct:101 cold", "vm:100 cold"]);
  assert.equal(pve.hasReason("ha.takeover"), false);
});

Deno.test("a failed migration is retried with growing pauses, and never stops the machine", () => {
  const { pve, a, b, said } = pair(VM);
  pve.isSshBroken = true;
  pve.admin.order("maintenance nodeA on");
  pve.wait(1000);
  assert.equal(pve.tasks.length, 1);
  pve.wait(69_000);
  assert.equal(pve.tasks.length, 2, "at once, and after 15 s");
  assert.deepEqual(pve.runners(VM), [a]);
  assert.ok(said("could not be migrated: Can't connect") > 0);
  assert.ok(pve.hasReason("ha.transfer-error"));
  pve.isSshBroken = false;
  pve.untilSettled(VM, b);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a container that could not be moved starts again where it was", () => {
  const { pve, a } = pair(CT);
  pve.isSshBroken = true;
  pve.admin.order("maintenance nodeA on");
  pve.wait(10_000);
  assert.ok(pve.isSettled(CT, a) && pve.hasReason("ha.transfer-failed"));
  assert.deepEqual([pve.tasks.length, pve.boots.get(CT)], [1, 2]);
});

Deno.test("a guest that fails to start is migrated, and is in error if that fails too", () => {
  const { pve, a, b, kinds } = pair(VM);
  a.broken.add(VM);
  pve.isSshBroken = true;
  a.guests.delete(VM);
  pve.until("it is in error", () => pve.entry(VM)?.state === "error");
  assert.equal(pve.owner(VM), a);
  pve.isSshBroken = false;
  pve.until("a retry has moved it", () => pve.isSettled(VM, b), 600_000);
  assert.deepEqual(new Set(kinds()), new Set(["vm:100 cold"]));
});

Deno.test("a migration that takes long survives new daemons at both ends", () => {
  const { pve, a, b, order } = pair(VM);
  const goOn = pve.stallBefore("memory", order("migrate vm:100 nodeB"));
  for (const { node } of [a, b]) {
    restartDaemon(pve.cluster, node);
    pve.wait(10_000);
  }
  pve.wait(2 * CLEAN_UP_MS);
  goOn();
  pve.untilSettled(VM, b);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a machine keeps its memory if its source dies after the rename", () => {
  for (const step of ["resume", "quit"] as const) {
    const { pve, a, b, order } = pair(VM);
    pve.stallBefore(step, order("migrate vm:100 nodeB"));
    a.node.host.powerCut(null);
    pve.untilSettled(VM, b);
    assert.equal(pve.boots.get(VM), 1, step);
  }
});

Deno.test("a machine is resumed and unlocked if Proxmox VE fails after the rename", () => {
  const { pve, b, order } = pair(VM);
  const goOn = pve.stallBefore("resume", order("migrate vm:100 nodeB"));
  pve.isSshBroken = true;
  goOn();
  pve.untilSettled(VM, b);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a machine that starts on the target after its keeper has cleaned up gets no memory", () => {
  const { pve, a, b, order } = pair(VM);
  pve.hasOwnSshNetwork = pve.isDeaf = true;
  const goOn = pve.stallBefore("spawn", order("migrate vm:100 nodeB"));
  pve.setCable(b, true);
  pve.until("the keeper has cleaned up", () => !b.keeps(VM));
  goOn();
  pve.untilSettled(VM, a);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("the keeper of the target kills a machine that Proxmox VE has resumed there", () => {
  const { pve, a, b, order } = pair(VM);
  pve.hasOwnSshNetwork = true;
  const goOn = pve.stallBefore("quit", order("migrate vm:100 nodeB"));
  pve.setCable(b, true);
  goOn();
  pve.untilSettled(VM, a);
  assert.equal(b.guests.size, 0);
});

Deno.test("a task that hangs on a dead target is killed", () => {
  const { pve, a, b, order } = pair(VM);
  pve.stallBefore("rename", order("migrate vm:100 nodeB"));
  b.node.host.powerCut(null);
  pve.untilSettled(VM, a);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a machine goes on at its source if the rename fails while the daemon restarts", () => {
  const { pve, a, b, order } = pair(VM);
  const goOn = pve.stallBefore("rename", order("migrate vm:100 nodeB"));
  a.node.host.stopDaemon();
  goOn();
  pve.untilSettled(VM, a);
  pve.until("the target has discarded its copy", () => b.guests.size === 0);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a stop cancels a live migration", () => {
  const { pve, a, order } = pair(VM);
  const goOn = pve.stallBefore("memory", order("migrate vm:100 nodeB"));
  pve.want(VM, { state: "stopped" });
  pve.wait(1000);
  goOn();
  pve.until("it is stopped", () => pve.entry(VM)?.state === "stopped");
  assert.deepEqual([pve.owner(VM), pve.hosts.map(({ guests }) => guests.size)], [a, [0, 0]]);
});

Deno.test("a definition that a failed task has moved after all is followed", () => {
  const { pve, a, b, order } = pair(VM);
  const goOn = pve.stallBefore("rename", order("migrate vm:100 nodeB"));
  a.rename(VM, b);
  pve.wait(100);
  goOn();
  pve.untilSettled(VM, b);
  assert.equal(pve.boots.get(VM), 1);
});

Deno.test("a guest that Proxmox VE migrates by itself is adopted on its new host", () => {
  const lenient = {
    managed: [() => {}, () => {}],
    ignored: ["ignored", "started"].map((state) => (pve: PveCluster) => pve.want(VM, { state })),
    disarmed: ["disarm", "arm"].map((line) => (pve: PveCluster) => pve.admin.order(line)),
  };
  for (const [name, [before, after]] of Object.entries(lenient)) {
    const { pve, a, b } = pair(VM);
    pve.want(VM, { max_relocate: "0", max_restart: "0" });
    before?.(pve);
    pve.wait(2000);
    pve.migrateUnsupervised(VM, a, b);
    pve.wait(5000);
    after?.(pve);
    pve.until(name, () => pve.isSettled(VM, b), 20_000);
    assert.deepEqual([pve.boots.get(VM), pve.entry(VM)?.tried], [1, []], name);
  }
});

Deno.test("a definition that is moved by hand starts nothing while its guest runs", () => {
  const { pve, a, b, order } = pair(VM);
  pve.stallBefore("disks", order("migrate vm:100 nodeB"));
  a.rename(VM, b);
  pve.wait(500);
  // The guest outlives the lease, until the watchdog resets its host.
  const { processes } = a.node.host;
  for (const id of processes.list()) processes.jam(id);
  pve.setCable(a, true);
  pve.untilSettled(VM, b);
  pve.setCable(a, false);
  b.rename(VM, a);
  pve.wait(20_000);
  assert.deepEqual(pve.runners(VM), [b]);
  b.guests.delete(VM);
  pve.untilSettled(VM, a);
});

Deno.test("a takeover removes the locks of the dead host, except those of storages", () => {
  const { pve, a, b } = pair(VM);
  const locks = ["domain-ha", "storage-san", "full", "of-b"].map((name) => `priv/lock/${name}`);
  const [domain = "", storage = "", full = "", others = ""] = locks;
  const made = [domain, storage, full, `${full}/inside`];
  a.write(made.map((path) => ({ op: "mkdir", path })), () => {});
  b.write([{ op: "mkdir", path: others }], () => {});
  pve.admin.write(a.pathOf(VM), "lock: backup\nmemory: 64\n\n[old]\nsnapstate: prepare\n");
  pve.wait(1000);
  a.node.host.powerCut(null);
  pve.untilSettled(VM, b);
  assert.deepEqual(locks.filter((path) => pve.has(path)), [storage, full, others]);
  const text = decodeText(pve.read(b.pathOf(VM)) ?? new Uint8Array());
  assert.equal(text, "memory: 64\n\n[old]\nsnapstate: prepare\n");
});
