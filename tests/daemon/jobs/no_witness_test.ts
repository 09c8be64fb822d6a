/** A pair without a witness has no majority as soon as its standby is off. */
import assert from "node:assert/strict";
import { isSkipped } from "../../support/skip.ts";
import { JobPair, jobPairMissing, PATIENCE_MS } from "./job_pair.ts";

const ignore = isSkipped("the jobs of a pair without a witness", jobPairMissing());

Deno.test("a job runs while the standby is off, also under a new daemon, and never twice", {
  ignore,
}, async () => {
  await using pair = new JobPair();
  const { a, b } = pair;
  await pair.form();
  const readNotifications = await pair.collectNotifications();
  await pair.awaitRun(a);
  assert.doesNotMatch((await a.cli("status", "--full")).stdout, /the job/);

  await b.powerCut();
  await a.until("the majority is gone", ({ quorate }) => !quorate, PATIENCE_MS);
  await pair.awaitRun(a);

  const service = await a.sleepers("98765");
  await a.crash();
  await a.start();
  assert.deepEqual(a.pids("98765"), service, "the new daemon must start within the lease");
  pair.setJobFailing(true);
  await pair.awaitRun(a);
  assert.match((await a.cli("status")).stdout, /the job backup of shop has failed on nodeA/);
  assert.match(await a.run("job", "list"), /failed on nodeA: exit status 7/);
  await a.until(
    "it is notified",
    () => /backup of shop has failed/.test(readNotifications()),
    PATIENCE_MS,
  );

  await b.start();
  await b.until(
    "the result has reached the standby",
    ({ jobs }) => jobs?.[0]?.entries[0]?.last?.outcome === "failed",
    PATIENCE_MS,
  );
  pair.setJobFailing(false);
  await a.run("job", "run", "backup");
  const extra = pair.listRuns().length - new Set(pair.listRuns()).size;
  assert.ok(extra <= 1, `only the requested run may share its minute: ${pair.listRuns()}`);
});

Deno.test("a job that waits says so, and one that is overdue is a warning and a metric", {
  ignore,
}, async () => {
  await using pair = new JobPair();
  const { a, b } = pair;
  await pair.form();
  const readNotifications = await pair.collectNotifications();
  await pair.awaitRun(a);
  const readMetrics = async () => await (await b.api("GET", "/metrics")).text();
  assert.match(await readMetrics(), /^pentad_job_overdue\{name="backup",service="shop"\} 0$/m);

  await a.run("ha", "disarm");
  await b.until("the job waits", ({ jobs }) => jobs?.[0]?.waits === "disarmed", PATIENCE_MS);
  assert.match(
    (await b.cli("status")).stdout,
    /the job backup of shop waits, because HA is disarmed/,
  );
  assert.match(await readMetrics(), /^pentad_job_last_success_timestamp_seconds\{.*\} [1-9]/m);

  // Instead of waiting for an hour, the record says that the run was due an hour ago.
  const { grant: _grant, ...record } = await pair.readRecord(a);
  const at = Date.now() - 3_600_000;
  const entries = record.entries
    .map((each) => ({ ...each, claimedUntil: at - 1, due: { after: at - 1, at } }));
  await pair.store("ha/jobs/backup", JSON.stringify({ ...record, entries }));
  await b.until("it is overdue", ({ jobs }) => !!jobs?.[0]?.entries[0]?.overdue, PATIENCE_MS);
  const { code, stdout } = await b.cli("status");
  assert.equal(code, 3);
  assert.match(stdout, /the job backup of shop is overdue since .*: HA is disarmed/);
  assert.match(await b.run("job", "list"), /overdue since .*; last run: succeeded/);
  assert.match(await readMetrics(), /^pentad_job_overdue\{.*\} 1$/m);
  await a.until(
    "it is notified",
    () => /backup of shop is overdue/.test(readNotifications()),
    PATIENCE_MS,
  );

  await a.run("ha", "arm");
  await pair.awaitRun(a);
  assert.doesNotMatch((await a.cli("status", "--full")).stdout, /the job/);
});
