/** When copies of virtual machines are tested. */
import assert from "node:assert/strict";
import { type BootTestPlan, NO_BOOT_TESTS } from "../../../mod/base/cluster/boot_tests.ts";
import { isBootTestDue } from "../../../mod/daemon/boot_tests/due.ts";

const NIGHT = new Date(2026, 11, 22, 3, 0).getTime();
const HOUR = 3_600_000;
const WORKED = { at: NIGHT, node: "n2", result: "worked", said: "would have been back" } as const;

Deno.test("each machine is tested once a night, and on request", () => {
  const plan = { ...NO_BOOT_TESTS, minute: 180, since: NIGHT - 2 * HOUR };
  const due = (more: Partial<BootTestPlan>, now: number) =>
    isBootTestDue({ ...plan, ...more }, "vm:1", now);
  assert.equal(due({}, NIGHT - HOUR), false, "it was switched on after the last night");
  assert.equal(due({}, NIGHT + HOUR), true);
  assert.equal(due({ results: { "vm:1": { ...WORKED, at: NIGHT + 1 } } }, NIGHT + HOUR), false);
  assert.equal(due({ results: { "vm:1": { ...WORKED, at: NIGHT + 1 } } }, NIGHT + 25 * HOUR), true);
  assert.equal(due({ minute: null }, NIGHT + HOUR), false);
  assert.equal(due({ minute: null, asked: { "vm:1": 1 } }, NIGHT), true);
});
