/** When a server that does not answer counts as hung. */
import assert from "node:assert/strict";
import { DATABASE_ANSWERS } from "../../../mod/base/databases/database_events.ts";
import { OVERLOAD_GRACE_MS, SilenceJudge } from "../../../mod/daemon/databases/silence.ts";

Deno.test("a server's silence is excused while its host waits for memory, but not for ever", async () => {
  const { yes, no, silent, failed } = DATABASE_ANSWERS;
  const paging = { at: 0, majorFaults: 0, stalledMs: 0 };
  const silence = new SilenceJudge(() => ({ ...paging }), () => 0);
  const checks = [
    ["hung", 8000, 0, silent, silent],
    ["paging", 8000, 0.5, silent, failed],
    ["still silent after the paging", 8000, 0, silent, silent],
    ["paging for too long", OVERLOAD_GRACE_MS, 0.5, silent, silent],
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
    assert.equal(await silence.judge(check, () => false), verdict, name);
  }
});

Deno.test("a busy host excuses the silence of a server that could run, but not for ever", async () => {
  const { yes, silent, failed } = DATABASE_ANSWERS;
  const host = { at: 0, waitedMs: 0 };
  const silence = new SilenceJudge(
    () => ({ at: host.at, majorFaults: 0, stalledMs: 0 }),
    () => host.waitedMs,
  );
  const checks = [
    ["hung on a host at work", 8000, 0.2, true, silent, silent],
    ["starved", 8000, 0.7, true, silent, failed],
    ["stopped on a busy host", 8000, 0.99, false, silent, silent],
    ["starved for too long", OVERLOAD_GRACE_MS, 0.99, true, silent, silent],
    ["recovered", 10, 0.99, true, yes, yes],
    ["starved again", 8000, 0.99, true, silent, failed],
  ] as const;

  for (const [name, tookMs, waitingShare, couldRun, answer, verdict] of checks) {
    const check = () => {
      host.at += tookMs;
      host.waitedMs += tookMs * waitingShare;
      return Promise.resolve(answer);
    };
    assert.equal(await silence.judge(check, () => couldRun), verdict, name);
  }
});
