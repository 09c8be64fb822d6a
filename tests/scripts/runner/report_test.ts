/** Rules of a run that need no process: which tests may be retried, and skips without a reason. */
import assert from "node:assert/strict";
import { reportOf } from "../../../scripts/checks/report.ts";
import { lookAgain, retriableTests } from "../../../scripts/checks/retry_flaky.ts";
import { type StepResult, testStep } from "../../../scripts/checks/steps.ts";
import { readFailures } from "../../../scripts/checks/test_output.ts";
import { BROKEN } from "../../support/promised.ts";

const SLOW = { name: "a", error: "error: SetUpTimeout: nodeA: timed out" };
const RESULT: StepResult = {
  step: testStep("step", "missing_test.ts"),
  passed: 0,
  failed: 1,
  skipped: 0,
  output: "",
  seconds: 1,
  processorSeconds: 1,
  failures: [SLOW],
  timeout: null,
  retried: [],
};

Deno.test("retriableTests() takes only a test whose own error is a timeout of the set-up", () => {
  const cases: readonly [Partial<StepResult>, string[]][] = [
    [{}, ["a"]],
    [{ failures: [SLOW, { name: "b", error: "error: Error: lost" }] }, ["a"]],
    [{ failures: [SLOW, { name: "a", error: "error: Error: lost" }] }, []],
    [{ failures: [{ name: "a", error: "error: AssertionError: SetUpTimeout: x" }] }, []],
    [{ output: `${BROKEN}it runs twice` }, []],
    [{ timeout: "reached its time limit" }, []],
    [{ step: { name: "demo", arguments: ["task", "demo"] } }, []],
  ];
  for (const [change, names] of cases) {
    assert.deepEqual(retriableTests({ ...RESULT, ...change }), names, JSON.stringify(change));
  }
});

Deno.test("lookAgain() retries nothing if the set-ups of many steps have timed out", async () => {
  const results = [RESULT, RESULT, RESULT, RESULT];
  assert.deepEqual(await lookAgain(results), results);
});

Deno.test("a strict run fails if a test is ignored without a reason, or leaves out a case", () => {
  for (const output of ["a ... ignored (0ms)", "skipped: vim on the mount: not installed: vim"]) {
    const results = [{ ...RESULT, passed: 1, failed: 0, failures: [], output }];
    const last = (strict: boolean) => reportOf(results, { strict, uncovered: [] }).lines.at(-1);
    assert.equal(last(false), "1 passed, 0 failed, 1 skipped");
    assert.equal(last(true), "1 passed, 1 failed, 1 skipped");
  }
});

Deno.test("a step that sat out is named, and counts neither as passed nor as failed", () => {
  assert.deepEqual(reportOf([], { strict: true, uncovered: [], omitted: ["long"] }), {
    lines: ["sat out  long", "0 retried after a timeout of the set-up", "0 passed, 0 failed"],
    failed: 0,
  });
});

Deno.test("the last lines give the reason with which a command failed, however long its output", () => {
  const output = `
 ERRORS

deploy => ./tests/a_test.ts:1:6
error: AssertionError: The plan:
  1. log in
error: Cannot complete the switch
  why    the step "proxmox" failed
  code   import.half-done

other => ./tests/a_test.ts:9:6
error: Error: lost
`;
  const result = { ...RESULT, failed: 2, failures: readFailures(output) };

  assert.deepEqual(reportOf([result], { strict: false, uncovered: [] }).lines.slice(0, 2), [
    'FAILED   step: deploy: error: AssertionError: The plan: […] the step "proxmox" failed',
    "FAILED   step: other: error: Error: lost",
  ]);
});
