/** The waits end when they should. */
import assert from "node:assert/strict";
import { poll, sleep, within } from "../../../mod/host/waiting.ts";

const HOUR_MS = 3_600_000;

Deno.test("sleep() says whether it was aborted", async () => {
  assert.equal(await sleep(1), true);
  const end = new AbortController();
  const sleeping = sleep(HOUR_MS, end.signal);
  end.abort();
  assert.equal(await sleeping, false);
  assert.equal(await sleep(HOUR_MS, end.signal), false);
});

Deno.test("within() passes on a result or a failure, and gives up on silence", async () => {
  assert.equal(await within(HOUR_MS, Promise.resolve(0)), 0);
  await assert.rejects(within(HOUR_MS, Promise.reject(new Error("Broken"))), /Broken/);
  assert.equal(await within(1, new Promise(() => {})), null);
});

Deno.test("poll() asks until the condition holds or the time is up", async () => {
  let calls = 0;
  assert.equal(await poll(() => ++calls === 3, { limitMs: HOUR_MS, everyMs: 1 }), true);
  assert.equal(await poll(() => Promise.resolve(false), { limitMs: 1, everyMs: 1 }), false);
});
