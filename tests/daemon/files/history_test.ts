/** Reads the history page by page, as the API does. */
import assert from "node:assert/strict";
import { requestId } from "../../../mod/base/id.ts";
import { encodeEntry } from "../../../mod/config/wire/messages.ts";
import { type HistorySource, readHistory } from "../../../mod/daemon/history/pages.ts";
import { HISTORY_LIMITS } from "../../../mod/host/linux/database/history.ts";
import type { HistoryRecord, HistoryRequest } from "../../../mod/host/ports.ts";

const COUNT = 50;

/**
 * Transaction `index` creates one of `f0/a` to `f4/a` in turn; some records have an unknown format.
 */
function recordOf(index: number): HistoryRecord {
  const path = `f${index % 5}/a`;
  const transaction = {
    request: requestId(`${index}`.padStart(16, "0")),
    ...{ base: 0, expect: [], author: "a", reason: "", time: index },
    operations: [{ op: "create", path } as const],
  };
  const known = encodeEntry({ kind: "transaction", writer: 1, transaction });
  const body = index % 10 === 3 ? Uint8Array.of(250) : known;
  return { index, term: 1, request: "", problem: "", why: "", undo: null, body };
}

/** Returns pages of at most seven records, asynchronously. */
function sourceOf(asks: HistoryRequest[]): HistorySource {
  return (ask, done) => {
    asks.push(ask);
    const all = Array.from({ length: COUNT }, (_, at) => recordOf(COUNT - at))
      .filter(({ index }) => index < ask.below && index > ask.from);
    const size = Math.min(7, ask.limit);
    const page = { records: all.slice(0, size), more: all.length > size, since: 0, oldest: 1 };
    queueMicrotask(() => done(page));
  };
}

Deno.test("readHistory() returns the requested number of records, newest first, and reads no extra page", async () => {
  const asks: HistoryRequest[] = [];
  const ids = async (limit: number, path: string | null = null) => {
    asks.length = 0;
    const ask = { limit, path, after: null };
    const { entries } = await readHistory(sourceOf(asks), ask, HISTORY_LIMITS);
    return entries.map(({ txn_id }) => txn_id);
  };
  assert.deepEqual(await ids(3), [50, 49, 48]);
  assert.equal(asks.length, 1);
  const all = await ids(1000);
  assert.equal(all.length, COUNT - 5, "what cannot be read is left out");
  assert.deepEqual(all, [...all].sort((a, b) => b - a));
  assert.equal(asks.length, 8);
  assert.deepEqual(await ids(4, "f1"), [46, 41, 36, 31]);
  assert.deepEqual(await ids(4, "f1/a"), [46, 41, 36, 31]);
  assert.deepEqual(await ids(4, "f"), []);
  assert.ok(asks.every(({ undo }) => !undo));
});

Deno.test("readHistory() fails with the reason if the history cannot be read", async () => {
  const source: HistorySource = (_ask, done) =>
    done({ failure: "History entry 2 fails its CRC-32" });
  await assert.rejects(
    readHistory(source, { limit: 1, path: null, after: null }, HISTORY_LIMITS),
    (error: Error) => {
      assert.match(
        error.message,
        /Cannot go that far back in the history: History entry 2 fails its CRC-32/,
      );
      return true;
    },
  );
});
