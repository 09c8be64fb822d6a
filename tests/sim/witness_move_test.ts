/**
 * The witness moves to another disk. Meanwhile the network is cut at some moment, and each node
 * reaches only one of the disks: whenever that happens, at most one node may continue.
 */
import assert from "node:assert/strict";
import { drawTieBreak, playTieBreak, type TieBreakPlan } from "./harness/mod.ts";

const MOVED_MS = 8000;
const CUT_MS = 7000;
/** The delays between the order and the network cut, tried in turn. */
const LATE_MS = Array.from({ length: 9 }, (_, at) => 4 * at);

function planOf(seed: number, { late, first }: { readonly late: number; readonly first: number }) {
  const shape = { nodes: 2, disks: 2, witness: true, profile: "fast", apart: true } as const;
  const drawn = drawTieBreak(seed, shape);
  const at = MOVED_MS + late;
  const plan: TieBreakPlan = {
    ...drawn,
    world: { ...drawn.world, netLoss: 0, diskSlow: 0, timerLateMs: [0, 5], diskCallMs: [0.2, 4] },
    aborts: true,
    safetyMs: MOVED_MS + CUT_MS + 1000,
    resources: [{ storage: false, disks: [] }],
    moves: [{ at: MOVED_MS, disk: 1 }],
    faults: [{ at, fault: "isolate", node: 0, ms: CUT_MS }],
    diskFaults: [0, 1].map((disk) => ({
      ...{ at, fault: "hung", disk, node: disk === 0 ? first : 1 - first, ms: CUT_MS },
    })),
  };
  return plan;
}

for (const first of [0, 1]) {
  const blind = first === 0 ? "nodeA" : "nodeB";
  Deno.test(`the witness moves, the pair is partitioned, and ${blind} cannot reach the old witness`, () => {
    for (const seed of [1, 2]) {
      for (const late of LATE_MS) {
        const { violations } = playTieBreak(planOf(seed, { late, first }));
        assert.deepEqual(violations, [], `seed ${seed}, ${late} ms after the order`);
      }
    }
  });
}
