/** The one report on a series whose parts have run at different times, commits or machines. Pure. @module */
import type { Step } from "../steps.ts";
import { findOutcomes, type LoggedRun, type StepOutcome } from "./run_log.ts";

export interface JoinedReport {
  readonly lines: readonly string[];
  /** The latest outcome of every step is a pass. */
  readonly passed: boolean;
  /** The seconds of each step that has passed, by its name. */
  readonly measured: ReadonlyMap<string, number>;
}

/** Sums up the runs, which share a seed, against the steps that the series has with that seed. */
export function joinRuns(steps: readonly Step[], runs: readonly LoggedRun[]): JoinedReport {
  const histories = steps.map((step) => findOutcomes(runs, step));
  const latest = histories.flatMap((outcomes) => outcomes.slice(-1));
  const passed = latest.filter((outcome) => outcome.passed);
  const failed = latest.filter((outcome) => !outcome.passed);
  const missing = steps.filter((_, at) => histories[at]?.length === 0);
  // A failure stays in the report although its step has run again, also with other files.
  const earlier = runs.flatMap(({ outcomes }) => outcomes)
    .filter((outcome) => !outcome.passed && !failed.includes(outcome));
  const totalMs = runs.reduce((sum, run) => sum + measureRun(run), 0);

  const lines = [
    ...runs.toSorted(compareRuns).map(describeRun),
    ...new Set(runs.flatMap(({ uncovered }) => uncovered.map((why) => `skipped  ${why}`))),
    ...passed.flatMap((outcome) => describeNotes("skipped ", outcome)),
    ...earlier.flatMap((outcome) => describeNotes("earlier ", outcome)),
    ...missing.map(({ name }) => `MISSING  ${name}`),
    ...failed.flatMap((outcome) => describeNotes("FAILED  ", outcome)),
    `${steps.length} steps in ${(totalMs / 3_600_000).toFixed(1)} hours`,
    `${passed.length} passed, ${failed.length} failed, ${missing.length} missing`,
  ];
  const measured = new Map(passed.map(({ name, seconds }) => [name, seconds]));
  return { lines, passed: passed.length === steps.length, measured };
}

/** A run that was interrupted counts until the end of its last complete step. */
function measureRun({ startedAt, outcomes }: LoggedRun): number {
  return (outcomes.at(-1)?.endedAt ?? startedAt) - startedAt;
}

function compareRuns(a: LoggedRun, b: LoggedRun): number {
  return parseInt(a.part) - parseInt(b.part) || a.startedAt - b.startedAt;
}

function describeRun(run: LoggedRun): string {
  const passed = run.outcomes.filter((outcome) => outcome.passed).length;
  const minutes = (measureRun(run) / 60_000).toFixed(1);
  return `part ${run.part} at ${run.commit}: ${passed} passed, ` +
    `${run.outcomes.length - passed} failed, ${minutes} minutes`;
}

function describeNotes(label: string, { name, commit, notes }: StepOutcome): string[] {
  return notes.map((note) => `${label} ${name}, at ${commit}: ${note}`);
}
