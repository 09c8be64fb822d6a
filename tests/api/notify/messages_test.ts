/** The text of notifications. */
import assert from "node:assert/strict";
import { messageOf, type News } from "../../../mod/api/notify/messages.ts";
import { incidentsIn } from "../../../mod/explain/mod.ts";

Deno.test("messageOf(): every subject during a drill mentions the drill", () => {
  const down = {
    grade: "bad",
    code: "heartbeat.silent",
    what: "nodeC is down",
    fix: "look",
  } as const;
  const news: News = {
    clusterId: "1",
    ...{ occasion: "new", cluster: "prod", node: "nodeA", at: "2026-11-22T09:04:00Z" },
    ...{ fresh: [down], others: [], incident: null, drill: null },
  };
  assert.equal(messageOf(news).subject, "[pentad prod] nodeC is down");
  const { subject, text } = messageOf({ ...news, drill: "nodeB" });
  assert.equal(subject, "[pentad prod] nodeC is down (during a drill on nodeB)");
  assert.match(text, /^nodeC is down\nlook\n/);
});

Deno.test("messageOf(): an outage leads, and a cause follows the problem that it explains", () => {
  const warning = (grade: "bad" | "warn", what: string) => {
    const situation = { grade, cause: what, facts: [what], activity: "", steps: ["look"] };
    return { grade: "warn", code: "any", what, fix: "look", situation } as const;
  };
  const [risk, outage] = [warning("warn", "db keeps failing"), warning("bad", "web is down")];
  const at = "2026-11-22T09:04:00Z";
  const [incident = null] = incidentsIn([
    { at, seq: 1, node: null, stream: "ha", args: {}, code: "ha.crash-loop", text: "db crashed" },
  ]);
  const news: News = {
    occasion: "new",
    cluster: "prod",
    clusterId: "1",
    node: "nodeA",
    at,
    drill: null,
    fresh: [risk, outage],
    others: [],
    incident: null,
  };
  assert.equal(messageOf(news).subject, "[pentad prod] web is down");
  const { text } = messageOf({ ...news, fresh: [risk], others: [outage], incident });
  assert.match(text, /^web is down\nlook\n\nalso:\n\ndb keeps failing\nlook\n\nwhy +db crashed\n/);
});
