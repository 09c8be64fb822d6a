/** Real virtual machines whose disks are replicated: who may write, and when. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import type { Arrival } from "../../../mod/ha/agents/migration.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { AgentNode } from "../agent_world.ts";
import { DrbdWorld } from "../drbd_world.ts";
import { GUESTS, qemuMissing } from "../guests.ts";

const hasLoops = await Deno.stat("/dev/loop-control").then(() => true, () => false);
const MISSING = await qemuMissing() ?? (hasLoops ? null : "no loop devices");
if (MISSING !== null) console.log(`skipped: virtual machines with replicated disks: ${MISSING}`);

const VM = resourceId("vm:100");
const LIVE = 7;
const TEXT = "name: web\nmemory: 32\nkvm: 0\nvga: none\nserial0: socket\nvirtio0: disk:data\n";

class Pair {
  readonly disk = new DrbdWorld(["nodeA", "nodeB"]);
  readonly a = new AgentNode();
  readonly b = new AgentNode();

  async open(): Promise<this> {
    const content = new Uint8Array(512);
    content.set(GUESTS.writes);
    content.set([0x55, 0xaa], 510);
    await this.disk.open(content);
    for (const [name, node] of [["nodeA", this.a], ["nodeB", this.b]] as const) {
      this.disk.install(name, node.boot().folder);
    }
    return this;
  }

  action(node: string, text = TEXT): VmAction {
    return { kind: "vm", vmid: 100, file: { node, text }, by: null, remarks: [] };
  }

  /** Waits until the guest has written more than `count` blocks, and returns how many. */
  async writes(count: number): Promise<number> {
    for (;;) {
      const numbers = await this.disk.numbers();
      assert.deepEqual(numbers, numbers.map((_, at) => at + 1), "each block has its number");
      if (numbers.length > count) return numbers.length;
      await pause(20);
    }
  }

  async receive(): Promise<Arrival | string> {
    const spec = { id: VM, node: "nodeB", action: this.action("nodeA"), timeoutMs: null };
    const on = { live: LIVE, from: "nodeA", host: "127.0.0.1", boot: "b0" };
    const { failure, arrival } = await this.b.migrate({ kind: "receive", spec, on });
    return failure ?? arrival ?? "it says nothing";
  }

  async handOver(arrival: Arrival | string): Promise<string | null> {
    assert.ok(typeof arrival !== "string", String(arrival));
    const to = { ...arrival, host: "127.0.0.1", boot: "b0" };
    return (await this.a.migrate({ kind: "hand-over", id: VM, live: LIVE, to })).failure;
  }

  async resume(): Promise<string | null> {
    const spec = { id: VM, node: "nodeB", action: this.action("nodeB"), timeoutMs: null };
    return (await this.b.migrate({ kind: "resume", spec })).failure;
  }

  async close(): Promise<void> {
    try {
      await this.a.close();
      await this.b.close();
      assert.deepEqual(this.disk.writers, [], "whatever ended a machine gave its disk back");
    } finally {
      await this.disk.close();
    }
  }
}

function test(name: string, body: (pair: Pair) => Promise<void>): void {
  Deno.test({
    name,
    ignore: MISSING !== null,
    fn: async () => {
      const pair = await new Pair().open();
      try {
        await body(pair);
      } finally {
        await pair.close();
      }
    },
  });
}

test("a guest moves live while it writes, and one node at a time has its disk", async (pair) => {
  assert.equal((await pair.a.start(VM, pair.action("nodeA"))).failure, null);
  assert.deepEqual(pair.disk.writers, ["nodeA"]);
  await pair.writes(5);
  const arrival = await pair.receive();
  assert.deepEqual(pair.disk.writers, ["nodeA"]);
  assert.equal(await pair.handOver(arrival), null);
  // The target cannot take the disk before the source has released it.
  assert.match(await pair.resume() ?? "", /drbdadm primary: it exited with 11: Multiple primaries/);
  assert.equal((await pair.a.stop(VM)).failure, null);
  assert.deepEqual(pair.disk.writers, []);
  const before = await pair.writes(0);
  assert.equal(await pair.resume(), null);
  assert.deepEqual(pair.disk.writers, ["nodeB"]);
  await pair.writes(before + 5);
  assert.equal((await pair.b.stop(VM, 0)).failure, null);
  assert.deepEqual(pair.disk.writers, []);
});

test("a guest that has arrived cannot be resumed before it has its disk", async (pair) => {
  assert.equal((await pair.a.start(VM, pair.action("nodeA"))).failure, null);
  assert.equal(await pair.handOver(await pair.receive()), null);
  const path = `${pair.b.folder}/vm-100.qmp`;
  using monitor = await Deno.connect({ transport: "unix", path });
  const [reader, writer] = [monitor.readable.getReader(), monitor.writable.getWriter()];
  for (const execute of ["qmp_capabilities", "cont"]) {
    await writer.write(new TextEncoder().encode(JSON.stringify({ execute })));
  }
  const decoder = new TextDecoder();
  let said = "";
  while (!said.includes("error")) {
    const { value, done } = await reader.read();
    assert.ok(!done && !said.includes("RESUME"), said);
    said += decoder.decode(value);
  }
  assert.match(said, /Block node is read-only/);
});

test("a guest stays if the other copy becomes old while its memory is sent", async (pair) => {
  assert.equal((await pair.a.start(VM, pair.action("nodeA"))).failure, null);
  const arrival = await pair.receive();
  pair.disk.dstate = "UpToDate/Outdated";
  assert.match(await pair.handOver(arrival) ?? "", /other copy of disk data is not current/);
  assert.equal((await pair.a.health(VM, pair.action("nodeA"))).state, "running");
  await pair.writes(await pair.writes(0));
  assert.deepEqual(pair.disk.writers, ["nodeA"]);
});

test("a guest neither starts from an old copy nor moves to one", async (pair) => {
  pair.disk.current = ["nodeA"];
  const started = await pair.b.start(VM, pair.action("nodeA"));
  assert.match(started.failure ?? "", /copy of disk data on this node is old/);
  assert.equal(started.scope, "node");
  assert.equal((await pair.a.start(VM, pair.action("nodeA"))).failure, null);
  assert.match(String(await pair.receive()), /copy of disk data on this node is old/);
});

test("a killed daemon's machine releases its disk when everything is killed", async (pair) => {
  assert.equal((await pair.a.start(VM, pair.action("nodeA"))).failure, null);
  await pair.a.crash();
  assert.deepEqual(await pair.a.boot().list(), [VM]);
  assert.equal((await pair.a.killAll()).failure, null);
  assert.deepEqual(pair.disk.writers, []);
  assert.equal((await pair.b.start(VM, pair.action("nodeA"))).failure, null);
});
