/** The metrics of the backups of services. @module */
import type { BackupTaskStatus, ServiceBackupStatus } from "../../base/backups/status.ts";
import { gauge, type Metric, type Sample } from "./exposition.ts";

/** Returns one time series of each metric for each service that has a repository. */
export function measureBackups(all: readonly ServiceBackupStatus[]): readonly Metric[] {
  const sample = (measure: (each: ServiceBackupStatus) => number | boolean) =>
    all.map((each): Sample => [{ service: each.service }, Number(measure(each))]);
  const readTime = ({ succeeded_at: at }: BackupTaskStatus) => at ? Date.parse(at) / 1000 : 0;
  return [
    gauge(
      "pentad_service_backup_last_success_timestamp_seconds",
      "When the snapshot of a service's last backup was taken, or 0 if it has none",
      sample(({ backup }) => readTime(backup)),
    ),
    gauge(
      "pentad_service_backup_overdue",
      "Whether a service's next backup should have been made some time ago",
      sample(({ backup }) => backup.overdue),
    ),
    gauge(
      "pentad_service_backup_failed",
      "Whether a service's last backup, or the cleanup after it, has failed",
      sample(({ failures }) => failures.some(({ task }) => task !== "trial")),
    ),
    gauge(
      "pentad_service_backup_trial_last_success_timestamp_seconds",
      "When a backup of a service last passed its trial, or 0 if never",
      sample(({ trial }) => readTime(trial)),
    ),
    gauge(
      "pentad_service_backup_trial_overdue",
      "Whether the next trial of a service's backups should have passed some time ago",
      sample(({ trial }) => trial.overdue),
    ),
    gauge(
      "pentad_service_backup_trial_failed",
      "Whether the last trial of a service's backups has failed",
      sample(({ failures }) => failures.some(({ task }) => task === "trial")),
    ),
  ];
}
