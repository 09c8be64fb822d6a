/** The schemas of the backups of services in the status document. @module */
import * as z from "zod";
import { BACKUP_TASKS } from "../../base/backups/record.ts";

export function describeBackupFields() {
  const task = z.strictObject({
    succeeded_at: z.string().nullable(),
    due_at: z.string().nullable(),
    overdue: z.boolean(),
  });
  const failure = z.strictObject({
    task: z.enum(BACKUP_TASKS),
    node: z.string(),
    at: z.string(),
    code: z.string(),
    why: z.string(),
  });
  const service = z.strictObject({
    service: z.string(),
    repository: z.string(),
    node: z.string().nullable().meta({
      description: "The host that makes them; null while they wait",
    }),
    backup: task,
    trial: task,
    failures: z.array(failure).readonly().meta({ description: "Tasks whose last run has failed" }),
    running: z.strictObject({ task: z.enum(BACKUP_TASKS), progress: z.string() }).optional().meta({
      description: "Present in the status of the host that is at work",
    }),
    password_unseen: z.literal(true).optional(),
  });
  return {
    service_backups: z.array(service).readonly().optional(),
    servers_without_backup: z.array(z.string()).readonly().optional(),
    backups_unreadable: z.array(z.string()).readonly().optional(),
  };
}
