/** How often contact with a peer was lost, for users who check while everything is healthy. */
import assert from "node:assert/strict";
import { settled, TIMING } from "./world.ts";

Deno.test("the view counts recent losses of contact with a peer, excluding restarts", () => {
  const world = settled(3);
  const losses = () => world.node(1).core.view().peers.map((peer) => peer.losses);
  for (let times = 0; times < 3; times++) {
    world.cut([3, 1], [3, 2], [1, 3], [2, 3]);
    world.run(2 * TIMING.deadMs);
    world.mend();
    world.run(2 * TIMING.deadMs);
  }
  assert.deepEqual(losses(), [0, 3]);
  world.start(2, 2);
  world.run(2 * TIMING.deadMs);
  assert.deepEqual(losses(), [0, 3]);
  world.run(600_000);
  assert.deepEqual(losses(), [0, 0]);
});
