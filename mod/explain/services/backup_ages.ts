/** Words the ages of a service's last backup and trial. Pure. @module */
import type { BackupTaskStatus, ServiceBackupStatus } from "../../base/backups/status.ts";
import { counted } from "../../base/text/counted.ts";

const MINUTE_MS = 60_000;

/** Returns a text such as `5 hours ago`. `at` is the time of the status. */
export function describeAge({ succeeded_at: then }: BackupTaskStatus, at: string): string {
  if (then === null) return "never";
  const minutes = Math.floor(Math.max(0, Date.parse(at) - Date.parse(then)) / MINUTE_MS);
  if (minutes < 120) return `${counted(minutes, "minute")} ago`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} hours ago` : `${Math.floor(hours / 24)} days ago`;
}

/** Returns the age of the last success, and what has happened since. */
export function summarizeTask(
  task: "backup" | "trial",
  status: ServiceBackupStatus,
  at: string,
): string {
  const remarks = [];
  if (status.failures.some((each) => each.task === task)) remarks.push("failing");
  else if (status[task].overdue) remarks.push("overdue");
  if (status.running?.task === task) remarks.push("running now");
  return [describeAge(status[task], at), ...remarks].join(", ");
}
