/**
 * Computes when the next scheduled backup is due. Pure, apart from the host's time zone.
 *
 * @module
 */
import type { BackupTime } from "../../base/settings.ts";

const HOUR_MS = 3_600_000;
/**
 * A failed backup is retried after this time, because disk space may have been freed in the
 * meantime.
 */
export const RETRY_MS = HOUR_MS;

/** The input of {@link nextBackup}; all times are in milliseconds since 1970. */
export interface Backed {
  readonly now: number;
  /** When the newest existing backup was made; null if there is none. */
  readonly last: number | null;
  /** When the last attempt to make a backup failed; null if it succeeded. */
  readonly failed: number | null;
  /**
   * When this daemon started. If there is no backup yet, the first one is due at this time (for an
   * interval schedule), or at the next scheduled time of day (for a daily schedule).
   */
  readonly since: number;
}

/** Returns when the next backup is due, possibly in the past; null if none is scheduled. */
export function nextBackup(when: BackupTime, backed: Backed): number | null {
  const { now, failed, since } = backed;
  if (when.kind === "off") return null;
  // Ignore a backup dated in the future, which was made while the clock was wrong. It would delay
  // all later backups.
  const last = backed.last !== null && backed.last > now ? null : backed.last;
  const due = when.kind === "every"
    ? (last ?? since) + (last === null ? 0 : when.hours * HOUR_MS)
    : timeOfDayAfter(last ?? since, when.minute);
  return failed === null ? due : Math.max(due, failed + RETRY_MS);
}

/** Returns the first time after `after` that is `minute` minutes after midnight, in local time. */
function timeOfDayAfter(after: number, minute: number): number {
  const day = new Date(after);
  const at = (offset: number) =>
    new Date(day.getFullYear(), day.getMonth(), day.getDate() + offset, 0, minute).getTime();
  // If daylight saving time skips the scheduled time, `Date` returns a time one hour later.
  return at(0) > after ? at(0) : at(1);
}
