/** What a node leaves on a shared disk or the witness, and how it appears in the records. */
import assert from "node:assert/strict";
import { setImmediate } from "node:timers";
import type { Member } from "../../../mod/base/cluster/cluster.ts";
import type { NodeId } from "../../../mod/base/id.ts";
import type { Told } from "../../../mod/daemon/recorder/recorded_event.ts";
import { LastWords } from "../../../mod/daemon/recorder/last_words.ts";
import { SharedTrouble } from "../../../mod/daemon/recorder/shared_trouble.ts";
import type { PastEvent } from "../../../mod/node/view.ts";
import { DISTRESS_BYTES_MAX } from "../../../mod/storage/mod.ts";
import { LocalCluster } from "../../support/local_cluster.ts";

const KEY = new Uint8Array(32).fill(7);
const NOW = 1_000_000_000;
const LIMIT_MS = 30_000;

/** One daemon; `left` holds the last words that it has passed to its storage core, newest last. */
function daemon(
  self: number,
  run: string,
  { key = KEY, past = [] as readonly PastEvent[] } = {},
) {
  const waits: { readonly ms: number; readonly end: () => void }[] = [];
  const reads: unknown[] = [];
  const [recorded, left, sent]: [Told[], Uint8Array[], Uint8Array[]] = [[], [], []];
  const trouble = new SharedTrouble({
    run: run.repeat(16),
    tellAll: (bytes) => sent.push(bytes),
    record: (told) => recorded.push(told),
    now: () => NOW,
  });
  const record = Promise.resolve({ events: past, more: false });
  const words = new LastWords({
    trouble,
    keys: { clusterKey: key },
    self: self as NodeId,
    memberOf: (id) => ({ id, name: `node${"ABC"[id - 1]}` }) as Member,
    request: (request) => {
      if (request.request === "storage.distress") left.push(request.words);
    },
    random: (length) => crypto.getRandomValues(new Uint8Array(length)),
    past: (ask) => (reads.push(ask), record),
    pause: (ms) => new Promise((end) => waits.push({ ms, end })),
  });
  const see = async (node: number, found: Uint8Array) => {
    words.onFact({ fact: "storage.distress", node: node as NodeId, place: "disk", words: found });
    await settled();
  };
  const endWaits = async () => {
    for (const { end } of waits.splice(0)) end();
    await settled();
  };
  const find = (node: number, found: Uint8Array) => see(node, found).then(endWaits);
  return { trouble, words, recorded, left, sent, waits, reads, see, endWaits, find };
}

/** Resolves at the next turn of the event loop, when all pending promise callbacks have run. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function told(text: string, code: string): Told {
  return { stream: "heartbeat", text, code, because: null };
}

Deno.test("the other nodes record last words that they had not received, exactly once", async () => {
  const [a, b] = [daemon(1, "a"), daemon(2, "b")];
  b.words.renew();
  await Promise.resolve();
  assert.equal(b.left[0]?.length, 0, "nothing is wrong yet");
  b.trouble.note(told("eth0 of this host has no carrier", "heartbeat.no-carrier"));
  a.trouble.onMessage({ id: 2 as NodeId, name: "nodeB" }, b.sent[0] ?? assert.fail());
  b.trouble.note(told("nodeA is DOWN  (no heartbeat from nodeA)", "heartbeat.silent"));
  b.trouble.note(told("nodeB is ONLINE", "heartbeat.heard"));
  await Promise.resolve();
  assert.equal(b.left.length, 2, "what comes at once goes to the disk together");
  const found = b.left.at(-1) ?? assert.fail();
  await a.find(2, found);
  await a.find(2, found);
  assert.deepEqual(a.recorded.slice(1).map(({ text, code, from }) => [text, code, from?.node]), [[
    "this node's final report, saved on the shared disk: no heartbeat from nodeA",
    "heartbeat.silent",
    "nodeB",
  ]]);
  const plain = new TextDecoder("latin1").decode(found);
  assert.ok(!plain.includes("carrier"), "nobody else can read them");
  const stranger = daemon(1, "c", { key: new Uint8Array(32) });
  await stranger.find(2, found);
  for (let at = 0; at < found.length; at += 5) {
    const flipped = found.slice();
    flipped[at] = (flipped[at] ?? 0) ^ 1;
    // deno-lint-ignore no-await-in-loop -- one after the other
    await stranger.find(2, flipped.subarray(0, found.length - at % 3));
  }
  assert.equal(stranger.recorded.length, 0);
});

Deno.test("a dead node's last words wait 2 s, so that its services start first", async () => {
  const [a, b] = [daemon(1, "a"), daemon(2, "b")];
  b.trouble.note(told("eth0 has no carrier", "heartbeat.no-carrier"));
  await settled();
  await a.see(2, b.left.at(-1) ?? assert.fail());
  assert.deepEqual(a.waits.map(({ ms }) => ms), [2000]);
  assert.deepEqual([a.reads, a.recorded], [[], []], "reading the record would start a Worker");
  await a.endWaits();
  assert.equal(a.reads.length, 1);
  assert.deepEqual(a.recorded.map(({ code }) => code), ["heartbeat.no-carrier"]);
});

Deno.test("a returning node adds only those of its last words that its own record lacks", async () => {
  const before = daemon(2, "b");
  before.trouble.note(told("the disk is full", "node.disk-full"));
  before.trouble.note(told("eth0 has no carrier", "heartbeat.no-carrier"));
  await Promise.resolve();
  const event = { seq: 1, node: null, stream: "node", text: "", args: {} } as const;
  const past = [{ ...event, code: "node.disk-full", at: new Date(NOW + 500).toISOString() }];
  const again = daemon(2, "c", { past });
  await again.find(2, before.left.at(-1) ?? assert.fail());
  assert.deepEqual(again.recorded.map(({ code }) => code), ["heartbeat.no-carrier"]);
});

Deno.test("with many problems, the last words keep the newest that fit", async () => {
  const { trouble, left } = daemon(2, "b");
  for (let at = 0; at < 100; at++) {
    trouble.note(told(`${at} ${"ü".repeat(600)}`, "heartbeat.no-carrier"));
  }
  await Promise.resolve();
  assert.equal(left.length, 1);
  const length = left[0]?.length ?? 0;
  assert.ok(length > DISTRESS_BYTES_MAX / 2 && length <= DISTRESS_BYTES_MAX, `${length} bytes`);
});

Deno.test("the first node to start reads the last survivor's last words from the shared disk", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: true, watchdog: "process", direct: true });
  try {
    await cluster.form("standard");
    const [a, b] = [cluster.node(0), cluster.node(1)];
    await b.until("it uses the disk", ({ streams }) => {
      return streams.some(({ name, state }) => name === "storage" && state === "ok");
    });
    await a.powerCut();
    await b.until("it continues alone", ({ config, nodes }) => {
      return config.writable && nodes.some(({ state }) => state === "down");
    });
    await b.powerCut();
    await a.start();
    const found = /nodeB's final report, saved on the shared disk: no contact with a leader/;
    let said = "";
    for (const end = Date.now() + LIMIT_MS; Date.now() < end && !found.test(said);) {
      // deno-lint-ignore no-await-in-loop -- polls until the node has read them
      said = await a.run("explain");
    }
    assert.match(said, found);
  } finally {
    await cluster.close();
  }
});
