/** How late heartbeats are, which determines the output of `pentad heartbeat timing --proven`. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { EPOCH, instant } from "../../mod/base/time.ts";
import { Lateness, LATENESS_KEPT_MS } from "../../mod/heartbeat/lateness.ts";
import { settled, TIMING } from "./world.ts";

Deno.test("Lateness.worstAfter() is the largest measurement after any recent instant", async () => {
  const step = fc.record({ afterMs: fc.integer({ min: 1, max: 9000 }), ms: fc.nat(50) });
  await fc.assert(fc.property(fc.array(step), fc.nat(LATENESS_KEPT_MS), (steps, backMs) => {
    const lateness = new Lateness();
    let now = 0;
    const all = steps.map(({ afterMs, ms }) => {
      lateness.record(ms, instant(now += afterMs));
      return { at: now, ms };
    });
    const recent = all.filter(({ at }) => at > now - backMs).map(({ ms }) => ms);
    const wanted = recent.length === 0 ? null : Math.max(...recent);
    assert.equal(lateness.worstAfter(instant(now - backMs)), wanted);
  }));
});

Deno.test("both ends of a path detect heartbeats lost in one direction", () => {
  const world = settled(3);
  const worst = (id: number) => world.node(id).core.mostLateAfter(EPOCH);
  assert.ok((worst(1)?.ms ?? NaN) < TIMING.beatMs / 2);
  world.cut([3, 1]);
  world.run(3 * TIMING.beatMs);
  world.mend();
  world.run(2 * TIMING.beatMs);
  for (const [id, other] of [[1, 3], [3, 1]] as const) {
    assert.equal(worst(id)?.node, other);
    assert.ok((worst(id)?.ms ?? NaN) >= 2 * TIMING.beatMs, `node ${id}`);
  }
  assert.ok((worst(2)?.ms ?? NaN) < TIMING.beatMs / 2);
});

Deno.test("a node that was powered off does not count as late", () => {
  const world = settled(2);
  world.kill(2);
  world.run(3 * TIMING.deadMs);
  world.start(2, 2);
  world.run(3 * TIMING.deadMs);
  assert.ok((world.node(1).core.mostLateAfter(EPOCH)?.ms ?? NaN) < TIMING.beatMs / 2);
});
