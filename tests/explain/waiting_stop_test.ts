/** The members of a group stop one after another, which is no failure. */
import assert from "node:assert/strict";
import { formatReason, reason } from "../../mod/base/reason.ts";
import { warningsOf } from "../../mod/explain/warnings.ts";
import { healthy } from "../api/fakes/healthy.ts";

function codesWith(detail: string): string[] {
  const status = healthy();
  const resources = status.resources.map((each) => {
    return { ...each, state: "request_stop", wanted: "stopped", detail };
  });
  return warningsOf({ ...status, resources }).map(({ code }) => code);
}

Deno.test("a resource that waits for its turn to stop has not failed to stop", () => {
  const turn = reason("ha.stops-after", { id: "exec:web", other: "exec:proxy", rule: "order" });
  assert.deepEqual(codesWith(formatReason(turn)), []);
  assert.deepEqual(codesWith("it is busy"), ["ha.stop-failed"]);
});
