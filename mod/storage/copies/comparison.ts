/**
 * Decides when both copies of a disk are compared block by block. A silent difference would
 * otherwise go unnoticed until the other copy is needed. Pure.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";

const DAY_MS = 24 * 3_600_000;
/**
 * The interval between comparisons: a little less than a week, so that the comparison falls on the
 * same night each week.
 */
const EVERY_MS = 6.5 * DAY_MS;
/** The night hours when reading both copies in full is least disruptive. */
const QUIET = { from: 1, to: 5 } as const;
/** A new disk is spared for the rest of that night: it may only serve a backup or a snapshot. */
const FIRST_AFTER_MS = (QUIET.to - QUIET.from) * 3_600_000;

/** True if an automatic comparison of the copies is due; `hour` is in local time. */
export function needsComparison(
  { current, at, comparison }: Pick<ReplicatedDisk, "current" | "at" | "comparison">,
  { now, hour }: { readonly now: number; readonly hour: number },
): boolean {
  const isQuiet = hour >= QUIET.from && hour < QUIET.to;
  const isOld = comparison === null
    ? now - at >= FIRST_AFTER_MS
    : comparison.ended !== null && now - comparison.ended >= EVERY_MS;
  return isQuiet && isOld && current.length === 2;
}

/**
 * Returns the record after a comparison on the writer `self` has found that `differed` bytes differ.
 *
 * Normally the writer's blocks then replace the others. But if the writer's own copy is unverified,
 * it may be a restored image, and the other copy the only one with the missing writes. That copy is
 * then set aside.
 */
export function withComparison(
  disk: ReplicatedDisk,
  { self, asked, differed, now }: {
    readonly self: string;
    readonly asked: number;
    readonly differed: number;
    readonly now: number;
  },
): ReplicatedDisk {
  const compared = { ...disk, unverified: [], comparison: { asked, ended: now, differed } };
  if (differed === 0 || mayOverwriteDifferences(disk, self)) return compared;
  const rejected = disk.nodes.filter((node) => node !== self);
  return { ...compared, current: [self], at: now, rejected, disputed: rejected };
}

/** True if blocks that differ may be copied from the writer `self` to the other node. */
export function mayOverwriteDifferences(
  { unverified }: Pick<ReplicatedDisk, "unverified">,
  self: string,
): boolean {
  return !unverified.includes(self);
}

/** Says what to do about the copy on `node` that was set aside. The choice that keeps new writes is first. */
export function describeDispute(name: string, node: string): string {
  return "This copy differs from the one in use; to keep the data in use, run pentad disk replace " +
    `${name} --on ${node} --accept-loss. Only if that data was restored from an image, ` +
    "consider pentad disk use, which drops the latest writes";
}

/** Counts the DRBD events that end a comparison. */
export interface ComparisonCounts {
  /** How many times DRBD has reached the end of a comparison. */
  readonly completed: number;
  /** How many times the connection was lost, or pentad was not monitoring DRBD's events. */
  readonly interrupted: number;
}

/**
 * Returns the outcome of a comparison of the copies. `before` and `now` count the completed and
 * interrupted comparisons at its start and at present. DRBD's state alone is not enough: it is the
 * same before the comparison starts, after it has finished, and after an interruption.
 */
export function comparisonOutcome(
  before: ComparisonCounts,
  now: ComparisonCounts,
): "running" | "completed" | "interrupted" {
  // When DRBD reconnects, it resynchronizes the blocks that differ and their count is lost. So an
  // interruption invalidates the result, even if the comparison reached the end.
  if (now.interrupted > before.interrupted) return "interrupted";
  return now.completed > before.completed ? "completed" : "running";
}
