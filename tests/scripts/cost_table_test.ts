/** How `deno task bench cost` turns samples into the cells of its table. */
import assert from "node:assert/strict";
import { cellsOf, type Column, inRounds } from "../../scripts/bench/cost/table.ts";

Deno.test("each round measures every program before the next round begins", async () => {
  let turn = 0;
  const programs = new Map<Column, null>([["pentad", null], ["etcd", null]]);
  const samples = await inRounds(programs, 2, () => Promise.resolve(turn++));
  assert.deepEqual([...samples], [["pentad", [0, 2]], ["etcd", [1, 3]]]);
});

Deno.test("a ratio compares samples of the same round, and an absent program has none", () => {
  // The host slowed down in the second round, after pentad's turn. The medians would give 0.25.
  const samples = new Map<Column, number[]>([["pentad", [1, 1, 2]], ["etcd", [2, 4, 4]]]);
  assert.equal(cellsOf(samples, 1).join(" "), "1.0 - 4.0 - - - - - 0.50 - -");
});
