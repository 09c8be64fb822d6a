/** The first `protect` stops a service only once its jobs are off, and a failure gives them back. */
import assert from "node:assert/strict";
import { listHeldJobs, parseHeirs } from "../../../mod/base/jobs/heirs.ts";
import { RELEASED_JOBS_FILE } from "../../../mod/base/tree_paths.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { Pair } from "../interrupted/pair.ts";
import { manage, REQUEST, withHosts, withOwnVolume } from "../protect/world.ts";

const JOB = "certbot.timer";
/** A job that is awaited is asked for this often before its run ends. */
const QUESTIONS = 3;

const ENDINGS = [
  ["succeeds", null, []],
  ["fails before the start", "copying", [[JOB, { heir: "nodeA" }]]],
  ["fails at the start", "systemd:nginx", [[JOB, { heir: "nodeA" }]]],
] as const;

const WAYS = [
  ["a copy", withHosts, "copying the last changes"],
  ["a volume in place", withOwnVolume, "taking over the volume"],
] as const;

for (const [way, prepare, lastTask] of WAYS) {
  for (const [ending, failing, heirs] of ENDINGS) {
    Deno.test(`protect with ${way} waits for a running job, and ${ending}`, async () => {
      using pair = new Pair();
      const { node } = pair;
      const world = prepare(node);
      const host = world.hosts.nodeA ?? assert.fail();
      world.failing = failing === "copying" ? lastTask : failing;

      const seen: unknown[] = [];
      const ask = node.askInspector;
      node.askInspector = (question) => {
        if (question.name !== "listBusyJobs" || seen.length === QUESTIONS) return ask(question);
        seen.push([host.isActive, listHeldJobs(node.text(RELEASED_JOBS_FILE), "nodeA")]);
        return Promise.resolve([`the job ${JOB} is still running`]);
      };
      pair.react = manage;
      await pair.nodeA.request("POST", "/v1/protect", { ...REQUEST, jobs: [JOB] });
      await pair.until(() => openOperations(node).length === 0);

      assert.deepEqual(seen, Array(QUESTIONS).fill([true, [JOB]]));
      assert.deepEqual([...parseHeirs(node.text(RELEASED_JOBS_FILE))], heirs);
      assert.equal(host.isActive, failing !== null);
      assert.deepEqual(world.wrongs, []);
    });
  }
}
