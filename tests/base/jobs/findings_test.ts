/** Which jobs belong to a service, what a host lacks, and what `status` says. */
import assert from "node:assert/strict";
import { dropNewer, findEvidence, reportUnready } from "../../../mod/base/jobs/findings.ts";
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

Deno.test("the newest edit of a job is copied, before any missing program is installed", () => {
  const shortfalls = ["/usr/bin/tar", "/x"].map((key) => ({
    key,
    what: key,
    remedy: `get ${key}`,
  }));
  const cases = [
    [{}, "/x"],
    [{ "/x": 1 }, "/x"],
    [{ "/x": 2 }, "/x"],
    [{ "/x": 3 }, "/usr/bin/tar"],
  ] as const;
  for (const [own, wanted] of cases) {
    const lacks = dropNewer(shortfalls, own, { "/x": 2 });
    const findings = reportUnready("x.timer", "a", { lacks, fault: "it is odd" });
    assert.deepEqual(findings.map(({ key }) => key), [wanted]);
  }
  assert.equal(reportUnready("x.timer", "a", { lacks: [], fault: "odd" })[0]?.key, "x.timer");
  assert.deepEqual(reportUnready("x.timer", "a", { lacks: [], fault: null }), []);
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
