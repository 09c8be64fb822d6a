/** Keys that belong to no member: from an earlier cluster, or from another program. */
import assert from "node:assert/strict";
import { bothUp, TIMING, World } from "./world.ts";

const STRANGER = { nexus: "d".repeat(16), key: "deadbeef00010001" };

Deno.test("a foreign key that makes a disk unwinnable is reported before any tie-break", () => {
  const { world, a, b } = bothUp(new World(1));
  assert.deepEqual(a.core.view().degraded, []);
  assert.match(a.core.view().verdict, /^nodeA goes first/);
  world.state = { ...world.state, registrations: [...world.state.registrations, STRANGER] };
  world.run(2 * TIMING.beatMs);
  const { degraded, verdict } = a.core.view();
  assert.deepEqual(degraded, [
    "the key 0xdeadbeef00010001 on /lun does not belong to a member: no node can win a tie-break there",
  ]);
  assert.equal(
    verdict,
    "nodeA cannot win a tie-break: the key 0xdeadbeef00010001 on /lun does not belong to a member",
  );
  b.dead = true;
  world.run(TIMING.deadMs);
  world.member(a, 2, "down");
  world.run(TIMING.leaseMs);
  assert.equal(a.held, false);
});
