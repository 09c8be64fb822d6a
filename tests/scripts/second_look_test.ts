/** Which failed tests are retried, and which never are. */
import assert from "node:assert/strict";
import { promised } from "../support/promised.ts";
import { againOf } from "../../scripts/checks/retry_flaky.ts";
import { failureLines, testStep } from "../../scripts/checks/steps.ts";

const STEP = { ...testStep("whole daemons", "tests/daemon"), clock: true };

function output(...names: readonly string[]): string {
  const lines = names.map((name) => `${name} => ./tests/daemon/mount_world.ts:12:6`);
  return [
    " ERRORS ",
    "",
    ...lines.flatMap((line) => [line, "error: Error: not in 30000 ms", "    at x", ""]),
    " FAILURES ",
    "",
    ...lines,
    "",
  ]
    .join("\n");
}

/** The filter that selects the tests to retry. */
function again(text: string, step = STEP): string | undefined {
  return againOf(step, text)?.arguments[2];
}

Deno.test("againOf() retries each failed test once", () => {
  assert.equal(
    again(output("10 % lost (a => b)", "10 % lost (a => b)", "it holds")),
    "/^(?:10 % lost \\(a => b\\)|it holds)$/",
  );
  assert.deepEqual(againOf(STEP, output("x"))?.arguments, [
    ...["test", "--filter", "/^(?:x)$/", "-A", "--no-check", "tests/daemon"],
  ]);
});

Deno.test("againOf() never retries a compute-only step, a broken guarantee, many failures or a crash", () => {
  assert.equal(again(output("ha"), { ...STEP, clock: false }), undefined);
  assert.throws(() => promised(false, "x runs twice"), ({ message }: Error) => {
    assert.equal(again(`${message}\n${output("ha")}`), undefined);
    return true;
  });
  assert.equal(again(output("a", "b", "c", "d")), undefined);
  assert.equal(again("error: out of memory"), undefined);
});

Deno.test("againOf() retries a step without tests as a whole", () => {
  const demo = { name: "demo", arguments: ["run", "scripts/demo.ts"], clock: true };
  assert.equal(againOf(demo, "error"), demo);
});

Deno.test("failureLines() lists each failed test with its cause, and a step without tests by name", () => {
  const result = { passed: 0, failed: 2, skipped: 0, seconds: 1, step: STEP };
  assert.deepEqual(failureLines({ ...result, output: output("a (b => c)", "it holds") }), [
    "whole daemons: a (b => c): error: Error: not in 30000 ms",
    "whole daemons: it holds: error: Error: not in 30000 ms",
  ]);
  assert.deepEqual(failureLines({ ...result, output: "error: out of memory" }), [
    "whole daemons: its output is above",
  ]);
});
