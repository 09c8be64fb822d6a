/** When a server that does not answer counts as hung. */
import assert from "node:assert/strict";
import { DATABASE_ANSWERS } from "../../../mod/base/databases/database_events.ts";
import { PAGING_GRACE_MS, SilenceJudge } from "../../../mod/daemon/databases/silence.ts";

Deno.test("a server's silence is excused while its host waits for memory, but not for ever", async () => {
  const { yes, no, silent, failed } = DATABASE_ANSWERS;
  const paging = { at: 0, majorFaults: 0, stalledMs: 0 };
  const silence = new SilenceJudge(() => ({ ...paging }));
  const checks = [
    ["hung", 8000, 0, silent, silent],
    ["paging", 8000, 0.5, silent, failed],
    ["still silent after the paging", 8000, 0, silent, silent],
    ["paging for too long", PAGING_GRACE_MS, 0.5, silent, silent],
    ["recovered", 10, 0.5, yes, yes],
    ["paging again", 8000, 0.5, silent, failed],
    ["killed for lack of memory", 10, 0.5, no, no],
  ] as const;

  for (const [name, tookMs, stalledShare, answer, verdict] of checks) {
    const check = () => {
      paging.at += tookMs;
      paging.stalledMs += tookMs * stalledShare;
      return Promise.resolve(answer);
    };
    assert.equal(await silence.judge(check), verdict, name);
  }
});
