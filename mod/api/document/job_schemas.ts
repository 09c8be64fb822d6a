/** The schemas of the jobs in the status document. @module */
import * as z from "zod";
import { OUTCOMES } from "../../base/jobs/runs.ts";
import { JOB_WAITS } from "../../base/jobs/status.ts";

export function describeJobFields() {
  const last = z.strictObject({
    node: z.string(),
    started_at: z.string(),
    outcome: z.enum(OUTCOMES),
    why: z.string(),
  });
  const entry = z.strictObject({
    schedule: z.string(),
    running_since: z.string().nullable(),
    last: last.nullable(),
    due_at: z.string().nullable().optional().meta({ description: "When its next run is due" }),
    overdue: z.boolean().optional().meta({
      description: "True if that run should have begun some time ago",
    }),
    succeeded_at: z.string().nullable().optional().meta({
      description: "When its last successful run ended",
    }),
  });
  const job = z.strictObject({
    name: z.string(),
    source: z.string().meta({ description: "A timer, or the path of a file of cron" }),
    service: z.string(),
    node: z.string().nullable().meta({ description: "Null while it waits for its service" }),
    fault: z.string().nullable(),
    waits: z.enum(JOB_WAITS).optional().meta({ description: "Why it starts no run at the moment" }),
    entries: z.array(entry).readonly().meta({ description: "One for each line of a cron file" }),
  });
  const finding = z.strictObject({
    service: z.string(),
    kind: z.enum(["stray", "lack"]).meta({
      description: "A job does not follow its service, or a host could not run one that does",
    }),
    key: z.string(),
    what: z.string(),
    remedy: z.string(),
  });
  return {
    jobs: z.array(job).readonly().optional(),
    job_findings: z.array(finding).readonly().optional(),
  };
}
