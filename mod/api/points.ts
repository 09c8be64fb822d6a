/** Parses transaction numbers and points in time that clients send. @module */
import { UNCHANGED_TXN } from "../base/id.ts";
import { ProblemError } from "../base/problem/problem.ts";
import type { Point } from "../config/mod.ts";

/** A time in RFC 3339 format, with a time zone; the seconds are optional. */
const TIME = /^\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?([Zz]|[+-]\d\d:\d\d)$/;

/** Parses a transaction number. Throws `api.bad-request` if the text is invalid. */
export function txnOf(text: string): number {
  const txn = parseTxn(text);
  if (txn !== null && txn > 0) return txn;
  throw new ProblemError(
    "api.bad-request",
    `"${clip(text)}" is not a transaction number (for example, 0x7f3e or 32574)`,
  );
}

/** Parses a point in the history of the tree. Throws `api.bad-request` if the text is invalid. */
export function pointOf(text: string): Point {
  const point = parsePoint(text);
  if (point !== null) return point;
  const why = `"${
    clip(text)
  }" is not a transaction number, an RFC 3339 time with time zone, or "now"`;
  throw new ProblemError("api.bad-request", why);
}

/** True for the ID of a change that committed nothing. */
export function isUnchanged(text: string): boolean {
  return Math.floor(Number(text) / UNCHANGED_TXN) === 1;
}

function clip(text: string): string {
  return text.slice(0, 64);
}

/** Parses a transaction number such as `0x7f3e` or `32574`; null if the text is invalid. */
function parseTxn(text: string): number | null {
  const digits = /^(0x[0-9a-f]{1,13}|\d{1,15})$/i.exec(text.trim());
  if (digits === null) return null;
  const index = Number(text);
  return isUnchanged(text) ? index - UNCHANGED_TXN : index;
}

/** Parses a point in the history: a transaction number or a time; null if the text is invalid. */
function parsePoint(text: string): Point | null {
  const word = text.trim();
  if (word === "now") return { at: "now" };
  const index = parseTxn(word);
  if (index !== null) return { at: "txn", index };
  if (!TIME.test(word)) return null;
  const ms = Date.parse(word.replace(" ", "T"));
  return Number.isNaN(ms) ? null : { at: "time", seconds: Math.floor(ms / 1000) };
}
