/** What `status`, the console and notifications say about the backups of services. Pure. @module */
import { findTaskRemedy } from "../../base/backups/remedies.ts";
import type {
  BackupFailure,
  BackupTaskStatus,
  ServiceBackupStatus,
} from "../../base/backups/status.ts";
import { clauseOf, isProblemCode, PROBLEMS } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";
import { describeAge } from "./backup_ages.ts";

type Advice = Omit<Warning, "grade">;

export function warnOfBackups(status: StatusDocument): Warning[] {
  const { service_backups: all = [], backups_unreadable: unreadable = [] } = status;
  const advice = all.flatMap((each) => [
    ...each.failures.map((failure) => describeFailure(failure, each, status.at)),
    ...warnOfOverdue(each, status.at),
    ...warnOfPassword(each),
  ]);
  for (const name of unreadable) {
    advice.push({
      code: "backup.unreadable",
      what: `${name} is not backed up: the file priv/backups/${name} is damaged`,
      fix: `run pentad backup set ${name} --repository REPOSITORY --password-file FILE`,
    });
  }
  return advice.map((each) => ({ ...each, grade: "warn" }));
}

export function noteMissingBackups(
  { servers_without_backup: names = [] }: StatusDocument,
): Advice[] {
  return names.map((name) => ({
    code: "backup.missing",
    what: `pentad makes no backup of ${name}, so the loss of both hosts would take its files`,
    fix: `run pentad backup set ${name} --repository REPOSITORY`,
  }));
}

/** The first clause stays the same from run to run, so that a notification is sent once. */
function describeFailure(
  { task, node, code, why }: BackupFailure,
  { service, backup, trial }: ServiceBackupStatus,
  at: string,
): Advice {
  const known = isProblemCode(code) ? code : "backup.failed";
  const [{ title }, remedy] = [PROBLEMS[known], findTaskRemedy(known, service)];
  const subject = task === "backup" ? "the backup" : `the ${task} of the backups`;
  const ages = [tellAge("backup", backup, at)];
  if (task === "trial") ages.push(tellAge("successful trial", trial, at));
  const what = `${subject} of ${service} has failed: ${clauseOf(title)} (on ${node}: ${why}); ` +
    ages.join(", and ");

  if (code === "backup.wrong-password") return { code, what, fix: remedy };
  const repeat = `pentad backup ${task === "trial" ? "trial" : "run"} ${service}`;
  return { code, what, fix: `${remedy}; pentad tries again, and ${repeat} does so now` };
}

/** A failure says more, and names the age too. */
function warnOfOverdue(status: ServiceBackupStatus, at: string): Advice[] {
  const { service, node, backup, trial, failures } = status;
  const hasFailed = (wanted: string) => failures.some(({ task }) => task === wanted);
  const advice = [];
  if (backup.overdue && !hasFailed("backup")) {
    advice.push({
      code: "backup.overdue",
      what: `the backup of ${service} is overdue: ${tellAge("backup", backup, at)}`,
      fix: node === null
        ? `backups wait while ${service} is stopped or HA is disarmed`
        : `run pentad backup run ${service}, which shows how far it gets`,
    });
  }
  if (trial.overdue && !hasFailed("trial")) {
    advice.push({
      code: "backup.trial-overdue",
      what: `the trial of the backups of ${service} is overdue: ` +
        tellAge("successful trial", trial, at),
      fix: `run pentad backup trial ${service}; a scheduled trial waits for the standby`,
    });
  }
  return advice;
}

function warnOfPassword({ service, password_unseen: isUnseen }: ServiceBackupStatus): Advice[] {
  if (!isUnseen) return [];
  return [{
    code: "backup.password-unseen",
    what:
      `nobody has seen the password of the backups of ${service}, so it would be lost with the hosts`,
    fix: `run pentad backup set ${service}, which shows it`,
  }];
}

function tellAge(noun: string, task: BackupTaskStatus, at: string): string {
  if (task.succeeded_at === null) return `there has been no ${noun} yet`;
  return `the last ${noun} was ${describeAge(task, at)}`;
}
