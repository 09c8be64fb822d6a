import assert from "node:assert/strict";
import * as fc from "fast-check";
import { instant } from "../../mod/base/time.ts";
import { Link } from "../../mod/heartbeat/link.ts";
import { SEED, TIMING } from "./world.ts";

const { deadMs } = TIMING;

Deno.test("Link.refresh() reports up only while both directions work", () => {
  const table = [
    { heard: false, heardBack: false, up: false },
    { heard: true, heardBack: false, up: false },
    { heard: false, heardBack: true, up: false },
    { heard: true, heardBack: true, up: true },
  ];
  for (const { heard, heardBack, up } of table) {
    const link = new Link();
    if (heard) link.recordArrival(1, instant(0));
    if (heardBack) link.heardBack(instant(0));
    assert.equal(link.refresh(instant(0), deadMs), up, "a change is told");
    assert.equal(link.up, up);
    assert.deepEqual(
      [link.hears(instant(0), deadMs), link.isHeard(instant(0), deadMs)],
      [heard, heardBack],
    );
  }
});

Deno.test("Link.refresh() reports each change once, including deadMs of silence either way", () => {
  for (const silent of ["heard", "heardBack"] as const) {
    const link = new Link();
    link.recordArrival(1, instant(0));
    link.heardBack(instant(0));
    assert.deepEqual([link.refresh(instant(0), deadMs), link.refresh(instant(0), deadMs)], [
      true,
      false,
    ]);
    if (silent === "heard") link.heardBack(instant(deadMs));
    else link.recordArrival(2, instant(deadMs));
    assert.equal(link.refresh(instant(deadMs - 1), deadMs), false);
    assert.equal(link.refresh(instant(deadMs), deadMs), true);
    assert.equal(link.up, false);
    assert.equal(link.hears(instant(deadMs), deadMs), silent === "heardBack");
  }
});

Deno.test("Link.notHeardBack() cancels the peer's earlier acknowledgement", () => {
  const link = new Link();
  link.recordArrival(1, instant(0));
  link.heardBack(instant(0));
  link.refresh(instant(0), deadMs);
  link.notHeardBack();
  assert.equal(link.refresh(instant(1), deadMs), true);
  assert.deepEqual([link.up, link.hears(instant(1), deadMs)], [false, true]);
});

Deno.test("Link.lost counts missing beats, not late ones or those of another incarnation", () => {
  const table: readonly (readonly [seqs: readonly number[], lost: number])[] = [
    [[1, 2, 3], 0],
    [[5, 6], 0],
    [[1, 4], 2],
    [[1, 4, 2], 1],
    [[1, 4, 3, 2], 0],
    [[5, 3, 6], 0],
  ];
  for (const [seqs, lost] of table) {
    const link = new Link();
    for (const seq of seqs) link.recordArrival(seq, instant(0));
    assert.equal(link.lost, lost, String(seqs));
  }
  const link = new Link();
  for (const seq of [1, 900]) link.recordArrival(seq, instant(0));
  link.reset();
  link.recordArrival(1, instant(0));
  assert.equal(link.lost, 898);
});

Deno.test("Link.lost is the number of gaps, regardless of arrival order", async () => {
  const arrivals = fc.uniqueArray(fc.integer({ min: 2, max: 60 }), { minLength: 1 });
  await fc.assert(
    fc.property(arrivals, (seqs) => {
      const link = new Link();
      for (const seq of [1, ...seqs]) link.recordArrival(seq, instant(0));
      assert.equal(link.lost, Math.max(...seqs) - 1 - seqs.length);
    }),
    { seed: SEED, numRuns: 300 },
  );
});

Deno.test("Link.sample() smooths the round-trip time with a weight of 1/8", () => {
  const link = new Link();
  assert.equal(link.rttMs, null);
  link.sample(8);
  link.sample(16);
  assert.equal(link.rttMs, 9);
});
