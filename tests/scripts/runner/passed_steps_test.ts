/** What a run that is resumed leaves out. */
import assert from "node:assert/strict";
import { PassedSteps } from "../../../scripts/checks/passed_steps.ts";
import { type StepResult, testStep } from "../../../scripts/checks/steps.ts";

const STEP = testStep("some tests", "a_test.ts");
const PASSED: StepResult = {
  step: STEP,
  passed: 1,
  failed: 0,
  skipped: 0,
  output: "",
  failures: [],
  timeout: null,
  retried: [],
};

function testWithFile(name: string, body: (path: string) => void): void {
  Deno.test(name, () => {
    using stack = new DisposableStack();
    body(stack.adopt(Deno.makeTempFileSync(), Deno.removeSync));
  });
}

testWithFile("a resumed run keeps its seed, and knows only the very steps that passed", (path) => {
  PassedSteps.open(path, 7)?.add(PASSED);
  const resumed = PassedSteps.open(path, 8);
  assert.equal(resumed?.seed, 7);
  assert.ok(resumed.findCommit(STEP));
  assert.equal(resumed.findCommit(testStep(STEP.name, "a_test.ts", "b_test.ts")), undefined);
});

testWithFile("a step that has failed or has skipped a test runs again", (path) => {
  PassedSteps.open(path, 7)?.add({ ...PASSED, failed: 1 });
  PassedSteps.open(path, 7)?.add({ ...PASSED, output: "a test ... ignored (0ms)\n" });
  assert.equal(Deno.readTextFileSync(path), "seed 7\n");
});

testWithFile("another file is left as it is", (path) => {
  Deno.writeTextFileSync(path, "notes\n");
  assert.equal(PassedSteps.open(path, 7), null);
  assert.equal(Deno.readTextFileSync(path), "notes\n");
});
