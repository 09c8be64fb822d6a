/** Complete daemons receive a flood of invalid bytes: nothing but counters may change. */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";

const PACKETS = 100_000;
/** The sender pauses after this many packets: the test is about content, not about load. */
const BURST = 200;
const CONNECTIONS = 200;
const BYTES_A_CONNECTION = 16 * 1024;

/** Random bytes of any length, or a real packet that was truncated or modified. */
function hostileBytes(prng: Prng, samples: readonly Uint8Array[]): Uint8Array {
  const sample = prng.pick(samples) ?? new Uint8Array(0);
  const bytes = prng.chance(0.5) ? prng.bytes(prng.between(0, 1600)) : sample.slice();
  if (prng.chance(0.3)) return bytes.subarray(0, prng.between(0, bytes.length));
  for (let flips = prng.between(0, 7); flips > 0 && bytes.length > 0; flips--) {
    const at = prng.between(0, bytes.length - 1);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << prng.between(0, 7));
  }
  return bytes;
}

/** The part of the status that must not change; counters, times and loads may. */
function kept(status: StatusDocument) {
  const { cluster, node, quorate, votes, dc, dc_epoch, leader, resources, config } = status;
  const { crc32, term } = config;
  // Both are measurements, which change by themselves.
  const same = resources.map(({ running_s: _time, size: _size, ...rest }) => rest);
  return { cluster, node, quorate, votes, dc, dc_epoch, leader, resources: same, crc32, term };
}

/** The address where a node really listens, behind its cable. */
function listening(node: LocalNode): { links: string[]; peer: string } {
  return JSON.parse(Deno.readTextFileSync(node.settings)).bind;
}

function address(text: string): { hostname: string; port: number } {
  const [hostname = "", port] = text.split(":");
  return { hostname, port: Number(port) };
}

/** Captures real packets on their way to `node`. */
async function overhear(node: LocalNode, count: number): Promise<Uint8Array[]> {
  const heard: Uint8Array[] = [];
  node.cable.tap = (bytes) => void (heard.length < count && heard.push(bytes.slice()));
  while (heard.length < count) await pause(10);
  node.cable.tap = null;
  return heard;
}

async function counters(node: LocalNode): Promise<{ received: number; refused: number }> {
  const { view } = await (await node.api("GET", "/v1/heartbeat")).json();
  const refused = Object.values(view.refused as Record<string, number>);
  return { received: view.received, refused: refused.reduce((sum, each) => sum + each, 0) };
}

Deno.test("hostile packets on both ports change nothing but counters", async () => {
  const cluster = new LocalCluster({
    names: ["nodeA", "nodeB"],
    disk: false,
    watchdog: "process",
  });
  try {
    // The flood uses all processor time, and would delay the heartbeats of the fast profile too
    // much.
    await cluster.form("standard");
    const [a, b] = [cluster.node(0), cluster.node(1)];
    await a.run("config", "set", "treasure", "gold");
    await a.run("ha", "add", "exec:sleep", "--command", "sleep 27182", "--wait", "30");
    // Meanwhile the daemons finish starting, and the manager finishes its writes about the resource.
    const samples = await overhear(b, 20);
    const version = (await a.status())?.config.version ?? 0;
    const before = await b.until("it has caught up", ({ config }) => config.version >= version);
    const { links: [link = ""], peer } = listening(b);
    const start = await counters(b);
    const prng = new Prng(20261125);
    await hailUdp(prng, { samples, to: link });
    await hailTcp(prng, peer);
    const end = await counters(b);
    assert.ok(end.refused - start.refused > 1000, "the hail was heard and refused");
    const after = await b.until("it is as before", (status) => status.quorate);
    assert.deepEqual(kept(after), kept(before));
    assert.equal(await b.run("config", "get", "treasure"), "gold");
    await b.run("config", "set", "more", "silver");
  } finally {
    await cluster.close();
  }
});

async function hailUdp(
  prng: Prng,
  { samples, to }: { samples: readonly Uint8Array[]; to: string },
): Promise<void> {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const target: Deno.NetAddr = { transport: "udp", ...address(to) };
  for (let sent = 0; sent < PACKETS; sent++) {
    await socket.send(hostileBytes(prng, samples), target);
    if (sent % BURST === 0) await pause(2);
  }
  socket.close();
}

async function hailTcp(prng: Prng, to: string): Promise<void> {
  for (let made = 0; made < CONNECTIONS; made++) {
    const connection = await Deno.connect(address(to));
    const bytes = prng.bytes(BYTES_A_CONNECTION);
    try {
      for (let at = 0; at < bytes.length;) at += await connection.write(bytes.subarray(at));
    } catch {
      // The node has closed the connection, as it should.
    }
    connection.close();
  }
}
