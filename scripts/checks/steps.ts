/** Runs the steps of `ok` and `test`, and counts what passed. @module */

import { processorTime } from "../lab/processor_time.ts";
import { LONG_UNIT_TESTS } from "./long_tests.ts";
import { runInGroup } from "./process_group.ts";
import {
  type Failure,
  lastTest,
  readFailures,
  readSummary,
  slowest,
  type Summary,
} from "./test_output.ts";

/** One command to run. */
export interface Step {
  readonly name: string;
  readonly arguments: readonly string[];
  /** Environment variables, besides those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** The output ends with the summary line of `deno test`, from which the tests are counted. */
  readonly tests?: boolean;
  /** Print the output even if the step succeeds. */
  readonly show?: boolean;
  /** Minutes after which the step counts as hung; default {@link MINUTES_MAX}. */
  readonly minutesMax?: number;
  /** The step only computes, so steps that depend on clocks take precedence on the processors. */
  readonly computes?: boolean;
  /** The step mostly waits and tolerates a busy machine, so it runs in a lane of its own. */
  readonly waits?: boolean;
  /** The step needs most of two cores, so only one step that waits, and one twin, run beside it. */
  readonly heavy?: boolean;
  /** The step runs the twin's hosts for long, which take about half a core. */
  readonly twin?: boolean;
}

/** Default time limit for a step, in minutes. No step takes half of it, even on a slow machine. */
const MINUTES_MAX = 10;

/**
 * The prefix of a command that gets only the processor time that other steps leave. If the kernel
 * shares time by sessions (sched_autogroup_enabled, sched(7)), a low priority counts only within a
 * session, so the step lowers the priority of its own session too.
 */
const LEFTOVERS = [
  "chrt",
  "-i",
  "0",
  "sh",
  "-c",
  'echo 19 2> /dev/null > /proc/self/autogroup; exec "$@"',
  "sh",
];

/**
 * The PATH for all steps. System directories come first, because a version manager's wrapper can
 * take ten times as long to start as the program itself.
 */
const PATH = `/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin:${Deno.env.get("PATH") ?? ""}`;

/** A step that takes longer than this many seconds lists its slowest tests. */
const SLOW_SECONDS = 60;

/** The result of a step. */
export interface StepResult extends Summary {
  readonly step: Step;
  /** Everything that the step printed. */
  readonly output: string;
  readonly seconds: number;
  /** The processor time of the step, and of the processes that it has waited for. */
  readonly processorSeconds: number;
  readonly failures: readonly Failure[];
  /** Where the step was when it reached its time limit; null if it ended by itself. */
  readonly timeout: string | null;
  /** The tests that ran a second time because their set-up timed out: `retry_flaky.ts`. */
  readonly retried: readonly string[];
}

/** Processor time of all steps that have finished, in seconds. */
let counted = 0;

/**
 * Runs `deno` with the step's arguments; prints the output if the step failed or has `show`. While
 * the step runs, its output goes to a file, which is kept if `logs` names a directory for it.
 */
export async function runStep(step: Step, logs?: string): Promise<StepResult> {
  const started = performance.now();
  const prefix = `${step.name.replace(/\W+/g, "-")}-`;
  const place = logs === undefined ? {} : { dir: logs };
  const log = Deno.makeTempFileSync({ ...place, prefix, suffix: ".log" });
  const { success, timedOut } = await runInGroup(
    [...(step.computes ? LEFTOVERS : []), Deno.execPath(), ...step.arguments],
    {
      env: { ...step.env, DENO_NO_UPDATE_CHECK: "1", NO_COLOR: "1", PATH },
      log,
      limitMs: (step.minutesMax ?? MINUTES_MAX) * 60_000,
    },
  );
  // The kernel adds a child's time when the child has exited, so the difference is this step's.
  const before = counted;
  counted = processorTime(Deno.pid).ended;
  const processorSeconds = counted - before;
  const output = Deno.readTextFileSync(log);
  const timeout = timedOut ? describeTimeout(output, log) : null;
  if (logs === undefined) Deno.removeSync(log);
  const seconds = (performance.now() - started) / 1000;
  const counts = countsOf(step, success, output);
  const ok = counts.failed === 0;
  if (!ok || step.show) console.log(output.trimEnd());
  const times = `${seconds.toFixed(1)} s, processor ${processorSeconds.toFixed(0)} s`;
  console.log(`${ok ? "ok    " : "FAILED"} ${step.name} (${times})`);
  if (timeout !== null) console.log(`       ${timeout}`);
  if (ok && seconds > SLOW_SECONDS) {
    for (const slow of slowest(output)) console.log(`       ${slow}`);
  }
  const failures = readFailures(output);
  return { ...counts, step, output, seconds, processorSeconds, failures, timeout, retried: [] };
}

function countsOf(step: Step, success: boolean, output: string): Summary {
  if (!step.tests) return { passed: success ? 1 : 0, failed: success ? 0 : 1, skipped: 0 };
  // Without a summary, the process has ended before its tests did, whatever its exit code is.
  const counts = readSummary(output) ?? { passed: 0, failed: 1, skipped: 0 };
  // A run that failed without a failed test (because of a leak or a type error, for example) counts
  // as one failure.
  return success ? counts : { ...counts, failed: Math.max(1, counts.failed) };
}

/** The time since the last output tells a test that hangs from a step that is merely slow. */
function describeTimeout(output: string, log: string): string {
  const silentMs = Date.now() - (Deno.statSync(log).mtime?.getTime() ?? 0);
  const test = lastTest(output);
  const where = test === null ? "" : ` in "${test}"`;
  return `reached its time limit${where}, ${(silentMs / 1000).toFixed(0)} s after its last output`;
}

/** The step that checks the types. */
export const TYPES_STEP: Step = {
  name: "types",
  arguments: ["check", "main.ts", "mod", "tests", "scripts"],
};

/** The steps that check the sources without running them. None of these steps writes a file. */
export const STATIC_STEPS: readonly Step[] = [
  { name: "format", arguments: ["fmt", "--check"] },
  { name: "lint", arguments: ["lint"] },
  { name: "import direction", arguments: ["run", "-A", "scripts/checks/imports.ts"] },
  { name: "tidy", arguments: ["run", "-A", "scripts/checks/tidy.ts"] },
  TYPES_STEP,
];

/** Flags for `deno` that replace the encryption by a fast stand-in, for simulated clusters only. */
export const FAST_CRYPTO = ["--import-map", "scripts/sim/fast_crypto.json"];
/** Arguments for `deno` before the name of a script that simulates clusters. */
export const RUN_SEEDS = ["run", "-A", "--no-check", ...FAST_CRYPTO];

/** Number of steps or simulations that run at the same time. */
export const PROCESSORS = Math.max(2, navigator.hardwareConcurrency);

/** Creates a step that is one run of `deno test` over some directories. */
export function testStep(name: string, ...folders: readonly string[]): Step {
  return { name, arguments: ["test", "-A", "--no-check", ...folders], tests: true };
}

/** The directories whose tests use the machine and its clocks. */
export const MACHINE_FOLDERS = {
  drivers: ["tests/host", "tests/api", "tests/cli", "tests/proxmox"],
  daemons: ["tests/daemon"],
  labs: ["tests/lab"],
  twin: ["tests/twin"],
} as const;

/** True if a test needs sockets, mounts, root or real clocks. */
export function usesMachine(file: string): boolean {
  return !file.startsWith("tests/twin/unit/") &&
    Object.values(MACHINE_FOLDERS).flat().some((folder) => file.startsWith(`${folder}/`));
}

/** All other tests. New directories are included automatically, so no test is forgotten. */
const { units = [], longUnits = [], scenarios = [], simulations = [], tools = [] } = Object.groupBy(
  testsIn("tests").filter((file) => !usesMachine(file)),
  (file) => {
    if (file === "tests/sim/scenario_test.ts") return "scenarios";
    if (LONG_UNIT_TESTS.some((start) => file.startsWith(start))) return "longUnits";
    if (file.startsWith("tests/sim/")) return "simulations";
    return file.startsWith("tests/scripts/") ? "tools" : "units";
  },
);

/** The tests that need nothing from the machine, by tier. These steps can run at the same time. */
export const UNIT_STEPS: Readonly<Record<"first" | "slow", readonly Step[]>> = {
  first: partsOf("unit tests", units, 2).map((part) => loadedStep(part)),
  slow: [
    ...partsOf("long unit tests", longUnits, 2).map((part) => loadedStep(part)),
    ...partsOf("simulated clusters", simulations, 2).map((part) => loadedStep(part, FAST_CRYPTO)),
    loadedStep({ name: "scenarios", files: scenarios }, FAST_CRYPTO),
    loadedStep({ name: "tests/scripts", files: tools }),
  ],
};

/** A part of the test files of a step that was divided. */
export interface Part {
  readonly name: string;
  readonly files: readonly string[];
}

/** Creates a step that runs all these test files in one process; see `load_tests.ts`. */
export function loadedStep({ name, files }: Part, flags: readonly string[] = []): Step {
  const { arguments: [test = "", ...rest] } = testStep(name, "scripts/checks/load_tests.ts");
  return { name, arguments: [test, ...flags, ...rest, "--", ...files], tests: true };
}

/** Divides test files into parts that take about the same time. */
function partsOf(name: string, files: readonly string[], count: number): readonly Part[] {
  return Array.from({ length: count }, (_, part) => ({
    name: count === 1 ? name : `${name}, ${part + 1} of ${count}`,
    files: files.filter((_, at) => at % count === part),
  }));
}

/** Returns all test files of a directory and its subdirectories. */
export function testsIn(folder: string): string[] {
  return [...Deno.readDirSync(folder)].sort((a, b) => a.name < b.name ? -1 : 1)
    .flatMap(({ name, isDirectory }) => {
      const path = `${folder}/${name}`;
      return isDirectory ? testsIn(path) : path.endsWith("_test.ts") ? [path] : [];
    });
}

/** Runs steps, `lanes` of them at a time. */
export async function runSteps(
  steps: readonly Step[],
  lanes: number,
): Promise<readonly StepResult[]> {
  const queue = [...steps];
  const results: StepResult[] = [];
  await Promise.all(Array.from({ length: lanes }, async () => {
    for (let step = queue.shift(); step !== undefined; step = queue.shift()) {
      // deno-lint-ignore no-await-in-loop -- one step at a time in each lane
      results.push(await runStep(step));
    }
  }));
  return results;
}
