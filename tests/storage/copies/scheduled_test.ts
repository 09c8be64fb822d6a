/** Which node may use the data of a scheduled copy, and what happens to the data of the others. */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import type { ScheduledCopy } from "../../../mod/base/cluster/scheduled_copy.ts";
import { type CopyScene, dispensable, nextStep } from "../../../mod/storage/copies/scheduled.ts";
import { ScheduledModel } from "./scheduled_model.ts";

const SEEDS = 600;
const STEPS = 3000;

Deno.test("a takeover loses only what is permitted, and written data is never deleted", () => {
  const total = new Map<string, number>();
  const stuck: number[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const model = new ScheduledModel(new Prng(seed));
    try {
      for (let step = 0; step < STEPS; step++) model.step();
      if (!model.recovers()) stuck.push(seed);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const [what, count] of Object.entries(model.seen)) {
      total.set(what, (total.get(what) ?? 0) + count);
    }
  }
  for (const [what, count] of total) assert.ok(count >= 20, `${what}: ${count}`);
  assert.deepEqual(stuck, []);
});

const COPY: ScheduledCopy = {
  ...{ path: "/srv/shop", everyMs: 900_000, maxLossMs: 1_800_000, since: 1, faults: {} },
  ...{ source: "a", term: 1, origin: null, accepted: null },
  ...{ hasRun: true, isWhole: false, isFinal: false },
  snapshots: { a: { id: "1-4", at: 1_000_000 }, b: { id: "1-3", at: 1_000_000 } },
};

/** The view of an idle host. */
function scene(changes: Partial<CopyScene>): CopyScene {
  return {
    ...{
      self: "a",
      now: 1_100_000,
      runsOn: null,
      isSourceAlive: true,
      data: "none",
      start: "none",
    },
    ...{ snapshots: ["1-3", "1-4"], ...changes },
  };
}

Deno.test("a source that was cut off after it closed its data keeps that data", () => {
  // It took no final snapshot, and its successor started from the previous one.
  const next = { ...COPY, source: "b", term: 2, origin: "1-4", isWhole: false };
  const data = "read-only";
  assert.deepEqual(nextStep(next, scene({ data })), { step: "set-aside", keeps: true, covers: [] });
  const whole = nextStep({ ...next, isWhole: true }, scene({ data }));
  assert.deepEqual(whole, { step: "set-aside", keeps: false, covers: [] });
});

Deno.test("a node without permission to take over reports the age of its copy", () => {
  const asked = { self: "b", runsOn: "b", start: "asked", isSourceAlive: false } as const;
  const late = nextStep(COPY, scene({ ...asked, now: 1_000_000 + 2_400_000 }));
  assert.ok(late?.step === "answer");
  assert.match(
    late.refusal ?? "",
    /copy on b is 40 m 0 s old, but the maximum data loss is 30 m 0 s/,
  );
  const changed = nextStep(COPY, scene({ ...asked, now: 999_999 }));
  assert.ok(changed?.step === "answer");
  assert.match(changed.refusal ?? "", /the clock was set back/);
  const none = nextStep({ ...COPY, snapshots: { a: null, b: null } }, scene(asked));
  assert.ok(none?.step === "answer");
  assert.match(none.refusal ?? "", /b has no complete copy/);
});

Deno.test("a node whose disk was replaced no longer counts as having a copy", () => {
  const step = nextStep(COPY, scene({ self: "b", snapshots: [] }));
  assert.ok(step?.step === "store");
  assert.equal(step.next.snapshots.b, null);
});

Deno.test("the last common snapshot is kept as the base of the next transfer", () => {
  const here = ["1-1", "1-2", "1-3", "1-4", "1-5"];
  assert.deepEqual(dispensable(COPY, { self: "a", here }), ["1-1", "1-2"]);
});
