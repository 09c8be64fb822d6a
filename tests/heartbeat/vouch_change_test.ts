/** Votes change while only some nodes hear another one. */
import assert from "node:assert/strict";
import type { ClusterSpec } from "../../mod/base/cluster/cluster.ts";
import { nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { cluster, TIMING, World } from "./world.ts";

const { beatMs, deadMs, fenceWaitMs } = TIMING;
const RECOVERY_MS = deadMs + fenceWaitMs;

/** Five members, of which the first `count` vote. */
function withVoters(count: number): ClusterSpec {
  const spec = cluster(5);
  const members = spec.members.map((each) => ({
    ...each,
    role: each.id <= count ? "voter" as const : "learner" as const,
  }));
  return { ...spec, members };
}

/** These nodes learn that this configuration is committed. */
function learn(world: World, nodes: readonly number[], spec: ClusterSpec, index: number): void {
  const because = reason("heartbeat.view", {
    ...{ epoch: 1, members: "", present: 1, expected: 1, needed: 1 },
  });
  const position = {
    ...{ term: 1, leader: nodeId(1), committed: index, applied: index, crc32: 0, writable: false },
  };
  for (const id of nodes) {
    world.fact(id, { fact: "config.spec", spec, index });
    world.fact(id, { fact: "config.position", position, because });
  }
}

Deno.test("a new voter cannot confirm a silence from before it had a vote", () => {
  const world = new World(withVoters(3)).startAll();
  learn(world, [1, 2, 3, 4, 5], withVoters(3), 10);
  world.run(10 * beatMs);
  // Only node 2 hears node 3, and only node 1 hears node 2: two votes of three.
  world.cut([3, 1], [1, 3], [3, 4], [4, 3], [3, 5], [5, 3], [2, 4], [4, 2], [2, 5], [5, 2]);
  world.run(2 * RECOVERY_MS);
  assert.ok(world.now - world.node(3).provenAt < 3 * beatMs, "it may run something");
  const told = [1, 2, 4, 5];
  learn(world, told, withVoters(4), 20);
  world.run(2 * beatMs);
  learn(world, told, withVoters(5), 30);
  const turnedAt = world.now;
  world.run(2 * beatMs);
  const four = world.node(4);
  assert.equal(four.health(3).state, "down");
  // By now nodes 1, 4 and 5 are a majority, and none of them heard node 3.
  const silentSince = four.health(3).silentUntil - four.silence(3);
  assert.ok(world.node(3).provenAt <= silentSince, "its guard by node 2 lasts still");
  assert.ok(silentSince >= turnedAt);
  world.run(RECOVERY_MS + 2 * beatMs);
  assert.ok(four.silence(3) >= RECOVERY_MS, "from then on they do vouch");
});
