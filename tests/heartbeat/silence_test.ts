import assert from "node:assert/strict";
import * as fc from "fast-check";
import { instant } from "../../mod/base/time.ts";
import { silenceOf, type Watch } from "../../mod/heartbeat/silence.ts";
import { SEED } from "./world.ts";

function watch(since: number, until: number, votes = 1): Watch {
  return { votes, since: instant(since), until: instant(until) };
}

Deno.test("silenceOf() is the period during which a majority was watching at the same time", () => {
  const table: readonly (readonly [watches: readonly Watch[], needed: number, silence: number])[] =
    [
      [[], 1, -Infinity],
      [[watch(0, 60)], 2, -Infinity],
      [[watch(0, 60)], 1, 60],
      [[watch(0, 60), watch(0, 50)], 2, 50],
      [[watch(0, 60), watch(0, 50)], 1, 60],
      // One was restarted, so they have watched together only since then.
      [[watch(0, 60), watch(40, 60)], 2, 20],
      [[watch(0, 60), watch(40, 60), watch(0, 55)], 2, 55],
      // Each watched for 50, but one after the other.
      [[watch(0, 50), watch(50, 100)], 2, 0],
      [[watch(0, 50), watch(60, 110)], 2, -10],
      [[watch(0, 60, 0), watch(10, 60, 2)], 2, 50],
    ];
  for (const [watches, needed, silence] of table) {
    assert.equal(silenceOf(watches, needed).ms, silence);
  }
});

Deno.test("silenceOf() matches a brute-force search over all majorities", async () => {
  const watches = fc.array(
    fc.record({ votes: fc.nat(2), since: fc.nat(50), length: fc.nat(50) }),
    { maxLength: 6 },
  ).map((all) => all.map(({ votes, since, length }) => watch(since, since + length, votes)));
  await fc.assert(
    fc.property(watches, fc.integer({ min: 1, max: 8 }), (all, needed) => {
      let longest = -Infinity;
      for (let chosen = 1; chosen < 2 ** all.length; chosen++) {
        const majority = all.filter((_watch, at) => Math.floor(chosen / 2 ** at) % 2 === 1);
        if (majority.reduce((sum, { votes }) => sum + votes, 0) < needed) continue;
        const until = Math.min(...majority.map((each) => each.until));
        const since = Math.max(...majority.map((each) => each.since));
        longest = Math.max(longest, until - since);
      }
      const { ms, until } = silenceOf(all, needed);
      assert.equal(ms, longest);
      if (ms < 0) return;
      const throughout = all.filter((each) => each.until >= until && each.since <= until - ms);
      assert.ok(throughout.reduce((sum, { votes }) => sum + votes, 0) >= needed);
    }),
    { seed: SEED, numRuns: 500 },
  );
});
