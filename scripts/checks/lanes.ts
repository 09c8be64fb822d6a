/** The kinds of steps that a run keeps in separate queues. `run.ts` says how they share the machine. @module */
import type { Step } from "./steps.ts";

export const LANES = ["heavy", "twin", "clocked", "waiting", "computing"] as const;

export type Lane = typeof LANES[number];

/** The number of steps in the lane `clocked` that run at the same time, unless `--lanes` names another. */
export const CLOCKED_AT_ONCE = 2;

/** The number of steps in the lane `twin` that run at the same time, once no heavy step is left. */
export const TWINS_AT_ONCE = 3;

export function laneOf({ computes, waits, heavy, twin }: Step): Lane {
  if (computes) return "computing";
  if (waits) return "waiting";
  if (twin) return "twin";
  return heavy ? "heavy" : "clocked";
}
