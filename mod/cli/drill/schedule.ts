/** `pentad drill schedule`: when takeovers are rehearsed. @module */
import {
  DAY_MAX,
  type DrillSchedule,
  minuteOf,
  nextRehearsal,
  parseSchedule,
  printSchedule,
  SCHEDULE_FILE,
  timeText,
} from "../../api/drill_schedule.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { configAddress } from "../client/client.ts";
import { makeFoldersAbove, readTreeFile, writeTreeFile } from "../client/tree_file.ts";
import { localDate } from "../output/status.ts";

const DAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
/**
 * Default time of a rehearsal, in minutes after midnight: early enough for the result to be ready
 * at the start of the working day.
 */
const MINUTE = 4 * 60;

/**
 * The options given by the user; with none, an existing schedule is kept, or else the default one
 * is created.
 */
export interface ScheduleRequest {
  readonly what: "monthly" | "weekly" | "off" | "show" | undefined;
  readonly day: number | undefined;
  readonly at: string | undefined;
}

export async function scheduleDrills(cli: Cli, ask: ScheduleRequest): Promise<void> {
  const { text, version } = await readTreeFile(cli, SCHEDULE_FILE);
  const now = parseSchedule(encodeText(text));
  if (ask.what === "show") return show(cli, now);
  if (ask.what === "off") {
    if (version > 0) {
      const headers = { "If-Match": `"${version}"`, "Pentad-Reason": "no more rehearsals" };
      await cli.client.send("DELETE", configAddress(SCHEDULE_FILE), {
        headers,
        limitMs: cli.waitMs,
      });
    }
    return show(cli, null);
  }
  const next = scheduleFor(ask, now, Date.now());
  if (next !== now) {
    if (version === 0) await makeFoldersAbove(cli, SCHEDULE_FILE);
    const what = { bytes: printSchedule(next), version, reason: "the rehearsal schedule" };
    await writeTreeFile(cli, SCHEDULE_FILE, what);
  }
  show(cli, next);
}

/** Returns the schedule that results from a request; the same object if nothing changes. Pure. */
export function scheduleFor(
  { what, day, at }: ScheduleRequest,
  now: DrillSchedule | null,
  time: number,
): DrillSchedule {
  if (now !== null && what === undefined && day === undefined && at === undefined) return now;
  const every = what === "weekly" ? "week" : what === "monthly" ? "month" : now?.every ?? "month";
  const minute = at === undefined ? now?.minute ?? MINUTE : minuteOf(at);
  if (minute === null) throw new ProblemError("cli.usage", `"${at}" is not a valid time (HH:MM)`);
  const chosen = day ?? (now?.every === every ? now.day : 1);
  if (chosen > DAY_MAX[every]) {
    const why = `--day is the day of the ${every} and must be at most ${DAY_MAX[every]}`;
    throw new ProblemError("cli.usage", why);
  }
  return { every, day: chosen, minute, since: time, last: now?.last ?? null };
}

function show(cli: Cli, schedule: DrillSchedule | null): void {
  const next = schedule === null ? null : nextRehearsal(schedule);
  if (cli.print.format === "json") {
    const last = schedule?.last ?? null;
    return cli.print.json({
      ...{ schema: "pentad.drill-schedule/1", every: schedule?.every ?? null },
      ...{ day: schedule?.day ?? null, time: schedule && timeText(schedule.minute) },
      next: next === null ? null : new Date(next).toISOString(),
      last: last && { ...last, at: new Date(last.at).toISOString() },
    });
  }
  if (schedule === null || next === null) {
    return cli.print.line(
      "no rehearsal is scheduled; schedule one with pentad drill schedule monthly",
    );
  }
  const { every, day, minute, last } = schedule;
  const when = every === "month" ? `on day ${day} of each month` : `each ${DAYS[day - 1]}`;
  cli.print.line(`a takeover is rehearsed ${when} at ${timeText(minute)}`);
  cli.print.line(`next      ${localDate(next)}`);
  if (last !== null) cli.print.line(`last      ${localDate(last.at)}   ${last.node}: ${last.said}`);
}
