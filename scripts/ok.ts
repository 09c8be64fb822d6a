/**
 * `deno task ok`: format, lint, import direction, types, and the unit tests, scenarios and simulated
 * seeds that depend on what has changed since the main branch; with `--all`, all of them. Writes
 * nothing.
 *
 * @module
 */
import { FEWER_RUNS } from "../tests/support/runs.ts";
import { killGroupsOnExit } from "./checks/process_group.ts";
import { changedFiles, relatedTo } from "./checks/related.ts";
import { usualSeeds } from "./checks/seed_steps.ts";
import { PROCESSORS, runSteps, STATIC_STEPS, type Step, UNIT_STEPS } from "./checks/steps.ts";
import { readSources } from "./checks/tidy.ts";
import { parseArguments } from "./usage.ts";

/** Number of simulated seeds for each cluster shape. */
const SEEDS = 25;
const SIMULATOR = "scripts/sim.ts";

const { values } = parseArguments({ options: { all: { type: "boolean", default: false } } });
killGroupsOnExit();
Deno.env.set(FEWER_RUNS, "1");
const changed = values.all ? null : changedFiles();
const related = changed === null ? null : relatedTo(changed, readSources("."));
const tests = [...UNIT_STEPS.slow, ...UNIT_STEPS.first]
  .flatMap((step) => related === null ? step : onlyOf(step, related));
const seeds = related?.has(SIMULATOR) === false ? [] : [{ ...usualSeeds(1, SEEDS), show: false }];
const results = await runSteps([...STATIC_STEPS, ...seeds, ...tests], PROCESSORS);
if (related !== null) {
  console.log("Tests that depend on nothing that has changed were left out; --all runs them, too");
}
if (results.some(({ failed }) => failed > 0)) Deno.exit(1);

/** The step with only those test files that are in `related`; none if no file is left. */
function onlyOf(step: Step, related: ReadonlySet<string>): Step[] {
  const at = step.arguments.indexOf("--") + 1;
  const files = step.arguments.slice(at).filter((path) => related.has(path));
  return files.length === 0 ? [] : [{
    ...step,
    arguments: [...step.arguments.slice(0, at), ...files],
  }];
}
