/** The queue in shared memory, and the short changes that it carries between two threads. */
import assert from "node:assert/strict";
import type { ChangeRequest } from "../../mod/api/node/running_node.ts";
import { RING_BYTES, SharedQueue } from "../../mod/api/thread/shared_queue.ts";
import {
  encodeChange,
  encodeSuccesses,
  readChanges,
  readSuccesses,
} from "../../mod/api/thread/short_changes.ts";

const MODULE = new URL("../../mod/api/thread/shared_queue.ts", import.meta.url).href;
const TOTAL_BYTES = 50 * RING_BYTES;

/** Pushes the bytes 0, 1, … 250, 0, … in messages of many lengths, as fast as there is room. */
const PRODUCER = `
import { SharedQueue } from "${MODULE}";
onmessage = ({ data }) => {
  const queue = new SharedQueue(data);
  for (let sent = 0; sent < ${TOTAL_BYTES};) {
    const length = Math.min(1 + sent % 4999, ${TOTAL_BYTES} - sent);
    const message = Uint8Array.from({ length }, (_, at) => (sent + at) % 251);
    while (!queue.push(message));
    queue.wake();
    sent += length;
  }
};`;

Deno.test("every byte from another thread arrives once, also when the counters wrap", async () => {
  const queue = new SharedQueue();
  new Int32Array(queue.memory, 0, 2).fill(2 ** 31 - 3 * RING_BYTES - 7);
  const done = Promise.withResolvers<void>();
  let [got, wrong] = [0, 0];
  queue.listen((bytes) => {
    for (const byte of bytes) if (byte !== got++ % 251) wrong++;
    if (got >= TOTAL_BYTES) done.resolve();
  });
  const module = `data:text/javascript,${encodeURIComponent(PRODUCER)}`;
  const worker = new Worker(module, { type: "module" });
  worker.postMessage(queue.memory);
  await done.promise;
  queue.close();
  worker.terminate();
  assert.deepEqual({ got, wrong }, { got: TOTAL_BYTES, wrong: 0 });
});

Deno.test("a full queue refuses a message, and keeps what it has", () => {
  const queue = new SharedQueue();
  assert.ok(queue.push(new Uint8Array(RING_BYTES - 1).fill(1)));
  assert.ok(!queue.push(Uint8Array.of(2, 2)));
  assert.ok(queue.push(Uint8Array.of(3)));
  const ends: unknown[] = [];
  queue.listen((bytes) => ends.push(bytes.length, bytes[0], bytes.at(-1)));
  queue.close();
  assert.deepEqual(ends, [RING_BYTES, 1, 3]);
});

const CHANGE: ChangeRequest = {
  request: "0123456789abcdef",
  expect: [{ path: "größe", version: 2 ** 40 }],
  operations: [
    { op: "create", path: "größe" },
    { op: "write", path: "größe", offset: 0, data: Uint8Array.of(0, 255) },
  ],
  author: "root",
  reason: "\ufeffwhy",
};

Deno.test("a short change arrives as it was; any other is left to an ordinary call", () => {
  const large = { op: "write", path: "a", offset: 0, data: new Uint8Array(4097) } as const;
  const others: readonly Partial<ChangeRequest>[] = [
    { operations: [large] },
    { operations: [{ op: "create", path: "\ud800" }] },
    { operations: [{ op: "truncate", path: "a", size: -1 }] },
    { reason: "x".repeat(1001) },
    { request: "no hex" },
  ];
  for (const other of others) assert.equal(encodeChange(1, { ...CHANGE, ...other }), null);
  const seen: unknown[] = [];
  const bytes = [7, 2 ** 33].flatMap((id) => [...encodeChange(id, CHANGE) ?? []]);
  readChanges(Uint8Array.from(bytes), (...each) => seen.push(each));
  assert.deepEqual(seen, [[7, CHANGE], [2 ** 33, CHANGE]]);
});

Deno.test("each success arrives with the node's state after its commit", () => {
  const stamp = { node: "nodeA", quorate: true, version: 9 };
  const [first, second] = [8, 9].map((index) => ({ ok: true, index, crc32: 2 ** 32 - 1 } as const));
  assert.ok(first && second);
  const seen: unknown[] = [];
  readSuccesses(encodeSuccesses([[1, first], [2, second]], stamp), (...each) => seen.push(each));
  assert.deepEqual(seen, [[1, first, stamp], [2, second, stamp]]);
});
