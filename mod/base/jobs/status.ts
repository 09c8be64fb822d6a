/** The jobs in the status document. @module */
import type { Finding } from "../requirements/requirement.ts";
import type { RunResult } from "./runs.ts";

/**
 * Why a job starts no run at the moment. `service`: not all of its service runs. `majority`: its host
 * has neither a majority nor the job's grant. `former-host`: another host has not given the grant back.
 * `unknown`: this node has no majority, and does not run the service.
 */
export const JOB_WAITS = [
  "disarmed",
  "unmanaged",
  "service",
  "move",
  "majority",
  "former-host",
  "unknown",
] as const;

export type JobWait = (typeof JOB_WAITS)[number];

export interface JobStatus {
  readonly name: string;
  readonly source: string;
  readonly service: string;
  /** Null while the job waits for its service. */
  readonly node: string | null;
  readonly fault: string | null;
  readonly waits?: JobWait | undefined;
  /** A cron file has one for each line. */
  readonly entries: readonly {
    readonly schedule: string;
    readonly running_since: string | null;
    readonly last: RunResult & { readonly node: string; readonly started_at: string } | null;
    /** Daemons before version 0.5.0 lack these three. */
    readonly due_at?: string | null | undefined;
    readonly overdue?: boolean | undefined;
    readonly succeeded_at?: string | null | undefined;
  }[];
}

/** `stray`: a job does not follow its service. `lack`: a host could not run one that does. */
export interface JobFinding extends Finding {
  readonly service: string;
  readonly kind: "stray" | "lack";
}
