/**
 * Adds tail files (`host/tail`) and their faults to the plan of a run. They are drawn from a
 * generator of their own, so the rest of the plan is the same with and without them.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import { BLOCK_BYTES, TAIL_BYTES } from "../../../../mod/host/tail/tail_format.ts";
import type { Fault } from "../runs/faults.ts";
import { CALM_MS, type RunPlan } from "../runs/plan.ts";

/** Which hosts have a tail file: none, most hosts in half of all runs, or all. */
export const TAIL_MODES = ["off", "some", "all"] as const;
/** One of {@link TAIL_MODES}. */
export type TailMode = typeof TAIL_MODES[number];

/** Returns the plan with tail files, if the mode and the plan's seed ask for them. */
export function withTail(plan: RunPlan, mode: TailMode): RunPlan {
  const prng = new Prng(plan.seed * 4 + 5_000_003);
  const isChosen = prng.chance(0.5);
  if (mode === "off" || (mode === "some" && !isChosen)) return plan;
  const world = {
    ...plan.world,
    tailFileShare: mode === "all" ? 1 : 0.7,
    // A run writes too little to fill a file of the real size, so most files are tiny.
    tailFileBytes: prng.chance(0.75) ? prng.between(2, 24) * BLOCK_BYTES : TAIL_BYTES,
    tailWriteMs: [0.1, !plan.calm && prng.chance(0.3) ? prng.between(5, 40) : 2] as const,
  };
  const added = Array.from({ length: plan.calm ? 0 : prng.between(1, 4) }, () => draw(prng, plan));
  return { ...plan, world, faults: [...plan.faults, ...added].sort((a, b) => a.at - b.at) };
}

function draw(prng: Prng, { shape, safetyMs }: RunPlan): Fault {
  const at = prng.between(CALM_MS, safetyMs);
  const node = prng.between(0, shape.nodes - 1);
  if (prng.chance(0.2)) return { at, fault: "tail-error", node };
  const during = prng.chance(0.6) ? "write" : "epoch";
  return { at, fault: "power-in-tail", node, during, ms: prng.between(200, 4000) };
}
