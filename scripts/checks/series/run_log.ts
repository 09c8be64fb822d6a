/**
 * The file of `--resume`, which remembers how each step has ended. With it, a run of many hours goes
 * on after an interruption or a repair, and `--join` sums up parts that ran on different machines.
 *
 * The first line has the seed. The others are only ever appended, and tabs divide their fields:
 *
 *     run     START  COMMIT  PART
 *     passed  END    DIGEST  SECONDS  STEP  SKIP…
 *     failed  END    DIGEST  SECONDS  STEP  CAUSE…
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import { listSkipReasons, listStrictFailures } from "../report.ts";
import type { Step, StepResult } from "../steps.ts";
import { measureStep } from "./durations.ts";

/** How a step has ended. */
export interface StepOutcome {
  readonly name: string;
  readonly digest: string;
  /** False also if the step has skipped a test that some package would let it run. */
  readonly passed: boolean;
  readonly commit: string;
  readonly endedAt: number;
  /** See {@link measureStep}. */
  readonly seconds: number;
  /** The causes of a failure, or else the reasons for the step's skips. */
  readonly notes: readonly string[];
}

/** One call of `deno task test`. */
export interface LoggedRun {
  /** As in `--part`; `1/1` for a run that is not divided. */
  readonly part: string;
  readonly commit: string;
  readonly startedAt: number;
  readonly outcomes: readonly StepOutcome[];
}

/** The content of the file. */
export interface RunLog {
  readonly seed: number;
  readonly runs: readonly LoggedRun[];
}

/** Reads the file. Returns null if it is missing, or is some other file. */
export function readRunLog(path: string): RunLog | null {
  const [head = "", ...lines] = (readableText(path) ?? "").trimStart().split("\n");
  const [, seed] = /^seed (\d+)$/.exec(head) ?? [];
  if (seed === undefined) return null;

  const runs: (LoggedRun & { outcomes: StepOutcome[] })[] = [];
  for (const line of lines) {
    const [word, time = "", ...fields] = line.split("\t");
    const run = runs.at(-1);
    if (word === "run") {
      const [commit = "", part = ""] = fields;
      runs.push({ part, commit, startedAt: Date.parse(time), outcomes: [] });
    } else if (run !== undefined && (word === "passed" || word === "failed")) {
      const [digest = "", seconds, name = "", ...notes] = fields;
      const ending = { passed: word === "passed", commit: run.commit, endedAt: Date.parse(time) };
      run.outcomes.push({ name, digest, seconds: Number(seconds), notes, ...ending });
    }
  }
  return { seed: Number(seed), runs };
}

/** Notes the start of a run, and creates the file if it is missing. */
export function logRun(path: string, seed: number, part: string): void {
  // The newline also ends a last line that an editor or a crash has left open.
  Deno.writeTextFileSync(path, readableText(path) ? "\n" : `seed ${seed}\n`, { append: true });
  appendLine(path, "run", describeCommit(), part);
}

/** Notes how a step of the run that began last has ended. */
export function logResult(path: string, result: StepResult): void {
  const { step } = result;
  const failures = listStrictFailures(result);
  const fields = [digestStep(step), String(measureStep(result)), step.name];
  if (failures.length > 0) appendLine(path, "failed", ...fields, ...failures);
  else appendLine(path, "passed", ...fields, ...listSkipReasons(result));
}

/** Returns each outcome of a step in these runs. The last one is the latest, and decides. */
export function findOutcomes(runs: readonly LoggedRun[], step: Step): StepOutcome[] {
  const wanted = digestStep(step);
  return runs.flatMap(({ outcomes }) => outcomes).filter(({ digest }) => digest === wanted)
    .sort((a, b) => a.endedAt - b.endedAt);
}

function appendLine(path: string, word: string, ...fields: readonly string[]): void {
  const line = [word, new Date().toISOString(), ...fields].map((text) => text.replace(/\s/g, " "));
  Deno.writeTextFileSync(path, `${line.join("\t")}\n`, { append: true });
}

/** With other files or seeds, a step of the same name is another step. */
function digestStep(step: Step): string {
  const words = [step.name, ...step.arguments].join("\0");
  return createHash("sha256").update(words).digest("hex").slice(0, 12);
}

function describeCommit(): string {
  const args = ["describe", "--always", "--dirty"];
  const { stdout } = new Deno.Command("git", { args }).outputSync();
  return new TextDecoder().decode(stdout).trim() || "unknown";
}
