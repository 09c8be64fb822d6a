/**
 * The result of testing whether a shared disk can fence. The latest result for each disk is saved,
 * so that it outlives the process that obtained it. A saved result is validated completely when it
 * is read back.
 *
 * @module
 */
import { clipText } from "../codec/bytes.ts";
import type { Instant } from "../time.ts";

/** One capability that a disk needs, and whether the test observed it. */
export interface TestStep {
  /** The capability under test, phrased as a statement about the disk. */
  readonly what: string;
  readonly seen: "yes" | "no" | "unseen";
  readonly detail: string;
}

/**
 * The result of a test. `fences`: the disk has every capability that fencing needs. `cannot-fence`:
 * it lacks one. `unproven`: the test could not observe all of them.
 */
export interface DiskTest {
  readonly verdict: "fences" | "unproven" | "cannot-fence";
  readonly steps: readonly TestStep[];
}

/** A test result as it is saved. */
export interface KeptTest extends DiskTest {
  /**
   * What ran the test: `daily` is the node's automatic test of a disk in use, and `check` is the
   * command `pentad storage check`.
   */
  readonly by: "daily" | "check";
  /** When the test ended: milliseconds since 1970, by this host's clock. */
  readonly at: number;
  /** For a disk in use, the UUID in its label; for any other disk, its path. */
  readonly disk: string;
  /** The path of the disk on this host. */
  readonly path: string;
  /**
   * The model and name that the logical unit reports; empty for a `daily` test, which does not
   * query them.
   */
  readonly unit: string;
}

/**
 * A saved result from an earlier run of this node's daemon, as it is passed to the storage core.
 */
export interface PastTest {
  readonly uuid: string;
  readonly at: Instant;
  readonly test: DiskTest;
}

/** Maximum number of steps that are saved; no test has that many. */
export const KEPT_STEPS_MAX = 32;
/** Maximum length of each string in a saved test result, in bytes. */
export const KEPT_TEXT_MAX = 512;

const VERDICTS: readonly unknown[] = ["fences", "unproven", "cannot-fence"];
const SEEN: readonly unknown[] = ["yes", "no", "unseen"];
/** The latest possible date, in milliseconds since 1970 (ECMA-262 21.4.1.1). */
const DATE_MAX = 8.64e15;

/** Lists the capabilities that the disk lacks, one sentence each. */
export function failedSteps({ steps }: DiskTest): string[] {
  return steps.filter(({ seen }) => seen === "no").map(({ what, detail }) => {
    return detail === "" ? `failed: ${what}` : `failed: ${what} (${detail})`;
  });
}

/**
 * Truncates a result to the size limits for saved results, because the storage target may return
 * strings of any length.
 */
export function boundedTest({ by, at, disk, path, unit, verdict, steps }: KeptTest): KeptTest {
  const clip = (text: string) => clipText(text, KEPT_TEXT_MAX);
  return {
    ...{ by, at, disk: clip(disk), path: clip(path), unit: clip(unit), verdict },
    steps: steps.slice(0, KEPT_STEPS_MAX)
      .map(({ what, seen, detail }) => ({ what: clip(what), seen, detail: clip(detail) })),
  };
}

/** Validates a result that was read from a file; null if it is invalid. */
export function keptTest(value: unknown): KeptTest | null {
  if (!isRecord(value)) return null;
  const { by, at, disk, path, unit, verdict, steps } = value;
  if (by !== "daily" && by !== "check") return null;
  if (typeof at !== "number" || !Number.isInteger(at) || at < 0 || at > DATE_MAX) return null;
  if (!isText(disk) || !isText(path) || !isText(unit)) return null;
  if (!VERDICTS.includes(verdict) || !Array.isArray(steps)) return null;
  if (steps.length > KEPT_STEPS_MAX || !steps.every(isStep)) return null;
  return boundedTest({ by, at, disk, path, unit, verdict: verdict as DiskTest["verdict"], steps });
}

function isStep(value: unknown): value is TestStep {
  return isRecord(value) && isText(value.what) && isText(value.detail) && SEEN.includes(value.seen);
}

function isText(value: unknown): value is string {
  return typeof value === "string" && clipText(value, KEPT_TEXT_MAX) === value;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}
