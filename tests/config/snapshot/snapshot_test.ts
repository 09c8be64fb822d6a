/** Snapshots are split into chunks, accepted only as a whole, and sent until they have arrived. */
import assert from "node:assert/strict";
import { encodeLives, encodeLocks, type Lock } from "../../../mod/config/wire/locks.ts";
import * as fc from "fast-check";
import { crc32 } from "../../../mod/base/codec/checksum.ts";
import { instant } from "../../../mod/base/time.ts";
import { Replica } from "../../../mod/config/state/state_machine.ts";
import { REQUEST_WINDOW } from "../../../mod/config/state/request_dedup.ts";
import {
  type Chunk,
  type Snapshot,
  SnapshotEncoder,
} from "../../../mod/config/snapshot/encoder.ts";
import { SnapshotReader, TreeCheck } from "../../../mod/config/snapshot/decoder.ts";
import { Transfer, WINDOW_CHUNKS } from "../../../mod/config/snapshot/sender.ts";
import { Tree, TREE_BYTES_MAX } from "../../../mod/config/state/tree.ts";
import {
  encodeEntry,
  encodeParts,
  FILE_BYTES_MAX,
  type Part,
} from "../../../mod/config/wire/messages.ts";
import type { StoredRow } from "../../../mod/host/ports.ts";
import { damaged } from "../arbitrary.ts";
import { EMPTY, specOf } from "../cluster.ts";
import { transactionOf } from "../lone.ts";

const INDEX = 500;
const LOCK: Lock = {
  ...{ node: 1, type: "posix", kind: "write", owner: 1n, start: 0n, end: 9n, pid: 0 },
};

function row(ino: number, name: string, data: Uint8Array | null, parent = 0): StoredRow {
  const kind = data === null ? "directory" as const : "file" as const;
  const rest = { mtime: ino, version: 1 + ino % INDEX, writer: 1, data: data ?? new Uint8Array(0) };
  return { ino, parent, name, kind, ...rest };
}

/** A directory, files inside and outside it, requests, and a cluster configuration. */
function snapshotOf(files: readonly Uint8Array[], requests: number): Snapshot {
  const rows = files.map((data, at) => row(10 + at, `f${at}`, data, at % 2 === 0 ? 0 : 1));
  const body = encodeEntry({ kind: "spec", spec: specOf(3, false), highest: 3 });
  return {
    ...{ applied: INDEX, stateCrc: 7, base: { index: INDEX, term: 3, chain: 9 } },
    spec: { index: 4, body },
    // A child may precede its directory: rows have no order.
    rows: [...rows, row(1, "d", null)],
    locks: [
      {
        key: 0,
        body: encodeLives([{ node: 1, incarnation: "0".repeat(15) + "1", seq: 9, gone: false }]),
      },
      { key: 7, body: encodeLocks([LOCK, { ...LOCK, start: 10n, end: 19n }]) },
    ],
    requests: Array.from({ length: requests }, (_, at) => ({
      ...{ index: at + 1, request: `${at}`.padStart(16, "0") },
      ...{ problem: at % 3 === 0 ? "config.exists" : "", why: at % 3 === 0 ? `"f${at}"` : "" },
    })),
  };
}

function chunksOf(snapshot: Snapshot, chunkBytes: number): Chunk[] {
  const encoder = new SnapshotEncoder(snapshot, chunkBytes);
  const chunks: Chunk[] = [];
  for (let chunk = encoder.next(); chunk !== null; chunk = encoder.next()) chunks.push(chunk);
  return chunks;
}

/** The snapshot that a reader builds from chunks, or the error that it finds. */
function read(chunks: readonly Chunk[]) {
  const reader = new SnapshotReader(INDEX);
  for (const chunk of chunks) {
    const fault = reader.take(chunk);
    if (fault !== null) return fault;
  }
  return reader.finish();
}

const files = fc.array(fc.uint8Array({ maxLength: 400 }), { maxLength: 12 });

Deno.test("a snapshot is reassembled unchanged, however it is split into chunks", async () => {
  await fc.assert(
    fc.property(files, fc.nat(20), fc.integer({ min: 1, max: 900 }), (all, many, size) => {
      const snapshot = snapshotOf(all, many);
      const chunks = chunksOf(snapshot, size);
      const read_ = read(chunks);
      const { spec, rows, requests, locks } = snapshot;
      assert.deepEqual(read_, { spec, rows, requests, locks });
      assert.deepEqual(
        chunks.map(({ last }) => last),
        chunks.map((_, at) => at + 1 === chunks.length),
      );
      // A part that is longer than a chunk gets its own; here that is at most the configuration of
      // three members.
      for (const { body } of chunks) {
        assert.ok(body.length <= Math.max(size, 450), `${body.length}`);
      }
    }),
  );
});

Deno.test("a snapshot contains no request that its reader considers too old, whatever the last entry is", () => {
  const replica = new Replica(EMPTY);
  const transaction = transactionOf(1, [{ op: "create", path: "a" }]);
  replica.apply(2, { kind: "transaction", writer: 1, transaction });
  // Only locks and new leaders, for as long as the request is remembered.
  const index = 3 + REQUEST_WINDOW;
  replica.apply(index, { kind: "noop" });
  const snapshot = { ...replica.state(), base: { index, term: 1, chain: 0 }, spec: null };
  const reader = new SnapshotReader(index);
  for (const chunk of chunksOf(snapshot, 900)) assert.equal(reader.take(chunk), null);
  assert.equal(typeof reader.finish(), "object");
});

Deno.test("SnapshotReader.take() detects every flipped bit, and missing or duplicate chunks", async () => {
  const chunks = chunksOf(snapshotOf([new Uint8Array(300).fill(1), new Uint8Array(9)], 5), 200);
  assert.ok(chunks.length > 4);
  await fc.assert(fc.property(fc.nat(), fc.nat(), (which, bit) => {
    const hurt = chunks.map((chunk, at) => {
      if (at !== which % chunks.length) return chunk;
      const body = chunk.body.slice();
      const place = bit % (8 * body.length);
      body[place >> 3] = (body[place >> 3] ?? 0) ^ (1 << (place & 7));
      return { ...chunk, body };
    });
    assert.match(String(read(hurt)), /CRC-32/);
  }));
  const [first, second, ...rest] = chunks;
  assert.ok(first && second);
  assert.match(String(read([first, ...rest])), /arrived instead of chunk/);
  assert.match(String(read([first, first])), /arrived instead of chunk/);
  const swapped = [first, { ...rest[0], at: 1 } as Chunk];
  assert.match(String(read(swapped)), /failed their CRC-32/, "right in itself, wrong in its place");
});

/** Chunks from a lying sender: the CRCs are right, and it chooses the content. */
function lie(parts: readonly Part[]): Chunk[] {
  const body = encodeParts(parts);
  return [{
    at: 0,
    last: parts.at(-1)?.kind === "end",
    crc: crc32(body),
    whole: crc32(body),
    body,
  }];
}

function rowPart(over: Partial<Extract<Part, { kind: "row" }>>): Part {
  const data = new Uint8Array(0);
  const rest = { mtime: 1, version: 1, writer: 1, size: 0, data };
  return { kind: "row", ino: 5, parent: 0, name: "a", type: "file", ...rest, ...over };
}

Deno.test("SnapshotReader validates all sizes, counts, numbers, names and specs", () => {
  const end: Part = { kind: "end", rows: 1, requests: 0 };
  const noRows: Part = { kind: "end", rows: 0, requests: 0 };
  const request = { kind: "request", request: "0".repeat(16), problem: "", why: "" } as const;
  const data = new Uint8Array(3);
  const lives = { kind: "locks", key: 0, body: encodeLives([]) } as const;
  const locked = (locks: readonly Lock[]): Part => {
    return { kind: "locks", key: 7, body: encodeLocks(locks) };
  };
  const lies: [RegExp, readonly Part[]][] = [
    [/its size 1048577 is invalid/, [rowPart({ size: FILE_BYTES_MAX + 1 }), end]],
    [/its size 1 is invalid/, [rowPart({ type: "directory", size: 1 }), end]],
    [/is truncated/, [rowPart({ size: 9, data }), end]],
    [/longer than its stated size/, [rowPart({ size: 2, data }), end]],
    [/data that belongs to no file/, [{ kind: "more", data }, noRows]],
    [/its number is invalid/, [rowPart({ ino: 0 }), end]],
    [/its number is invalid/, [rowPart({ ino: (INDEX + 1) * 1024 + 1 }), end]],
    [/its name is invalid/, [rowPart({ name: ".." }), end]],
    [/its name is invalid/, [rowPart({ name: "a/b" }), end]],
    [/its version is invalid/, [rowPart({ version: INDEX + 1 }), end]],
    [/its writer is invalid/, [rowPart({ writer: 0 }), end]],
    [/inode 5 appears twice/, [rowPart({}), rowPart({ name: "b" }), { ...end, rows: 2 }]],
    [/"a" appears twice/, [rowPart({}), rowPart({ ino: 6 }), { ...end, rows: 2 }]],
    [/is not a directory/, [rowPart({ parent: 77 }), end]],
    [/number of rows or requests/, [rowPart({}), { ...end, rows: 4_000_000_000 }]],
    [/number of rows or requests/, [{ ...noRows, requests: 9 }]],
    [/has data after its end/, [noRows, noRows]],
    [/end marker is missing or misplaced/, []],
    [/cluster spec in the snapshot is invalid/, [{ kind: "spec", index: 1, body: data }, noRows]],
    [/out of order/, [{ ...request, index: INDEX + 1 }, { ...noRows, requests: 1 }]],
    [/out of order/, [{ ...request, index: 3 }, { ...request, index: 3 }, noRows]],
    [/locks of inode 7 are invalid/, [{ kind: "locks", key: 7, body: data }, noRows]],
    [/appear twice/, [lives, lives, noRows]],
    [/the lock sessions are invalid/, [{ ...lives, body: data }, noRows]],
    [/conflict with each other/, [locked([LOCK, { ...LOCK, owner: 2n }]), noRows]],
    [/conflict with each other/, [locked([LOCK, LOCK]), noRows]],
    [/a locked range is invalid/, [locked([{ ...LOCK, end: 2n ** 63n }]), noRows]],
    [/a locked range is invalid/, [locked([{ ...LOCK, start: 10n, end: 9n }]), noRows]],
    [/is unknown/, [{ ...request, index: 3, problem: "config.nonsense" }, noRows]],
  ];
  for (const [why, parts] of lies) {
    const [chunk] = lie(parts);
    assert.ok(chunk);
    // Also check a chunk that claims to be the last without ending the snapshot.
    const result = read([parts.length === 0 ? { ...chunk, last: true } : chunk]);
    assert.match(String(result), why);
  }
});

const anyPart: fc.Arbitrary<Part> = fc.oneof(
  fc.record({ ino: fc.nat(9), parent: fc.nat(9), version: fc.nat(600), size: fc.nat(5) }).chain(
    (numbers) =>
      fc.record({
        name: fc.constantFrom("a", "b", "..", "", "a/b"),
        type: fc.constantFrom("file" as const, "directory" as const),
        data: fc.uint8Array({ maxLength: 6 }),
        writer: fc.nat(2),
        mtime: fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.nat(5)),
      }).map((rest): Part => ({ kind: "row", ...numbers, ...rest })),
  ),
  fc.uint8Array({ maxLength: 6 }).map((data): Part => ({ kind: "more", data })),
  fc.tuple(fc.nat(3), fc.nat(3)).map(([rows, requests]): Part => ({ kind: "end", rows, requests })),
  fc.tuple(fc.nat(600), fc.uint8Array({ maxLength: 40 }))
    .map(([index, body]): Part => ({ kind: "spec", index, body })),
  fc.tuple(fc.nat(9), fc.uint8Array({ maxLength: 40 }))
    .map(([key, body]): Part => ({ kind: "locks", key, body })),
  fc.tuple(fc.nat(600), fc.constantFrom("", "config.exists", "nonsense")).map(
    ([index, problem]): Part => ({
      ...{ kind: "request", index, request: `${index}`.padStart(16, "0"), problem, why: "" },
    }),
  ),
);

Deno.test("SnapshotReader survives any input with a correct CRC, and accepts only valid trees", async () => {
  const parts = fc.array(anyPart, { maxLength: 8 }).map((all) =>
    encodeParts([...all, { kind: "end", rows: all.filter(isRow).length, requests: 0 }])
  );
  let believed = 0;
  await fc.assert(
    fc.property(fc.oneof(parts, damaged(parts), fc.uint8Array()), fc.boolean(), (body, last) => {
      const crc = crc32(body);
      const result = read([{ at: 0, last, crc, whole: crc, body }]);
      if (typeof result === "string") return;
      assert.equal(treeFault(result.rows), null);
      new Tree(result.rows);
      believed++;
    }),
    { numRuns: 5000 },
  );
  assert.ok(believed > 20, `${believed}`);
});

function isRow({ kind }: Part): boolean {
  return kind === "row";
}

Deno.test("treeFault() detects directory cycles, and accepts the maximum depth", () => {
  assert.match(
    String(treeFault([row(1, "a", null, 2), row(2, "b", null, 1)])),
    /not below the root/,
  );
  const deep = Array.from({ length: 32 }, (_, at) => row(at + 1, "d", null, at));
  assert.equal(treeFault(deep), null);
  assert.match(String(treeFault([...deep, row(33, "d", null, 32)])), /not below the root/);
});

Deno.test("SnapshotReader accepts a full tree plus the force-single list, and no more", () => {
  const reader = new SnapshotReader(INDEX);
  const data = new Uint8Array(FILE_BYTES_MAX / 4);
  let whole = 0;
  for (let at = 0;; at++) {
    const body = encodeParts([
      ...at % 4 === 0
        ? [rowPart({ ino: at + 1, name: `f${at}`, size: FILE_BYTES_MAX, data })]
        : [{ kind: "more", data } as const],
    ]);
    whole = crc32(body, whole);
    const fault = reader.take({ at, last: false, crc: crc32(body), whole, body });
    if (fault === null) continue;
    assert.match(fault, /larger than 135266304 bytes/);
    assert.equal(at, (TREE_BYTES_MAX + FILE_BYTES_MAX) / data.length);
    return;
  }
});

Deno.test("Transfer keeps unacknowledged chunks, and restarts for a receiver that lost its progress", () => {
  const snapshot = snapshotOf(Array.from({ length: 8 }, () => new Uint8Array(300)), 0);
  const all = chunksOf(snapshot, 300);
  const options = { number: 1, snapshot, chunkBytes: 300, forced: false };
  const transfer = new Transfer(options, instant(0));
  const due = () => transfer.due().map(({ at }) => at);
  assert.deepEqual(due(), [0, 1, 2, 3].slice(0, WINDOW_CHUNKS));
  assert.deepEqual(due(), [], "no more before an answer");
  transfer.acknowledge(2, instant(5));
  assert.deepEqual(due(), [4, 5]);
  assert.equal(transfer.movedAt, 5);
  transfer.acknowledge(1, instant(6));
  transfer.acknowledge(99, instant(6));
  assert.deepEqual([due(), transfer.acknowledged, transfer.movedAt], [[], 2, 5], "late, and a lie");
  transfer.acknowledge(2, instant(7));
  assert.deepEqual(due(), [2, 3, 4, 5], "another chunk overtook the one that is needed");
  transfer.acknowledge(2, instant(8));
  assert.deepEqual(due(), [], "once");
  transfer.resend(instant(9));
  assert.deepEqual(due(), [2, 3, 4, 5], "from the first that was not acknowledged");
  transfer.acknowledge(0, instant(10));
  assert.deepEqual(transfer.due(), all.slice(0, WINDOW_CHUNKS), "its daemon died: the same again");
});

Deno.test("Transfer that was restarted by a late reply continues with the chunks that the receiver needs", () => {
  const snapshot = snapshotOf(Array.from({ length: 16 }, () => new Uint8Array(300)), 0);
  const options = { number: 1, snapshot, chunkBytes: 300, forced: false };
  const transfer = new Transfer(options, instant(0));
  const due = () => transfer.due().map(({ at }) => at);
  due();
  transfer.acknowledge(4, instant(1));
  assert.deepEqual(due(), [4, 5, 6, 7]);
  // Sent when only the second chunk had arrived, and overtaken by a later acknowledgement.
  transfer.acknowledge(0, instant(2));
  assert.deepEqual(due(), [0, 1, 2, 3]);
  transfer.acknowledge(8, instant(3));
  assert.deepEqual([due(), transfer.acknowledged], [[8, 9, 10, 11], 8]);
  transfer.acknowledge(13, instant(4));
  assert.equal(transfer.acknowledged, 8, "nobody has what was never sent");
});

Deno.test("Transfer does not mistake acks of resent chunks for a gap, and backs off", () => {
  const snapshot = snapshotOf(Array.from({ length: 16 }, () => new Uint8Array(300)), 0);
  const options = { number: 1, snapshot, chunkBytes: 300, forced: false };
  const transfer = new Transfer(options, instant(0));
  const due = () => transfer.due().map(({ at }) => at);
  due();
  const waits = [transfer.patience];
  for (let again = 1; again <= 6; again++) {
    transfer.resend(instant(again));
    assert.deepEqual(due(), [0, 1, 2, 3]);
    waits.push(transfer.patience);
  }
  assert.deepEqual(waits, [1, 2, 4, 8, 8, 8, 8], "a slow way is not made faster by more on it");
  // All seven rounds of chunks arrive: the first one is new, but the receiver also acknowledges
  // every chunk of the others.
  for (const next of [1, 2, 3, 4]) transfer.acknowledge(next, instant(10 + next));
  assert.deepEqual([due(), transfer.patience], [[4, 5, 6, 7], 1]);
  for (let late = 0; late < 24; late++) transfer.acknowledge(4, instant(20));
  assert.deepEqual(due(), [], "nothing was lost, so nothing is sent again");
  transfer.acknowledge(5, instant(30));
  assert.deepEqual(due(), [8]);
  transfer.acknowledge(5, instant(31));
  assert.deepEqual(due(), [5, 6, 7, 8], "but a gap behind all that is seen at once");
});

Deno.test("a full 128 MiB tree is encoded one chunk at a time, and no chunk exceeds the limit", () => {
  const data = new Uint8Array(FILE_BYTES_MAX);
  const rows = Array.from({ length: 128 }, (_, at) => row(at + 1, `f${at}`, data));
  const snapshot = { ...snapshotOf([], 0), rows };
  const encoder = new SnapshotEncoder(snapshot, 256 * 1024);
  let sum = 0;
  for (let chunk = encoder.next(); chunk !== null; chunk = encoder.next()) {
    assert.ok(chunk.body.length <= 256 * 1024);
    sum += chunk.body.length;
  }
  assert.ok(sum > 128 * FILE_BYTES_MAX);
});

/**
 * Returns why these database rows (one per file or directory) do not form a valid tree, as a
 * message fragment; null if they do.
 */
function treeFault(rows: readonly StoredRow[]): string | null {
  const check = new TreeCheck();
  for (const row of rows) {
    const fault = check.add(row);
    if (fault !== null) return fault;
  }
  return check.finish();
}
