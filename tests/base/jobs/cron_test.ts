/** cron's syntax and times. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { findCronTime } from "../../../mod/base/jobs/cron_times.ts";
import { addGuard, parseCrontab, removeGuard } from "../../../mod/base/jobs/crontab.ts";

/** In UTC, for a host in Berlin. Its clocks change on 2027-03-28 and 2027-10-31, at 01:00 UTC. */
const TIMES = [
  ["*/20 * * * *", "01-01T10:20", "01-01T10:40", "01-01T11:00"],
  ["@daily", "01-01T10:00", "01-01T23:00", "01-02T23:00"],
  [
    "5 1-5/4,9 * JAN sat-sun",
    "01-01T10:00",
    "01-02T00:05",
    "01-02T04:05",
    "01-02T08:05",
    "01-03T00:05",
  ],
  ["0 12 5 * 7", "01-01T00:00", "01-03T11:00", "01-05T11:00", "01-10T11:00"],
  ["0 12 */2 * 0", "01-01T00:00", "01-03T11:00", "01-17T11:00"],
  ["30 2 * * *", "03-27T12:00", "03-28T01:00", "03-29T00:30"],
  ["15 3 * * *", "03-27T12:00", "03-28T01:15"],
  ["*/30 2 * * *", "03-27T12:00", "03-29T00:00"],
  ["30 2 * * *", "10-30T12:00", "10-31T00:30", "11-01T01:30"],
  ["30 * * * *", "10-31T00:00", "10-31T00:30", "10-31T01:30", "10-31T02:30"],
] as const;

Deno.test("findCronTime() follows crontab(5), also when the clocks change", () => {
  for (const [times, ...moments] of TIMES) {
    const all = moments.map((each) => Date.parse(`2027-${each}Z`));
    assert.deepEqual(
      all.slice(0, -1).map((each) => findCronTime(times, each, "Europe/Berlin")),
      all.slice(1),
      times,
    );
  }
  assert.equal(findCronTime("0 0 30 2 *", 0, "UTC"), null);
});

Deno.test("parseCrontab() reads variables and input, however the file was saved", () => {
  const text = 'MAILTO = "a b"\n# note\n 1\t2 * * *  www-data date +\\%F%one%two\nMAILTO=\n';
  const lines = [{
    times: "1 2 * * *",
    user: "www-data",
    command: "date +%F",
    input: "one\ntwo\n",
    environment: { MAILTO: "a b" },
  }];
  for (const each of [text, text.replaceAll("\n", "\r\n"), `\uFEFF${text}`, text.trim()]) {
    assert.deepEqual(parseCrontab(addGuard(each)), { lines, fault: null });
  }
});

Deno.test("parseCrontab() names a bad line, and keeps the others", () => {
  const times = [
    "60 * * * *",
    "*/0 * * * *",
    "5-1 * * * *",
    "* * 0 * *",
    "x * * * *",
    "* * * *",
    "@reboot",
  ];
  for (const line of [...times.map((each) => `${each} root a b`), "* * * * * /bin/true"]) {
    const { lines, fault } = parseCrontab(`@daily root true\n${line}`);
    assert.deepEqual([lines.length, fault?.slice(0, 6)], [1, "line 2"], line);
  }
});

Deno.test("the guard covers every command, and leaves no trace", async () => {
  const line = fc.constantFrom(
    "SHELL=/bin/bash\n",
    " SHELL = sh\r\n",
    "@daily root $& \xe4\n",
    "#\n",
    "\n",
  );
  await fc.assert(fc.property(fc.array(line), (lines) => {
    const guarded = addGuard(lines.join(""));
    assert.equal(addGuard(guarded), guarded);
    assert.equal(removeGuard(guarded), lines.join(""));
    for (const { environment } of parseCrontab(guarded.replaceAll("/./", "/")).lines) {
      assert.equal(environment.SHELL, "/bin/true");
    }
  }));
});
