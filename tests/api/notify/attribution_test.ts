/** Which incident a notification gives as its cause. */
import assert from "node:assert/strict";
import { incidentBehind } from "../../../mod/api/notify/attribution.ts";
import { incidentsIn, type TimedEvent } from "../../../mod/explain/mod.ts";

Deno.test("a notification gives only an incident that can have caused its problem", () => {
  // The cause of the situation, the warning, its start in seconds after the event, and the event.
  const table: [string, string, number, string, boolean][] = [
    ["host-down", "nodeB is down", 70, "heartbeat.silent", true],
    ["host-down", "nodeB is down", 86_400, "heartbeat.silent", false],
    ["host-down", "nodeB is down", -90, "node.stalled", false],
    ["host-down", "nodeB is down", 5, "ha.start-failed", false],
    ["waiting", "exec:db is in state fence", 5, "heartbeat.silent", true],
    ["witness-down", "the witness is lost", 5, "storage.disk-lost", true],
    ["witness-down", "the witness is lost", 100, "node.stalled", false],
    ["failing", "exec:web is in state error", 5, "ha.start-failed", true],
    ["failing", "exec:db is in state error", 5, "ha.start-failed", false],
    ["storage.pool-filling", "the pool is 90 % full", 5, "heartbeat.silent", false],
  ];
  for (const [cause, what, second, code, isBehind] of table) {
    const ms = 1_000_000_000;
    const at = new Date(ms).toISOString();
    const args = { id: "exec:web" };
    const event: TimedEvent = { ms, at, seq: 1, node: null, stream: "ha", args, code, text: code };
    const situation = { grade: "warn", cause, facts: [what], activity: "", steps: [] } as const;
    const warning = { grade: "warn", code: "any", what, fix: "", situation } as const;
    const condition = { ...warning, key: "", since: ms + 1000 * second, lasts: true };
    const found = incidentBehind([condition], incidentsIn([event]));
    assert.equal(found?.cause.code, isBehind ? code : undefined, `${what}, ${second} s, ${code}`);
  }
});
