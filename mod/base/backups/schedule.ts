/**
 * Says when each task of a service's backups is due. That follows from the last success alone, so
 * the next host makes up for a run that a move or a power cut has ended. Pure.
 *
 * @module
 */
import type { Millis } from "../time.ts";
import type { BackupConfig } from "./config.ts";
import { type BackupRecord, type BackupTask, isRequested } from "./record.ts";

const HOUR_MS: Millis = 3_600_000;
/** The pause after a failure doubles from the first of these to the second. */
const RETRY_MS: Readonly<Record<BackupTask, readonly [Millis, Millis]>> = {
  backup: [HOUR_MS / 12, 4 * HOUR_MS],
  cleanup: [HOUR_MS / 12, 4 * HOUR_MS],
  trial: [HOUR_MS / 4, 24 * HOUR_MS],
};
/** A task is overdue half an interval after its time, within these bounds. */
const GRACE_MS = { min: HOUR_MS / 6, max: 48 * HOUR_MS } as const;

export interface Schedule {
  readonly config: BackupConfig;
  readonly record: BackupRecord;
  readonly now: number;
  /** How far the local time is ahead of UTC. */
  readonly zoneMs: Millis;
}

/** Returns when the task should next succeed; null if nothing calls for it. */
export function findDueTime(task: BackupTask, schedule: Schedule): number | null {
  const { config: { since, settings, changedAt }, record: { tasks, backups }, now } = schedule;
  // A time in the future comes from a wrong clock, and must not hold the next run back.
  const readSuccess = (each: BackupTask) => {
    const at = tasks[each].succeededAt;
    return at === null || at > now + HOUR_MS ? null : at;
  };
  const [last, backedUpAt] = [readSuccess(task), readSuccess("backup")];

  switch (task) {
    case "backup":
      return last === null ? Math.min(since, now) : findNextSlot(last, schedule);
    case "cleanup": {
      // A backup that found no room has left data behind, and a new retention may make room.
      const { failure } = tasks.backup;
      const cause = failure?.code === "backup.full" ? Math.max(failure.at, changedAt) : backedUpAt;
      const isDone = cause === null || cause > now || (last !== null && last >= cause);
      return settings.keep === null || isDone ? null : cause;
    }
    case "trial":
      if (settings.trialEveryS === null || tasks.backup.succeededAt === null) return null;
      if (last !== null) return last + 1000 * settings.trialEveryS;
      return Math.min(now, Math.max(since, backups[0]?.takenAt ?? 0));
  }
}

export function isTaskDue(task: BackupTask, schedule: Schedule): boolean {
  const { config: { changedAt, settings }, record, now } = schedule;
  if (isRequested(record, task)) return true;
  if (isTurnedOff(task, settings)) return false;
  // A cleanup locks the repository, and the trial runs on the other host.
  const isBlocked = task === "trial" && isTaskDue("cleanup", schedule);
  if (isBlocked) return false;

  const { failure } = record.tasks[task];
  if (failure === undefined) return now >= (findDueTime(task, schedule) ?? Infinity);
  const [firstMs, lastMs] = RETRY_MS[task];
  const pauseMs = Math.min(lastMs, firstMs * 2 ** (failure.count - 1));
  // A new setting may remove the cause, and a later backup shows that the repository works again.
  const mendedAt = Math.max(
    changedAt,
    task === "cleanup" ? record.tasks.backup.succeededAt ?? 0 : 0,
  );
  return (failure.at < mendedAt && mendedAt <= now) || Math.abs(now - failure.at) >= pauseMs;
}

export function isTurnedOff(task: BackupTask, settings: BackupConfig["settings"]): boolean {
  if (task === "backup") return false;
  return (task === "trial" ? settings.trialEveryS : settings.keep) === null;
}

export function isTaskOverdue(task: "backup" | "trial", schedule: Schedule): boolean {
  const { everyS, trialEveryS } = schedule.config.settings;
  const halfMs = 500 * (task === "backup" ? everyS : trialEveryS ?? 0);
  const graceMs = Math.min(GRACE_MS.max, Math.max(GRACE_MS.min, halfMs));
  return schedule.now > (findDueTime(task, schedule) ?? Infinity) + graceMs;
}

function findNextSlot(after: number, { config: { settings }, zoneMs }: Schedule): number {
  const [hours = 0, minutes = 0] = settings.at.split(":").map(Number);
  const [anchor, stepMs] = [(hours + minutes / 60) * HOUR_MS - zoneMs, 1000 * settings.everyS];
  return Math.round(anchor + (Math.floor((after - anchor) / stepMs) + 1) * stepMs);
}
