/** What recorded heartbeats prove about the timing profiles. */
import assert from "node:assert/strict";
import { timingOf } from "../../mod/base/timing.ts";
import { type LatenessSample, provenTiming } from "../../mod/explain/mod.ts";

const HOUR_MS = 3_600_000;

/** One sample for each hour. */
function hours(beatMs: number, ...lates: readonly number[]): LatenessSample[] {
  return lates.map((lateMs, at) => (
    { at: `hour ${at}`, spanMs: HOUR_MS, beatMs, node: `node${at}`, lateMs }
  ));
}

Deno.test("the fastest proven profile is the one in which no heartbeat used up half the tolerance", () => {
  const cases = [
    [[], null],
    [[3, 249, 8], "quiet"],
    [[3, 250, 8], "fast"],
    [[3, 499, 8], "fast"],
    [[3, 500, 8], "standard"],
    // One lost heartbeat may stand for a pause of two seconds.
    [[998], "standard"],
    [[2499], "standard"],
    [[0, 2500], null],
  ] as const;
  for (const [lates, fastest] of cases) {
    assert.equal(provenTiming(hours(1000, ...lates)).fastest, fastest, lates.join());
  }
});

Deno.test("the verdict names the worst heartbeat, and counts close calls", () => {
  const { worst, recorded_ms, profiles } = provenTiming(hours(1000, 600, 900, 2));
  assert.deepEqual(worst, { node: "node1", late_ms: 900, at: "hour 1" });
  assert.equal(recorded_ms, 3 * HOUR_MS);
  assert.deepEqual(profiles.map((each) => [each.profile, each.close_calls, each.takeover_ms]), [
    ["standard", 0, 60_000],
    ["fast", 2, 4200],
    ["quiet", 2, 2200],
  ]);
});

Deno.test("slow heartbeats prove less about a fast profile than its own heartbeats do", () => {
  const intervals = (beatMs: number) =>
    provenTiming(hours(beatMs, 0, 0, 0, 0, 0, 0)).profiles
      .map((each) => Math.round((each.alarm_interval_ms ?? NaN) / HOUR_MS));
  assert.deepEqual(intervals(timingOf("standard").beatMs), [2, 1, 1]);
  assert.deepEqual(intervals(timingOf("fast").beatMs), [2, 2, 2]);
});
