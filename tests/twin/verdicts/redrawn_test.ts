/** Ten further services that nobody had in mind when the rules were written. */
import assert from "node:assert/strict";
import { DRAWN } from "./drawn.ts";
import { drawServices } from "./pool.ts";
import { REDRAWN, REDRAWN_SEED } from "./redrawn.ts";
import { testVerdicts } from "./trial.ts";

Deno.test("the services are those that the second seed draws", () => {
  assert.deepEqual(Object.keys(REDRAWN), drawServices(REDRAWN_SEED, Object.keys(DRAWN)));
});

testVerdicts("further", REDRAWN);
