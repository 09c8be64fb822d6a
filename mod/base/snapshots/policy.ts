/** How often a service gets a snapshot, and how many of them it keeps. Pure. @module */
import type { Millis } from "../time.ts";

export const DAY_MS: Millis = 86_400_000;

export interface SnapshotPolicy {
  readonly everyMs: Millis;
  /** So many of the newest automatic snapshots are kept. */
  readonly hourly: number;
  /** Of the older ones, the first of each day is kept for so many days. */
  readonly daily: number;
}

/** What an administrator has chosen, as the plan of a service records it. */
export interface SnapshotSettings {
  readonly snapshot_interval_s?: number | undefined;
  readonly keep_hourly?: number | undefined;
  readonly keep_daily?: number | undefined;
}

export const INTERVAL_S = { min: 10, max: 86_400 } as const;
export const KEPT_MAX = 200;
export const NAMED_MAX = 100;
/** A name begins with a letter, because digits alone stand for an ID or a time. */
export const SNAPSHOT_NAME = /^[A-Za-z][\w.-]{0,63}$/;
export const SNAPSHOT_NAME_RULE =
  "must begin with a letter, and consist of at most 64 letters, digits, dots, dashes and underscores";
/** `service unmanage` gives its snapshot such a name, under which the host shows its files. */
export const UNMANAGE_PREFIX = "before-unmanage.";

/** Fills in the defaults. */
export function readPolicy(settings: SnapshotSettings): SnapshotPolicy {
  const { snapshot_interval_s: everyS = 3600, keep_hourly: hourly = 24, keep_daily: daily = 7 } =
    settings;
  return { everyMs: everyS * 1000, hourly, daily };
}

/** Names the command that gives a service's snapshots at least so much more room. */
export function adviseOnRoom(service: string, bytes: number): string {
  // The pool's metadata takes a little of each growth.
  return `add room with pentad disk grow ${service} +${Math.floor(1.05 * bytes / 1024 ** 3) + 1}G`;
}

/** True once in each period of the clock, so also after the clock has been set back. */
export function isSnapshotDue(policy: SnapshotPolicy, lastAt: number | null, now: number): boolean {
  const { everyMs, hourly, daily } = policy;
  if (hourly + daily === 0) return false;
  return lastAt === null || Math.floor(lastAt / everyMs) !== Math.floor(now / everyMs);
}
