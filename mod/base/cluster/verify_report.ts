/** The result of verifying the config core's database. @module */
import type { Instant } from "../time.ts";

/**
 * The parts of the database that are verified. Most are tables; `content` is the check for missing
 * or extra rows, and `file` covers SQLite's write-ahead log and `config.db-seal`, the file that
 * reveals a lost or outdated database.
 */
export const VERIFIED_PARTS = [
  ...["meta", "log", "tree", "locks", "requests", "history", "content", "file"] as const,
] as const;
/** The name of a part of the configuration database that is verified. */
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

/** The number of rows that were checked, across all tables. */
export function rowsOf({ rows }: VerifyReport): number {
  return rows.log + rows.tree + rows.locks + rows.requests + rows.history;
}

/**
 * Returns the first damaged part of the database that the node needs in order to vote and answer
 * requests. Damage to the change history does not count, because the history is only for display.
 */
export function vitalDamage({ damaged }: VerifyReport): DamagedPart | null {
  return damaged.find(({ part }) => part !== "history") ?? null;
}
