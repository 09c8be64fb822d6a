/** The last lines of a test run: what was retried, what was skipped, and what failed. @module */
import type { StepResult } from "./steps.ts";
import { readIgnored, readSkips } from "./test_output.ts";

/** Length at which the first line of an error is cut in the list of failures. */
const ERROR_LENGTH_MAX = 200;

/** The reasons for a skip that no package can remove. In a strict run, any other reason fails. */
const MACHINE_LIMITS: readonly RegExp[] = [
  /\bno \/dev\/(?:watchdog|kvm|ipmi0)$/,
  /\bsystemd does not run here$/,
  /\bno CAP_SYS_RESOURCE$/,
  /\bno user-mode kernel for \w+$/,
];

/** Options of {@link reportOf}. */
export interface ReportOptions {
  /** A skip counts as a failure, unless the machine cannot have what it lacks. */
  readonly strict: boolean;
  /** What no step covers on this machine, each as `what: reason`. */
  readonly uncovered: readonly string[];
  /** The steps that were not run, each with the reason. */
  readonly omitted?: readonly string[];
}

/** The lines to print, and the number of failures. */
export interface Report {
  readonly lines: readonly string[];
  readonly failed: number;
}

/** Sums up a run. CI shows only the end of a long log, so the failures come last. */
export function reportOf(
  results: readonly StepResult[],
  { strict, uncovered, omitted = [] }: ReportOptions,
): Report {
  const sum = (pick: (result: StepResult) => number) =>
    results.reduce((total, result) => total + pick(result), 0);
  const retried = results.flatMap(({ step, retried }) =>
    retried.map((name) => `${step.name}: ${name}`)
  );
  const refused = strict ? nameSteps(results, avoidableSkips) : [];
  const passed = sum((result) => result.passed);
  const failed = sum((result) => result.failed) + refused.length;
  // A test that leaves out one of its cases prints a reason, but is not ignored.
  const skipped = uncovered.length +
    sum((result) => Math.max(result.skipped, listSkipReasons(result).length));
  const lines = [
    ...omitted.map((step) => `sat out  ${step}`),
    ...uncovered.map((why) => `skipped  ${why}`),
    ...results.flatMap(skipLines),
    ...retried.map((test) => `retried  ${test}`),
    ...[...nameSteps(results, failureLines), ...refused].map((line) => `FAILED   ${line}`),
    `${retried.length} retried after a timeout of the set-up`,
    `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`,
  ];
  return { lines, failed };
}

/** Returns each cause for which a step fails a strict run. */
export function listStrictFailures(result: StepResult): string[] {
  return [...failureLines(result), ...avoidableSkips(result)];
}

function nameSteps(
  results: readonly StepResult[],
  list: (result: StepResult) => string[],
): string[] {
  return results.flatMap((result) => list(result).map((line) => `${result.step.name}: ${line}`));
}

/** Returns the reason for each of a step's skips. */
export function listSkipReasons({ output }: StepResult): string[] {
  const reasons = readSkips(output);
  return reasons.length === 0 && readIgnored(output).length > 0 ? ["no reason given"] : reasons;
}

function skipLines(result: StepResult): string[] {
  return [
    ...listSkipReasons(result).map((why) => `skipped  ${result.step.name}: ${why}`),
    ...readIgnored(result.output).map((name) => `           ${name}`),
  ];
}

function avoidableSkips(result: StepResult): string[] {
  return listSkipReasons(result).filter((why) => !MACHINE_LIMITS.some((limit) => limit.test(why)))
    .map((why) => `--strict allows no such skip: ${why}`);
}

/** Returns a line for each failed test of a step, with the first line of its error and pentad's reason. */
function failureLines({ failed, failures, timeout }: StepResult): string[] {
  if (failed === 0) return [];
  const causes = failures.map(({ name, error, why }) => {
    const parts = why ? [error, why] : [error];
    return `${name}: ${parts.map((part) => part.slice(0, ERROR_LENGTH_MAX)).join(" […] ")}`;
  });
  if (timeout !== null) causes.push(timeout);
  if (causes.length === 0) causes.push("see its output");
  return causes;
}
