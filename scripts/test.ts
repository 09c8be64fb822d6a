/**
 * `deno task test [--slow]` runs one of two tiers, which together have all tests. The first has the
 * checks, the cores, the drivers, the API and the command line. `--slow` has whole daemons, lab
 * hosts, more simulations, and a sample of the mutants.
 *
 * Every failure is final, except for a timeout of a test's set-up. The last lines name each retry,
 * skip and failure; the very last is `N passed, N failed`, and `N skipped` if there are any.
 *
 * `--only TEXT`: only the steps, of either tier, whose name or one of whose files contains the text.
 * It may be given several times. `--list`: prints the steps instead of running them.
 * `--seed N`: repeats the seeds and mutants of a run; by default, the commit decides them.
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
import { existsSync } from "node:fs";
import { commitSeed, SEED_MAX, SEED_VARIABLE } from "../tests/support/seed.ts";
import { BUILT_VARIABLE } from "./build/build_file.ts";
import { killGroupsOnExit } from "./checks/process_group.ts";
import { runAndReport } from "./checks/run.ts";
import type { Step } from "./checks/steps.ts";
import { buildStep, fastTier, slowTier, type TierOptions } from "./checks/tiers.ts";
import { parseArguments, refuseArguments, wholeArgument } from "./usage.ts";

const { values } = parseArguments({
  options: {
    slow: { type: "boolean", default: false },
    only: { type: "string", multiple: true },
    list: { type: "boolean", default: false },
    seed: { type: "string" },
    seeds: { type: "string", default: "40" },
    lanes: { type: "string", default: "2" },
    strict: { type: "boolean", default: false },
  },
});
const seeds = wholeArgument("seeds", values.seeds);
const lanes = wholeArgument("lanes", values.lanes);
const seed = values.seed === undefined
  ? commitSeed()
  : wholeArgument("seed", values.seed, SEED_MAX);

const folder = Deno.makeTempDirSync({ prefix: "pentad-test-" });
killGroupsOnExit();
addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
const options = { seed, seeds, folder };
const steps = chosenSteps(options);
if (values.list) {
  for (const step of steps) console.log([step.name, ...filesOf(step)].join("\n  "));
  Deno.exit(0);
}
Deno.env.set(SEED_VARIABLE, String(seed));
const passed = await runAndReport(steps, {
  seed,
  lanes,
  build: steps.every((step) => step.computes) || takeBuilt(options) ? null : buildStep(options),
  strict: values.strict,
  uncovered: existsSync("/dev/watchdog") ? [] : ["hardware watchdog: no /dev/watchdog"],
});
Deno.exit(passed ? 0 : 1);

function chosenSteps(options: TierOptions): Step[] {
  const { only, slow } = values;
  if (only === undefined) return slow ? slowTier(options) : fastTier(options);
  const all = [...fastTier(options), ...slowTier(options)];
  const matches = (step: Step, text: string) =>
    [step.name, ...filesOf(step)].some((each) => each.includes(text));
  // Otherwise a misspelt name would look like a success.
  const unknown = only.find((text) => !all.some((step) => matches(step, text)));
  if (unknown !== undefined) refuseArguments(`no step has "${unknown}" in its name or its files`);
  return all.filter((step) => only.some((text) => matches(step, text)));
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
