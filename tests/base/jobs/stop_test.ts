/** A stop of a job's data waits for the end of the job. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { describeJobRun, JobRuns } from "../../../mod/ha/ownership/job_runs.ts";
import type { ProcessPort } from "../../../mod/host/ports.ts";

Deno.test("no mount stops before its job has been killed, and none at all if that fails", () => {
  for (const failure of [null, "it hangs"]) {
    const held = [
      describeJobRun(
        resourceId("job:x"),
        { units: ["x.service"], resources: ["ocf:a", "ocf:b"] },
        "",
      ),
    ];
    const [log, kills]: [string[], (() => void)[]] = [[], []];
    const port: Partial<ProcessPort> = {
      places: { ocf: "", path: "" },
      listHeld: () => held.map(({ id }) => id),
      note: () => held[0]?.note ?? null,
      stop: (_id, _graceMs, done) => done(null, false),
      operate: (_operation, done) => done({ status: null, failure: null, output: "" }),
      undo: (_id, done) => kills.push(() => done(failure)),
      free: () => held.pop(),
    };
    const runs = new JobRuns(port as ProcessPort);
    for (const id of ["ocf:a", "ocf:b", "ocf:other"]) {
      runs.endBefore(resourceId(id), () => log.push(id), (failed) => log.push(`${failed?.why}`));
    }
    assert.deepEqual([log.splice(0), kills.length], [["ocf:other"], 1]);
    kills[0]?.();
    assert.deepEqual(log, [failure ?? "ocf:a", failure ?? "ocf:b"]);
  }
});
