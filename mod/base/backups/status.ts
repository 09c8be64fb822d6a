/** The backups of services in the status document. Pure. @module */
import { maskSecrets } from "../text/secrets.ts";
import { BACKUP_TASKS, type BackupTask } from "./record.ts";
import { findDueTime, isTaskOverdue, isTurnedOff, type Schedule } from "./schedule.ts";

/** A locked repository is usual for a while, as during another service's cleanup or a trial. */
const LOCKED_RUNS_MAX = 7;

export interface ServiceBackupStatus {
  readonly service: string;
  readonly repository: string;
  /** The host that makes the backups; null while they wait. */
  readonly node: string | null;
  readonly backup: BackupTaskStatus;
  readonly trial: BackupTaskStatus;
  /** The tasks whose last run has failed. */
  readonly failures: readonly BackupFailure[];
  /** Present on the host that is at work. */
  readonly running?: { readonly task: BackupTask; readonly progress: string } | undefined;
  readonly password_unseen?: true | undefined;
}

export interface BackupTaskStatus {
  readonly succeeded_at: string | null;
  readonly due_at: string | null;
  readonly overdue: boolean;
}

export interface BackupFailure {
  readonly task: BackupTask;
  readonly node: string;
  readonly at: string;
  readonly code: string;
  readonly why: string;
}

/** The fields of the status document. Each is absent if it would be empty. */
export interface BackupOverview {
  readonly service_backups?: readonly ServiceBackupStatus[] | undefined;
  /** The whole servers that have no repository. */
  readonly servers_without_backup?: readonly string[] | undefined;
  /** The services whose file in `priv/backups` cannot be read. */
  readonly backups_unreadable?: readonly string[] | undefined;
}

export function describeBackups(
  service: string,
  node: string | null,
  schedule: Schedule,
): ServiceBackupStatus {
  const { config, record: { tasks } } = schedule;
  const describeTask = (task: "backup" | "trial") => ({
    succeeded_at: formatTime(tasks[task].succeededAt),
    due_at: formatTime(findDueTime(task, schedule)),
    overdue: isTaskOverdue(task, schedule),
  });
  const failures = BACKUP_TASKS.flatMap((task) => {
    const { failure } = tasks[task];
    if (failure === undefined || isTurnedOff(task, config.settings)) return [];
    const { node, at, code, why, count } = failure;
    if (code === "backup.locked" && count <= LOCKED_RUNS_MAX) return [];
    return [{ task, node, at: new Date(at).toISOString(), code, why }];
  });

  return {
    service,
    repository: maskSecrets(config.repository.location),
    node,
    backup: describeTask("backup"),
    trial: describeTask("trial"),
    failures,
    password_unseen: config.isPasswordUnseen || undefined,
  };
}

function formatTime(ms: number | null): string | null {
  return ms === null ? null : new Date(ms).toISOString();
}
