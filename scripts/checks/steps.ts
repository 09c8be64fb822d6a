/** Runs the steps of `ok` and `test`, and counts what passed. @module */

import { processorTime } from "../lab/processor_time.ts";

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
  /** The step depends on real clocks, so it may be retried after a failure: `retry_flaky.ts`. */
  readonly clock?: boolean;
}

/** Default time limit for a step, in minutes. No step takes half of it, even on a slow machine. */
const MINUTES_MAX = 10;

/**
 * The prefix of a command that gets only the processor time that other steps leave. If the kernel
 * shares time by sessions (sched_autogroup_enabled, sched(7)), a low priority counts only within a
 * session, so the step gets its own session and lowers that session's priority too.
 */
const LEFTOVERS = [
  ...["setsid", "chrt", "-i", "0", "sh", "-c"],
  ...['echo 19 2> /dev/null > /proc/self/autogroup; exec "$@"', "sh"],
];

/**
 * The PATH for all steps. System directories come first, because a version manager's wrapper can
 * take ten times as long to start as the program itself.
 */
const PATH = `/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin:${Deno.env.get("PATH") ?? ""}`;

/** A step that takes longer than this many seconds lists its slowest tests. */
const SLOW_SECONDS = 60;
const SLOWEST = 5;
/** Length at which the first line of an error is cut in the list of failures. */
const ERROR_LENGTH_MAX = 200;

/** The result of a step. */
export interface StepResult {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly seconds: number;
  readonly step: Step;
  /** Everything that the step printed. */
  readonly output: string;
}

/** Returns the counts in the last summary line of `deno test`, or null if there is none. */
export function readSummary(
  output: string,
): { passed: number; failed: number; skipped: number } | null {
  const lines = output.split("\n").filter((line) => /\d+ passed.*\d+ failed/.test(line));
  const last = lines.at(-1);
  if (last === undefined) return null;
  const count = (word: string) => Number(new RegExp(`(\\d+) ${word}`).exec(last)?.[1] ?? 0);
  return { passed: count("passed"), failed: count("failed"), skipped: count("ignored") };
}

/** Returns the names of the failed tests, without duplicates. */
export function failedTests(output: string): string[] {
  // The output ends with a list of failures. Each line holds the name of a test, an arrow, and a
  // position, for example `./tests/daemon/x_test.ts:12:6`. The file may be one that only helps to
  // define tests.
  const list = output.split("\n FAILURES").at(-1) ?? "";
  const lines = list.matchAll(/^(.+) => \.\/\S+\.ts:\d+:\d+$/gm);
  return [...new Set(Array.from(lines, ([, name = ""]) => name))];
}

/** Returns a line for each failed test of a step, with the first line of its error. */
export function failureLines({ step, output }: StepResult): string[] {
  const names = failedTests(output);
  if (names.length === 0) return [`${step.name}: its output is above`];
  return names.map((name) => {
    const [, error = ""] = output.split(`\n${name} => `);
    const first = error.split("\n")[1] ?? "";
    return `${step.name}: ${name}: ${first.slice(0, ERROR_LENGTH_MAX)}`;
  });
}

/** Returns the tests that took the longest, each with its duration. */
export function slowest(output: string): string[] {
  const timed = [...output.matchAll(/^(\S.*) \.\.\. ok \((?:(\d+)m)?(?:(\d+)s)?\)$/gm)].map((
    [, name = "", minutes = 0, seconds = 0],
  ) => ({ name, seconds: 60 * Number(minutes) + Number(seconds) }));
  return timed.sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST)
    .map(({ name, seconds }) => `${seconds} s  ${name}`);
}

/** Processor time of all steps that have finished, in seconds. */
let counted = 0;

/** Runs `deno` with the step's arguments; prints the output if the step failed or has `show`. */
export async function runStep(step: Step): Promise<StepResult> {
  const started = performance.now();
  const [program = "", ...args] = [
    ...(step.computes ? LEFTOVERS : []),
    ...[Deno.execPath(), ...step.arguments],
  ];
  const child = new Deno.Command(program, {
    args,
    env: { ...step.env, NO_COLOR: "1", PATH },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  // A step that hangs must be reported as failed by name, and must not block the whole run.
  const timer = setTimeout(() => child.kill("SIGKILL"), (step.minutesMax ?? MINUTES_MAX) * 60_000);
  const { code, stdout, stderr } = await child.output();
  clearTimeout(timer);
  // The kernel adds a child's time when the child has exited, so the difference is this step's.
  const before = counted;
  counted = processorTime(Deno.pid).ended;
  const busy = (counted - before).toFixed(0);
  const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  const seconds = (performance.now() - started) / 1000;
  const ok = code === 0;
  if (!ok || step.show) console.log(text.trimEnd());
  console.log(
    `${ok ? "ok    " : "FAILED"} ${step.name} (${seconds.toFixed(1)} s, processor ${busy} s)`,
  );
  const counts = step.tests ? readSummary(text) : null;
  if (ok && seconds > SLOW_SECONDS) {
    for (const slow of slowest(text)) console.log(`       ${slow}`);
  }
  const rest = { seconds, step, output: text };
  if (counts === null) return { passed: ok ? 1 : 0, failed: ok ? 0 : 1, skipped: 0, ...rest };
  // A run that failed without a failed test (because of a leak or a type error, for example) counts
  // as one failure.
  const failed = ok ? counts.failed : Math.max(1, counts.failed);
  return { passed: counts.passed, failed, skipped: counts.skipped, ...rest };
}

/** The steps that check the sources without running them. None of these steps writes a file. */
export const STATIC_STEPS: readonly Step[] = [
  { name: "format", arguments: ["fmt", "--check"] },
  { name: "lint", arguments: ["lint"] },
  { name: "import direction", arguments: ["run", "-A", "scripts/checks/imports.ts"] },
  { name: "tidy", arguments: ["run", "-A", "scripts/checks/tidy.ts"] },
  { name: "types", arguments: ["check", "main.ts", "mod", "tests", "scripts"] },
];

/** Flags for `deno` that replace the encryption by a fast stand-in, for simulated clusters only. */
export const FAST_CRYPTO = ["--import-map", "scripts/sim/fast_crypto.json"];
/** Arguments for `deno` before the name of a script that simulates clusters. */
export const RUN_SEEDS = ["run", "-A", "--no-check", ...FAST_CRYPTO];

/** Number of steps or simulations that run at the same time. */
export const PROCESSORS = Math.max(2, navigator.hardwareConcurrency);

/**
 * Simulates the seeds 1 to `count`, `jobs` at a time, on three nodes and on a pair with a witness.
 */
export function simStep(count: number, jobs = PROCESSORS): Step {
  return {
    name: `${count} seeds of 3 nodes, ${count} of 2 nodes and witness`,
    arguments: [
      ...[...RUN_SEEDS, "scripts/sim.ts", "--usual", "--seed", "1", "--count", String(count)],
      ...["--jobs", String(jobs)],
    ],
    show: true,
    minutesMax: 30,
  };
}

/** Simulates many resources under rules, with faults that hit the manager. */
export const CROWD_SEEDS: Step = {
  ...simStep(20),
  name: "20 seeds of crowds, on 3 nodes and on 2 and witness",
  arguments: [...simStep(20).arguments, "--crowd"],
};

/**
 * Simulates many resources under rules on five nodes, where a node may be reachable from only some
 * of the others.
 */
export const LARGE_CROWD_SEEDS: Step = {
  ...simStep(10),
  name: "10 seeds of crowds on 5 nodes",
  arguments: [
    ...[...RUN_SEEDS, "scripts/sim.ts", "--crowd", "--nodes", "5", "--seed", "1", "--count", "10"],
    ...["--jobs", String(PROCESSORS)],
  ],
};

/** Simulates groups of resources that depend on each other. */
export const GROUP_SEEDS: Step = {
  ...simStep(30),
  name: "30 seeds of groups, on 3 nodes and on 2 and witness",
  arguments: [...simStep(30).arguments, "--groups"],
};

/** Simulates clusters with several shared disks. */
export const DISK_SEEDS: Step = {
  name: "30 seeds, shared disks",
  arguments: [...RUN_SEEDS, "scripts/sim/disks.ts", "--seed", "1", "--count", "30"],
  show: true,
  minutesMax: 20,
};

/** Simulates pairs whose witness moves from disk to disk. */
export const WITNESS_SEEDS: Step = {
  ...DISK_SEEDS,
  name: "20 seeds, the witness moves",
  arguments: [...RUN_SEEDS, "scripts/sim/disks.ts", "--moves", "--seed", "1", "--count", "20"],
};

/** Simulates pairs whose witness is not a disk. */
export const REMOTE_SEEDS: Step = {
  ...DISK_SEEDS,
  name: "30 seeds, the witness is no disk",
  arguments: [...RUN_SEEDS, "scripts/sim/disks.ts", "--remote", "--seed", "1", "--count", "30"],
};

/** Simulates clusters with a replicated disk, while nodes, network and copies fail. */
export const COPY_SEEDS: Step = {
  ...DISK_SEEDS,
  name: "60 seeds, replicated disks",
  arguments: [...RUN_SEEDS, "scripts/sim/copies.ts", "--seed", "1", "--count", "60"],
};

/** Creates a step that is one run of `deno test` over some directories. */
export function testStep(name: string, ...folders: readonly string[]): Step {
  return { name, arguments: ["test", "-A", "--no-check", ...folders], tests: true };
}

/** Directories under tests/ that have their own steps. */
const OTHER_FOLDERS: readonly string[] = ["api", "cli", "daemon", "host", "lab", "sim"];
/**
 * All other directories under tests/: their tests need nothing from the machine, no sockets, no
 * mounts, no root. New directories are included automatically, so no test is forgotten.
 */
const UNIT_FOLDERS: readonly string[] = [
  ...Deno.readDirSync(new URL("../../tests", import.meta.url)),
].map(({ name }) => name)
  .filter((name) => !OTHER_FOLDERS.includes(name)).sort().map((name) => `tests/${name}`);

/** All tests that need nothing from the machine. These steps can run at the same time. */
export const UNIT_STEPS: readonly Step[] = [
  ...partsOf("simulated clusters", ["tests/sim"], 2).map((part) => loadedStep(part, FAST_CRYPTO)),
  ...partsOf("unit tests", UNIT_FOLDERS, 4).map((part) => loadedStep(part)),
];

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

/** Divides the test files of some directories into parts that take about the same time. */
export function partsOf(
  name: string,
  folders: readonly string[],
  count: number,
): readonly Part[] {
  const files = folders.flatMap(testsIn);
  return Array.from({ length: count }, (_, part) => ({
    name: count === 1 ? name : `${name}, ${part + 1} of ${count}`,
    files: files.filter((_, at) => at % count === part),
  }));
}

/** Returns all test files of a directory and its subdirectories. */
function testsIn(folder: string): string[] {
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
