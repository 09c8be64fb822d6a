/** Turns a task into a call of the data worker, and the outcome into a report. @module */
import { describeAccess } from "../../base/backups/config.ts";
import type { BackupTask, TaskReport, TaskState } from "../../base/backups/record.ts";
import type { Schedule } from "../../base/backups/schedule.ts";
import type { Outcome, TaskResult } from "../../base/backups/verbs.ts";
import type { WorkerCall } from "../../base/shell/data_verbs.ts";
import type { Draft } from "../../operations/draft.ts";
import { rootOf } from "../../operations/protect/group/members.ts";
import { isServer, type Plan } from "../../operations/protect/plan.ts";
import { describeForBackup } from "../../operations/recovery/definition.ts";

export function describeCall(
  task: BackupTask,
  { config, record: { tasks }, now, zoneMs }: Schedule,
  { plan, files, cluster }: {
    readonly plan: Plan;
    readonly files: Draft;
    readonly cluster: string;
  },
): WorkerCall {
  const common = {
    access: describeAccess(config),
    series: { cluster, service: plan.service.name },
  };
  if (task === "cleanup") {
    const terms = {
      keep: config.settings.keep,
      triedId: tasks.trial.backupId ?? null,
      now,
      zoneMs,
    };
    const isFull = [tasks.backup, tasks.cleanup].some((each) =>
      each.failure?.code === "backup.full"
    );
    return { verb: "clean-up-backups", request: { ...common, ...terms, isFull } };
  }

  const definition = describeForBackup(plan, files);
  if (task === "trial") {
    return { verb: "try-backup", request: { ...common, waived: definition.waived } };
  }
  const place = isServer(plan.request) ? "rootfs" : ".";
  return { verb: "make-backup", request: { ...common, root: rootOf(plan), place, definition } };
}

/** `asked` is the number of the last request at the start of the run. */
export function describeOutcome(
  { task, asked, node }: {
    readonly task: BackupTask;
    readonly asked: number;
    readonly node: string;
  },
  outcome: Outcome<TaskResult>,
  { record, now }: Schedule,
): TaskReport {
  const { failure, ...before } = record.tasks[task];
  const next = { ...before, serial: before.serial + 1, answered: Math.max(asked, before.answered) };
  const common = { since: record.since, task };
  if ("problem" in outcome) {
    const count = (failure?.count ?? 0) + 1;
    return { ...common, state: { ...next, failure: { ...outcome.problem, node, at: now, count } } };
  }

  const { backup, backups, note } = outcome;
  const succeededAt = task === "backup" ? backup?.takenAt ?? now : now;
  const state: TaskState = { ...next, succeededAt, backupId: backup?.id, note };
  return { ...common, state, backups };
}
