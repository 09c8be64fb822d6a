/** The text of notifications. */
import assert from "node:assert/strict";
import { messageOf, type News } from "../../../mod/api/notify/messages.ts";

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
