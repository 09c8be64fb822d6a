/**
 * `deno task test [--slow]` runs one of two tiers. The first has the
 * checks, the cores, the scenarios and the demo. `--slow` has the drivers, the API, the command line,
 * whole daemons, lab hosts, simulations, and a sample of the mutants. Both are the same for every commit.
 * `--series` is the run before a release: both tiers with a fresh seed, every mutant, and the long
 * tests that the tiers leave out. That takes hours.
 *
 * Every failure is final, except for a timeout of a test's set-up. The last lines name what sat out,
 * and each retry, skip and failure; the very last is `N passed, N failed`, and `N skipped` if any are.
 *
 * `--only TEXT`: only the steps, of either tier and however long, whose name or one of whose files contains
 * the text. `--except TEXT`: not those steps. Both may be given several times.
 * `--list`: prints the steps instead of running them.
 * `--seed N`: draws other random cases and mutants, or repeats those of a series.
 * `--resume FILE`: notes the seed and each step that passes in this file, and leaves out those that it has.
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
import { SEED_MAX, SEED_VARIABLE, testSeed } from "../tests/support/seed.ts";
import { BUILT_VARIABLE } from "./build/build_file.ts";
import { SERIES_ONLY } from "./checks/long_tests.ts";
import { PassedSteps } from "./checks/passed_steps.ts";
import { killGroupsOnExit } from "./checks/process_group.ts";
import { runAndReport } from "./checks/run.ts";
import { listSeries } from "./checks/series.ts";
import type { Step } from "./checks/steps.ts";
import { buildStep, fastTier, slowTier, type TierOptions } from "./checks/tiers.ts";
import { parseArguments, refuseArguments, wholeArgument } from "./usage.ts";

const { values } = parseArguments({
  options: {
    slow: { type: "boolean", default: false },
    only: { type: "string", multiple: true },
    except: { type: "string", multiple: true },
    series: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    seed: { type: "string" },
    resume: { type: "string" },
    seeds: { type: "string", default: "40" },
    lanes: { type: "string", default: "2" },
    strict: { type: "boolean", default: false },
  },
});
const seeds = wholeArgument("seeds", values.seeds);
const lanes = wholeArgument("lanes", values.lanes);
const earlier = values.resume === undefined ? null : openPassedSteps(values.resume);
const seed = earlier?.seed ?? chooseSeed();

const folder = Deno.makeTempDirSync({ prefix: "pentad-test-" });
killGroupsOnExit();
addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
const options = { seed, seeds, folder };
const { steps, omitted } = chooseSteps(options);
if (values.list) {
  for (const step of steps) console.log([step.name, ...filesOf(step)].join("\n  "));
  for (const step of omitted) console.log(`sits out: ${step}`);
  Deno.exit(0);
}
Deno.env.set(SEED_VARIABLE, String(seed));
const passed = await runAndReport(steps, {
  seed,
  lanes,
  build: steps.every((step) => step.computes) || takeBuilt(options) ? null : buildStep(options),
  strict: values.strict,
  omitted,
  onResult: (result) => earlier?.add(result),
  uncovered: existsSync("/dev/watchdog") ? [] : ["hardware watchdog: no /dev/watchdog"],
});
Deno.exit(passed ? 0 : 1);

function chooseSeed(): number {
  if (values.seed !== undefined) return wholeArgument("seed", values.seed, SEED_MAX);
  return values.series ? randomInt(1, SEED_MAX) : testSeed();
}

function openPassedSteps(path: string): PassedSteps {
  const wanted = chooseSeed();
  const found = PassedSteps.open(path, wanted) ??
    refuseArguments(`${path} was not written by --resume`);
  if (values.seed === undefined || found.seed === wanted) return found;
  return refuseArguments(`${path} belongs to the seed ${found.seed}`);
}

function chooseSteps(options: TierOptions): { steps: Step[]; omitted: string[] } {
  const { only = [], except = [], slow, series } = values;
  const [first, second, long] = [fastTier(options), slowTier(options), listSeries(options)];
  const all = series ? long : [...first, ...second];
  // Otherwise a misspelt name would look like a success.
  const unknown = [...only, ...except].find((text) => !all.some((step) => matches(step, [text])));
  if (unknown !== undefined) refuseArguments(`no step has "${unknown}" in its name or its files`);
  const tier = slow ? second.filter(({ name }) => !SERIES_ONLY.includes(name)) : first;
  const wanted = only.length > 0 ? all.filter((step) => matches(step, only)) : series ? long : tier;
  const resting = slow && wanted === tier
    ? long.filter(({ name }) => ![...first, ...tier].some((step) => step.name === name))
    : [];
  const findExcuse = (step: Step) => {
    const commit = earlier?.findCommit(step);
    if (commit !== undefined) return `passed at ${commit}`;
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
