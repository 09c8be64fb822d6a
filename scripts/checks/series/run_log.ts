/**
 * The file of `--resume`, which remembers how each step has ended. With it, a run of many hours goes
 * on after an interruption or a repair, and `--join` sums up parts that ran on different machines.
 *
 * The first line has the seed. The others are only ever appended, and tabs divide their fields:
 *
 *     run     START  COMMIT  PART     UNCOVERED…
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
  /** What no step could cover on its machine, each as `what: reason`. */
  readonly uncovered: readonly string[];
  readonly outcomes: readonly StepOutcome[];
}

/** The content of the file. */
export interface RunLog {
  readonly seed: number;
  readonly runs: readonly LoggedRun[];
  /** The numbers of the lines that were left out, such as one that a crash has cut off. */
  readonly damaged: readonly number[];
}

const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/.source;
const RUN_LINE = new RegExp(`^run\t(${TIME})\t(\\S+)\t(\\d+/\\d+)(?:\t(.+))?$`);
const OUTCOME_LINE = new RegExp(`^(passed|failed)\t(${TIME})\t(\\w{12})\t(\\d+)\t(.+)$`);

/** Reads the file; throws if it is missing, is some other file, or mixes seeds. */
export function readRunLog(path: string): RunLog {
  const lines = Deno.readTextFileSync(path).replace(/^\uFEFF/, "").split(/\r?\n/);
  const seed = readSeed(lines.find((line) => line.trim() !== "") ?? "");
  if (seed === null) throw new Error("It was not written by --resume, as it has no seed");

  const runs: LoggedRun[] = [];
  const damaged: number[] = [];
  let current: { readonly commit: string; readonly outcomes: StepOutcome[] } | null = null;
  for (const [at, line] of lines.entries()) {
    const further = readSeed(line);
    if (further !== null && further !== seed) {
      throw new Error(`It mixes the seeds ${seed} and ${further}`);
    }
    if (further !== null || line.trim() === "") continue;

    const [, time = "", commit = "", part, notes] = RUN_LINE.exec(line) ?? [];
    const outcome = current && parseOutcome(line, current.commit);
    if (part !== undefined) {
      current = { commit, outcomes: [] };
      const uncovered = notes?.split("\t") ?? [];
      runs.push({ ...current, part, startedAt: Date.parse(time), uncovered });
    } else if (outcome) current?.outcomes.push(outcome);
    else {
      damaged.push(at + 1);
      // The steps that follow must not count for the commit of the run before.
      if (line.startsWith("run")) current = null;
    }
  }
  return { seed, runs, damaged };
}

function readSeed(line: string): number | null {
  const [, seed] = /^seed (\d+)$/.exec(line) ?? [];
  return seed === undefined ? null : Number(seed);
}

function parseOutcome(line: string, commit: string): StepOutcome | null {
  const [, word, time = "", digest = "", seconds, rest] = OUTCOME_LINE.exec(line) ?? [];
  if (rest === undefined) return null;

  const [name = "", ...notes] = rest.split("\t");
  const ending = { passed: word === "passed", commit, endedAt: Date.parse(time) };
  return { name, digest, seconds: Number(seconds), notes, ...ending };
}

/** Notes the start of a run, and creates the file if it is missing. */
export function logRun(
  path: string,
  seed: number,
  part: string,
  uncovered: readonly string[] = [],
): void {
  // The newline also ends a last line that an editor or a crash has left open.
  Deno.writeTextFileSync(path, readableText(path) ? "\n" : `seed ${seed}\n`, { append: true });
  appendLine(path, "run", describeCommit(), part, ...uncovered);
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
