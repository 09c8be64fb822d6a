/** Finds the backup that a user means by an ID or a time. Pure. @module */
import type { Backup } from "../backups/layout.ts";
import { ProblemError } from "../problem/problem.ts";
import { formatMoment, parseLatestMoment } from "../snapshots/choice.ts";
import { firstOf } from "../text/first_of.ts";
import { safeText } from "../text/safe_text.ts";
import type { BackupChoice, FoundBackup } from "./verbs.ts";

const ID_DIGITS = 8;
const NAMED_MAX = 5;

/** Throws unless the choice means one of `all`, in which the oldest comes first. */
export function chooseBackup(
  all: readonly Backup[],
  choice: BackupChoice,
  now: number,
): Omit<FoundBackup, "definition"> {
  const { service, to, zone, cluster } = choice;
  const backups = all.filter((each) => each.service === service);
  if (backups.length === 0) {
    const others = firstOf([...new Set(all.map((each) => each.service))], NAMED_MAX);
    const rest = others === "" ? "nor of any other service" : `but of ${safeText(others)}`;
    throw noSuchBackup(`the repository has no backup of ${service}, ${rest}`);
  }

  const own = backups.filter((each) => each.cluster === cluster);
  const latest = to === undefined ? Infinity : parseLatestMoment(to, { now, zone });
  const backup = latest === null
    ? backups.find(({ id }) => to !== undefined && to.length >= ID_DIGITS && id.startsWith(to))
    : (own.length > 0 ? own : backups).findLast(({ takenAt }) => takenAt <= latest);
  if (backup === undefined) {
    const newest = backups.slice(-NAMED_MAX).reverse().map((each) => describeBackup(each, zone));
    const list = `${service} has ${backups.length} in all, and the newest are ${newest.join(", ")}`;
    throw noSuchBackup(
      `"${safeText(`${to}`)}" is neither the ID nor the time of a backup; ${list}`,
    );
  }

  const newestOfEach = new Map(backups.map((each) => [each.cluster, each]));
  newestOfEach.delete(backup.cluster);
  return { backup, namesakes: [...newestOfEach.values()].slice(-NAMED_MAX) };
}

/** Returns such as `backup 4f0c19aa of 2031-05-17 03:00:07 +02:00 (Europe/Berlin)`. */
export function describeBackup(
  { id, takenAt }: Pick<Backup, "id" | "takenAt">,
  zone: string,
): string {
  return `backup ${nameBackup(id)} of ${formatMoment(takenAt, zone)}`;
}

/** Returns the short form of an ID, as restic shows it. */
export function nameBackup(id: string): string {
  return id.slice(0, ID_DIGITS);
}

function noSuchBackup(why: string): ProblemError {
  return new ProblemError("backup.no-such-backup", why);
}
