/** Validates option values. @module */
import { InvalidArgumentError } from "@commander-js/extra-typings";
import { ProblemError } from "../base/problem/problem.ts";
import { formatMillis, type Millis } from "../base/time.ts";
import { FIND_TRANSACTION, withRemedy } from "./remedy.ts";

export const REQUEST_HELP =
  "retry the earlier request with this id (16 hex digits) without applying it twice";

/** Validates a request ID. */
export function requestId(text: string): string {
  if (/^[0-9a-f]{16}$/.test(text)) return text;
  throw new ProblemError("cli.usage", "a request id must be 16 lower-case hex digits");
}

/** Validates the reason for a change, which is sent in an HTTP header. */
export function reason(text: string): string {
  if (/^[\x20-\x7e]*$/.test(text)) return text;
  throw new ProblemError("cli.usage", "--reason must be one line of ASCII text");
}

/** Matches a local time without a time zone, as users typically write it. */
const LOCAL = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d))?)?$/;

/**
 * Converts a point in the configuration history to the API's format. The time zone is added to a
 * local time here, because the daemon does not know the user's time zone.
 */
export function point(text: string): string {
  const local = LOCAL.exec(text.trim())?.slice(1).map((digits) => Number(digits ?? 0));
  if (local === undefined) return text;
  const [year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0] = local;
  const at = new Date(year, month - 1, day, hour, minute, second);
  const real = at.getMonth() === month - 1 && at.getDate() === day && minute < 60 && second < 60;
  if (real) return at.toISOString();
  throw new ProblemError("cli.usage", `"${text}" is not a valid time`);
}

/** Validates a transaction number, which becomes one segment of a URL. */
export function txnSegment(text: string): string {
  if (/^(0x[0-9a-f]+|\d+)$/i.test(text)) return text;
  const why = `"${text}" is not a transaction number such as 0x7f3e or 32574`;
  throw withRemedy(new ProblemError("cli.usage", why), FIND_TRANSACTION);
}

/** Creates a parser for whole numbers within bounds. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d{1,15}$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

const UNITS_MS: Readonly<Record<string, Millis>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Creates a parser for a duration within bounds, such as `90s`, `15m`, `2h` or `1d`. */
export function duration(min: Millis, max: Millis): (text: string) => Millis {
  return (text) => {
    const [, count = "", unit = ""] = /^(\d{1,9})([smhd])$/.exec(text) ?? [];
    const value = Number(count) * (UNITS_MS[unit] ?? NaN);
    if (count !== "" && value >= min && value <= max) return value;
    const bounds = `from ${formatMillis(min)} to ${formatMillis(max)}`;
    throw new InvalidArgumentError(`It must be a duration ${bounds}, such as 15m or 2h.`);
  };
}

export const WAIVE_HELP =
  "accept that encrypted data gets a plain copy or link: encryption:copy, encryption:link";

/** Collects the values of a repeated `--waive`. */
export function addWaiver(key: string, earlier: readonly string[] = []): string[] {
  return [...earlier, key];
}
