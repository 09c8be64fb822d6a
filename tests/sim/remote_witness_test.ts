/**
 * A remote witness is restored from an older copy after one node of a pair has continued alone with
 * its vote. The other node must not continue because of that copy: it lacks what was committed
 * meanwhile.
 */
import assert from "node:assert/strict";
import { drawRemote, playTieBreak, type TieBreakPlan } from "./harness/mod.ts";

const COPIED_MS = 7000;
const CUT_MS = 12_000;
const RESTORED_MS = 20_000;
const BACK_MS = 21_000;

/**
 * `first` continues alone, and loses power when the copy is restored; then the other node
 * returns.
 */
function planOf(seed: number, first: number): TieBreakPlan {
  const shape = { nodes: 2, disks: 1, witness: true, home: true, profile: "fast" } as const;
  const drawn = drawRemote(seed, shape);
  const other = 1 - first;
  const away = BACK_MS - CUT_MS;
  return {
    ...drawn,
    world: {
      ...drawn.world,
      netLoss: 0,
      diskSlow: 0,
      diskCallMs: [0.5, 4],
      rebootMs: [8000, 9000],
    },
    safetyMs: 34_000,
    faults: [
      { at: CUT_MS, fault: "isolate", node: other, ms: away },
      { at: RESTORED_MS, fault: "power", node: first, ms: 6000 },
    ],
    diskFaults: [
      { at: COPIED_MS, fault: "restored", disk: 0, node: null, ms: RESTORED_MS - COPIED_MS },
      { at: CUT_MS, fault: "failing", disk: 0, node: other, ms: away },
    ],
  };
}

Deno.test("a witness restored from a copy elects no node that lacks committed entries", () => {
  for (const seed of [1, 2]) {
    for (const first of [0, 1]) {
      const { violations, struck } = playTieBreak(planOf(seed, first));
      assert.deepEqual(violations, [], `seed ${seed}, node ${first} alone`);
      assert.equal(struck["witness went back"], 1);
    }
  }
});
