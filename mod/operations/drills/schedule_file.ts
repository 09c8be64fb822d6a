/**
 * `ha/drill.cfg`: when a takeover is rehearsed, and how the last rehearsal went. Pure.
 *
 * ```text
 * every: month
 * day: 1
 * time: 04:00
 * since: 2026-11-22T09:04:00.000Z
 * last: 2026-12-01T03:00:07.000Z nodeB worked would have worked, 61 s
 * ```
 *
 * @module
 */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { isNodeName } from "../../base/id.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";

export const SCHEDULE_FILE = TREE_FILES.drillSchedule.path;

/**
 * The possible results of a takeover rehearsal. `skipped` means that the state of the cluster would
 * have made the result meaningless.
 */
export const REHEARSAL_RESULTS = ["worked", "failed", "skipped"] as const;

/** A takeover rehearsal that has taken place. */
export interface Rehearsed {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly node: string;
  readonly result: typeof REHEARSAL_RESULTS[number];
  /** A sentence that describes the result of the rehearsal. */
  readonly said: string;
}

/** The schedule for takeover rehearsals. */
export interface DrillSchedule {
  readonly every: "week" | "month";
  /**
   * Day of the month, at most 28 so that it exists in every month, or day of the week (1 is
   * Monday).
   */
  readonly day: number;
  /** Minutes after midnight, in local time. */
  readonly minute: number;
  /** When the schedule was set, in milliseconds since 1970. */
  readonly since: number;
  readonly last: Rehearsed | null;
}

export const DAY_MAX = { week: 7, month: 28 } as const;

const BYTES_MAX = 4096;
const SAID_MAX = 500;
const LAST = /^(\S+) (\S+) (worked|failed|skipped) (.+)$/;

/** Parses `ha/drill.cfg`; returns null (nothing is scheduled) if it is missing or invalid. */
export function parseSchedule(bytes: Uint8Array | null): DrillSchedule | null {
  const text = bytes === null || bytes.length > BYTES_MAX ? null : decodeText(bytes);
  if (text === null) return null;
  const values = new Map(
    text.split("\n").flatMap((line) => {
      const [, key = "", value = ""] = /^([a-z]+):\s*(.*?)\s*$/.exec(line) ?? [];
      return key === "" ? [] : [[key, value]];
    }),
  );
  const every = values.get("every");
  const minute = minuteOf(values.get("time") ?? "");
  const day = Number(values.get("day"));
  if ((every !== "week" && every !== "month") || minute === null) return null;
  if (!Number.isInteger(day) || day < 1 || day > DAY_MAX[every]) return null;
  const since = Date.parse(values.get("since") ?? "") || 0;
  return { every, day, minute, since, last: lastIn(values.get("last") ?? "") };
}

/** Formats a schedule as the content of `ha/drill.cfg`. */
export function printSchedule({ every, day, minute, since, last }: DrillSchedule): Uint8Array {
  const lines = [
    ...[`every: ${every}`, `day: ${day}`, `time: ${timeText(minute)}`],
    `since: ${new Date(since).toISOString()}`,
  ];
  if (last !== null) {
    const { at, node, result, said } = last;
    const sentence = said.replace(/\s+/g, " ").slice(0, SAID_MAX);
    lines.push(`last: ${new Date(at).toISOString()} ${node} ${result} ${sentence}`);
  }
  return encodeText(`${lines.join("\n")}\n`);
}

/** Converts `04:00` to minutes after midnight; null if the text is not a time of day. */
export function minuteOf(text: string): number | null {
  const [, hour, minute] = /^([01]\d|2[0-3]):([0-5]\d)$/.exec(text) ?? [];
  return hour === undefined ? null : 60 * Number(hour) + Number(minute);
}

/** Formats minutes after midnight as `04:00`. */
export function timeText(minute: number): string {
  return [Math.floor(minute / 60), minute % 60].map((part) => String(part).padStart(2, "0"))
    .join(":");
}

function lastIn(text: string): Rehearsed | null {
  const [, time = "", node = "", result, said = ""] = LAST.exec(text) ?? [];
  const at = Date.parse(time);
  const known = REHEARSAL_RESULTS.find((each) => each === result);
  return known === undefined || Number.isNaN(at) || !isNodeName(node)
    ? null
    : { at, node, result: known, said: said.slice(0, SAID_MAX) };
}

/**
 * Returns the node whose failure is rehearsed next: the one that follows `last`, the subject of the
 * previous rehearsal, in name order.
 */
export function nextInTurn(nodes: readonly string[], last: string | null): string {
  const sorted = nodes.toSorted();
  return sorted.find((name) => last !== null && name > last) ?? sorted[0] ?? "";
}

/**
 * The node that carries out the rehearsal: the manager or, if the manager's failure is rehearsed,
 * another online node. The rehearsal checks the software on the host where it runs, so it should
 * run on a host that would take over.
 */
export function rehearserOf(
  victim: string,
  { manager, online }: { readonly manager: string; readonly online: readonly string[] },
): string {
  if (manager !== victim) return manager;
  return online.toSorted().find((name) => name !== victim) ?? manager;
}
