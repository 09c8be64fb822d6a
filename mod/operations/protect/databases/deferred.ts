/** The last task of `unprotect`, if it waits for the return of a database's standby. Pure. @module */
import type { Job } from "../host_calls.ts";

export interface DeferredJob extends Job {
  readonly node: string;
  /** The job is void if a database of this name, or with this unit, has been set up since. */
  readonly database: string;
  readonly unit: string;
}

/** A lost job costs nothing but tidiness, so damage counts as no jobs. */
export function parseDeferredJobs(text: string): readonly DeferredJob[] {
  try {
    return JSON.parse(text).filter((each: DeferredJob) => Array.isArray(each.args));
  } catch {
    return [];
  }
}
