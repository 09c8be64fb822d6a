/** The script of a cron job in a real shell, and a timer's times from the real systemd-analyze. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { parseCrontab } from "../../../mod/base/jobs/crontab.ts";
import {
  formatCronScript,
  formatRootScript,
  parseRunResult,
} from "../../../mod/base/jobs/run_script.ts";
import { findTimerTime, runTool } from "../../../mod/host/linux/jobs/definition.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { readCronFile, replaceJobFile } from "../../../mod/host/linux/jobs/job_files.ts";
import { findStrays } from "../../../mod/host/linux/jobs/survey.ts";

const CRON = "a cron job gets its user, variables and input, and its output is mailed";
const LINKS = "a cron file is reached through root's links only, and must pass cron's checks";
const TIMER = "a timer's time of day comes once, in the job's time zone";

Deno.test({
  name: CRON,
  ignore: isSkipped(CRON, Deno.uid() === 0 ? programsMissing("runuser") : "not root"),
}, async () => {
  const folder = Deno.makeTempDirSync();
  try {
    const { lines: [line] } = parseCrontab(
      `MAILTO=ops\r\nA=it's $B\r\n@daily nobody id -un; echo "$A" >&2; cat; exit 3%5\\%\r\n`,
    );
    Deno.writeTextFileSync(
      `${folder}/run`,
      formatRootScript(formatCronScript(line ?? assert.fail()), "nobody"),
    );
    Deno.chmodSync(folder, 0o1777);
    Deno.writeTextFileSync(`${folder}/sendmail`, '#!/bin/sh\ncat > "$0.out"', { mode: 0o755 });
    await runTool("env", `PATH=${folder}:/usr/sbin:/usr/bin:/bin`, "sh", `${folder}/run`);
    assert.equal(
      parseRunResult(Deno.readTextFileSync(`${folder}/run.result`)).why,
      "exit status 3; nobody; it's $B; 5%",
    );
    assert.match(Deno.readTextFileSync(`${folder}/sendmail.out`), /\nTo: ops\n.*\n\nnobody\n/s);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test(
  { name: TIMER, ignore: isSkipped(TIMER, programsMissing("systemd-analyze")) },
  async () => {
    const cases = [
      ["OnCalendar=02:30", "UTC", "01-01T02:30", "01-02T02:30"],
      ["OnCalendar=02:30", "Europe/London", "01-01T02:30", "01-02T02:30"],
      ["OnCalendar=02:30", "Europe/Berlin", "10-31T00:30", "11-01T01:30"],
      ["OnUnitActiveUSec=1h 5min", "UTC", "01-01T02:30", "01-01T03:35"],
    ] as const;
    for (const [rule, zone, from, next] of cases) {
      const entry = { key: "", schedule: "", claimedUntil: Date.parse(`2027-${from}Z`) };
      assert.equal(await findTimerTime(rule, entry, zone), Date.parse(`2027-${next}Z`), zone);
    }
  },
);

Deno.test("a package's job is a stray if it has followed the service, or a user runs it on the data", async () => {
  const source = "stock-count.timer";
  const owner = { name: "shop", units: [], directories: ["/etc/shop", "/srv/shop"] };
  const cases = [
    { user: "root", script: "ls /srv/shop", formerJobs: [], said: /^$/ },
    { user: "shop", script: "ls /etc/shop", formerJobs: [], said: /^$/ },
    { user: "shop", script: "ls /srv/shop", formerJobs: [], said: /uses .srv.shop/ },
    { user: "root", script: "", formerJobs: [source], said: /earlier protection.*--job stock/ },
  ];
  for (const { user, script, formerJobs, said } of cases) {
    const job = {
      source,
      file: `/usr/lib/systemd/system/${source}`,
      commands: "/usr/bin/stock",
      users: [user],
      readAllScripts: () => Promise.resolve(script),
    };
    const strays = await findStrays([job], { ...owner, formerJobs });
    assert.match(strays.map(({ what, remedy }) => `${what}; ${remedy}`).join(), said);
  }
});

Deno.test("a run's output is masked before it is shortened", () => {
  const cases = [
    [`pg://crm:${"Plum7".repeat(20)}@db ${"x".repeat(250)}`, /crm:\(removed\)@db/],
    [`-----BEGIN PRIVATE KEY-----\n${"Plum7\n".repeat(9)}`, /^exit status 1; \(removed\)$/],
    ["login with Plum7Harbour refused", /with \(removed\) refused$/],
  ] as const;
  for (const [output, shown] of cases) {
    assert.match(parseRunResult(`1\n${output}`, ["Plum7Harbour"]).why, shown);
  }
});

Deno.test(
  { name: LINKS, ignore: isSkipped(LINKS, Deno.uid() === 0 ? null : "not root") },
  async () => {
    const folder = Deno.makeTempDirSync();
    const sh = (script: string) => runTool("sh", "-ec", `cd "$0"; ${script}`, folder);
    const table = `${folder}/table`;
    try {
      await sh(`umask 022; install -d -o nobody home; echo old > home/crontab; echo other > other
      ln -s home/crontab table; ln -s ../other home/.crontab.pentad`);
      const file = await readCronFile(table) ?? assert.fail();
      await replaceJobFile({ ...file, bytes: Buffer.from("new\n") }, new Date(5000));
      assert.equal(await sh("cat table other; stat -Lc '%a %Y' table"), "new\nother\n644 5\n");

      const refusals = [
        ["chown -h nobody table", /does not belong to root/],
        ["chown -h root table; chmod g+w table", /others than root/],
        ["chmod g-w table; chown nobody table", /others than root/],
        ["ln -sf ../other home/crontab", /a user could have placed/],
      ] as const;
      for (const [change, why] of refusals) {
        await sh(change);
        await assert.rejects(readCronFile(table), why);
      }
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
);
