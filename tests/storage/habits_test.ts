/** Complete cores on targets that deviate from the standard. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { type Habits, STANDARD } from "../../mod/host/linux/disk/fake_lun_state.ts";
import { bothUp, type Host, nodesOf, SETTLE, TIMING, World } from "./world.ts";

const HABITS: Readonly<Record<string, Partial<Habits>>> = {
  "one registration for two ports (3PAR, Clariion)": { counts: 2 },
  "two ports that share, and a list that cannot be written": { counts: 4 },
  "a holder's PREEMPT that removes nobody (nvmet)": { spares: true },
};

function heard(world: World, hosts: readonly Host[], beats: number): void {
  for (let beat = 0; beat < beats; beat++) {
    for (const host of hosts) world.heard(host);
    world.run(TIMING.beatMs);
  }
}

/** Two nodes that run resources, on a disk whose target has these peculiarities. */
function busy(seed: number, habits: Partial<Habits>): { world: World; a: Host; b: Host } {
  const world = new World(seed);
  world.ownNexuses = false;
  world.habits = { ...STANDARD, ...habits };
  const { a, b } = bothUp(world);
  for (const host of [a, b]) world.vitals(host, 1, 1);
  heard(world, [a, b], 10);
  return { world, a, b };
}

for (const [name, habits] of Object.entries(HABITS)) {
  Deno.test(`${name}: a disk that is briefly unresponsive stops no resource`, () => {
    for (let seed = 0; seed < 20; seed++) {
      const { world, a, b } = busy(seed, habits);
      const silent = seed % 2 === 0 ? [a] : [a, b];
      for (const host of silent) host.cut = true;
      heard(world, [a, b], Math.ceil(TIMING.diskCallMs / TIMING.beatMs) + 2);
      for (const host of silent) host.cut = false;
      heard(world, [a, b], 20);
      const lost = [a, b].flatMap((host) => host.told("storage.lost"));
      assert.deepEqual([lost, nodesOf(world)], [[], [1, 2]], `seed ${seed}`);
    }
  });

  Deno.test(`${name}: a restarted daemon adopts the running resources`, () => {
    for (let seed = 0; seed < 20; seed++) {
      const { world, a, b } = busy(seed, habits);
      a.dead = true;
      const again = world.boot(1, "ab".repeat(8), { clear: false });
      again.nexuses[0] = a.nexus;
      world.member(again, 2, "online");
      world.vitals(again, 1, 1);
      heard(world, [again, b], 20);
      assert.deepEqual(again.told("storage.lost"), [], `seed ${seed}`);
      assert.equal(again.core.view().disks[0]?.state, "ready");
      assert.deepEqual(nodesOf(world), [1, 2]);
    }
  });

  Deno.test(`${name}: exactly one of two racing nodes wins, and the other is ejected`, () => {
    for (let seed = 0; seed < 20; seed++) {
      const { world, a, b } = busy(seed, habits);
      world.member(a, 2, "down");
      world.run(world.prng.between(0, 2 * TIMING.headStartMs));
      world.member(b, 1, "down");
      world.run(20 * TIMING.claimMs);
      assert.equal([a, b].filter(({ held }) => held).length, 1, `seed ${seed}`);
      assert.deepEqual(nodesOf(world), [a.held ? 1 : 2]);
    }
  });

  Deno.test(`${name}: a node is reported as fenced only once its key is gone`, () => {
    for (const [from, to] of [[1, 2], [2, 1]] as const) {
      const { world, a, b } = busy(from, habits);
      const [winner, loser] = from === 1 ? [a, b] : [b, a];
      world.request(winner, { request: "storage.fence", node: nodeId(to), disks: null });
      world.run(SETTLE);
      assert.ok(winner.told("storage.fenced").length > 0);
      assert.deepEqual(nodesOf(world), [from]);
      assert.equal(loser.told("storage.lost").length, 1);
    }
  });
}
