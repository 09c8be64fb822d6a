/** How long a probe waits for answers, given what the requests before it have found. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { PROBE_MS, ProbeHistory, PROBES } from "../../../mod/base/probe_history.ts";
import { instant } from "../../../mod/base/time.ts";

/** The time of a request, or the time and the sender of an answer. */
type Event = number | readonly [number, string];

function probeMs(events: readonly Event[], now: number): number {
  const history = new ProbeHistory();
  for (const event of events) {
    if (typeof event === "number") history.onRequest(instant(event));
    else history.onAnswer(event[1], instant(event[0]));
  }
  return Math.round(PROBES * history.probePauseMs(instant(now)));
}

Deno.test("a probe is short only if recent requests have found no slow and no second host", () => {
  const table: [string, readonly Event[], number, number][] = [
    ["no request", [], 0, 300],
    ["nobody answers", [0, 100, 200], 320, 15],
    ["the first request is recent", [0], 60, 240],
    ["one quick host", [0, [1, "a"], 100, [101, "a"], 200, [201, "a"]], 320, 15],
    ["it has let go", [0, [1, "a"], 100, 200, 1200], 1300, 15],
    ["it also announces", [0, [1, "a"], [50, "a"], 100, [101, "a"], 200], 320, 15],
    ["it was slow once", [0, [1, "a"], 100, [120, "a"], 200, [201, "a"]], 320, 120],
    ["it answers after the next request", [0, 100, [101, "a"], 200, [201, "a"]], 320, 300],
    ["it misses a request", [0, [1, "a"], 100, 200, [201, "a"]], 320, 300],
    ["it has only just come", [0, 100, 200, 1200, [1201, "a"]], 1300, 300],
    ["two quick hosts", [0, [1, "a"], [1, "b"], 100, 200], 320, 300],
    ["the daemon was suspended", [0, 100, 200], 9000, 300],
    ["and has asked once since", [0, 100, 200, 9000], 9000, 300],
  ];
  for (const [name, events, now, ms] of table) assert.equal(probeMs(events, now), ms, name);
});

Deno.test("a host that answers every request within the full probe's time is noticed", async () => {
  const [delays, starts] = [
    fc.integer({ min: 0, max: PROBE_MS }),
    fc.integer({ min: 0, max: 5000 }),
  ];
  await fc.assert(fc.property(delays, starts, (delayMs, now) => {
    const requests = [0, 100, 200, 1200, 2200, 3200, 4200].filter((at) => at <= now);
    const answers = requests.map((at) => at + delayMs);
    const timeOf = (event: Event) => typeof event === "number" ? event : event[0];
    const events = [
      ...requests,
      ...answers.filter((at) => at < now).map((at) => [at, "a"] as const),
    ]
      .sort((a, b) => timeOf(a) - timeOf(b));
    const end = now + probeMs(events, now);
    return [...answers, now + delayMs].some((at) => at >= now && at <= end);
  }));
});
