/** A host runs a job without a majority, and dies before any other host has heard of that run. */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { pause } from "../../support/local_cluster.ts";
import { isSkipped } from "../../support/skip.ts";
import { builtRelease, releaseMissing } from "../built.ts";
import { JobPair, jobPairMissing, PATIENCE_MS } from "./job_pair.ts";

/** Has nodeB take the service over, and checks that it does not repeat nodeA's last run. */
async function loseHolder(pair: JobPair): Promise<void> {
  const { a, b } = pair;
  await pair.form();
  await pair.awaitRun(a);

  // The next run is the only one for an hour, and nodeB is off by then.
  const minute = new Date(Date.now() + 75_000).getMinutes();
  pair.reschedule(`${minute} * * * *`);
  await b.until(
    "the new times are stored",
    ({ jobs }) => jobs?.[0]?.entries[0]?.schedule.startsWith(`${minute} `) === true,
    PATIENCE_MS,
  );
  await b.powerCut();
  await pair.awaitRun(a);
  const runs = pair.listRuns();
  await a.powerCut();

  await b.start();
  await b.until("it has given up waiting", ({ starting_ms }) => starting_ms === null, PATIENCE_MS);
  await b.run("config", "force-single", "--accept-risk=data-loss");
  await b.run("node", "confirm-dead", "nodeA", "--yes");
  await b.until("the job has moved", ({ jobs }) => jobs?.[0]?.node === "nodeB", PATIENCE_MS);

  // The commit that ends the grant would also claim a run that is made up.
  const deadline = performance.now() + PATIENCE_MS;
  while ((await pair.readRecord(b)).grant?.node === "nodeA") {
    assert.ok(performance.now() < deadline, "nodeB has not ended the grant");
    await pause(1000);
  }
  const [entry] = (await pair.readRecord(b)).entries;
  assert.deepEqual([entry?.run, entry?.last?.node], [undefined, "nodeA"]);
  assert.deepEqual(pair.listRuns(), runs);
}

Deno.test("the next host does not repeat the run, and says that its result is unknown", {
  ignore: isSkipped("the death of a host that runs jobs alone", jobPairMissing()),
}, async () => {
  await using pair = new JobPair();
  await loseHolder(pair);
  assert.match((await pair.b.cli("status")).stdout, /has not reported whether it ran the job/);
  await pair.b.run("job", "run", "backup");
});

Deno.test("a next host with version 0.4.0 does not repeat the run either", {
  ignore: isSkipped("jobs beside 0.4.0", jobPairMissing() ?? releaseMissing(FIFTH_RELEASE)),
}, async () => {
  await using pair = new JobPair();
  pair.setStandbyExecutable(await builtRelease(FIFTH_RELEASE));
  await loseHolder(pair);
});
