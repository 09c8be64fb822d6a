/**
 * `deno task test [--slow]` runs one of two tiers. The first has the checks, the cores, some simulations
 * and the demo. `--slow` has the drivers, the API, the command line, whole daemons, lab hosts,
 * simulations, and a sample of the mutants. Both are the same for every commit.
 * `--series` is the run before a release: both tiers with a fresh seed, every mutant, and the long
 * tests that the tiers leave out. That takes hours.
 *
 * Every failure is final, except for a timeout of a test's set-up. The last lines name what sat out,
 * and each retry, skip and failure; the very last is `N passed, N failed`, and `N skipped` if any are.
 *
 * `--only TEXT`: only the steps, of either tier and however long, whose name or one of whose files contains
 * the text. `--except TEXT`: not those steps. Both may be given several times.
 * `--list`: prints the steps and their durations instead of running them.
 * `--seed N`: draws other random cases and mutants, or repeats those of a series.
 * `--resume FILE`: notes the seed and how each step ends in this file, and leaves out those that have passed.
 * `--part K/N`: only part K of the series' N parts. It needs `--resume`, and the same `--seed` as the others.
 * `--join FILE…`: runs nothing, but reports on the series from the files of `--resume`. It fails unless
 * every step has passed.
 * `--record`: saves the duration of each step that has passed in this run, or in the files of `--join`.
 * `--seeds N`: number of seeds for the usual clusters (default 40).
 * `--lanes N`: number of steps with real clocks that run at the same time (default 2), besides one
 * that mostly waits.
 * `--strict`: a skip fails the run, unless the machine cannot have what is missing.
 *
 * PENTAD_BUILT may name an executable that was built from this tree with `--unpacking`; the run then
 * builds none.
 *
 * @module
 */
import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { readableText } from "../mod/host/linux/fs/readable.ts";
import { SEED_MAX, SEED_VARIABLE, testSeed } from "../tests/support/seed.ts";
import { BUILT_VARIABLE } from "./build/build_file.ts";
import { CLOCKED_AT_ONCE } from "./checks/lanes.ts";
import { SERIES_ONLY } from "./checks/long_tests.ts";
import { killGroupsOnExit } from "./checks/process_group.ts";
import { listStrictFailures } from "./checks/report.ts";
import { runAndReport } from "./checks/run.ts";
import {
  describeDuration,
  measureStep,
  readDurations,
  recordDurations,
} from "./checks/series/durations.ts";
import { joinRuns } from "./checks/series/joined_report.ts";
import { describeDivision, describePlan, divideSteps } from "./checks/series/plan.ts";
import {
  findOutcomes,
  logResult,
  logRun,
  readRunLog,
  type RunLog,
} from "./checks/series/run_log.ts";
import { listSeries } from "./checks/series/steps.ts";
import type { Step, StepResult } from "./checks/steps.ts";
import { buildStep, fastTier, slowTier, type TierOptions } from "./checks/tiers.ts";
import { parseArguments, refuseArguments, wholeArgument } from "./usage.ts";

/** The series has fewer steps than this, so further parts would be empty. */
const PARTS_MAX = 1000;

interface NamedLog extends RunLog {
  readonly path: string;
}

/** The steps of a run, and those that it leaves out, each with the reason. */
interface Selection {
  readonly steps: readonly Step[];
  readonly omitted: readonly string[];
}

const { values, positionals: joined } = parseArguments({
  allowPositionals: true,
  options: {
    slow: { type: "boolean", default: false },
    only: { type: "string", multiple: true },
    except: { type: "string", multiple: true },
    series: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    seed: { type: "string" },
    resume: { type: "string" },
    part: { type: "string" },
    join: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
    seeds: { type: "string", default: "40" },
    lanes: { type: "string", default: String(CLOCKED_AT_ONCE) },
    strict: { type: "boolean", default: false },
  },
});
const seeds = wholeArgument("seeds", values.seeds);
const lanes = wholeArgument("lanes", values.lanes);
const isSeries = values.series || values.part !== undefined;
const [part, parts] = readPart(values.part ?? "1/1");
const logs = readLogs();
checkCombination();
const seed = chooseSeed();
const runs = logs.flatMap((log) => log.runs);
const durations = readDurations();

const folder = Deno.makeTempDirSync({ prefix: "pentad-test-" });
killGroupsOnExit();
addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
const options = { seed, seeds, folder };
const series = listSeries(options);
if (values.join) Deno.exitCode = printJoinedReport() ? 0 : 1;
else if (values.list) printList(chooseSteps());
else Deno.exit(await run(chooseSteps()) ? 0 : 1);

function readPart(text: string): [part: number, parts: number] {
  const [, part = "", parts = ""] = /^(\d+)\/(\d+)$/.exec(text) ??
    refuseArguments("--part takes a part and the number of parts, such as 2/5");
  const count = wholeArgument("part", parts, PARTS_MAX);
  if (Number(part) === 0) refuseArguments(`the parts are numbered from 1 to ${count}`);
  return [wholeArgument("part", part, count), count];
}

/** Reads the files of `--join`, or that of `--resume` unless it is new. */
function readLogs(): NamedLog[] {
  if (values.join && joined.length === 0) refuseArguments("--join needs the files of --resume");
  if (!values.join && joined.length > 0) refuseArguments(`"${joined[0]}" is no option`);

  const resumed = values.resume !== undefined && readableText(values.resume) ? [values.resume] : [];
  return [...new Set(values.join ? joined : resumed)].map(readLog);
}

function readLog(path: string): NamedLog {
  try {
    const log = readRunLog(path);
    for (const line of log.damaged) console.log(`${path}:${line} is damaged, and does not count`);
    return { ...log, path };
  } catch (error) {
    return refuseArguments(`cannot read ${path}: ${(error as Error).message}`);
  }
}

function checkCombination(): void {
  const { join, list, only, except, resume, record } = values;
  if (join && (list || only || except || resume || values.part)) {
    refuseArguments("--join reports on the whole series, and selects no steps");
  }
  if (values.part === undefined || list) return;

  if (resume === undefined) refuseArguments("--part needs --resume FILE, which --join reads later");
  if (values.seed === undefined && logs.length === 0) {
    refuseArguments(`all parts need the same seed, such as --seed ${randomInt(1, SEED_MAX)}`);
  }
  if (record) refuseArguments("--record would change the parts; use it with --join at the end");
}

function chooseSeed(): number {
  const given = values.seed === undefined ? [] : [wholeArgument("seed", values.seed, SEED_MAX)];
  const [first, ...others] = new Set([...logs.map((log) => log.seed), ...given]);
  if (others.length > 0) {
    const sources = [
      ...logs.map((log) => `${log.path} has ${log.seed}`),
      ...given.map((each) => `--seed is ${each}`),
    ];
    refuseArguments(`a run has one seed, but ${sources.join(", and ")}`);
  }
  return first ?? (isSeries ? randomInt(1, SEED_MAX) : testSeed());
}

function chooseSteps(): Selection {
  const { only = [], except = [], slow } = values;
  const [first, second] = [fastTier(options), slowTier(options)];
  const all = isSeries
    ? divideSteps(series, durations, parts)[part - 1] ?? []
    : [...first, ...second];
  // Otherwise a misspelt name would look like a success. Every part accepts the same `--except`.
  const unknown = findUnknown([...only, ...except], isSeries ? series : all);
  if (unknown !== undefined) refuseArguments(`no step has "${unknown}" in its name or its files`);
  const elsewhere = findUnknown(only, all);
  if (elsewhere !== undefined) {
    const at = divideSteps(series, durations, parts)
      .findIndex((steps) => steps.some((step) => matches(step, [elsewhere])));
    refuseArguments(`"${elsewhere}" is in part ${at + 1}/${parts}, not in part ${part}/${parts}`);
  }

  const tier = slow ? second.filter(({ name }) => !SERIES_ONLY.includes(name)) : first;
  const usual = isSeries ? all : tier;
  const wanted = only.length > 0 ? all.filter((step) => matches(step, only)) : usual;
  const resting = slow && wanted === tier
    ? series.filter(({ name }) => ![...first, ...tier].some((step) => step.name === name))
    : [];
  const findExcuse = (step: Step) => {
    const latest = findOutcomes(runs, step).at(-1);
    if (latest?.passed) return `passed at ${latest.commit}`;
    return matches(step, except) ? "--except" : null;
  };
  return {
    steps: wanted.filter((step) => findExcuse(step) === null),
    omitted: [
      ...resting.map(({ name }) => `${name} (--series runs it)`),
      ...wanted.filter(findExcuse).map((step) => `${step.name} (${findExcuse(step)})`),
    ],
  };
}

function printList({ steps, omitted }: Selection): void {
  for (const step of steps) {
    console.log([step.name, describeDuration(durations, step), ...filesOf(step)].join("\n  "));
  }
  for (const step of omitted) console.log(`sits out: ${step}`);
  console.log(describePlan(steps, durations));
  if (isSeries) console.log(describeDivision(series, durations));
}

async function run({ steps, omitted }: Selection): Promise<boolean> {
  const { resume } = values;
  const measured = new Map<string, number>();
  const onResult = (result: StepResult) => {
    if (resume !== undefined) logResult(resume, result);
    if (listStrictFailures(result).length === 0) {
      measured.set(result.step.name, measureStep(result));
    }
  };
  const needsBuild = steps.some((step) => step.env?.[BUILT_VARIABLE] !== undefined);
  const uncovered = existsSync("/dev/watchdog") ? [] : ["hardware watchdog: no /dev/watchdog"];

  Deno.env.set(SEED_VARIABLE, String(seed));
  if (resume !== undefined) beginLog(resume, uncovered);
  if (isSeries) console.log(describePlan(steps, durations));
  const passed = await runAndReport(steps, {
    seed,
    lanes,
    build: needsBuild && !takeBuilt(options) ? buildStep(options) : null,
    strict: values.strict,
    omitted,
    onResult,
    uncovered,
  });

  if (values.record) recordDurations(series, measured);
  return passed;
}

function beginLog(path: string, uncovered: readonly string[]): void {
  try {
    logRun(path, seed, `${part}/${parts}`, uncovered);
  } catch (error) {
    refuseArguments(`cannot write ${path}: ${(error as Error).message}`);
  }
}

function printJoinedReport(): boolean {
  const { lines, passed, measured } = joinRuns(series, runs);
  console.log([`seed ${seed}`, ...lines].join("\n"));
  if (!values.record) return passed;

  if (passed || runs.every((run) => run.part === "1/1")) {
    recordDurations(series, measured);
    console.log(`durations.tsv now has the durations of these ${measured.size} steps`);
  } else console.log("--record would change the parts, so it waits until every step has passed");
  return passed;
}

function findUnknown(texts: readonly string[], steps: readonly Step[]): string | undefined {
  return texts.find((text) => !steps.some((step) => matches(step, [text])));
}

function matches(step: Step, texts: readonly string[]): boolean {
  return [step.name, ...filesOf(step)].some((each) => texts.some((text) => each.includes(text)));
}

/** Puts an executable that the caller has built where the steps expect it; false if there is none. */
function takeBuilt({ folder }: TierOptions): boolean {
  const built = Deno.env.get(BUILT_VARIABLE);
  if (!built) return false;
  console.log(`The tests use ${built}, which ${BUILT_VARIABLE} names`);
  Deno.copyFileSync(built, `${folder}/pentad`);
  Deno.env.delete(BUILT_VARIABLE);
  return true;
}

function filesOf(step: Step): string[] {
  return step.arguments.filter((word) => word.endsWith("_test.ts"));
}
