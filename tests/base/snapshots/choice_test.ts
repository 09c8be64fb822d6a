/** Which snapshot an ID, a name or a time means. */
import assert from "node:assert/strict";
import type { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { Snapshot } from "../../../mod/base/snapshots/catalog.ts";
import { chooseSnapshot, describeSnapshot } from "../../../mod/base/snapshots/choice.ts";

/** The clocks of Berlin went from 03:00 back to 02:00 on 26 October 2031. */
const SNAPSHOTS: readonly Snapshot[] = ([
  [1, "2031-10-26T02:00:04+02:00", "schedule", null],
  [2, "2031-10-26T02:00:04+01:00", "schedule", null],
  [3, "2031-10-26T14:00:07+01:00", "schedule", null],
  [4, "2031-10-26T18:00:02+01:00", "schedule", null],
  [5, "2031-10-27T09:00:03+01:00", "schedule", null],
  [6, "2031-10-27T09:20:30.500+01:00", "request", "before-upgrade"],
  [7, "2031-10-27T13:00:01+01:00", "schedule", null],
  [8, "2031-10-27T14:00:07+01:00", "schedule", null],
  [0, "2031-10-27T14:10:00+01:00", "restore", null],
  [10, "2031-10-27T14:20:00+01:00", "backup", null],
  [11, "2031-10-27T14:30:00+01:00", "import", null],
] as const).map(([id, time, origin, name]) => ({ id, takenAt: Date.parse(time), origin, name }));
const NOW = Date.parse("2031-10-27T14:45:10+01:00");

function choose(typed: string, zone = "Europe/Berlin"): number {
  return chooseSnapshot(SNAPSHOTS, typed, { now: NOW, zone }).id;
}

Deno.test("a time means the newest snapshot that is not later", () => {
  const cases: readonly (readonly [typed: string, id: number, zone?: string])[] = [
    ["before-upgrade", 6],
    ["7", 7],
    ["0", 0],
    ["latest", 8],
    ["14:00", 8],
    ["13:59", 7],
    ["14:00:06", 7],
    ["14:00:07", 8],
    ["9:00", 5],
    ["09:20", 6],
    ["09:20:30", 6],
    ["09:20:30.4", 5],
    ["14:45", 8],
    ["14:46", 3],
    ["23:00", 4],
    ["today 14:00", 8],
    ["Yesterday  14:00", 3],
    ["2031-10-26 18:00", 4],
    ["2031-10-26T17:00Z", 4],
    ["2031-10-27T13:00:07.000Z", 8],
    ["2031-10-27 13:00:01 +01:00", 7],
    ["2031-10-26T02:30+02:00", 1],
    ["2031-10-26T02:30+0100", 2],
    ["13:00", 8, "UTC"],
    ["13:00z", 8],
    ["08:00", 7, "America/New_York"],
    ["yesterday 22:00", 6, "Pacific/Auckland"],
  ];
  for (const [typed, id, zone] of cases) assert.equal(choose(typed, zone), id, typed);
});

Deno.test("what could mean several things, or nothing, is refused", () => {
  const cases = [
    ["14", "storage.no-such-snapshot", /neither the ID .*; the names are before-upgrade$/],
    ["before", "storage.no-such-snapshot", /neither/],
    ["10", "storage.no-such-snapshot", /neither/],
    ["11", "storage.no-such-snapshot", /neither/],
    ["yesterday", "cli.usage", /needs a time too, such as "yesterday 09:00"/],
    ["2031-10-26", "cli.usage", /needs a time too, such as "2031-10-26 09:00"/],
    ["2:00 pm", "storage.no-such-snapshot", /neither/],
    ["", "storage.no-such-snapshot", /neither/],
    ["2031-10-25 12:00", "storage.no-such-snapshot", /the oldest is of 2031-10-26 02:00:04 \+02/],
    ["today 15:00", "cli.usage", /15:00:00 \+01:00 \(Europe\/Berlin\) is in the future/],
    ["2032-10-27 09:00", "cli.usage", /in the future/],
    ["yesterday 02:30", "cli.usage", /twice; write 2031-10-26T02:30:00\+02:00 or .*\+01:00$/],
    ["2031-03-30 02:30", "cli.usage", /skipped/],
    ["25:00", "cli.usage", /no such time/],
    ["2031-02-30 12:00", "cli.usage", /no such time/],
    ["12:00+99:00", "cli.usage", /no such time/],
  ] as const;
  for (const [typed, code, why] of cases) {
    assert.throws(() => choose(typed), ({ problem }: ProblemError) => {
      assert.equal(problem.code, code, typed);
      assert.match(problem.why, why);
      return true;
    }, typed);
  }
});

Deno.test("a disk without snapshots has no latest one", () => {
  const clock = { now: NOW, zone: "UTC" };
  assert.throws(() => chooseSnapshot([], "latest", clock), /none has been taken yet/);
});

Deno.test("a snapshot is shown with its time zone", () => {
  assert.equal(
    describeSnapshot(SNAPSHOTS[5] as Snapshot, "Asia/Tokyo"),
    'snapshot 6 ("before-upgrade") of 2031-10-27 17:20:30 +09:00 (Asia/Tokyo)',
  );
});
