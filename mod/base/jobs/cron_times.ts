/**
 * The times of a line in crontab(5). systemd's calendar cannot stand in for this: it skips a time
 * that the start of summer time leaves out, where cron runs the job. Pure.
 *
 * @module
 */

const NICKNAMES: ReadonlyMap<string, string> = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
]);
const FIELDS = [
  { min: 0, max: 59, names: "" },
  { min: 0, max: 23, names: "" },
  { min: 1, max: 31, names: "" },
  { min: 1, max: 12, names: "jan feb mar apr may jun jul aug sep oct nov dec" },
  { min: 0, max: 7, names: "sun mon tue wed thu fri sat" },
] as const;
/** Two leap days can be eight years apart. */
const DAYS_MAX = 8 * 366;

interface Field {
  readonly values: readonly number[];
  readonly isStar: boolean;
}

type CronTimes = readonly [minute: Field, hour: Field, day: Field, month: Field, weekday: Field];

export function parseCronTimes(text: string): CronTimes | null {
  const words = (NICKNAMES.get(text) ?? text).toLowerCase().split(" ");
  const [minute, hour, day, month, weekday] = FIELDS.map((range, at) => {
    const lists = (words[at] ?? "").split(",").map((item) => expandItem(item, range));
    if (lists.some(({ length }) => length === 0)) return null;
    return { values: [...new Set(lists.flat())], isStar: words[at]?.[0] === "*" };
  });
  return minute && hour && day && month && weekday ? [minute, hour, day, month, weekday] : null;
}

function expandItem(item: string, { min, max, names }: (typeof FIELDS)[number]): number[] {
  const [, from = "?", to = from, step = "1"] =
    /^(\w+)(?:-(\w+)(?:\/(\d+))?)?$/.exec(item.replace(/^\*(?=\/|$)/, `${min}-${max}`)) ?? [];
  const read = (word: string) =>
    /^\d+$/.test(word) ? Number(word) : min + names.split(" ").indexOf(word.slice(0, 3));
  const [first, last] = [read(from), to === "sun" && from !== to && max === 7 ? max : read(to)];
  if (first < min || last > max) return [];
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
    .filter((value) => (value - first) % Number(step) === 0);
}

/** Returns the first time after `after`, both in milliseconds since 1970; null if there is none. */
export function findCronTime(text: string, after: number, zone: string): number | null {
  const times = parseCronTimes(text);
  if (times === null) return null;
  const [minute, hour, day, month, weekday] = times;
  let date = Temporal.Instant.fromEpochMilliseconds(after).toZonedDateTimeISO(zone).toPlainDate();
  for (let days = 0; days < DAYS_MAX; days++, date = date.add({ days: 1 })) {
    const isDay = day.values.includes(date.day);
    const isWeekday = weekday.values.some((each) => each % 7 === date.dayOfWeek % 7);
    const matches = day.isStar || weekday.isStar ? isDay && isWeekday : isDay || isWeekday;
    if (!matches || !month.values.includes(date.month)) continue;
    const start = date.toZonedDateTime(zone);
    const isUsualDay = start.hoursInDay === 24;
    const later = hour.values.flatMap((each) => minute.values.map((part) => 60 * each + part))
      .flatMap((minutes) =>
        isUsualDay ? start.epochMilliseconds + 60_000 * minutes : listInstants(
          date.toPlainDateTime().add({ minutes }),
          zone,
          hour.isStar || minute.isStar,
        )
      )
      .filter((time) => time > after);
    if (later.length > 0) return Math.min(...later);
  }
  return null;
}

/**
 * Returns when cron acts on a time of a day on which the clocks change. A wildcard follows the clock.
 * A fixed time comes once: in the first pass of a repeated hour, or right after a skipped one.
 */
function listInstants(time: Temporal.PlainDateTime, zone: string, isWildcard: boolean): number[] {
  const first = time.toZonedDateTime(zone, { disambiguation: "earlier" });
  if (!first.toPlainDateTime().equals(time)) {
    const change = first.getTimeZoneTransition("next");
    return isWildcard || change === null ? [] : [change.epochMilliseconds];
  }

  const second = time.toZonedDateTime(zone, { disambiguation: "later" });
  return (isWildcard ? [first, second] : [first]).map((each) => each.epochMilliseconds);
}
