/**
 * `ha/jobs/NAME`, and the rules that decide which run is due. A node starts a run only after it has
 * committed the claim for it, or under a grant (`grant.ts`). Times are in milliseconds since 1970. Pure.
 *
 * @module
 */
import { JOBS_FOLDER } from "../tree_paths.ts";
import { nameJob } from "./source.ts";
import { maskSecrets } from "../text/secrets.ts";

/** As in cron, a clock that goes back by more than this was wrong, and nobody waits for it. */
export const CORRECTION_MS = 3 * 3_600_000;
const LATE_MS = 60_000;
export const OUTCOMES = ["succeeded", "failed", "interrupted"] as const;

export interface Run {
  readonly node: string;
  readonly startedAt: number;
  readonly cause: "due" | "missed" | "requested";
}

export interface RunResult {
  readonly outcome: (typeof OUTCOMES)[number];
  readonly why: string;
}

/** A timer, a script, or one line of a cron file. */
export interface JobEntry {
  readonly key: string;
  readonly schedule: string;
  /** Every due time up to this one has had its run. */
  readonly claimedUntil: number;
  readonly isRequested?: true | undefined;
  /** The line was edited or deleted during its run. If it returns, it has nothing to make up for. */
  readonly isRemoved?: true | undefined;
  readonly run?: Run | undefined;
  readonly last?: Run & RunResult & { readonly endedAt: number } | undefined;
  /** The end of the last run that succeeded, if that is not `last`. */
  readonly succeededAt?: number | undefined;
  /** The first due time after the claim `after`, for the nodes that cannot read the job. */
  readonly due?: { readonly after: number; readonly at: number } | undefined;
}

/** One host's right to claim the runs of a job without a majority. */
export interface JobGrant {
  readonly node: string;
  readonly id: string;
  /** That of the holder's note from which the record was made. */
  readonly serial: number;
}

export interface JobRecord {
  /** All hosts follow the time zone of the first one, or a move could repeat a time of day. */
  readonly zone?: { readonly node: string; readonly name: string } | undefined;
  /** Set by `job run`, until the service's host has read the job again. */
  readonly isRequested?: true | undefined;
  /** Why that host cannot run the job, or a part of it. */
  readonly fault?: string | undefined;
  readonly entries: readonly JobEntry[];
  readonly grant?: JobGrant | undefined;
}

/** What the service's host sees. */
export interface JobView {
  readonly node: string;
  readonly now: number;
  readonly zone: string;
  readonly entries: readonly Pick<JobEntry, "key" | "schedule">[];
  readonly fault: string | null;
  /** True if cron or systemd could start the job until now. */
  readonly wasReleased: boolean;
  /** When the first `protect` switched the job off. What has been due since then is made up. */
  readonly heldAt?: number | undefined;
}

export const INTERRUPTED: RunResult = {
  outcome: "interrupted",
  why: "its service or its host stopped, and a run is never repeated",
};

export function locateJobRecord(source: string): string {
  return `${JOBS_FOLDER}/${nameJob(source)}`;
}

/** Drops damaged entries, which may skip a run but repeats none. */
export function parseJobRecord(text: string): JobRecord {
  const isTime = (ms: number) => Number.isInteger(ms) && ms >= 0 && ms < 2 ** 47;
  try {
    const record: JobRecord = JSON.parse(text);
    const entries = record.entries.filter(({ key, schedule, claimedUntil, run, last }) =>
      /^\w+$/.test(key) && typeof schedule === "string" && isTime(claimedUntil) &&
      (last === undefined || (typeof last.why === "string" && isTime(last.endedAt))) &&
      [run, last].every((each) => each === undefined || isTime(each.startedAt))
    );
    const readTimes = ({ due, succeededAt }: JobEntry) => ({
      due: due && isTime(due.after) && isTime(due.at) ? due : undefined,
      succeededAt: isTime(succeededAt ?? NaN) ? succeededAt : undefined,
    });
    return {
      ...record,
      entries: entries.map((each) => ({ ...each, ...readTimes(each) })),
      grant: typeof record.grant?.node === "string" ? record.grant : undefined,
    };
  } catch {
    return { entries: [] };
  }
}

/** Brings the record in line with the job as it is now. Only the service's host may do this. */
export function reconcileRecord(record: JobRecord, view: JobView): JobRecord {
  const { node, now, fault } = view;
  const zone = (record.zone?.node ?? node) === node ? { node, name: view.zone } : record.zone;
  const known = record.entries
    .map((each) => each.run && each.run.node !== node ? endRun(each, INTERRUPTED, now) : each)
    .map((each) => each.claimedUntil > now + CORRECTION_MS ? { ...each, claimedUntil: now } : each);
  // An edited line may have run in its old form, on a host whose clock is ahead.
  const latest = Math.max(now, ...known.map((each) => each.claimedUntil));
  const isFirst = record.zone === undefined && known.length === 0 && !view.wasReleased;
  const since = isFirst ? Math.min(view.heldAt ?? now, now) : latest;
  const entries = view.entries.map(({ key, schedule }): JobEntry => {
    const old = known.find((each) => each.key === key);
    const isSame = old?.schedule === schedule && !old.isRemoved && zone?.name === record.zone?.name;
    const claimedUntil = isSame && !view.wasReleased ? old.claimedUntil : since;
    return {
      ...old,
      key,
      schedule,
      claimedUntil,
      isRequested: record.isRequested ?? old?.isRequested,
      isRemoved: undefined,
      // Version 0.3.0 stored the output unmasked.
      last: old?.last && { ...old.last, why: maskSecrets(old.last.why) },
    };
  });
  // The runs of a line that this host cannot read are made up later, unless a new line may have
  // taken its place.
  const isEdited = fault === null ||
    entries.some(({ key }) => !known.some((each) => each.key === key && !each.isRemoved));
  const kept = known.filter(({ key }) => !entries.some((each) => each.key === key))
    .map((each) => ({ ...each, isRequested: undefined, isRemoved: isEdited || each.isRemoved }))
    .filter(({ run, isRemoved }) => run !== undefined || !isRemoved);
  return { zone, fault: fault ?? undefined, entries: [...entries, ...kept] };
}

/**
 * Returns the entry that starts next, with its claim; null if none does. `dueAt` has the first due
 * time after each entry's claim. Lines that were never meant to run together take turns.
 */
export function claimRun(
  { entries }: JobRecord,
  dueAt: ReadonlyMap<string, number>,
  { node, now }: Pick<JobView, "node" | "now">,
): JobEntry | null {
  const isTurnTaken = entries.some(({ run }) => run !== undefined && run.cause !== "due");
  const findDue = ({ key }: JobEntry) => dueAt.get(key) ?? Infinity;
  const rank = (entry: JobEntry) => entry.isRequested ? 0 : findDue(entry);
  const ready = entries.filter((each) => each.run === undefined && rank(each) <= now);
  for (const entry of ready.sort((a, b) => rank(a) - rank(b))) {
    const cause = entry.isRequested
      ? "requested"
      : now - findDue(entry) > LATE_MS
      ? "missed"
      : "due";
    if (cause !== "due" && isTurnTaken) continue;
    const claimedUntil = findDue(entry) <= now ? now : entry.claimedUntil;
    return { ...entry, claimedUntil, isRequested: undefined, run: { node, startedAt: now, cause } };
  }
  return null;
}

/**
 * Returns true if the script of `record` must wait with its run for `due`, because run-parts would run
 * the script of `earlier` to its end first.
 */
export function mustFollow(record: JobRecord, earlier: JobRecord, due: number): boolean {
  if (earlier.fault !== undefined || earlier.zone?.name !== record.zone?.name) return false;
  return earlier.entries.some(({ schedule, claimedUntil, run, last }) =>
    schedule === record.entries[0]?.schedule &&
    (claimedUntil < due || (run !== undefined && (last?.startedAt ?? 0) < due))
  );
}

export function endRun({ run, ...entry }: JobEntry, result: RunResult, now: number): JobEntry {
  if (run === undefined) return entry;
  const succeededAt = result.outcome === "succeeded" ? undefined : findLastSuccess(entry);
  return { ...entry, succeededAt, last: { ...run, ...result, endedAt: now } };
}

/** Returns when the entry's last successful run ended, if one is known. */
export function findLastSuccess({ last, succeededAt }: JobEntry): number | undefined {
  return last?.outcome === "succeeded" ? last.endedAt : succeededAt;
}

/** Returns the entry with its next due time, which is Infinity if there is none. */
export function noteDueTime(entry: JobEntry, at: number): JobEntry {
  return { ...entry, due: Number.isFinite(at) ? { after: entry.claimedUntil, at } : undefined };
}

export function replaceEntry(record: JobRecord, entry: JobEntry): JobRecord {
  return {
    ...record,
    entries: record.entries.map((each) => each.key === entry.key ? entry : each),
  };
}
