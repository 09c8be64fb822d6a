/** Which copy of a replicated disk may be used without the other one. */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import { judgeAlone } from "../../../mod/storage/copies/judge.ts";
import { WeakCluster } from "./weak_cluster.ts";

const SEEDS = 2400;
const STEPS = 2000;

/**
 * Injects faults into each seed's cluster for a while; returns the seeds after which no writer can
 * continue.
 */
function play(hasMeddler: boolean): readonly number[] {
  const total = new Map<string, number>();
  const stuck: number[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = new WeakCluster(new Prng(seed), hasMeddler);
    for (let step = 0; step < STEPS; step++) {
      try {
        cluster.step();
      } catch (error) {
        throw new Error(`seed ${seed}, step ${step}`, { cause: error });
      }
    }
    for (const [what, count] of Object.entries(cluster.seen)) {
      total.set(what, (total.get(what) ?? 0) + count);
    }
    if (!cluster.recovers()) stuck.push(seed);
  }
  for (const [what, count] of total) assert.ok(count >= 10, `${what}: ${count}`);
  return stuck;
}

Deno.test("no writer continues without all acknowledged writes, and one nearly always can", () => {
  // An administrator must decide if a writer dies just after its peer has left cleanly.
  assert.ok(play(false).length < SEEDS / 100);
});

Deno.test("no writer lacks acknowledged writes even if DRBD commands are run outside pentad", () => {
  play(true);
});

Deno.test("a replaced writer gets no permission to continue alone", () => {
  const copies = { nodes: ["nodeA", "nodeB"], current: ["nodeB"], at: 0 };
  const judgement = judgeAlone(copies, { self: "nodeA", isWriter: true, now: 1 });
  assert.deepEqual(judgement, { first: null, answer: null });
});
