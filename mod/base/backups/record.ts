/**
 * `ha/backups/NAME`: how the last backup, cleanup and trial of a service have ended. The repository
 * alone decides what exists, so a lost record costs only another backup. Pure.
 *
 * @module
 */
import * as z from "zod/mini";
import { parseJson } from "../codec/json.ts";
import { BACKUPS_FOLDER } from "../tree_paths.ts";
import { type BackupConfig, TIME } from "./config.ts";

/** If several are due, they run in this order. `cleanup` removes the backups that have expired. */
export const BACKUP_TASKS = ["backup", "cleanup", "trial"] as const;
export type BackupTask = typeof BACKUP_TASKS[number];
/** The record lists at most so many backups. */
export const LISTED_MAX = 400;

const STATE = z.object({
  /** Counts the runs that have ended, so that a late report replaces no newer one. */
  serial: z.int(),
  /** The number of the last request that a run has answered. */
  answered: z.int(),
  /** For a backup, this is the time of its snapshot. */
  succeededAt: z.nullable(TIME),
  /** The backup that the last successful run has made or tried. */
  backupId: z.optional(z.string()),
  /** What the last successful trial has checked. */
  note: z.optional(z.string()),
  /** Present if the last run has failed. `count` such runs have followed each other. */
  failure: z.optional(
    z.object({ node: z.string(), at: TIME, count: z.int(), code: z.string(), why: z.string() }),
  ),
});
export type TaskState = z.infer<typeof STATE>;

const LISTED = z.object({
  id: z.string(),
  takenAt: TIME,
  bytes: z.number(),
  addedBytes: z.number(),
});
export type ListedBackup = z.infer<typeof LISTED>;

const RECORD = z.object({
  /** That of the configuration. A record for an earlier repository does not count. */
  since: TIME,
  /** The number of the last request for each task. */
  asked: z.object({ backup: z.int(), cleanup: z.int(), trial: z.int() }),
  tasks: z.object({ backup: STATE, cleanup: STATE, trial: STATE }),
  /** What the repository held after the last backup or cleanup. The oldest comes first. */
  backups: z.array(LISTED),
});
export type BackupRecord = z.infer<typeof RECORD>;

/** The end of one run, as its host tells it to the others. */
export interface TaskReport {
  readonly since: number;
  readonly task: BackupTask;
  readonly state: TaskState;
  readonly backups?: readonly ListedBackup[] | undefined;
}

export function locateBackupRecord(name: string): string {
  return `${BACKUPS_FOLDER}/${name}`;
}

/** Returns an empty record if there is none for this configuration. */
export function parseBackupRecord(text: string, { since }: BackupConfig): BackupRecord {
  const record = RECORD.safeParse(parseJson(text)).data;
  if (record?.since === since) return record;
  const never = { serial: 0, answered: 0, succeededAt: null };
  return {
    since,
    asked: { backup: 0, cleanup: 0, trial: 0 },
    tasks: { backup: never, cleanup: never, trial: never },
    backups: [],
  };
}

/** Returns the same record if it has this report already, or a newer one. */
export function applyReport(record: BackupRecord, report: TaskReport): BackupRecord {
  const { since, task, state, backups = record.backups } = report;
  if (since !== record.since || state.serial <= record.tasks[task].serial) return record;
  return {
    ...record,
    tasks: { ...record.tasks, [task]: state },
    backups: backups.slice(-LISTED_MAX),
  };
}

/** Returns a warning if the last run of any task has found the repository damaged. */
export function describeDamage({ tasks }: BackupRecord): string | null {
  const task = BACKUP_TASKS.find((each) => tasks[each].failure?.code === "backup.damaged");
  if (task === undefined) return null;
  return `ATTENTION: the last ${task} has found the repository damaged (${
    tasks[task].failure?.why
  }); ` +
    "backups share their data, so this one may be affected too";
}

export function isRequested({ asked, tasks }: BackupRecord, task: BackupTask): boolean {
  return asked[task] > tasks[task].answered;
}
