/** What a program has printed never reaches a viewer, whichever driver quotes it. */
import assert from "node:assert/strict";
import { formatReason, reason } from "../../../mod/base/reason.ts";
import { filterJson, filterLine, HIDDEN } from "../../../mod/console/server/viewer_filter.ts";

const FAILURE = { id: "exec:web", node: "nodeA", why: "OUTPUT: more OUTPUT" };

Deno.test("a viewer gets no line that a service, an agent, a hook or a check has printed", () => {
  const sentences = [
    ...(["ha.start-failed", "ha.stop-failed", "ha.monitor-failed", "ha.look-failed"] as const)
      .map((code) => formatReason(reason(code, FAILURE))),
    formatReason(reason("ha.check-failed", { ...FAILURE, misses: 1, max: 2 })),
    formatReason(reason("ha.check-failing", { ...FAILURE, check: "page" })),
    formatReason(reason("ha.hook-failed", { ...FAILURE, hook: "on_start" })),
    formatReason(reason("ha.gave-up", { ...FAILURE, others: "nodeB: full" })),
    formatReason(reason("ha.invalid", FAILURE)),
    formatReason(reason("ha.fence-failed", { ...FAILURE, device: "pdu" })),
    "exec:web: killed by SIGSEGV: OUTPUT",
    "check page: it exited with 1: OUTPUT",
    "nodeB cannot run its instance of shop: Its server does not start: OUTPUT",
    "vm:100 would not have started: OUTPUT",
  ];
  for (const text of sentences) {
    const document = JSON.stringify({ events: [{ text, args: FAILURE }], detail: "" });
    for (const shown of [filterJson(document), filterLine(`data: ${document}`), filterLine(text)]) {
      assert.doesNotMatch(shown, /OUTPUT/, text);
    }
  }
  assert.equal(
    filterLine("ha failure id=exec:web, why=OUTPUT"),
    `ha failure id=exec:web, why=${HIDDEN}`,
  );
});

Deno.test("a viewer still gets pentad's own verdicts and advice", () => {
  const document = JSON.stringify({
    why: "without nodeB, 1 of 2 votes is left",
    summary: "exec:web is not protected: nodeB is offline",
    advice: [{ fix: "if it has failed: pentad ha start exec:web" }],
    resources: [{ detail: "" }],
  });
  assert.equal(filterJson(document), document);
  const line = "heartbeat nodeA → nodeB: seq=7, vote=1, online=2/2";
  assert.equal(filterLine(line), line);
});
