/** When copies of virtual machines are tested, and how the results are recorded. */
import assert from "node:assert/strict";
import {
  type BootTestPlan,
  NO_BOOT_TESTS,
  parseBootTests,
  printBootTests,
  withResult,
} from "../../mod/base/cluster/boot_tests.ts";

const NIGHT = new Date(2026, 11, 22, 3, 0).getTime();
const WORKED = { at: NIGHT, node: "n2", result: "worked", said: "would have been back" } as const;

Deno.test("parseBootTests() reads what was printed, and ignores invalid input", () => {
  const plan: BootTestPlan = {
    ...{ minute: 180, since: 5, asked: { "vm:1": 7 }, results: { "vm:2": WORKED } },
  };
  assert.deepEqual(parseBootTests(printBootTests(plan)), plan);
  for (const text of ["", "[]", "{", "null", '{"minute":1441,"asked":{"vm:1":"x"},"results":[]}']) {
    assert.deepEqual(parseBootTests(new TextEncoder().encode(text)), NO_BOOT_TESTS, text);
  }
});

Deno.test("a result clears the test request, and its text is a single line", () => {
  const plan = { ...NO_BOOT_TESTS, asked: { "vm:1": 1, "vm:2": 2 } };
  const next = withResult(plan, "vm:1", { ...WORKED, said: "a\nb" });
  assert.deepEqual(next.asked, { "vm:2": 2 });
  assert.equal(next.results["vm:1"]?.said, "a b");
});
