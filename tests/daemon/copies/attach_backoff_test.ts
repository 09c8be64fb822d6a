import assert from "node:assert/strict";
import { AttachBackoff } from "../../../mod/daemon/copies/attach_backoff.ts";

/** Returns the seconds after `fromS` at which a copy is attached, if it fails at once each time. */
function listAttempts(backoff: AttachBackoff, fromS: number, seconds: number): number[] {
  const attempts = [];
  for (let second = 0; second < seconds; second++) {
    const now = 1000 * (fromS + second);
    if (!backoff.isDue("data", now)) continue;
    backoff.noteAttachment("data", now);
    attempts.push(second);
  }
  return attempts;
}

Deno.test("a failing copy is tried ever less often, until it recovers or is replaced", () => {
  const backoff = new AttachBackoff();
  assert.deepEqual(listAttempts(backoff, 0, 2000), [0, 10, 30, 70, 150, 310, 630, 1230, 1830]);
  assert.ok(backoff.isDue("other", 2_000_000));
  assert.deepEqual(listAttempts(backoff, 6000, 40), [0, 10, 30]);
  backoff.forget("data");
  assert.deepEqual(listAttempts(backoff, 6040, 40), [0, 10, 30]);
});
