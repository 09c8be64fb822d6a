/** What the file of `--resume` remembers, and what `--join` makes of such files. */
import assert from "node:assert/strict";
import { joinRuns } from "../../../scripts/checks/series/joined_report.ts";
import {
  findOutcomes,
  type LoggedRun,
  logResult,
  logRun,
  readRunLog,
} from "../../../scripts/checks/series/run_log.ts";
import { type Step, testStep } from "../../../scripts/checks/steps.ts";
import { createResult, createTempFile } from "./fixture.ts";

const [A, B] = [testStep("a", "a_test.ts"), testStep("b", "b_test.ts")];
const LOST = { failed: 1, failures: [{ name: "a\tcut", error: "error: lost" }] };

function readRuns(path: string): readonly LoggedRun[] {
  return readRunLog(path).runs;
}

Deno.test("a resumed run keeps its seed, and knows only the very steps that have ended", () => {
  using file = createTempFile();
  logRun(file.path, 7, "2/5");
  logResult(file.path, createResult(A));
  Deno.writeTextFileSync(file.path, Deno.readTextFileSync(file.path).trimEnd());
  logRun(file.path, 8, "2/5");

  const runs = readRuns(file.path);
  assert.equal(readRunLog(file.path).seed, 7);
  assert.deepEqual(runs.map(({ part }) => part), ["2/5", "2/5"]);
  assert.deepEqual(findOutcomes(runs, A).map(({ passed }) => passed), [true]);
  assert.deepEqual(findOutcomes(runs, testStep(A.name, "a_test.ts", "b_test.ts")), []);
});

Deno.test("a step has passed only if it has skipped nothing that a package would allow", () => {
  using file = createTempFile();
  logRun(file.path, 7, "1/1");
  logResult(file.path, createResult(A, LOST));
  logResult(file.path, createResult(A, { output: "a test ... ignored (0ms)\n" }));
  logResult(file.path, createResult(A, { output: "skipped: resets: no /dev/watchdog\n" }));

  const outcomes = findOutcomes(readRuns(file.path), A);
  assert.deepEqual(outcomes.map(({ passed, notes }) => [passed, ...notes]), [
    [false, "a cut: error: lost"],
    [false, "--strict allows no such skip: no reason given"],
    [true, "resets: no /dev/watchdog"],
  ]);
});

Deno.test("a step that computes is measured by its processor time, and others by the clock", () => {
  using file = createTempFile();
  logRun(file.path, 7, "1/1");
  for (const step of [A, { ...B, computes: true }]) {
    logResult(file.path, createResult(step, { seconds: 90.4, processorSeconds: 20.6 }));
  }
  const { measured } = joinRuns([A, B], readRuns(file.path));
  assert.deepEqual([...measured], [["a", 90], ["b", 21]]);
});

Deno.test("another file is not taken for a log", () => {
  using file = createTempFile();
  Deno.writeTextFileSync(file.path, "notes\nseed 7\n");
  assert.throws(() => readRunLog(file.path), /was not written by --resume/);
});

Deno.test("logs may be saved with a BOM and CRLF, and concatenated if they share a seed", () => {
  using file = createTempFile();
  logRun(file.path, 7, "1/1");
  logResult(file.path, createResult(A));
  const [text, log] = [Deno.readTextFileSync(file.path), readRunLog(file.path)];

  Deno.writeTextFileSync(file.path, `\uFEFF${text}${text}`.replaceAll("\n", "\r\n"));
  assert.deepEqual(readRunLog(file.path), { ...log, runs: [...log.runs, ...log.runs] });

  Deno.writeTextFileSync(file.path, text + text.replace("seed 7", "seed 8"));
  assert.throws(() => readRunLog(file.path), /mixes the seeds 7 and 8/);
});

Deno.test("a damaged line is named, and neither it nor the steps of a damaged run count", () => {
  using file = createTempFile();
  logRun(file.path, 7, "1/1");
  logResult(file.path, createResult(A));
  const [seed = "", run = "", step = ""] = Deno.readTextFileSync(file.path).split("\n");

  const lines = [seed, run, step.replace("\t1\t", "\tabc\t"), step, run.slice(0, 12), step];
  Deno.writeTextFileSync(file.path, lines.join("\n"));
  const { runs, damaged } = readRunLog(file.path);
  assert.deepEqual(damaged, [3, 5, 6]);
  assert.deepEqual(runs.map(({ outcomes }) => outcomes.length), [1]);
});

/** Returns a run that begins in the given hour, and in which each step takes half an hour. */
function createRun(
  [part, commit, hour]: [string, string, number],
  ...steps: readonly [step: Step, passed: boolean][]
): LoggedRun {
  using file = createTempFile();
  logRun(file.path, 7, part);
  for (const [step, passed] of steps) logResult(file.path, createResult(step, passed ? {} : LOST));

  const startedAt = hour * 3_600_000;
  const outcomes = readRuns(file.path).flatMap((run) => run.outcomes)
    .map((outcome, at) => ({ ...outcome, commit, endedAt: startedAt + (at + 1) * 1_800_000 }));
  return { part, commit, startedAt, uncovered: [], outcomes };
}

Deno.test("the joined report names each part's commit, and what is missing or has failed", () => {
  const steps = [A, B, testStep("c", "c_test.ts")];
  const runs = [createRun(["2/3", "c2", 0], [B, false]), createRun(["1/3", "c1", 1], [A, true])];
  const { lines, passed, measured } = joinRuns(steps, runs);
  assert.deepEqual(lines, [
    "part 1/3 at c1: 1 passed, 0 failed, 30.0 minutes",
    "part 2/3 at c2: 0 passed, 1 failed, 30.0 minutes",
    "MISSING  c",
    "FAILED   b, at c2: a cut: error: lost",
    "3 steps in 1.0 hours",
    "1 passed, 1 failed, 1 missing",
  ]);
  assert.equal(passed, false);
  assert.deepEqual([...measured.keys()], ["a"]);
});

Deno.test("the joined report says once what the parts' machines could not cover", () => {
  using file = createTempFile();
  logRun(file.path, 7, "1/3", ["watchdog: none", "tape: none"]);
  logRun(file.path, 7, "2/3", ["watchdog: none"]);
  logRun(file.path, 7, "3/3");
  assert.deepEqual(joinRuns([], readRuns(file.path)).lines.slice(3), [
    "skipped  watchdog: none",
    "skipped  tape: none",
    "0 steps in 0.0 hours",
    "0 passed, 0 failed, 0 missing",
  ]);
});

Deno.test("the latest outcome of a step decides, and a repaired failure stays in the report", () => {
  const failing = createRun(["1/1", "c2", 1], [A, false]);
  const repaired = joinRuns([A], [createRun(["1/1", "c3", 2], [A, true]), failing]);
  assert.equal(repaired.passed, true);
  assert.ok(repaired.lines.includes("earlier  a, at c2: a cut: error: lost"));

  assert.equal(joinRuns([A], [failing, createRun(["1/1", "c1", 0], [A, true])]).passed, false);
});
