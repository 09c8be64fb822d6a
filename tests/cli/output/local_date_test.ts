/** Local dates are written as the runtime would write them. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { localDate } from "../../../mod/cli/output/status.ts";

Deno.test("localDate() matches the runtime's Swedish date format, which is ISO 8601", async () => {
  const times = fc.date({ min: new Date("1971-01-01"), max: new Date("2999-01-01") });
  await fc.assert(fc.property(times, (time) => {
    assert.equal(localDate(time.getTime()), time.toLocaleString("sv-SE"));
  }));
});
