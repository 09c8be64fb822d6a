/**
 * Finds the snapshot that a user means by an ID, a name or a time. A time means the newest snapshot
 * that was not taken later, so nothing that has happened since can be in it. Pure.
 *
 * @module
 */
import { ProblemError } from "../problem/problem.ts";
import { firstOf } from "../text/first_of.ts";
import { safeText } from "../text/safe_text.ts";
import { isListed, type Snapshot } from "./catalog.ts";

/** The present moment, and the time zone of whoever has typed a time. */
export interface WallClock {
  /** In milliseconds since the epoch. */
  readonly now: number;
  /** Such as `Europe/Berlin`. */
  readonly zone: string;
}

const DAY = String.raw`(?<day>today|yesterday|\d{4}-\d\d-\d\d)(?: +|t)`;
const CLOCK = String.raw`(?<time>\d\d?:\d\d(?<seconds>:\d\d(?:\.\d{1,9})?)?)`;
const OFFSET = String.raw` ?(?<offset>z|[+-]\d\d:?\d\d)`;
const TIME = new RegExp(`^(?:${DAY})?${CLOCK}(?:${OFFSET})?$`);
const DAY_ALONE = /^(?:today|yesterday|\d{4}-\d\d-\d\d)$/;
const FORMS = '"latest", nor a time such as 14:00, "yesterday 14:00" or "2031-05-17 14:00"';
const NAMES_SHOWN = 10;

/** Throws unless `typed` means exactly one of the snapshots. */
export function chooseSnapshot(
  snapshots: readonly Snapshot[],
  typed: string,
  clock: WallClock,
): Snapshot {
  const exact = snapshots.filter(isListed)
    .find(({ id, name }) => name === typed || String(id) === typed);
  if (exact !== undefined) return exact;

  const latest = parseLatestMoment(typed, clock);
  if (latest === null) throw noSuchSnapshot(describeUnknown(snapshots, typed));

  // The others hold a state that has been given up, or vanish when their backup ends.
  const history = snapshots.filter(({ origin }) => origin === "schedule" || origin === "request")
    .toSorted((first, second) => first.takenAt - second.takenAt);
  const chosen = history.findLast(({ takenAt }) => takenAt <= latest);
  if (chosen !== undefined) return chosen;
  if (latest === Infinity) throw noSuchSnapshot("none has been taken yet");

  const [oldest] = history;
  const rest = oldest ? `; the oldest is of ${formatMoment(oldest.takenAt, clock.zone)}` : "";
  throw noSuchSnapshot(`none was taken by ${formatMoment(latest, clock.zone)}${rest}`);
}

/** Returns the snapshot that `restore import` has made, and has named by this ID. */
export function chooseImport(snapshots: readonly Snapshot[], typed: string): Snapshot {
  const found = snapshots.find(({ id, origin }) => origin === "import" && String(id) === typed);
  if (found !== undefined) return found;
  throw noSuchSnapshot("the disk no longer has the files from the backup; restore from it again");
}

/** Returns such as `snapshot 12 ("before-upgrade") of 2031-05-17 14:00:07 +02:00 (Europe/Berlin)`. */
export function describeSnapshot({ id, name, takenAt, origin }: Snapshot, zone: string): string {
  if (origin === "import") return `the backup that was fetched at ${formatMoment(takenAt, zone)}`;
  return `snapshot ${id}${name === null ? "" : ` ("${name}")`} of ${formatMoment(takenAt, zone)}`;
}

/** Returns a time to the second, with its offset and its zone. */
export function formatMoment(ms: number, zone: string): string {
  const moment = Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO(zone);
  const time = moment.toPlainTime().toString({ smallestUnit: "second" });
  return `${moment.toPlainDate()} ${time} ${moment.offset} (${moment.timeZoneId})`;
}

/** True for the name of a time zone that this build knows, or for an offset. */
export function isTimeZone(zone: string): boolean {
  try {
    Temporal.Instant.fromEpochMilliseconds(0).toZonedDateTimeISO(zone);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the last millisecond of a typed time, or null if the text is no time. `14:00` lasts a whole
 * minute, because the snapshot of that hour is taken some seconds after it has begun. The word
 * `latest` gives infinity.
 */
export function parseLatestMoment(typed: string, clock: WallClock): number | null {
  const text = typed.trim().toLowerCase();
  if (text === "latest") return Infinity;
  if (DAY_ALONE.test(text)) throw badTime(`a day needs a time too, such as "${text} 09:00"`);

  const { day, time, seconds, offset } = TIME.exec(text)?.groups ?? {};
  if (time === undefined) return null;

  const zone = offset === "z" ? "UTC" : offset ?? clock.zone;
  const local = resolveLocalTime(day, time.replace(/^\d:/, "0$&"), { now: clock.now, zone });
  const begin = resolveInstant(local, zone);
  if (begin > clock.now) throw badTime(`${formatMoment(begin, zone)} is in the future`);

  if (seconds === undefined) return begin + 59_999;
  return seconds.includes(".") ? begin : begin + 999;
}

/** A time without a day is the last one that the clock has shown. */
function resolveLocalTime(
  day: string | undefined,
  time: string,
  { now, zone }: WallClock,
): Temporal.PlainDateTime {
  try {
    const date = Temporal.Instant.fromEpochMilliseconds(now).toZonedDateTimeISO(zone).toPlainDate();
    const today = date.toPlainDateTime(time);
    if (day !== undefined && /^\d/.test(day)) return Temporal.PlainDateTime.from(`${day}T${time}`);

    const isToCome = today.toZonedDateTime(zone).epochMilliseconds > now;
    const isYesterday = day === "yesterday" || (day === undefined && isToCome);
    return isYesterday ? today.subtract({ days: 1 }) : today;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw badTime(`there is no such time as ${[day, time].join(" ").trim()} in the zone ${zone}`);
  }
}

/** Throws for a time that the clocks have skipped, or have shown twice. */
function resolveInstant(local: Temporal.PlainDateTime, zone: string): number {
  const first = local.toZonedDateTime(zone, { disambiguation: "earlier" });
  const second = local.toZonedDateTime(zone, { disambiguation: "later" });
  if (first.equals(second)) return first.epochMilliseconds;

  const [one, other] = [first, second].map(({ offset }) => `${local}${offset}`);
  const fate = first.toPlainDateTime().equals(local) ? "showed it twice" : "skipped it";
  throw badTime(`the clocks of ${zone} ${fate}; write ${one} or ${other}`);
}

function describeUnknown(snapshots: readonly Snapshot[], typed: string): string {
  const names = firstOf(snapshots.flatMap(({ name }) => name ?? []), NAMES_SHOWN);
  const known = names === "" ? "" : `; the names are ${names}`;
  return `"${safeText(typed)}" is neither the ID or the name of one, nor ${FORMS}${known}`;
}

function noSuchSnapshot(why: string): ProblemError {
  return new ProblemError("storage.no-such-snapshot", why);
}

function badTime(why: string): ProblemError {
  return new ProblemError("cli.usage", why);
}
