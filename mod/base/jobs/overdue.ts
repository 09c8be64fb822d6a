/** Decides when a job is overdue. Any node can tell that from the job's record. Pure. @module */
import { RESERVED_UNTIL } from "./grant.ts";
import type { JobEntry } from "./runs.ts";

/** How late a run may be, by what it waits for. */
const GRACE_MS = {
  /** A move or a takeover takes less, and the run is made up after it. */
  nothing: 5 * 60_000,
  ownRun: 3_600_000,
  /** A run that lasts this long is reported by itself. */
  otherRun: 24 * 3_600_000,
} as const;

/** What the service's host is running at the moment. */
export interface RunsUnderWay {
  /** Null while no host runs the service. */
  readonly host: string | null;
  /** The entries whose runs this one may have to wait for. */
  readonly ahead: readonly JobEntry[];
}

/** Returns when the entry's next run is due; null if never, or if an older version keeps the record. */
export function findNextDue({ due, claimedUntil, isRemoved }: JobEntry): number | null {
  if (due === undefined || isRemoved) return null;
  return claimedUntil === due.after || claimedUntil === RESERVED_UNTIL ? due.at : null;
}

/** Returns true if the entry's next run should have begun some time ago. */
export function isOverdue(entry: JobEntry, { host, ahead }: RunsUnderWay, now: number): boolean {
  const due = findNextDue(entry);
  if (due === null) return false;

  const isRunning = ({ run }: JobEntry) => run !== undefined && run.node === host;
  if (isRunning(entry)) return now > due + GRACE_MS.ownRun;
  return now > due + (ahead.some(isRunning) ? GRACE_MS.otherRun : GRACE_MS.nothing);
}
