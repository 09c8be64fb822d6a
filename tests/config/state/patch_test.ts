/**
 * Patches in the leader's log: they are applied to the file's latest content, and the transaction
 * depends on that content.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { contentAfter } from "../../../mod/config/state/content.ts";
import { NO_INCARNATION } from "../../../mod/config/wire/locks.ts";
import {
  type FilePatch,
  Forecast,
  operationsOf,
  type Patch,
  planOf,
} from "../../../mod/config/state/patch.ts";
import { decodeEntry } from "../../../mod/config/wire/messages.ts";
import type { Operation, Transaction } from "../../../mod/streams.ts";
import { Lone, transactionOf } from "../lone.ts";

const DATA = fc.uint8Array({ maxLength: 6 });
const PATCH = fc.record({
  keep: fc.option(fc.nat(20)),
  size: fc.constant(null),
  writes: fc.array(fc.record({ offset: fc.nat(20), data: DATA }), { maxLength: 3 }),
  tail: DATA,
  mtime: fc.constant(null),
});

Deno.test("the forecast from unapplied log entries matches the file once they are applied", async () => {
  const head = { request: "", base: 0, author: "", reason: "", time: 0 } as never as object;
  await fc.assert(
    fc.property(DATA, fc.array(PATCH, { maxLength: 8 }), fc.nat(8), (old, patches, upTo) => {
      const forecast = new Forecast();
      let data: Uint8Array = old;
      let row = { ino: 7, version: 1, data };
      const rows = { row: () => row as never, pathOf: () => "f" };
      patches.forEach((patch, at) => {
        const index = 10 + at;
        const file: FilePatch = {
          ...{ ...patch, ino: 7, incarnation: null },
          seen: { path: "f", version: 1, length: old.length },
        };
        const seen = forecast.place(file, rows);
        assert.deepEqual(seen, {
          ...{ path: "f", version: at === 0 ? 1 : index - 1, length: data.length },
        });
        const { operations } = planOf(patch, seen);
        forecast.note(index, { ...head, expect: [], operations } as never);
        data = performed(data, operationsOf(patch, "f", data.length));
        // Applied entries are in the tree, and must not be counted twice.
        if (at !== upTo) return;
        row = { ino: 7, version: index, data };
        forecast.applied(index);
      });
    }),
  );
});

function performed(content: Uint8Array, operations: readonly Operation[]): Uint8Array {
  return operations.reduce<Uint8Array>((now, operation) => {
    assert.ok(operation.op === "write" || operation.op === "truncate");
    return contentAfter(now, operation) ?? assert.fail();
  }, content);
}

const NOTHING = new Uint8Array(0);
const LIFE = "1".repeat(16);

/** A leader with the file "f" of 3 bytes; its inode and version. */
function leader(): { readonly lone: Lone; readonly ino: number; readonly version: number } {
  const lone = new Lone();
  lone.lead(2);
  const data = encodeText("abc");
  lone.propose(
    "t",
    transactionOf(1, [{ op: "create", path: "f" }, { op: "write", path: "f", offset: 0, data }]),
  );
  lone.acknowledge(2, lone.core.view().lastIndex);
  const row = lone.core.tree.find("f") ?? assert.fail();
  return { lone, ino: row.ino, version: row.version };
}

/**
 * Node 2 appends a letter to the version of a file that it saw; returns the transaction in the
 * leader's log.
 */
function append(
  lone: Lone,
  number: number,
  patch: Pick<FilePatch, "ino" | "seen" | "incarnation">,
): Transaction {
  const { request, base, author, reason, time } = transactionOf(number, []);
  const rest: Patch = {
    ...{ keep: null, size: null, writes: [], mtime: null },
    tail: encodeText("x"),
  };
  const ask = { kind: "patch", request, base, author, reason, time, patch: { ...rest, ...patch } };
  lone.hear(2, { kind: "forward", id: number, ask: ask as never });
  return newest(lone);
}

function newest(lone: Lone): Transaction {
  const entry = decodeEntry(lone.database.content.entries.at(-1)?.body ?? NOTHING);
  assert.ok(entry?.kind === "transaction");
  return entry.transaction;
}

Deno.test("patches are stacked in the leader's log before any of them is applied", () => {
  const { lone, ino, version } = leader();
  const seen = { path: "f", version, length: 3 };
  const first = append(lone, 2, { ino, seen, incarnation: null });
  assert.deepEqual(first.expect, [{ path: "f", version }]);
  const { lastIndex } = lone.core.view();
  const second = append(lone, 3, { ino, seen, incarnation: null });
  assert.deepEqual(second.expect, [{ path: "f", version: lastIndex }]);
  assert.deepEqual(second.operations.map((each) => "offset" in each && each.offset), [4]);
  lone.acknowledge(2, lone.core.view().lastIndex);
  assert.deepEqual(lone.core.read("f"), encodeText("abcxx"));
});

Deno.test("a write made under a lost lock is not applied to a newer version", () => {
  const { lone, ino, version } = leader();
  const seen = { path: "f", version, length: 3 };
  const lock = {
    type: "flock",
    kind: "write",
    ino,
    owner: 1n,
    start: 0n,
    end: 0n,
    pid: 1,
  } as const;
  const locks = { node: 2, incarnation: LIFE, before: NO_INCARNATION, seq: 1, commands: [lock] };
  lone.hear(2, { kind: "locks", ...locks });
  lone.acknowledge(2, lone.core.view().lastIndex);
  const data = encodeText("new");
  lone.propose("w", transactionOf(4, [{ op: "write", path: "f", offset: 0, data }]));
  lone.acknowledge(2, lone.core.view().lastIndex);
  const { lastIndex } = lone.core.view();
  const under = append(lone, 5, { ino, seen, incarnation: LIFE });
  assert.deepEqual(under.expect, [{ path: "f", version: lastIndex }], "the lock holds");
  const late = append(lone, 6, { ino, seen, incarnation: "2".repeat(16) });
  assert.deepEqual(late.expect, [{ path: "f", version }], "it is refused when it is applied");
});

Deno.test("a patch that a rename made too long for an entry is refused, and its sender retries", () => {
  const { lone, ino, version } = leader();
  const names = Array.from({ length: 8 }, () => "n".repeat(250));
  const paths = names.map((_, at) => names.slice(0, at + 1).join("/"));
  const long = paths.pop() ?? assert.fail();
  const moved: Operation[] = paths.map((path) => ({ op: "mkdir", path }));
  lone.propose("t2", transactionOf(2, [...moved, { op: "rename", path: "f", to: long }]));
  lone.acknowledge(2, lone.core.view().lastIndex);
  assert.equal(lone.outcomes.get("t2")?.ok, true);
  const data = new Uint8Array(3600);
  const writes = Array.from({ length: 256 }, (_, at) => ({ offset: at * 4096, data }));
  const patch = { keep: null, size: null, writes, tail: NOTHING, mtime: null };
  const seen = { path: "f", version, length: 3 };
  const { request, base, author, reason, time } = transactionOf(3, []);
  const ask = {
    kind: "patch",
    ...{ request, base, author, reason, time },
    patch: { ...patch, ino, seen, incarnation: null },
  } as const;
  lone.hear(2, { kind: "forward", id: 3, ask });
  assert.deepEqual(newest(lone).expect, [{ path: "f", version }]);
  lone.acknowledge(2, lone.core.view().lastIndex);
  const answer = lone.last(2, "forward-reply")?.answer;
  assert.equal(answer?.kind === "refused" && answer.code, "config.version-mismatch");
});
