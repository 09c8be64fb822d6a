/**
 * Chooses the backups that may go. The counts are of periods that have a backup, so backups do not
 * expire while no new ones are made. Pure.
 *
 * @module
 */
import type { Millis } from "../time.ts";
import { DAY_S, type Retention } from "./config.ts";
import { type Backup, isOfSeries, type RepositoryContent, type Series } from "./layout.ts";

const DAY_MS: Millis = 1000 * DAY_S;
/** Otherwise a backup of damaged files would replace the good one of the same day. */
const ALL_KEPT_MS: Millis = 2 * DAY_MS;
/** Encrypted files are new data, so ransomware makes a backup add at least this share of its size. */
const REWRITE_SHARE = 1 / 4;
const REWRITE_KEPT_MS: Millis = 60 * DAY_MS;
/** 1 January 1970 was a Thursday, and weeks begin on Mondays. */
const MONDAY_OFFSET_DAYS = 3;

export interface RetentionTerms {
  readonly series: Series;
  /** Null keeps all. */
  readonly keep: Retention | null;
  /** The last backup that has passed a trial. */
  readonly triedId: string | null;
  readonly now: number;
  /** How far the local time is ahead of UTC. */
  readonly zoneMs: Millis;
}

/** Returns the IDs of restic's snapshots to remove, all of which belong to the series. */
export function listExpired(content: RepositoryContent, terms: RetentionTerms): string[] {
  const backups = content.backups.filter(isOfSeries(terms.series));
  const newest = backups.at(-1);
  const { keep, triedId, now, zoneMs } = terms;
  if (newest === undefined || keep === null) return [];

  const kept = new Set([
    newest,
    ...backups.filter(({ id, takenAt }) => id === triedId || takenAt > now - ALL_KEPT_MS),
    ...pickByPeriod(backups, keep, zoneMs),
    ...pickAroundRewrites(backups, now),
  ]);
  const expired = backups.filter((each) => !kept.has(each));
  const halves = content.halves.filter(isOfSeries(terms.series))
    .filter(({ takenAt }) => takenAt < newest.takenAt);
  return [
    ...expired.flatMap(({ id, definitionId }) => [definitionId, id]),
    ...halves.map(({ id }) => id),
  ];
}

/** Returns the last backup of each of the newest days, weeks and months. */
function pickByPeriod(backups: readonly Backup[], keep: Retention, zoneMs: Millis): Backup[] {
  const pick = (count: number, findPeriod: (localMs: number) => unknown) => {
    const last = new Map(backups.map((each) => [findPeriod(each.takenAt + zoneMs), each]));
    return [...last.values()].reverse().slice(0, count);
  };
  return [
    ...pick(keep.daily, (ms) => Math.floor(ms / DAY_MS)),
    ...pick(keep.weekly, (ms) => Math.floor((ms / DAY_MS + MONDAY_OFFSET_DAYS) / 7)),
    ...pick(keep.monthly, (ms) => new Date(ms).toISOString().slice(0, "2000-01".length)),
  ];
}

/** Returns the last backup before each sudden rewrite, and the one that shows the rewrite. */
function pickAroundRewrites(backups: readonly Backup[], now: number): Backup[] {
  const isRewrite = ({ addedBytes, bytes }: Backup) => addedBytes > bytes * REWRITE_SHARE;
  return backups.flatMap((each, at) => {
    const before = backups[at - 1];
    if (before === undefined || each.takenAt < now - REWRITE_KEPT_MS) return [];
    // The first backup adds everything, and some services replace most of their data every day.
    return isRewrite(each) && (at === 1 || !isRewrite(before)) ? [before, each] : [];
  });
}
