/** From a job's record to its warning, its note and its metrics. */
import assert from "node:assert/strict";
import { measureJobs } from "../../../mod/api/metrics/job_metrics.ts";
import { RESERVED_UNTIL } from "../../../mod/base/jobs/grant.ts";
import { endRun, type JobEntry, parseJobRecord } from "../../../mod/base/jobs/runs.ts";
import { JOB_WAITS, type JobStatus } from "../../../mod/base/jobs/status.ts";
import { describeJob } from "../../../mod/daemon/jobs/reports.ts";
import { noteWaitingJobs, warnOfJobs } from "../../../mod/explain/services/job_warnings.ts";

const MINUTE = 60_000;
const DUE = Date.parse("2027-01-03T03:00:00Z");
const ENTRY: JobEntry = { key: "a", schedule: "", claimedUntil: 5, due: { after: 5, at: DUE } };
const RUN = { node: "nodeA", startedAt: DUE - MINUTE, cause: "due" } as const;

interface Scene extends Partial<Pick<JobStatus, "node" | "waits">> {
  readonly entries?: readonly JobEntry[];
  readonly earlier?: readonly JobEntry[];
}

function describeAt(minutesLate: number, { entries = [ENTRY], earlier = [], ...job }: Scene = {}) {
  const now = DUE + minutesLate * MINUTE;
  const place = { source: "/etc/cron.d/backup", service: "shop", node: "nodeA", ...job };
  const jobs = [describeJob({ entries }, place, { earlier: [{ entries: earlier }], now })];
  return { at: new Date(now).toISOString(), jobs };
}

Deno.test("a job is overdue after five minutes, or later behind a run that is going on", () => {
  const running = { ...ENTRY, run: RUN };
  const cases: readonly (readonly [string, Scene, number | null])[] = [
    ["nothing holds it up", {}, 5],
    ["under a grant", { entries: [{ ...ENTRY, claimedUntil: RESERVED_UNTIL }] }, 5],
    ["its own run", { entries: [running] }, 60],
    ["a run on a host that is gone", { entries: [running], node: null }, 5],
    ["a run on a host that cannot be seen", { entries: [running], waits: "unknown" }, 5],
    ["an earlier script", { earlier: [running] }, 24 * 60],
    ["an older version has run it since", { entries: [{ ...ENTRY, claimedUntil: DUE }] }, null],
    ["it is never due", { entries: [{ ...ENTRY, due: undefined }] }, null],
    ["its line is gone", { entries: [{ ...ENTRY, isRemoved: true }] }, null],
  ];
  for (const [name, scene, grace] of cases) {
    const isReported = (minutes: number) =>
      warnOfJobs(describeAt(minutes, scene)).some(({ code }) => code === "ha.job-overdue");
    const limit = grace ?? 10_000;
    assert.deepEqual([isReported(limit), isReported(limit + 1)], [false, grace !== null], name);
  }
});

Deno.test("whatever a job waits for, it is a note at first, and then a warning", () => {
  assert.deepEqual(noteWaitingJobs(describeAt(0)), []);
  for (const waits of JOB_WAITS) {
    const listCodes = (minutes: number) => {
      const status = describeAt(minutes, { waits });
      return [...noteWaitingJobs(status), ...warnOfJobs(status)].map(({ code }) => code);
    };
    assert.deepEqual([listCodes(0), listCodes(6)], [["ha.job-waiting"], ["ha.job-overdue"]]);
  }
  assert.equal(
    warnOfJobs(describeAt(6, { waits: "disarmed" }))[0]?.what,
    "the job backup of shop is overdue since 2027-01-03 03:00 UTC: HA is disarmed",
  );
});

Deno.test("the time of the last success outlasts failures, and no other line hides it", () => {
  const end = (entry: JobEntry, outcome: "succeeded" | "failed", at: number) =>
    endRun({ ...entry, run: RUN }, { outcome, why: "" }, at);
  const measure = (...entries: readonly JobEntry[]) =>
    measureJobs(describeAt(6, { entries }).jobs).map(({ samples }) => samples[0]?.[1]);

  const good = end(ENTRY, "succeeded", 7000);
  const bad = end(end(good, "failed", 8000), "failed", 9000);
  assert.deepEqual([measure(ENTRY), measure(good), measure(bad)], [[1, 0, 0], [1, 0, 7], [
    1,
    1,
    7,
  ]]);
  assert.deepEqual(measure(end(ENTRY, "succeeded", 99_000), bad), [1, 1, 7]);
});

Deno.test("a damaged due time or grant is dropped, and the claim stays", () => {
  const entry = { ...ENTRY, due: { after: 5, at: 1e300 }, succeededAt: "never" };
  const record = parseJobRecord(JSON.stringify({ entries: [entry], grant: 7 }));
  assert.equal(JSON.stringify(record), '{"entries":[{"key":"a","schedule":"","claimedUntil":5}]}');
});
