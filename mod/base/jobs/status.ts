/** The jobs in the status document. @module */
import type { Finding } from "../requirements/requirement.ts";
import type { RunResult } from "./runs.ts";

export interface JobStatus {
  readonly name: string;
  readonly source: string;
  readonly service: string;
  /** Null while the job waits for its service. */
  readonly node: string | null;
  readonly fault: string | null;
  /** A cron file has one for each line. */
  readonly entries: readonly {
    readonly schedule: string;
    readonly running_since: string | null;
    readonly last: RunResult & { readonly node: string; readonly started_at: string } | null;
  }[];
}

/** `stray`: a job does not follow its service. `lack`: a host could not run one that does. */
export interface JobFinding extends Finding {
  readonly service: string;
  readonly kind: "stray" | "lack";
}
