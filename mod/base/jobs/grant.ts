/**
 * A host that has no majority cannot commit the claim for a run. So a majority grants it all future
 * due times in advance, and the next host repeats none that has passed. The proof is in
 * `daemon/jobs/DESIGN.md`. Pure.
 *
 * @module
 */
import { findLastSuccess, type JobEntry, type JobGrant, type JobRecord } from "./runs.ts";

/**
 * The claim that covers all future due times. Every version takes a claim so far ahead for the work
 * of a wrong clock, and moves it to the present, so even an older one makes up for no run.
 */
export const RESERVED_UNTIL = 2 ** 46;
/** The next host waits this long for the holder's runs. The two clocks may differ by as much. */
export const GRANT_WAIT_MS = 60_000;
const REVOKED_ID = "revoked";

/** Returns the form in which the tree stores a record while a host holds the grant. */
export function reserveDueTimes(record: JobRecord, grant: JobGrant): JobRecord {
  const entries = record.entries.map((each) => ({ ...each, claimedUntil: RESERVED_UNTIL }));
  return { ...record, entries, grant };
}

/**
 * Returns the record with a grant that no host holds any more; null if it has no other. The due times
 * stay reserved, so it does no harm if this change lands after the service has returned to the holder.
 */
export function revokeGrant(record: JobRecord): JobRecord | null {
  const { grant } = record;
  if (grant === undefined || grant.id === REVOKED_ID) return null;
  return { ...record, grant: { ...grant, id: REVOKED_ID } };
}

/** Ends a grant that has been revoked. Each due time that has passed counts as run. */
export function writeOffGrant({ grant, ...record }: JobRecord, now: number): JobRecord {
  if (grant === undefined) return record;

  const entries = record.entries.map((entry): JobEntry => {
    const { due } = entry;
    if (due === undefined) return { ...entry, claimedUntil: now };
    if (due.at > now) return { ...entry, claimedUntil: due.after };

    const last = {
      node: grant.node,
      startedAt: due.at,
      endedAt: due.at,
      cause: "due",
      outcome: "interrupted",
      why: "that host has not reported whether it ran the job, and a run is never repeated",
    } as const;
    return { ...entry, claimedUntil: now, last, succeededAt: findLastSuccess(entry) };
  });
  return { ...record, entries };
}

/** Returns `record` with the requests of `job run` that `source` has. */
export function copyRequests(record: JobRecord, source: JobRecord): JobRecord {
  const entries = record.entries.map((entry) => ({
    ...entry,
    isRequested: source.entries.find(({ key }) => key === entry.key)?.isRequested,
  }));
  return { ...record, entries, isRequested: source.isRequested };
}

/** Returns true if `job run` has asked for the same runs in both records. */
export function haveSameRequests(first: JobRecord, second: JobRecord): boolean {
  const listKeys = ({ entries }: JobRecord) =>
    entries.filter(({ isRequested }) => isRequested).map(({ key }) => key).sort().join();
  return first.isRequested === second.isRequested && listKeys(first) === listKeys(second);
}
