import assert from "node:assert/strict";
import { ACTIONS } from "../actions/all.ts";
import { FAULTS } from "../faults.ts";
import { drawPlan, formatStep, parsePlan } from "../plan.ts";
import { SERVICES } from "../services.ts";

Deno.test("a plan has its length, ends with a takeover, and can be repeated from its text", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const steps = drawPlan(seed, seed, SERVICES);
    const names = steps.map(formatStep);
    assert.equal(names.filter((name) => name !== "protect").length, seed);
    assert.match(names.at(-1) ?? "", /^(move|reboot|power-cut)@/);
    assert.deepEqual(parsePlan(names), steps);
    assert.deepEqual(drawPlan(seed, seed, SERVICES), steps);
  }
});

Deno.test("a long plan has every action once, and every fault", () => {
  const names = drawPlan(1, 200, SERVICES).map((step) => formatStep(step).replace(/@.*/, ""));
  assert.deepEqual(
    names.filter((name) => name.includes("/")).sort(),
    ACTIONS.map(({ name }) => name).sort(),
  );
  for (const fault of Object.keys(FAULTS)) assert.ok(names.includes(fault), fault);
});
