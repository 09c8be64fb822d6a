/** The part of `walk_test.ts` that takes only seconds: one state, and nothing that waits for the clock. */
import assert from "node:assert/strict";
import { StateVisit } from "./cells.ts";
import { LocalPair } from "./local_pair.ts";
import { COMMAND_TRIALS, CRASH_TRIAL, QUICK_TRIALS } from "./local_trials.ts";

Deno.test("without a majority, each quick feature does what the table and status say", async () => {
  await using pair = new LocalPair("never-witnessed", { hasGuest: false });
  await pair.open();
  await pair.enter();

  const visit = new StateVisit(pair, pair.state, (await pair.command("status")).said);
  // A command that is refused disturbs nothing, so they need not take turns.
  await visit.tryTogether({ ...QUICK_TRIALS, ...COMMAND_TRIALS });
  await visit.tryInTurn(CRASH_TRIAL);
  assert.deepEqual(visit.faults, []);
  assert.deepEqual(await pair.findUndeclaredFiles(), []);
});
