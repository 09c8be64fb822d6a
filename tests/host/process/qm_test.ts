/** Agents on a Proxmox VE host, with a fake `qm` that runs a process for each machine. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { nameOf } from "../process_world.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import { AgentNode } from "../agent_world.ts";
import { gone } from "../process_world.ts";
import { defineGuest, installQm, loseQuorum, PIDS } from "./qm_stand_in.ts";
import { NOT_FOUND } from "../../../mod/ha/agents/agent_driver.ts";

const MISSING = Deno.uid() === 0 ? null : "not root";
if (MISSING !== null) console.log(`skipped: qm: ${MISSING}`);

/** An id that no machine on this host has. */
const VMID = 990_000_000 + Deno.pid % 1_000_000;
const VM = resourceId(`vm:${VMID}`);
const PID_FILE = `${PIDS}/${VMID}.pid`;
const ACTION: VmAction = {
  ...{ kind: "vm", vmid: VMID, by: null, remarks: [] },
  // Only Proxmox VE can interpret this definition; pentad does not parse it here.
  file: { node: "nodeA", text: "scsi0: local-lvm:vm-1-disk-0\n" },
};

function test(name: string, body: (node: AgentNode, qm: string) => Promise<void>): void {
  Deno.test({
    name,
    ignore: MISSING !== null,
    fn: async () => {
      const node = new AgentNode();
      const pve = `${node.folder}/pve`;
      const qm = installQm(`${node.folder}/stand-ins`, { pve, node: "nodeA" });
      defineGuest(pve, { vmid: VMID, node: "nodeA" });
      try {
        await body(node.boot(), qm);
      } finally {
        await node.close();
        // The directory stays, because a test in another step may be using it.
        if (exists(PID_FILE)) Deno.removeSync(PID_FILE);
      }
    },
  });
}

function exists(path: string): boolean {
  try {
    return Deno.statSync(path) !== null;
  } catch {
    return false;
  }
}

function machine() {
  return nameOf(Number(Deno.readTextFileSync(PID_FILE)));
}

test(
  "if qm is available, it starts the machine, shows its state and stops it",
  async (node, qm) => {
    assert.equal((await node.start(VM, ACTION)).failure, null);
    assert.deepEqual(await node.health(VM, ACTION), { state: "running", why: "" });
    Deno.writeTextFileSync(`${qm}.qmp`, "internal-error");
    const halted = await node.health(VM, ACTION);
    assert.equal(halted.state, "failed");
    Deno.removeSync(`${qm}.qmp`);
    const process = machine();
    await node.crash();
    node.boot();
    assert.deepEqual(await node.list(), [VM]);
    Deno.writeTextFileSync(`${qm}.mode`, "deaf");
    assert.match((await node.stop(VM)).failure ?? "", /qm shutdown: it exited with 255: VM quit/);
    Deno.removeSync(`${qm}.mode`);
    assert.equal((await node.stop(VM)).failure, null);
    await gone(process);
    assert.deepEqual(await node.list(), []);
  },
);

test(
  "an unresponsive qm leaves the machine's state unknown, but it can still be stopped",
  async (node, qm) => {
    assert.equal((await node.start(VM, ACTION)).failure, null);
    const process = machine();
    Deno.writeTextFileSync(`${qm}.mode`, "broken");
    const { state, why = "" } = await node.health(VM, ACTION) as { state: string; why?: string };
    assert.equal(state, "running");
    assert.match(why, /^it runs, but its check has no result: qm status: it exited with 111/);
    assert.equal((await node.stop(VM)).failure, null);
    await gone(process);
    assert.deepEqual(await node.list(), []);
  },
);

test(
  "a running machine is adopted, and the keeper kills it without qm",
  async (node, qm) => {
    await new Deno.Command(qm, { args: ["start", String(VMID)] }).output();
    const process = machine();
    assert.equal((await node.start(VM, ACTION)).failure, null);
    assert.equal(machine().pid, process.pid);
    Deno.writeTextFileSync(`${qm}.mode`, "broken");
    await node.lease(boottime() + 300);
    await node.list();
    node.signal("SIGSTOP");
    await gone(process);
    while (node.held().length > 0) await pause(20);
    node.signal("SIGCONT");
  },
);

test(
  "a start fails without bypassing qm if qm delegates the machine or does not respond",
  async (node, qm) => {
    Deno.writeTextFileSync(`${qm}.mode`, "broken");
    const broken = await node.start(VM, ACTION);
    assert.match(broken.failure ?? "", /qm status: it exited with 111: ipcc_send_rec failed/);
    assert.equal(broken.scope, "node");
    assert.deepEqual(node.held(), []);
    Deno.writeTextFileSync(`${qm}.mode`, "hands");
    const handed = await node.start(VM, ACTION);
    assert.match(handed.failure ?? "", /is not running: pve-ha-manager also manages it/);
    assert.equal((await node.stop(VM)).failure, null);
    assert.deepEqual(await node.list(), []);
  },
);

test("a start fails with qm's own words if Proxmox VE has no quorum", async (node) => {
  loseQuorum(`${node.folder}/pve`);
  const { failure } = await node.start(VM, ACTION);
  assert.match(failure ?? "", /^qm start: it exited with 255: cluster not ready - no quorum\?/);
  assert.equal(exists(PID_FILE), false);
  assert.equal((await node.stop(VM)).failure, null);
});

test("a start fails on a node to which only pentad has moved the definition", async (node) => {
  Deno.renameSync(`${node.folder}/pve/nodes/nodeA`, `${node.folder}/pve/nodes/nodeB`);
  const { failure, scope } = await node.start(VM, ACTION);
  assert.match(
    failure ?? "",
    /exited with 2: Configuration file 'nodes\/nodeA\/.*' does not exist/,
  );
  assert.deepEqual([scope, node.held(), exists(PID_FILE)], ["node", [], false]);
  assert.equal((await node.look(VM, ACTION)).failure, NOT_FOUND);
});

test("a running machine whose definition has left is not reported as absent", async (node, qm) => {
  await new Deno.Command(qm, { args: ["start", String(VMID)] }).output();
  const process = machine();
  try {
    Deno.renameSync(`${node.folder}/pve/nodes/nodeA`, `${node.folder}/pve/nodes/nodeB`);
    assert.match((await node.look(VM, ACTION)).failure ?? "", /does not exist/);
  } finally {
    Deno.kill(process.pid, "SIGKILL");
    await gone(process);
  }
});
