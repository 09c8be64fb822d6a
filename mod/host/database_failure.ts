/**
 * Maps a database failure to a problem code, using SQLite's error texts (sqlite3_errstr). Pure.
 *
 * @module
 */
import type { ProblemCode } from "../base/problem/problem.ts";

const CODES: readonly (readonly [RegExp, ProblemCode])[] = [
  [/disk is full|No space left|ENOSPC|quota exceeded/i, "node.disk-full"],
  [/readonly database|Read-only file system|EROFS/i, "node.disk-read-only"],
];

/** Returns the problem to report when the database cannot be opened or a commit fails. */
export function failureCode(why: string): ProblemCode {
  return CODES.find(([text]) => text.test(why))?.[1] ?? "node.database-failed";
}

/**
 * Returns the problem to report when a state file cannot be used. Unless the disk is full or
 * read-only, the file counts as damaged.
 */
export function stateFailureCode(why: string): ProblemCode {
  const code = failureCode(why);
  return code === "node.database-failed" ? "node.state-damaged" : code;
}

/** Error messages that do not indicate damage to a file's contents. */
const NOT_NOW = new RegExp(
  "unable to open|database is locked|Permission denied|Too many open files|" +
    "out of memory|allocate memory|allocation failed",
  "i",
);

/** True if nothing is damaged: the database just cannot be opened or written at the moment. */
export function isUnwritable(why: string): boolean {
  return failureCode(why) !== "node.database-failed" || NOT_NOW.test(why);
}
