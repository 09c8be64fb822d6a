/** Ten services that nobody had in mind when the rules were written. */
import assert from "node:assert/strict";
import { DRAWN, DRAWN_SEED } from "./drawn.ts";
import { drawServices } from "./pool.ts";
import { testVerdicts } from "./trial.ts";

Deno.test("the services are those that the seed draws", () => {
  assert.deepEqual(Object.keys(DRAWN), drawServices(DRAWN_SEED));
});

testVerdicts("ten", DRAWN);
