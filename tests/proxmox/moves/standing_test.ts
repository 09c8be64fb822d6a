/** The standing record, in the simulator: every HA guest fails over, and none runs twice. @module */
import assert from "node:assert/strict";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { parseStatus, printStatus, STATUS_FILE } from "../../../mod/ha/files/manager_status.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { CT, PveCluster, VM } from "./pve_cluster.ts";
import type { PveHost } from "./pve_host.ts";
import { rollBack } from "./pve_rollback.ts";

const TAKEOVER_MS = 10_000;
const FOR_GOOD_MS = 1_000_000;

/** Hosts of which the first has a stopped machine, and runs nothing. */
function withStopped(nodes = 2) {
  const pve = new PveCluster(1, [VM], nodes);
  pve.want(VM, { state: "stopped" });
  pve.until("it is stopped", () => pve.entry(VM)?.state === "stopped");
  pve.wait(1000);
  return { pve, a: pve.host(0), b: pve.host(1) };
}

/** The same, after Proxmox VE has started the machine. */
function withRolledBack() {
  const hosts = withStopped();
  assert.ok(rollBack(hosts.pve, { id: VM, host: hosts.a }));
  hosts.pve.until("it runs", () => hosts.a.guests.has(VM));
  return hosts;
}

function recoverAndStart(pve: PveCluster, heir: PveHost, id = VM): void {
  pve.until("its definition has moved", () => pve.owner(id) === heir, 30_000);
  pve.wait(500);
  assert.deepEqual([pve.entry(id)?.why?.code, pve.runners(id)], ["ha.recovered-stopped", []]);
  pve.want(id, { state: "started" });
  pve.untilSettled(id, heir);
}

/** Makes the standing record's kill hang, as on a process that is stuck in the kernel. */
function jamRecord({ node: { host: { processes } } }: PveHost): void {
  for (const id of processes.list()) processes.jam(id);
}

const ENDS: Record<string, (pve: PveCluster, host: PveHost) => void> = {
  "loses power": (_pve, { node }) => node.host.powerCut(null),
  "is cut off": (pve, host) => pve.setCable(host, true),
  "stops its daemon": (pve, host) => pve.stopDaemon(host, FOR_GOOD_MS),
  "hangs": (pve, host) => {
    pve.setCable(host, true);
    host.node.host.hang(FOR_GOOD_MS);
  },
  "cannot kill it": (pve, host) => {
    jamRecord(host);
    pve.setCable(host, true);
  },
  "cannot kill it under a new daemon": (pve, host) => {
    jamRecord(host);
    pve.setCable(host, true);
    host.node.startMs = 10;
    host.node.host.stopDaemon();
  },
};

for (const [name, end] of Object.entries(ENDS)) {
  Deno.test(`a stopped guest that Proxmox VE has started moves if its host ${name}`, () => {
    const { pve, a, b } = withRolledBack();
    end(pve, a);
    recoverAndStart(pve, b);
  });
}

Deno.test("a host leaves no shutdown marker while a listed guest is left", () => {
  const { pve, a } = withRolledBack();
  jamRecord(a);
  pve.stopDaemon(a, FOR_GOOD_MS);
  pve.wait(TAKEOVER_MS);
  assert.equal(pve.owner(VM), a);
});

Deno.test("a guest that has never run moves, and so does one that is starting", () => {
  const { pve, a, b } = withStopped();
  const id = resourceId("ct:102");
  pve.admin.write(a.pathOf(id), "memory: 64\n");
  pve.want(id, { state: "stopped" });
  pve.wait(1000);
  pve.want(VM, { state: "started" });
  pve.until("it is starting", () => a.keeps(VM));
  a.node.host.powerCut(null);
  pve.untilSettled(VM, b);
  assert.equal(pve.boots.get(VM), 2);
  pve.until("the other has moved", () => pve.owner(id) === b);
});

Deno.test("a rollback between two attempts to start ends with the lease", () => {
  const pve = new PveCluster(1, [VM]);
  const [a, b] = [pve.host(0), pve.host(1)];
  pve.want(VM, { max_restart: "10" });
  a.broken.add(VM);
  a.guests.delete(VM);
  pve.until("it has failed", () => !a.keeps(VM));
  pve.wait(15_000);
  pve.until("another attempt begins", () => a.keeps(VM));
  pve.until("a long pause begins", () => !a.keeps(VM));
  assert.ok(rollBack(pve, { id: VM, host: a, startMs: TAKEOVER_MS }));
  pve.wait(200);
  pve.setCable(a, true);
  pve.untilSettled(VM, b);
  pve.wait(TAKEOVER_MS);
  assert.deepEqual(pve.runners(VM), [b]);
});

Deno.test("a host that returns has no quorum until it is online and lists its guests", () => {
  const { pve, a } = withStopped(3);
  pve.want(VM, { state: "disabled" });
  pve.wait(500);
  pve.setCable(a, true);
  pve.wait(TAKEOVER_MS);
  assert.deepEqual([pve.owner(VM), a.lists(VM)], [a, false]);
  pve.setCable(a, false);
  for (let ms = 0; ms < TAKEOVER_MS && !a.isQuorate; ms++) pve.wait(1);
  const own = a.node.runtime?.node.ha.view().nodes.find(({ node }) => node === a.node.id);
  assert.deepEqual([a.isQuorate, a.lists(VM), own?.state], [true, true, "online"]);
});

Deno.test("a host with a lease and a record has no quorum while the decisions call it dead", () => {
  const { pve, a } = withStopped(3);
  const status = parseStatus(pve.read(STATUS_FILE) ?? new Uint8Array());
  const own = status?.nodes.get(a.node.id);
  assert.ok(status && own);
  const nodes = new Map(status.nodes).set(a.node.id, { ...own, state: "dead", proof: "wait" });
  pve.admin.write(STATUS_FILE, decodeText(printStatus({ ...status, nodes })) ?? "");
  const seen = new Set<string>();
  for (let ms = 0; ms < 1000; ms += 0.25) {
    pve.wait(0.25);
    const read = a.node.runtime?.node.ha.view().nodes.find(({ node }) => node === a.node.id);
    seen.add(`${read?.state} ${a.isQuorate}`);
  }
  assert.deepEqual([...seen], ["online true", "dead false"]);
});

Deno.test("a restart of the daemon kills nothing, and leaves one record", () => {
  const { pve, a, b } = withRolledBack();
  restartDaemon(pve.cluster, a.node, 5000);
  pve.wait(2 * TAKEOVER_MS);
  assert.deepEqual([pve.runners(VM), a.node.host.processes.list().length], [[a], 1]);
  pve.setCable(a, true);
  recoverAndStart(pve, b);
});

Deno.test("a stopped guest stays if its host reboots, or no other host is ready", () => {
  const { pve, a, b } = withStopped();
  pve.stopDaemon(a, TAKEOVER_MS, "reboot");
  pve.wait(2 * TAKEOVER_MS);
  assert.equal(pve.owner(VM), a);
  b.node.host.spoil(VM, { cause: "bridge-missing", what: "vmbr1 is missing", remedy: "add it" });
  pve.wait(60_000);
  a.node.host.powerCut(null);
  pve.wait(TAKEOVER_MS);
  assert.equal(pve.owner(VM), a);
});

Deno.test("HA can be disarmed once the host of a guest with local volumes is confirmed dead", () => {
  const { pve, a, b } = withStopped();
  b.node.host.spoil(VM, { cause: "local-volume", what: "a volume", remedy: "", isBinding: true });
  pve.wait(60_000);
  a.node.host.powerCut(null);
  pve.want(VM, { state: "started" });
  pve.until("it waits for its host", () => pve.entry(VM)?.state === "recovery");
  const outcomes = ["disarm", "confirm-dead nodeA", "disarm"].map((line) => {
    pve.admin.order(line);
    pve.wait(1000);
    return pve.has("ha/disarmed");
  });
  assert.deepEqual(outcomes, [false, false, true]);
});

Deno.test("a guest that has left HA is not killed, and needs no watchdog", () => {
  const { pve, a } = withRolledBack();
  pve.want(VM, { state: "ignored" });
  pve.wait(1000);
  assert.equal(a.node.host.watchdog.armed, false);
  pve.setCable(a, true);
  pve.wait(TAKEOVER_MS);
  assert.deepEqual([pve.owner(VM), pve.runners(VM)], [a, [a]]);
});

Deno.test("the target of a transfer lists the guest before it has its definition", () => {
  const pve = new PveCluster(1, [CT]);
  pve.stallBefore("rename", () => pve.admin.order(`migrate ${CT} nodeB`));
  assert.ok(pve.hosts.every((host) => host.lists(CT)));
});
