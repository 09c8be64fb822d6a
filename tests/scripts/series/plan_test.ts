/** The division of the series into parts, and the durations from which it follows. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { type Lane, laneOf, LANES } from "../../../scripts/checks/lanes.ts";
import {
  describeDuration,
  type Durations,
  findDuration,
  parseDurations,
  printDurations,
  updateDurations,
} from "../../../scripts/checks/series/durations.ts";
import { countParts, divideSteps, predictSeconds } from "../../../scripts/checks/series/plan.ts";
import type { Step } from "../../../scripts/checks/steps.ts";

function createStep(name: string, lane: Lane): Step {
  const flags = { heavy: lane === "heavy", twin: lane === "twin", waits: lane === "waiting" };
  return { name, arguments: [], ...flags, computes: lane === "computing" };
}

/** Returns steps with these lanes and seconds, and their durations. */
function createSeries(...rows: readonly (readonly [Lane, number])[]): [Step[], Durations] {
  const steps = rows.map(([lane], at) => createStep(`step ${at}`, lane));
  const measured = new Map(rows.map(([, seconds], at) => [`step ${at}`, seconds]));
  return [steps, updateDurations(new Map(), steps, measured)];
}

const ROW = fc.tuple(fc.constantFrom(...LANES), fc.integer({ min: 1, max: 5000 }));
const SERIES = fc.array(ROW, { maxLength: 60, size: "max" }).map((rows) => createSeries(...rows));
const COUNT = fc.integer({ min: 1, max: 12 });
const NEW_STEPS = fc.uniqueArray(fc.nat())
  .map((numbers) => numbers.map((number) => createStep(`new ${number}`, "clocked")));

Deno.test("the parts have each step exactly once and in order, with or without a duration", async () => {
  await fc.assert(fc.property(SERIES, NEW_STEPS, COUNT, ([known, durations], added, count) => {
    const steps = [...added, ...known];
    const parts = divideSteps(steps, durations, count);
    assert.equal(parts.length, count);
    assert.deepEqual(parts.flat().sort((a, b) => steps.indexOf(a) - steps.indexOf(b)), steps);
    for (const part of parts) assert.deepEqual(part, steps.filter((step) => part.includes(step)));
  }));
});

Deno.test("a step keeps its part when others come or go, and when the file's lines are reordered", async () => {
  await fc.assert(fc.property(SERIES, NEW_STEPS, COUNT, ([known, durations], added, count) => {
    const steps = [...added, ...known];
    const isKept = (step: Step) => steps.indexOf(step) % 3 > 0;
    assert.deepEqual(
      divideSteps(steps.filter(isKept), new Map([...durations].reverse()), count),
      divideSteps(steps, durations, count).map((part) => part.filter(isKept)),
    );
  }));
});

Deno.test("in each lane, the parts differ by no more than its longest step", async () => {
  await fc.assert(
    fc.property(SERIES, COUNT, fc.constantFrom(...LANES), ([steps, durations], count, lane) => {
      const listSeconds = (some: readonly Step[]) =>
        some.filter((step) => laneOf(step) === lane).map((step) =>
          findDuration(durations, step).seconds
        );
      const loads = divideSteps(steps, durations, count)
        .map((part) => listSeconds(part).reduce((sum, seconds) => sum + seconds, 0));
      assert.ok(Math.max(...loads) - Math.min(...loads) <= Math.max(0, ...listSeconds(steps)));
    }),
  );
});

Deno.test("predictSeconds() follows the lanes of a run", () => {
  const predict = (...rows: readonly (readonly [Lane, number])[]) =>
    predictSeconds(...createSeries(...rows));
  assert.equal(predict(["heavy", 100], ["heavy", 100], ["clocked", 60], ["clocked", 60]), 260);
  assert.equal(predict(["heavy", 100], ["clocked", 90], ["clocked", 10]), 190);
  assert.equal(predict(["heavy", 100], ["waiting", 100], ["computing", 50]), 100);
  assert.equal(predict(["heavy", 100], ["waiting", 80], ["waiting", 80]), 120);
  assert.equal(predict(["heavy", 100], ["twin", 100], ["clocked", 10]), 110);
  assert.equal(predict(["heavy", 100], ["twin", 100], ["twin", 30], ["twin", 60]), 130);
  assert.equal(predict(["heavy", 10], ["twin", 100]), 100);
  assert.equal(predict(["computing", 50], ["computing", 50]), 50);
});

Deno.test("countParts() finds the fewest parts of two hours, unless one step is longer", () => {
  assert.equal(countParts(...createSeries(["heavy", 3600], ["heavy", 3600])), 1);
  assert.equal(countParts(...createSeries(["heavy", 4000], ["heavy", 4000], ["heavy", 4000])), 3);
  assert.equal(countParts(...createSeries(["heavy", 7201], ["heavy", 1])), null);
});

Deno.test("a record replaces an estimate, keeps what was not measured, and drops what is gone", () => {
  const old =
    "heavy\t500\testimated\ta\nheavy\t70\trecorded\tb, 1 of 2\nheavy\t9\trecorded\tgone\n";
  const added = createStep("added", "waiting");
  const steps = [createStep("b, 1 of 2", "clocked"), createStep("a", "heavy"), added];
  assert.equal(
    printDurations(updateDurations(parseDurations(old), steps, new Map([["a", 42]]))),
    "heavy\t42\trecorded\ta\nwaiting\t120\testimated\tadded\nclocked\t70\trecorded\tb, 1 of 2\n",
  );
  assert.equal(describeDuration(new Map(), added), "120 s, estimated, in the lane waiting");
  assert.throws(() => parseDurations("slow\t5\trecorded\ta\n"), /needs a lane/);
});
