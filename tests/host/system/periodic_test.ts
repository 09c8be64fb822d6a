/** Periodic work that shares one timer. */
import assert from "node:assert/strict";
import { every } from "../../../mod/host/linux/system/periodic.ts";

Deno.test("every() runs a longer period's work together with that of a shorter one", async () => {
  const done = Promise.withResolvers<void>();
  let isSameTurn = false;
  const seen: boolean[] = [];
  const stopShort = every(10, () => {
    isSameTurn = true;
    queueMicrotask(() => isSameTurn = false);
  });
  const stopLong = every(30, () => {
    if (seen.push(isSameTurn) === 3) done.resolve();
  });
  await done.promise;
  stopShort();
  stopLong();
  assert.deepEqual(seen, [true, true, true]);
});

Deno.test("every() reports how late a blocked thread makes a call", async () => {
  const late = Promise.withResolvers<number>();
  const stop = every(10, late.resolve);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
  const lateMs = await late.promise;
  stop();
  assert.ok(lateMs >= 49, `${lateMs} ms`);
});
