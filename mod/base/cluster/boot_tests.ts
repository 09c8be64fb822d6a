/**
 * `ha/boot_tests`: the schedule and results of boot tests, which check that a virtual machine
 * starts from its copy on another node. Older pentad versions ignore the file.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { isNodeName, isResourceId } from "../id.ts";
import { isObject, parseJson } from "../codec/json.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const BOOT_TESTS_FILE = TREE_FILES.bootTests.path;

/** How a test ended. `skipped`: the test was inconclusive. */
const RESULTS = ["worked", "failed", "skipped"] as const;

export interface BootTestResult {
  /** When the test began: milliseconds since 1970. */
  readonly at: number;
  /** The node that booted its copy of the virtual machine. */
  readonly node: string;
  readonly result: typeof RESULTS[number];
  /**
   * The test result as a phrase about the virtual machine, such as `would have been back in 41 s`.
   */
  readonly said: string;
}

export interface BootTestPlan {
  /**
   * Local time of the daily test of all virtual machines, in minutes after midnight; null if no
   * tests are scheduled.
   */
  readonly minute: number | null;
  /** When the daily test was scheduled, in milliseconds since 1970. */
  readonly since: number;
  /** When a test was requested for each machine, in milliseconds since 1970. */
  readonly asked: Readonly<Record<string, number>>;
  /** The latest test result for each virtual machine. */
  readonly results: Readonly<Record<string, BootTestResult>>;
}

export const NO_BOOT_TESTS: BootTestPlan = { minute: null, since: 0, asked: {}, results: {} };

const BYTES_MAX = 512 * 1024;
const SAID_MAX = 300;
const DAY_MINUTES = 24 * 60;

/** Reads the file; if it is missing or invalid, nothing is tested. */
export function parseBootTests(bytes: Uint8Array | null): BootTestPlan {
  const text = bytes === null || bytes.length > BYTES_MAX ? null : decodeText(bytes);
  const value = text === null ? null : valueIn(text);
  if (value === null) return NO_BOOT_TESTS;
  const { minute, since, asked, results } = value;
  const isMinute = isTime(minute) && minute < DAY_MINUTES;
  return {
    ...{ minute: isMinute ? minute : null, since: isTime(since) ? since : 0 },
    asked: entriesOf(asked, isTime),
    results: entriesOf(results, isResult),
  };
}

export function printBootTests(plan: BootTestPlan): Uint8Array {
  return encodeText(`${JSON.stringify(plan)}\n`);
}

/** Returns the plan with the result of a test added. */
export function withResult(plan: BootTestPlan, id: string, result: BootTestResult): BootTestPlan {
  const { [id]: _, ...asked } = plan.asked;
  const said = result.said.replace(/\s+/g, " ").slice(0, SAID_MAX);
  return { ...plan, asked, results: { ...plan.results, [id]: { ...result, said } } };
}

function valueIn(text: string): Partial<Record<string, unknown>> | null {
  const value = parseJson(text);
  return isObject(value) ? value : null;
}

function entriesOf<T>(value: unknown, isValid: (value: unknown) => value is T): Record<string, T> {
  if (!isObject(value)) return {};
  return Object.fromEntries(
    Object.entries(value).flatMap(([id, each]) =>
      isResourceId(id) && isValid(each) ? [[id, each]] : []
    ),
  );
}

function isTime(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isResult(value: unknown): value is BootTestResult {
  if (!isObject(value)) return false;
  const { at, node, result, said } = value;
  return isTime(at) && typeof node === "string" && isNodeName(node) &&
    RESULTS.some((each) => each === result) && typeof said === "string";
}
