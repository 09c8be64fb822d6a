/** A pair loses its standby, and later its witness. The service goes on, and so must all that watches it. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { isSkipped } from "../../support/skip.ts";
import { JobPair, jobPairMissing, PATIENCE_MS } from "./job_pair.ts";

function showsFailedCheck({ services }: StatusDocument): boolean {
  return JSON.stringify(services ?? []).includes("its check fails");
}

Deno.test("a sole owner runs its jobs and shows a failed check, with or without a majority", {
  ignore: isSkipped("the jobs of a sole owner", jobPairMissing()),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const witness = stack.adopt(new ServerWorld(), (each) => each.close().catch(() => {}));
  const pair = stack.use(new JobPair());
  const { a, b } = pair;
  await pair.form(witness.ticket());

  // The address is never started, and the check does not use it.
  const [healthy, checked] = [`${pair.folder}/healthy`, `${pair.folder}/checked`];
  const address = "ip: shop\n\taddress 192.0.2.99/24\n\tstate stopped\n" +
    `\tcheck test -e ${healthy} && touch ${checked}\n`;
  const resources = await a.run("config", "get", "ha/resources.cfg");
  Deno.writeTextFileSync(healthy, "");
  await pair.store("ha/resources.cfg", `${resources}\n\n${address}`);

  // The control: with the witness, the job runs, and nothing is reported about it or the check.
  await b.powerCut();
  await a.until("it is the sole owner", ({ ha }) => !!ha.sole_owners?.length, PATIENCE_MS);
  await pair.awaitRun(a);
  assert.ok(Deno.statSync(checked).isFile);
  assert.doesNotMatch((await a.cli("status", "--full")).stdout, /the job|its check fails/);

  await witness.server.close();
  await a.until("the majority is gone", ({ quorate }) => !quorate, PATIENCE_MS);
  Deno.removeSync(healthy);
  await pair.awaitRun(a);
  assert.match(await a.run("job", "list"), /succeeded on nodeA/);
  assert.doesNotMatch((await a.cli("status", "--full")).stdout, /the job/);
  await a.until("the failed check is shown", showsFailedCheck, PATIENCE_MS);
  assert.match((await a.cli("status")).stdout, /its check fails/);
  assert.doesNotMatch(await a.run("config", "get", "ha/requirements/exec-shop"), /its check fails/);

  await b.start();
  await b.until("the finding has reached the standby", showsFailedCheck, PATIENCE_MS);
  assert.deepEqual(pair.listRuns(), [...new Set(pair.listRuns())]);
});
