/**
 * `deno task test`: runs all checks and tests that this machine can run. Prints what it skipped and
 * why, and ends with `N passed, N failed`. `--seeds N`: number of seeds of each kind (default 40).
 * `--minutes N`: skips, and reports, the steps that would make the whole run take longer than N
 * minutes (default 40).
 *
 * @module
 */
import {
  COPY_SEEDS,
  CROWD_SEEDS,
  DISK_SEEDS,
  failureLines,
  GROUP_SEEDS,
  LARGE_CROWD_SEEDS,
  loadedStep,
  partsOf,
  PROCESSORS,
  REMOTE_SEEDS,
  runStep,
  simStep,
  STATIC_STEPS,
  type Step,
  type StepResult,
  testStep,
  UNIT_STEPS,
  WITNESS_SEEDS,
} from "./checks/steps.ts";
import { buildFile, BUILT_VARIABLE, UNPACKING } from "./build/build_file.ts";
import { labMissing } from "./lab/missing.ts";
import { lookAgain } from "./checks/retry_flaky.ts";
import { parseArguments, refuseArguments } from "./usage.ts";

const started = performance.now();
const { values } = parseArguments({
  options: { seeds: { type: "string", default: "40" }, minutes: { type: "string", default: "40" } },
});
const seeds = wholeNumber("seeds");
const minutes = wholeNumber("minutes");

function wholeNumber(option: keyof typeof values): number {
  const value = Number(values[option]);
  if (!Number.isSafeInteger(value) || value < 1) {
    refuseArguments(`--${option} takes a whole number`);
  }
  return value;
}

function script(name: string, file: string, ...words: readonly string[]) {
  return {
    name,
    arguments: ["run", "-A", "--no-check", `scripts/${file}`, ...words],
    show: true,
    minutesMax: 20,
  };
}

/**
 * One mutant in this many is run, because running all of them takes as long as all other steps
 * combined.
 */
const MUTANTS_EVERY = 16;
const JUDGEMENT = "tests/lab/judgement_test.ts";
const MACHINES = "tests/lab/machines_test.ts";
const TRIO = ["witness", "fencing", "copies"].map((name) => `tests/lab/${name}_test.ts`);
const folder = Deno.makeTempDirSync({ prefix: "pentad-test-" });
/**
 * Path of the single executable. A daemon started from it takes only three quarters of the CPU time
 * of a daemon started from the sources.
 */
const BUILT = `${folder}/pentad`;
const clusters = [
  ...partsOf("host drivers on the real system", ["tests/host"], 1).map((part) => loadedStep(part)),
  ...partsOf("whole daemons", ["tests/daemon"], 12).map((part) => ({
    ...loadedStep(part),
    env: { PENTAD_EXECUTABLE: BUILT, PENTAD_CACHE: `${folder}/cache` },
  })),
  ...partsOf("edges: API and command line", ["tests/api", "tests/cli"], 2).map((part) =>
    loadedStep(part)
  ),
  script("the one file on a bare machine", "blackbox.ts", "--quick"),
  { name: "demo", arguments: ["task", "demo"], show: true },
].map((step) => ({ ...step, clock: true, minutesMax: 15 }));
/** Tests on lab hosts that depend on real clocks more than all others do, so they run last. */
const labs = [
  { ...testStep("lab: the judgement of a pair", JUDGEMENT), needsMinutes: 8 },
  {
    ...testStep("lab: all else", `--ignore=${[JUDGEMENT, MACHINES, ...TRIO].join()}`, "tests/lab"),
    needsMinutes: 6,
  },
].map((step) => ({ ...step, clock: true, show: true, minutesMax: 20 }));
/**
 * Tests on lab hosts that mostly wait for leases and watchdogs to expire: they need a third of one
 * processor. In one process, the tests share their lab hosts.
 */
const waiting = [
  { ...loadedStep({ name: "lab: two machines and a witness", files: TRIO }), needsMinutes: 16 },
  { ...testStep("lab: the one file", MACHINES), needsMinutes: 6 },
].map((step) => ({ ...step, clock: true, show: true, minutesMax: 25 }));
/** Steps that only compute get the processor time that the other steps leave unused. */
const computing = [
  ...STATIC_STEPS,
  ...UNIT_STEPS,
  simStep(seeds),
  DISK_SEEDS,
  WITNESS_SEEDS,
  REMOTE_SEEDS,
  COPY_SEEDS,
  CROWD_SEEDS,
  LARGE_CROWD_SEEDS,
  GROUP_SEEDS,
  script(`each ${MUTANTS_EVERY}th mutant`, "mutants.ts", "--every", String(MUTANTS_EVERY)),
].map((step) => ({ ...step, computes: true, minutesMax: 40 }));

const skipped: string[] = [];
if (!exists("/dev/watchdog")) skipped.push("hardware watchdog: this host has no /dev/watchdog");
const noLab = labMissing();
if (noLab !== null) skipped.push(`lab hosts, SCSI reservations of real disks: ${noLab}`);
if (!exists("/dev/fuse")) skipped.push("FUSE mounts: this host has no /dev/fuse");

const results: StepResult[] = [];
let counted: readonly StepResult[] = results;
/** Runs one step after another, until none is left. */
async function inOrder(steps: (Step & { readonly needsMinutes?: number })[]): Promise<void> {
  for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
    const end = (performance.now() - started) / 60_000 + (step.needsMinutes ?? 0);
    if (end <= minutes) results.push(await runStep(step));
    else skipped.push(`${step.name}: ${minutes} minutes would not do (--minutes N)`);
  }
}
try {
  Deno.env.set(BUILT_VARIABLE, await buildFile(BUILT, { flags: UNPACKING }));
  const background = Array.from({ length: PROCESSORS }, () => inOrder(computing));
  // Two cluster steps keep two processors busy; the waiting lab hosts leave them enough CPU time.
  await Promise.all([inOrder(clusters), inOrder(clusters), inOrder(waiting)]);
  await Promise.all([inOrder(labs), inOrder(labs)]);
  await Promise.all(background);
  counted = await lookAgain(results);
} finally {
  Deno.removeSync(folder, { recursive: true });
}
for (const why of skipped) console.log(`skipped  ${why}`);
function sum(pick: (result: StepResult) => number): number {
  return counted.reduce((total, result) => total + pick(result), 0);
}
const ignored = sum((result) => result.skipped);
if (ignored > 0) console.log(`skipped  ${ignored} tests; each prints its reason above`);
// CI shows only the end of a long log, so the causes come last.
for (const result of counted) {
  if (result.failed > 0) {
    for (const line of failureLines(result)) console.log(`FAILED   ${line}`);
  }
}
const failed = sum((result) => result.failed);
console.log(`${sum((result) => result.passed)} passed, ${failed} failed`);
if (failed > 0) Deno.exit(1);

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}
