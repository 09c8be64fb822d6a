/**
 * Live migration between real QEMU processes: what is transferred, what is refused, and what a
 * crash leaves behind.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import type { Arrival } from "../../../mod/ha/agents/migration.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { AgentNode } from "../agent_world.ts";
import { type GUESTS, qemuMissing, writeGuest } from "../guests.ts";
import { commands, gone } from "../process_world.ts";

const MISSING = await qemuMissing();
if (MISSING !== null) console.log(`skipped: live migration: ${MISSING}`);

const VM = resourceId("vm:100");
const LIVE = 7;

/** Two nodes that share a disk. */
class Pair {
  from = new AgentNode().boot();
  to = new AgentNode().boot();
  names = ["nodeA", "nodeB"] as const;
  readonly disk = Deno.makeTempFileSync({ prefix: "pentad-disk-" });

  machine(guest: keyof typeof GUESTS, ...lines: string[]): VmAction {
    writeGuest(this.disk, guest);
    const text = [
      ...["name: web", "memory: 32", "kvm: 0", "vga: none", "serial0: socket"],
      ...[`virtio0: ${this.disk},cache=none`, ...lines, ""],
    ].join("\n");
    return { kind: "vm", vmid: 100, file: { node: "nodeA", text }, by: null, remarks: [] };
  }

  /** Reverses the direction of the next migration. */
  turn(): void {
    [this.from, this.to] = [this.to, this.from];
    this.names = [this.names[1], this.names[0]] as never;
  }

  /** Starts the paused machine on the target; returns the reason if that fails. */
  async receive(action: VmAction, host = "127.0.0.1"): Promise<Arrival | string> {
    const [from, node] = this.names;
    const spec = { id: VM, node, action, timeoutMs: null };
    const on = { live: LIVE, from, host, boot: "b0" };
    const { failure, arrival } = await this.to.migrate({ kind: "receive", spec, on });
    return failure ?? arrival ?? "it says nothing";
  }

  async handOver(arrival: Arrival, boot = "b0"): Promise<string | null> {
    const to = { ...arrival, host: "127.0.0.1", boot };
    const { failure } = await this.from.migrate({ kind: "hand-over", id: VM, live: LIVE, to });
    return failure;
  }

  async resume(action: VmAction): Promise<string | null> {
    const [, node] = this.names;
    const file = { node, text: action.file?.text ?? "" };
    const spec = { id: VM, node, action: { ...action, file }, timeoutMs: null };
    const { failure } = await this.to.migrate({ kind: "resume", spec });
    return failure;
  }

  async close(): Promise<void> {
    await this.from.close();
    await this.to.close();
    Deno.removeSync(this.disk);
  }
}

function test(name: string, body: (pair: Pair) => Promise<void>): void {
  Deno.test({
    name,
    ignore: MISSING !== null,
    fn: async () => {
      const pair = new Pair();
      try {
        await body(pair);
      } finally {
        await pair.close();
      }
    },
  });
}

/**
 * Number of locks on a file, whoever holds them: proc_locks(5) does not name the holder of an open
 * file's lock.
 */
function locksOf(path: string): number {
  const inode = Deno.statSync(path).ino;
  const lines = Deno.readTextFileSync("/proc/locks").split("\n");
  return lines.filter((line) => line.includes(`:${inode} `)).length;
}

function arrived(arrival: Arrival | string): Arrival {
  assert.ok(typeof arrival !== "string", String(arrival));
  return arrival;
}

/** Waits for the byte that the running guest sends over its serial line. */
async function speaks(node: AgentNode): Promise<void> {
  using line = await Deno.connect({ transport: "unix", path: `${node.folder}/vm-100.serial0` });
  const bytes = new Uint8Array(1);
  assert.equal(await line.read(bytes), 1);
  assert.equal(bytes[0], 0x52);
}

test("a migrated guest continues on the target, and nowhere else", async (pair) => {
  const action = pair.machine("polite");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  await speaks(pair.from);
  const arrival = arrived(await pair.receive(action));
  // The target's machine is waiting, and a health check reports that it does not run.
  const waiting = await pair.to.health(VM, action);
  assert.deepEqual(waiting, { state: "failed", why: "the guest has not started here yet" });
  assert.equal(await pair.handOver(arrival), null);
  // Now neither machine runs, and QEMU has released its locks on the disk.
  assert.equal(locksOf(pair.disk), 0);
  const sent = await pair.from.health(VM, action);
  assert.deepEqual(sent, { state: "failed", why: "the guest has moved to another node" });
  assert.deepEqual(await pair.to.health(VM, action), waiting);
  assert.equal((await pair.from.stop(VM)).failure, null);
  assert.deepEqual(await pair.from.list(), []);
  assert.equal(await pair.resume(action), null);
  assert.ok(locksOf(pair.disk) > 0);
  assert.deepEqual(await pair.to.health(VM, action), { state: "running", why: "" });
  await speaks(pair.to);
  // No key file is left, and a machine that is paused from now on counts as paused, not as
  // lost.
  for (const { folder } of [pair.from, pair.to]) {
    assert.ok(![...Deno.readDirSync(folder)].some(({ name }) => name.endsWith(".keys")));
  }
  // Migrate back: the record of the first migration must not be used for the second.
  pair.turn();
  const moved = { ...action, file: { node: "nodeB", text: action.file?.text ?? "" } };
  assert.equal(await pair.handOver(arrived(await pair.receive(moved))), null);
  assert.equal((await pair.from.stop(VM)).failure, null);
  assert.equal(await pair.resume(moved), null);
  await speaks(pair.to);
  // Its power button works, so it is the original guest with its devices.
  assert.equal((await pair.to.stop(VM, 600_000)).failure, null);
});

test("without this migration's key nothing is transferred, and the guest keeps running", async (pair) => {
  const action = pair.machine("polite");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  const arrival = arrived(await pair.receive(action));
  // Knowing the port is not enough.
  using stranger = await Deno.connect({ hostname: "127.0.0.1", port: arrival.port });
  await stranger.write(new Uint8Array(64).fill(0x51));
  // The connection is either reset or closed cleanly.
  while (await stranger.read(new Uint8Array(64)).catch(() => null) !== null);
  // A key from another boot is refused as well.
  assert.match(
    await pair.handOver(arrival, "b1") ?? "it went over",
    /^QEMU aborted the migration: /,
  );
  assert.deepEqual(await pair.from.health(VM, action), { state: "running", why: "" });
  await speaks(pair.from);
  // The target still waits for the right source.
  assert.equal(await pair.handOver(arrival), null);
  assert.equal((await pair.from.stop(VM)).failure, null);
  assert.equal(await pair.resume(action), null);
});

test("a mismatched machine is refused before anything is sent", async (pair) => {
  const action = pair.machine("deaf");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  const arrival = arrived(await pair.receive(action));
  assert.match(await pair.handOver({ ...arrival, build: arrival.build + 1 }) ?? "", /definition/);
  assert.equal((await pair.to.stop(VM)).failure, null);
  // No machine is created for another node's definition, or if this node does not have the address.
  const foreign = { ...action, file: { node: "nodeC", text: action.file?.text ?? "" } };
  assert.match(String(await pair.receive(foreign)), /belongs to "nodeC"/);
  assert.match(
    String(await pair.receive(action, "192.0.2.77")),
    /monitor refused migrate-incoming/,
  );
  assert.equal((await pair.to.stop(VM)).failure, null);
  assert.deepEqual(await pair.from.health(VM, action), { state: "running", why: "" });
});

test("a source whose daemon dies during the transfer is later found to have completed it", async (pair) => {
  const action = pair.machine("polite");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  const arrival = arrived(await pair.receive(action));
  const dead = pair.handOver(arrival).catch(() => "the daemon died");
  await pair.from.crash();
  pair.from.boot();
  // The restarted daemon asks QEMU, and sends the memory only if that was never begun.
  const failure = await pair.handOver(arrival);
  assert.ok(failure === null || failure.startsWith("QEMU aborted the migration"), failure ?? "");
  if (failure === null) {
    assert.equal((await pair.from.stop(VM)).failure, null);
    assert.equal(await pair.resume(action), null);
  }
  void dead;
});

test("a target whose daemon dies is not mistaken for a running machine", async (pair) => {
  const action = pair.machine("polite");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  const arrival = arrived(await pair.receive(action));
  await pair.to.crash();
  pair.to.boot();
  assert.deepEqual(await pair.to.list(), [VM]);
  assert.equal((await pair.to.health(VM, action)).state, "failed");
  assert.equal(await pair.handOver(arrival), null);
  assert.equal((await pair.to.health(VM, action)).state, "failed");
  const [process] = await commands(`${pair.to.folder}/vm-100.qmp`, 1);
  assert.equal((await pair.to.stop(VM)).failure, null);
  if (process !== undefined) await gone(process);
});

test("after a cancellation, the guest either keeps running or has migrated completely", async (pair) => {
  const action = pair.machine("polite");
  assert.equal((await pair.from.start(VM, action)).failure, null);
  const arrival = arrived(await pair.receive(action));
  const sending = pair.handOver(arrival);
  await pair.from.callOff(VM);
  const failure = await sending;
  const health = await pair.from.health(VM, action);
  assert.equal(health.state, failure === null ? "failed" : "running");
  await pause(0);
});
