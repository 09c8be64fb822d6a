/** Runs the steps of `deno task test`: all of them, however long that takes. @module */
import { laneOf, TWINS_AT_ONCE } from "./lanes.ts";
import { reportOf, type ReportOptions } from "./report.ts";
import { lookAgain } from "./retry_flaky.ts";
import { PROCESSORS, runStep, type Step, type StepResult } from "./steps.ts";

/** Options of {@link runAndReport}. */
export interface RunOptions extends ReportOptions {
  readonly seed: number;
  /** Number of steps with real clocks that run at the same time, besides one that mostly waits. */
  readonly lanes: number;
  /** A step that must end before those with real clocks begin. */
  readonly build: Step | null;
  /** Called as soon as one of the other steps has ended, and again after its retry. */
  readonly onResult?: (result: StepResult) => void;
}

/** Runs the steps, and prints the last lines. Returns true if nothing has failed. */
export async function runAndReport(steps: readonly Step[], options: RunOptions): Promise<boolean> {
  const started = performance.now();
  const logs = Deno.makeTempDirSync({ prefix: "pentad-logs-" });
  const seed = `seed ${options.seed} (--seed repeats it)`;
  console.log(seed);
  console.log(`Each step writes its output to ${logs}, which is kept if the run fails`);
  const results = await lookAgain(await runAll(steps, options, logs), logs);
  for (const result of results) if (result.retried.length > 0) options.onResult?.(result);
  const { lines, failed } = reportOf(results, options);
  if (failed === 0) Deno.removeSync(logs, { recursive: true });
  const minutes = ((performance.now() - started) / 60_000).toFixed(1);
  console.log(`${results.length} steps in ${minutes} minutes, ${seed}`);
  for (const line of lines) console.log(line);
  return failed === 0;
}

async function runAll(
  steps: readonly Step[],
  { lanes, build, onResult }: RunOptions,
  logs: string,
): Promise<StepResult[]> {
  const results: StepResult[] = [];
  const queues = Object.groupBy(steps, laneOf);
  const { computing = [], waiting = [], heavy = [], twin = [], clocked = [] } = queues;
  async function drain(next: () => Step | undefined): Promise<void> {
    for (let step = next(); step !== undefined; step = next()) {
      const result = await runStep(step, logs);
      onResult?.(result);
      results.push(result);
    }
  }
  const compute = () => drain(() => computing.shift());
  const background = Array.from({ length: PROCESSORS - 1 }, compute);
  if (build !== null) results.push(await runStep(build, logs));
  background.push(drain(() => waiting.shift()));

  const runTwins = () => drain(() => twin.shift());
  const besideHeavy = runTwins();
  await drain(() => heavy.shift());
  await Promise.all([besideHeavy, ...Array.from({ length: TWINS_AT_ONCE - 1 }, runTwins)]);

  // The first lane begins at one end of the list and the others at the other end, so that steps of
  // one kind, such as labs, do not run beside each other. Then they help with the steps that wait.
  await Promise.all(Array.from(
    { length: lanes },
    (_, lane) => drain(() => (lane === 0 ? clocked.shift() : clocked.pop()) ?? waiting.shift()),
  ));
  await Promise.all([...background, compute()]);
  return results;
}
