/** Long work that pauses: the result is the same, and urgent work can run in between. */
import assert from "node:assert/strict";
import {
  finish,
  inSlices,
  pausing,
  SLICE_ITEMS,
  type Sliced,
  withPauses,
} from "../../mod/base/slices.ts";

const ITEMS = Array.from({ length: 3 * SLICE_ITEMS + 1 }, (_, at) => at);

function* sum(): Sliced<number> {
  let all = 0;
  yield* inSlices(ITEMS, (item) => all += item);
  return all;
}

Deno.test("finish() runs all slices, and urgent work runs between them", () => {
  const expected = ITEMS.reduce((all, item) => all + item, 0);
  let pauses = 0;
  assert.equal(withPauses(() => pauses++, () => finish(sum())), expected);
  assert.equal(pauses, 3);
  assert.equal(finish(sum()), expected);
  assert.equal(pauses, 3, "behind the turn nobody is called");
});

Deno.test("pausing() yields every item, and a nested withPauses() has its own pauses", () => {
  const calls: string[] = [];
  withPauses(() => calls.push("outer"), () => {
    assert.deepEqual([...pausing(ITEMS)], ITEMS);
    assert.throws(() =>
      withPauses(() => calls.push("inner"), () => {
        for (const item of pausing(ITEMS)) assert.ok(item < SLICE_ITEMS);
      })
    );
    for (const _ of pausing(ITEMS.slice(0, SLICE_ITEMS))) continue;
  });
  assert.deepEqual(calls, ["outer", "outer", "outer", "inner", "outer"]);
});
