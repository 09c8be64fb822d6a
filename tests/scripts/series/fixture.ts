/** What the tests of the series share. @module */
import type { Step, StepResult } from "../../../scripts/checks/steps.ts";

/** Returns the result of a step that has passed, with these changes. */
export function createResult(step: Step, changes: Partial<StepResult> = {}): StepResult {
  const counts = { passed: 1, failed: 0, skipped: 0 };
  const times = { seconds: 1, processorSeconds: 1, timeout: null };
  return { step, ...counts, ...times, output: "", failures: [], retried: [], ...changes };
}

export function createTempFile(): { readonly path: string } & Disposable {
  const path = Deno.makeTempFileSync({ prefix: "pentad-series-" });
  return { path, [Symbol.dispose]: () => Deno.removeSync(path) };
}
