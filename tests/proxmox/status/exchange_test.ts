/** The stores of two nodes, with frames that get lost and nodes that restart. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { type NodeId, nodeId } from "../../../mod/base/id.ts";
import { FRAME_BYTES_AIM, StatusExchange } from "../../../mod/proxmox/status/exchange.ts";
import { KEYS_MAX, VALUE_BYTES_MAX } from "../../../mod/proxmox/status/key_table.ts";
import { DUMP_BYTES_MAX, SAMPLE_LIFE_MS } from "../../../mod/proxmox/status/statistics.ts";
import { StatusStore } from "../../../mod/proxmox/status/store.ts";
import { encodeStatus } from "../../../mod/proxmox/status/wire.ts";
import { testSeed } from "../../support/seed.ts";

const [A, B] = [nodeId(1), nodeId(2)];

function z(text: string): Uint8Array {
  return encodeText(`${text}\0`);
}

class Pair {
  now = 0;
  frames: { readonly to: NodeId; readonly bytes: Uint8Array }[] = [];
  #runs = 0;
  a = this.start(B);
  b = this.start(A);

  start(peer: NodeId): { readonly store: StatusStore; readonly exchange: StatusExchange } {
    const run = String(++this.#runs).padStart(16, "0");
    const store = new StatusStore({ run, firstCounter: this.#runs * 1e6, onSample: () => {} });
    const send = (to: NodeId, bytes: Uint8Array) => void this.frames.push({ to, bytes });
    const exchange = new StatusExchange({ run, store, send });
    exchange.onOnline([peer]);
    return { store, exchange };
  }

  flush(): void {
    for (const { exchange } of [this.a, this.b]) exchange.flush(this.now);
  }

  deliver(): void {
    for (const { to, bytes } of this.frames.splice(0)) {
      (to === A ? this.a : this.b).exchange.onFrame(to === A ? B : A, bytes, this.now);
    }
  }

  settle(rounds = 3): void {
    for (let round = 0; round < rounds; round++) {
      this.flush();
      this.deliver();
      for (const { exchange } of [this.a, this.b]) exchange.round();
      this.deliver();
    }
  }
}

const KEYS = ["tasklist", "kv/a", "kv/b"];
const STEP = fc.oneof(
  fc.record({ key: fc.constantFrom(...KEYS), value: fc.constantFrom("", "1", "2", "3") }),
  fc.constantFrom("flush", "deliver", "lose", "away", "restart reader", "settle"),
);

Deno.test("after any losses, absences and restarts, a reader has exactly the writer's keys", async () => {
  const check = fc.property(fc.array(STEP, { maxLength: 40 }), (steps) => {
    const pair = new Pair();
    for (const step of steps) {
      if (typeof step !== "string") pair.a.store.set(step.key, encodeText(step.value), 0);
      else if (step === "lose") pair.frames.shift();
      else if (step === "restart reader") pair.b = pair.start(A);
      else if (step === "away") pair.a.exchange.onOnline([]);
      else pair[step]();
    }
    pair.a.exchange.onOnline([B]);
    pair.settle();
    // pvestatd's next sample reveals a lost last update.
    pair.a.store.set("rrd/pve2-node/a", z("1:2"), 0);
    pair.settle(40);
    for (const key of KEYS) assert.deepEqual(pair.b.store.get(A, key), pair.a.store.get(null, key));
    pair.flush();
    for (const { exchange } of [pair.a, pair.b]) exchange.round();
    assert.deepEqual(pair.frames, [], "nothing is sent at rest");
  });
  await fc.assert(check, { seed: testSeed(), numRuns: 300 });
});

Deno.test("a restarted node's keys stay until it sets them again, and then get a new counter", () => {
  const pair = new Pair();
  for (const key of KEYS) pair.a.store.set(key, z("old"), 0);
  pair.settle();
  const before = pair.b.store.counters(A);
  pair.a = pair.start(B);
  pair.a.store.set("tasklist", z("new"), 0);
  pair.settle();
  assert.deepEqual(KEYS.map((key) => pair.b.store.get(A, key)), [z("new"), z("old"), z("old")]);
  assert.notEqual(pair.b.store.counters(A).tasklist, before.tasklist);
  assert.equal(pair.b.store.counters(A)["kv/a"], before["kv/a"]);
  pair.b.store.keepOnly([]);
  assert.equal(pair.b.store.get(A, "tasklist"), null);
});

Deno.test("a sample keeps its age in a copy, yields to a newer one, and expires", () => {
  const pair = new Pair();
  pair.a.store.set("rrd/pve2-node/a", z("1:2"), 0);
  pair.a.store.set("rrd/pve2.3-vm/100", z("on:a"), 0);
  pair.now = 100_000;
  pair.b.store.set("rrd/pve2.3-vm/100", z("on:b"), pair.now);
  pair.settle();
  for (const { store: { statistics } } of [pair.a, pair.b]) {
    assert.equal(statistics.expire(SAMPLE_LIFE_MS), false);
    assert.equal(statistics.expire(SAMPLE_LIFE_MS + 1), true);
    assert.equal(decodeText(statistics.dump()), "pve2.3-vm/100:on:b\n\0");
  }
});

Deno.test("the samples of 500 guests travel in two bounded frames", () => {
  const pair = new Pair();
  pair.settle();
  for (let id = 100; id < 600; id++) {
    pair.a.store.set(`rrd/pve-vm-9.0/${id}`, z("1:".repeat(90)), 0);
  }
  pair.flush();
  assert.equal(pair.frames.length, 2);
  for (const { bytes } of pair.frames) assert.ok(bytes.length < 1.1 * FRAME_BYTES_AIM);
  pair.deliver();
  assert.deepEqual(pair.b.store.statistics.dump(), pair.a.store.statistics.dump());
});

Deno.test("a member that never answers gets only short requests, and soon few", () => {
  const pair = new Pair();
  pair.frames = [];
  for (let round = 0; round < 300; round++) {
    pair.a.store.set("tasklist", z(String(round)), 0);
    pair.a.exchange.flush(0);
    pair.a.exchange.round();
  }
  assert.deepEqual(pair.frames.map(({ bytes }) => bytes.length), Array(17).fill(10));
});

Deno.test("the store is bounded, whatever this host and other nodes send", () => {
  const { a: { store, exchange } } = new Pair();
  const last = (count: number, set: (at: number) => unknown) =>
    Array.from({ length: count }, (_, at) => set(at)).at(-1);
  assert.equal(store.set("kv/x", new Uint8Array(VALUE_BYTES_MAX + 1), 0), "EFBIG");
  assert.equal(last(KEYS_MAX + 1, (at) => store.set(`kv/${at}`, z("v"), 0)), "ENOSPC");
  assert.equal(store.set("kv/0", z("still settable"), 0), null);
  for (
    const [key, value] of [["rrd/a", z("1\nb:2")], ["rrd/a:b", z("1")], ["rrd/", z("1")]] as const
  ) {
    assert.equal(store.set(key, value, 0), "EINVAL", key);
  }
  assert.equal(store.set("rrd/a", encodeText("no NUL"), 0), "EINVAL");
  assert.equal(last(300, (at) => store.set(`rrd/${at}`, z("1".repeat(4000)), 0)), "ENOSPC");
  assert.ok(store.statistics.dump().length <= DUMP_BYTES_MAX);

  const keys = Array.from({ length: 1000 }, (_, at) => ({ key: `kv/${at}`, value: z("v") }));
  const samples = [{ name: "x", data: "1\nforged:2", ageMs: 0 }];
  const update = { serial: 1, allKeys: null, keys, samples };
  const frame = encodeStatus({ run: "0".repeat(16), update });
  for (let length = 0; length < 200; length++) exchange.onFrame(B, frame.subarray(0, length), 0);
  assert.deepEqual(store.counters(B), {});
  exchange.onFrame(B, frame, 0);
  assert.equal(Object.keys(store.counters(B)).length, KEYS_MAX);
  assert.ok(!decodeText(store.statistics.dump())?.includes("forged"));
});
