/** A task of `unprotect` or `service manage` that waits for the return of a database's standby. Pure. @module */
import { notesOf, withNotes } from "../../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import type { Job } from "../host_calls.ts";

export interface DeferredJob extends Job {
  readonly node: string;
  /** The job is void if a database of this name, or with this unit, has been set up since. */
  readonly database: string;
  readonly unit: string;
  /** Present if the job empties an unmanaged instance. It is then void only if that is managed. */
  readonly admission?: Admission;
}

interface Admission {
  readonly isNew: boolean;
}

/** Gives an unmanaged instance that has been emptied back to its node's daemon. */
export function admitInstance(
  database: ReplicatedDatabase,
  node: string,
  { isNew }: Admission,
): ReplicatedDatabase {
  if (!notesOf(database, node).isUnmanaged) return database;
  return withNotes(database, node, {
    isUnmanaged: undefined,
    isPartial: undefined,
    isNew: isNew || undefined,
  });
}

/** A lost job costs no data, so damage counts as no jobs. */
export function parseDeferredJobs(text: string): readonly DeferredJob[] {
  try {
    return JSON.parse(text).filter((each: DeferredJob) => Array.isArray(each.args));
  } catch {
    return [];
  }
}
