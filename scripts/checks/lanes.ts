/** The kinds of steps that a run keeps in separate queues. `run.ts` says how they share the machine. @module */
import type { Step } from "./steps.ts";

export const LANES = ["heavy", "clocked", "waiting", "computing"] as const;

export type Lane = typeof LANES[number];

/** The number of steps in the lane `clocked` that run at the same time, unless `--lanes` names another. */
export const CLOCKED_AT_ONCE = 2;

export function laneOf({ computes, waits, heavy }: Step): Lane {
  if (computes) return "computing";
  if (waits) return "waiting";
  return heavy ? "heavy" : "clocked";
}
