/** A job goes back to the host with the data, once the data is there. */
import assert from "node:assert/strict";
import { listFormerJobs, parseHeirs } from "../../../mod/base/jobs/heirs.ts";
import { RELEASED_JOBS_FILE } from "../../../mod/base/tree_paths.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { endJob, withRunningJob } from "../interrupted/jobs.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { manage } from "../protect/world.ts";

function makePair(standbyVersion: string): Pair {
  const pair = new Pair();
  withRunningJob(pair.node);
  endJob(pair.node);
  setNode(pair.node, "nodeB", { version: standbyVersion });
  pair.react = manage;
  return pair;
}

Deno.test("unprotect names the heir of a job only after it has put the files in place", async () => {
  using pair = makePair("0.4.0");
  const heirAt = new Map<string, unknown>();
  pair.onCommitted = () => {
    const heirs = parseHeirs(pair.node.text(RELEASED_JOBS_FILE));
    heirAt.set(openOperations(pair.node)[0]?.progress ?? "done", heirs.get("certbot.timer")?.heir);
  };

  const answer = await pair.nodeA.request("POST", "/v1/unprotect", { service: "nginx" });
  assert.match(await answer.text(), /certbot.timer again on nodeA.*stays switched off/);
  await pair.until(() => heirAt.has("done"));
  assert.equal(heirAt.get("putting the files in place"), null);
  assert.equal(heirAt.get("done"), "nodeA");
  assert.deepEqual(listFormerJobs(pair.node.text(RELEASED_JOBS_FILE), "nginx"), ["certbot.timer"]);
});

Deno.test("no job is given back while the standby's version would switch it on too", async () => {
  using pair = makePair("0.3.0+a7993d6a");
  const answers = [
    await pair.nodeA.request("POST", "/v1/unprotect", { service: "nginx" }),
    await pair.nodeA.request("DELETE", "/v1/jobs/certbot"),
  ];
  for (const answer of answers) {
    const { code, why } = await answer.json();
    assert.equal(code, "ha.cannot-release-job");
    assert.match(why, /nodeB runs an older/);
  }
});
