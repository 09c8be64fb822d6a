/** Captures with slow readers, too many readers, or none. */
import assert from "node:assert/strict";
import type { NodeId } from "../../../mod/base/id.ts";
import { exchangesIn } from "../../../mod/capture/exchange.ts";
import { Captures, CAPTURES_MAX } from "../../../mod/daemon/recorder/captures.ts";
import type { NodeRuntime, Tap } from "../../../mod/runtime/mod.ts";

const OTHER = 2 as NodeId;

function node() {
  const runtime = { self: 1, spec: { members: [] }, tap: null as Tap | null };
  return { runtime, captures: new Captures(runtime as unknown as NodeRuntime, []) };
}

Deno.test("a slow reader loses messages and is told how many", async () => {
  const { captures } = node();
  const reader = captures.open().getReader();
  const frame = { bytes: new Uint8Array(1024 * 1024), dropped: null };
  const next = async () => exchangesIn((await reader.read()).value ?? new Uint8Array(0));
  for (let sent = 0; sent < 20; sent++) captures.sentFrame(OTHER, "config", frame);
  const first = await next();
  assert.equal(first.lost + first.exchanges.length, 20);
  assert.ok(first.lost > 10);
  captures.sentFrame(OTHER, "config", frame);
  assert.deepEqual([(await next()).lost], [0]);
  await reader.cancel();
});

Deno.test("the node copies nothing once the last reader is gone", async () => {
  const { runtime, captures } = node();
  const streams = Array.from({ length: CAPTURES_MAX }, () => captures.open());
  assert.throws(() => captures.open(), /captures are already in progress/);
  assert.equal(runtime.tap, captures);
  await Promise.all(streams.map((stream) => stream.cancel()));
  assert.equal(runtime.tap, null);
});

Deno.test("a capture ends when the node stops", async () => {
  const { captures } = node();
  const reader = captures.open().getReader();
  const read = reader.read();
  captures.close();
  assert.equal((await read).done, true);
});
