/**
 * Retries failed tests that run complete clusters. Such tests depend on real clocks: if the host
 * suspends a process for longer than the dead time, the cluster reacts as it must, and the test
 * sees an election that it did not cause. So a step that failed while others were running is rerun
 * alone, twice, and counts as passed only if it passes both times. It is then reported as unsteady,
 * with its first output above.
 *
 * Never retried: steps that only compute, because they cannot depend on time; a broken guarantee;
 * and more than a few failures at once, because that is no coincidence.
 *
 * @module
 */
import { BROKEN } from "../../tests/support/promised.ts";
import { failedTests, runStep, type Step, type StepResult } from "./steps.ts";

/**
 * If more steps than this fail, out of about twenty that depend on clocks, the cause is a real bug
 * rather than a slow host, and no step is retried.
 */
const AGAIN_MAX = 8;
/** If more tests than this have failed in one step, the step is not retried. */
const TESTS_AGAIN_MAX = 3;
/** How many times a failed step is rerun; it must pass each time. */
const LOOKS = 2;

/** Returns the step that reruns the failed tests of a step; null if the failure is final. */
export function againOf(step: Step, output: string): Step | null {
  if (!step.clock || output.includes(BROKEN)) return null;
  if (!step.tests) return step;
  const names = failedTests(output);
  // A step that died without such a list did not fail because of a clock.
  if (names.length === 0 || names.length > TESTS_AGAIN_MAX) return null;
  const [test = "", ...rest] = step.arguments;
  const filter = `/^(?:${names.map(escaped).join("|")})$/`;
  return {
    ...step,
    name: `${step.name}, again: ${names.join("; ")}`,
    arguments: [test, "--filter", filter, ...rest],
  };
}

/** Returns the regular expression that matches this text literally. */
function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

/** Retries the failed steps that are eligible, and returns the final results. */
export async function lookAgain(results: readonly StepResult[]): Promise<readonly StepResult[]> {
  if (results.filter(({ failed }) => failed > 0).length > AGAIN_MAX) return results;
  const counted: StepResult[] = [];
  for (const result of results) {
    const isSteady = result.failed === 0 || !await passesAlone(result);
    counted.push(isSteady ? result : forgiven(result));
  }
  return counted;
}

async function passesAlone({ step, output }: StepResult): Promise<boolean> {
  const again = againOf(step, output);
  if (again === null) return false;
  for (let look = 0; look < LOOKS; look++) {
    const { passed, failed } = await runStep(again);
    // If no test ran, the retry proves nothing.
    if (failed > 0 || passed === 0) return false;
  }
  console.log(
    `UNSTEADY ${step.name}: failed while others were running, passed ${LOOKS} times alone`,
  );
  return true;
}

function forgiven(result: StepResult): StepResult {
  return { ...result, passed: result.passed + result.failed, failed: 0 };
}
