/** Which jobs belong to a service, what a host lacks, and what `status` says. */
import assert from "node:assert/strict";
import { compareHosts, findEvidence, type JobFiles } from "../../../mod/base/jobs/findings.ts";
import { warnOfJobs } from "../../../mod/explain/services/job_warnings.ts";

Deno.test("findEvidence() knows a service's directories and local clients", () => {
  const owner = { name: "shop", units: ["postgresql@17-main"], directories: ["/var/www"] };
  const cases = [
    ["tar cf /backup/a.tar /var/www/html", "/var/www"],
    ["/usr/bin/pg_dumpall -h localhost|gzip", "pg_dumpall"],
    ["pg_dump -h db7 shop"],
    ["rm /var/log/pgbackrest /var/www2 psql.log"],
    ["certbot renew; mysqldump shop"],
  ];
  for (const [text = "", object] of cases) {
    assert.equal(findEvidence(text, owner)?.object, object, text);
  }
});

Deno.test("compareHosts() has the newest edit copied, and a missing program installed", () => {
  const advise = (a: JobFiles, b: JobFiles) => {
    const hosts = Object.entries({ a, b }).map(([node, files]) =>
      [node, { files, fault: null, wasEnabled: true }] as const
    );
    return compareHosts("x.timer", new Map(hosts), (path) => path === "/own").map(({ remedy }) =>
      remedy
    ).join();
  };
  const [old, edited, any] = [{ digest: "1", editedAt: 1 }, { digest: "2", editedAt: 2 }, {
    digest: "",
    editedAt: 0,
  }];
  assert.equal(advise({ "/x": old, "/own": old }, { "/x": { ...old, editedAt: 5 } }), "");
  assert.equal(
    advise({ "/x": old, "/usr/bin/tar": any }, { "/x": edited }),
    "on a, run rsync -saRL b:/x /",
  );
  assert.equal(advise({ "/x": old, "/usr/bin/tar": any }, {}), "on b, run rsync -saRL a:/x /");
  assert.match(advise({ "/usr/bin/restic": any }, {}), /^on b, install the package/);
});

Deno.test("warnOfJobs() reports all but a run that succeeds in time", () => {
  const at = "2027-01-03T00:00:00.000Z";
  const ended = (["succeeded", "failed", "interrupted"] as const)
    .map((outcome) => ({
      schedule: "",
      running_since: at,
      last: { node: "a", started_at: at, outcome, why: "" },
    }));
  const entries = [...ended, {
    schedule: "",
    running_since: "2027-01-01T00:00:00.000Z",
    last: null,
  }];
  const warnings = warnOfJobs({
    at,
    jobs: [{ name: "x", source: "x", service: "shop", node: "a", fault: null, entries }],
    job_findings: (["stray", "lack"] as const).map((kind) => ({
      kind,
      service: "",
      key: "",
      what: "",
      remedy: "",
    })),
  });
  assert.deepEqual(warnings.map(({ code }) => code), [
    "ha.job-failed",
    "ha.job-interrupted",
    "ha.job-failed",
    "ha.job-stray",
    "ha.job-unready",
  ]);
});
