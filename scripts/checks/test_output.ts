/** Reads what `deno test` and the tests have printed. @module */

/** How many of a step's slowest tests are listed. */
const SLOWEST = 5;

/** The counts in the summary line of `deno test`. */
export interface Summary {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** A failed test. */
export interface Failure {
  readonly name: string;
  /** The first line of its error, for example `error: AssertionError: …`. */
  readonly error: string;
  /** The last reason that a pentad command has given, if the error quotes a command's output. */
  readonly why?: string | undefined;
}

/** Returns the counts in the last summary line of `deno test`, or null if there is none. */
export function readSummary(output: string): Summary | null {
  const last = output.match(/^(?:ok|FAILED) \| \d+ passed.*$/gm)?.at(-1);
  if (last === undefined) return null;
  const count = (word: string) => Number(new RegExp(`(\\d+) ${word}`).exec(last)?.[1] ?? 0);
  return { passed: count("passed"), failed: count("failed"), skipped: count("ignored") };
}

/** Returns the failed tests. Two of them may have the same name. */
export function readFailures(output: string): Failure[] {
  // Each entry of the list of errors begins with the name of a test, an arrow, and a position such
  // as `./tests/daemon/x_test.ts:12:6`. The file may be one that only helps to define tests.
  const start = output.lastIndexOf("\n ERRORS");
  if (start < 0) return [];
  const list = output.slice(start);
  const entries = [...list.matchAll(/^(.+) => \S+:\d+:\d+\n(error: .*)$/gm)];
  return entries.map(({ 1: name = "", 2: error = "", index }, at) => {
    const reasons = list.slice(index, entries[at + 1]?.index).match(/(?<=^ {2}why {4}).+/gm);
    return { name, error, why: reasons?.at(-1) };
  });
}

/** Returns the names of the tests, and of the steps of tests, that were ignored. */
export function readIgnored(output: string): string[] {
  return Array.from(output.matchAll(/^ *(\S.*) \.\.\. ignored \(.*\)$/gm), ([, name = ""]) => name);
}

/** Returns each `what: reason` that was printed for a skip (`tests/support/skip.ts`), once. */
export function readSkips(output: string): string[] {
  return [...new Set(Array.from(output.matchAll(/^skipped[: ] (.+)$/gm), ([, why = ""]) => why))];
}

/** Returns the name of the last test that has begun; null if there is none. */
export function lastTest(output: string): string | null {
  return [...output.matchAll(/^(\S.*?) \.\.\.(?: |$)/gm)].at(-1)?.[1] ?? null;
}

/** Returns the tests that took the longest, each with its duration. */
export function slowest(output: string): string[] {
  const timed = [...output.matchAll(/^(\S.*) \.\.\. ok \((?:(\d+)m)?(?:(\d+)s)?\)$/gm)].map((
    [, name = "", minutes = 0, seconds = 0],
  ) => ({ name, seconds: 60 * Number(minutes) + Number(seconds) }));
  return timed.sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST)
    .map(({ name, seconds }) => `${seconds} s  ${name}`);
}
