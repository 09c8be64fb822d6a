import assert from "node:assert/strict";
import { FollowerProgress, STALL_MS } from "../../../mod/storage/databases/progress.ts";

/** The time in units of the limit, the writer's index, the follower's, and whether it counts. */
type Look = readonly [time: number, writer: number, follower: number, counts: boolean];

const CURRENT: Record<string, readonly Look[]> = {
  "an idle follower stays": [[0, 7, 7, true], [9, 7, 7, true]],
  "the first write after a rest gets its time": [[0, 7, 7, true], [9, 8, 7, true]],
  "a hung follower goes": [[0, 7, 7, true], [1, 8, 7, true], [1.9, 9, 7, true], [2, 9, 7, false]],
  "a new daemon gives it time": [[0, 9, 7, true], [1, 9, 7, false]],
  "a slow follower stays": [[0, 90, 1, true], [1, 91, 2, true], [2, 92, 3, true]],
  "the writer's index may fall": [[0, 90, 1, true], [1, 1, 1, true]],
};
const JOINING: Record<string, readonly Look[]> = {
  "one that is far behind is not awaited": [[0, 90, 1, false], [1, 91, 50, false]],
  "it need not outrun a busy writer": [[0, 90, 1, false], [0.2, 99, 90, true]],
  "one that hangs while it joins goes": [[0, 7, 7, true], [1, 8, 7, true], [2, 8, 7, false]],
};

for (const [cases, current] of [[CURRENT, ["b"]], [JOINING, []]] as const) {
  for (const [name, looks] of Object.entries(cases)) {
    Deno.test(`FollowerProgress: ${name}`, () => {
      const progress = new FollowerProgress();
      for (const [time, index, acknowledged, counts] of looks) {
        const follower = { run: "", isDurable: true, isComplete: true, index: acknowledged };
        const followers = new Map([["b", follower]]);
        const sample = { at: time * STALL_MS, epoch: 1, index, followers };
        assert.equal(progress.selectResponsive(sample, current).has("b"), counts, `at ${time}`);
      }
    });
  }
}

Deno.test("FollowerProgress: soon after a pause, a follower that stands still goes in a second", () => {
  const followers = new Map([["b", { run: "", isDurable: true, isComplete: true, index: 7 }]]);
  for (const [since, counts] of [[0, false], [200_000, true]] as const) {
    const progress = new FollowerProgress();
    progress.onPaused(0);
    const look = (at: number) =>
      progress.selectResponsive({ at, epoch: 1, index: 8, followers }, ["b"]).has("b");
    assert.deepEqual([look(since), look(since + 1000)], [true, counts]);
  }
});

Deno.test("FollowerProgress: a follower on a silent node goes in a second, unless it acknowledges", () => {
  for (const [acknowledged, counts] of [[7, false], [8, true]] as const) {
    const progress = new FollowerProgress();
    const look = (at: number, index: number) => {
      const followers = new Map([["b", { run: "", isDurable: true, isComplete: true, index }]]);
      return progress.selectResponsive({ at, epoch: 1, index: 9, followers }, ["b"], () => true);
    };
    assert.deepEqual([look(0, 7).has("b"), look(1000, acknowledged).has("b")], [true, counts]);
  }
});
