/** The result of verifying the config core's database. @module */
import type { Instant } from "../time.ts";

/**
 * The parts that are verified: the tables; `content`: whether rows are missing or there are too
 * many; `file`: SQLite's write-ahead log and the seal file beside the database.
 */
export const VERIFIED_PARTS = [
  ...["meta", "log", "tree", "locks", "requests", "history", "content", "file"] as const,
] as const;
/** The name of a verified part. */
export type VerifiedPart = typeof VERIFIED_PARTS[number];

/** Data that differs from what was written. */
export interface DamagedPart {
  readonly part: VerifiedPart;
  /**
   * Identifies the damaged row: its log index, transaction index or inode number; null if the
   * damage is not in a single row.
   */
  readonly at: number | null;
  readonly why: string;
}

/** Maximum number of damaged rows that are listed; the rest are only counted. */
export const DAMAGE_LISTED_MAX = 16;

/** What was verified, and the damage that was found. */
export interface VerifyReport {
  /** Number of rows that were read and checked. */
  readonly rows: {
    readonly log: number;
    readonly tree: number;
    readonly locks: number;
    readonly requests: number;
    readonly history: number;
  };
  /** Index of the last log entry that was applied to the verified state. */
  readonly applied: number;
  /** The damaged parts, at most {@link DAMAGE_LISTED_MAX}. */
  readonly damaged: readonly DamagedPart[];
  /** The total number of damaged parts. */
  readonly count: number;
}

/** The latest verification, and when it ended. */
export interface Verified {
  readonly report: VerifyReport;
  readonly at: Instant;
}

/** The number of rows that were checked, in all tables together. */
export function rowsOf({ rows }: VerifyReport): number {
  return rows.log + rows.tree + rows.locks + rows.requests + rows.history;
}

/**
 * The first damage to data that the node needs to vote and to answer requests. The history does not
 * count, because it is only shown to users.
 */
export function vitalDamage({ damaged }: VerifyReport): DamagedPart | null {
  return damaged.find(({ part }) => part !== "history") ?? null;
}
