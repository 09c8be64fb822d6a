/** The script of a cron job in a real shell, and a timer's times from the real systemd-analyze. */
import assert from "node:assert/strict";
import { parseCrontab } from "../../../mod/base/jobs/crontab.ts";
import { formatCronScript, parseRunResult } from "../../../mod/base/jobs/run_script.ts";
import { findTimerTime, runTool } from "../../../mod/host/linux/jobs/definition.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const CRON = "a cron job gets its user, variables and input, and its output is mailed";
const TIMER = "a timer's time of day comes once, in the job's time zone";

Deno.test({
  name: CRON,
  ignore: isSkipped(CRON, Deno.uid() === 0 ? programsMissing("setpriv") : "not root"),
}, async () => {
  const folder = Deno.makeTempDirSync();
  try {
    const { lines: [line] } = parseCrontab(
      `MAILTO=ops\r\nA=it's $B\r\n@daily nobody id -un; echo "$A" >&2; cat; exit 3%5\\%\r\n`,
    );
    Deno.writeTextFileSync(`${folder}/run`, formatCronScript(line ?? assert.fail()));
    Deno.writeTextFileSync(`${folder}/sendmail`, '#!/bin/sh\ncat > "$0.out"', { mode: 0o755 });
    await runTool("env", `PATH=${folder}:/usr/bin:/bin`, "sh", `${folder}/run`);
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
