/**
 * Decides when both copies of a disk are compared block by block. A silent difference would otherwise
 * show only when the other copy is needed. Pure.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";

const DAY_MS = 24 * 3_600_000;
/** A little less than a week, so that it stays in the same night. */
const EVERY_MS = 6.5 * DAY_MS;
/** Hours of the night in which reading both copies whole disturbs least. */
const QUIET = { from: 1, to: 5 } as const;

/** True if it is time to compare the copies by itself; `hour` is the local one. */
export function needsComparison(
  { current, comparison }: Pick<ReplicatedDisk, "current" | "comparison">,
  { now, hour }: { readonly now: number; readonly hour: number },
): boolean {
  const isQuiet = hour >= QUIET.from && hour < QUIET.to;
  const isOld = comparison === null ||
    (comparison.ended !== null && now - comparison.ended >= EVERY_MS);
  return isQuiet && isOld && current.length === 2;
}

/** Counts DRBD's events that end a comparison. */
export interface ComparisonCounts {
  /** How often DRBD has compared the last block. */
  readonly completed: number;
  /** How often the connection was lost, or DRBD's events were not followed. */
  readonly interrupted: number;
}

/**
 * Returns what has become of a comparison that began at the counts `before`. DRBD's state alone cannot
 * tell: it is the same before the comparison shows, after its end, and after an interruption.
 */
export function comparisonOutcome(
  before: ComparisonCounts,
  now: ComparisonCounts,
): "running" | "completed" | "interrupted" {
  // A new connection copies the blocks that differ, so their number is lost even after the last block.
  if (now.interrupted > before.interrupted) return "interrupted";
  return now.completed > before.completed ? "completed" : "running";
}
