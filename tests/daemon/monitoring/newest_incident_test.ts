/** The incident that `pentad status` names. */
import assert from "node:assert/strict";
import { reason } from "../../../mod/base/reason.ts";
import { NewestIncident } from "../../../mod/daemon/recorder/newest_incident.ts";

const MINUTE = 60_000;

Deno.test("the newest incident is remembered, whatever else happens later", () => {
  const newest = new NewestIncident();
  const known = () => newest.status;
  assert.equal(known(), null);
  const silent = reason("heartbeat.silent", { node: "nodeB", ms: 1206, max: 5 });
  newest.note(
    { stream: "heartbeat", text: "nodeB is DOWN", code: silent.code, because: silent },
    0,
  );
  const taken = reason("ha.takeover", { id: "exec:web", from: "nodeB", node: "nodeA", why: "x" });
  newest.note({ stream: "ha", text: "takeover", code: taken.code, because: taken }, 4500);
  for (let at = 10; at < 1000; at++) {
    newest.note({ stream: "ha", text: "moved", code: "ha.placed", because: null }, at * MINUTE);
    if (at % 100 === 0) assert.equal(known()?.moved, "exec:web from nodeB to nodeA");
  }
  const { from, to, because } = known() ?? assert.fail();
  assert.deepEqual([from, to], ["1970-01-01T00:00:00.000Z", "1970-01-01T00:00:04.500Z"]);
  assert.match(because, /^nodeB is DOWN: no heartbeat from nodeB/);
});
