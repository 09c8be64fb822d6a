/** Which backups expire. */
import assert from "node:assert/strict";
import type { Backup } from "../../../mod/base/backups/layout.ts";
import { listExpired, type RetentionTerms } from "../../../mod/base/backups/retention.ts";

const DAY_MS = 86_400_000;
const SERIES = { cluster: "c1", service: "office" };
const TERMS = {
  series: SERIES,
  keep: { daily: 2, weekly: 2, monthly: 2 },
  triedId: null,
  zoneMs: 0,
};

function makeBackup(time: string, changes: Partial<Backup> = {}): Backup {
  const takenAt = Date.parse(time.includes("T") ? `${time}Z` : `${time}T02:00Z`);
  const sizes = { bytes: 1000, addedBytes: 10 };
  return { ...SERIES, id: time, definitionId: `${time}.definition`, takenAt, ...sizes, ...changes };
}

/** Makes a backup each day and cleans up after it, as the daemon does. Returns those that are left. */
function live(
  { from, days }: { from: string; days: number },
  change: (day: string) => Partial<Backup> = () => ({}),
  terms: Partial<RetentionTerms> = {},
): string[] {
  let backups: Backup[] = [];
  for (let at = 0; at < days; at++) {
    const day = new Date(Date.parse(from) + at * DAY_MS).toISOString().slice(0, 10);
    const made = makeBackup(day, at === 0 ? { addedBytes: 1000 } : change(day));
    const content = { backups: [...backups, made], halves: [] };
    const expired = listExpired(content, { ...TERMS, now: made.takenAt + 1000, ...terms });
    for (const each of content.backups) {
      assert.equal(expired.includes(each.id), expired.includes(each.definitionId));
    }
    backups = content.backups.filter(({ id }) => !expired.includes(id));
  }
  return backups.map(({ id }) => id);
}

const SPRING = { from: "2027-01-01", days: 76 };
/** 14 March is a Sunday. */
const USUAL = ["2027-02-28", "2027-03-14", "2027-03-16", "2027-03-17"];

Deno.test("the last backup of each recent day, week and month stays", () => {
  assert.deepEqual(live(SPRING), USUAL);
  assert.equal(live(SPRING, undefined, { keep: null }).length, SPRING.days);
});

Deno.test("the last backup that has passed a trial stays", () => {
  assert.deepEqual(live(SPRING, undefined, { triedId: "2027-01-05" }), ["2027-01-05", ...USUAL]);
});

Deno.test("the last backup before ransomware stays for 60 days", () => {
  const encrypt = (day: string) =>
    ["2027-02-03", "2027-02-04"].includes(day) ? { addedBytes: 400 } : {};
  assert.deepEqual(live(SPRING, encrypt), ["2027-02-02", "2027-02-03", ...USUAL]);
  assert.ok(!live({ ...SPRING, days: 95 }, encrypt).includes("2027-02-02"));
  // A service that replaces its data every day does not keep every day.
  assert.equal(live(SPRING, () => ({ addedBytes: 900 })).length, USUAL.length + 1);
});

Deno.test("a second backup of a day does not replace the first one at once", () => {
  const backups = [makeBackup("2027-03-17T02:00"), makeBackup("2027-03-17T09:00")];
  const expire = (now: string) =>
    listExpired({ backups, halves: [] }, { ...TERMS, now: Date.parse(now) });
  assert.deepEqual(expire("2027-03-18"), []);
  assert.deepEqual(expire("2037-03-18"), ["2027-03-17T02:00.definition", "2027-03-17T02:00"]);
});

Deno.test("the backups of other services and clusters are never touched", () => {
  const others = [{ cluster: "c2" }, { service: "mail" }].flatMap((series) =>
    ["2020-01-01T01:00", "2020-01-01T02:00"].map((time) => makeBackup(time, series))
  );
  const own = ["2027-01-01", "2027-01-03"].map((time) => makeBackup(time, { id: `half ${time}` }));
  const content = { backups: [...others, makeBackup("2027-01-02")], halves: [...others, ...own] };
  const terms = {
    ...TERMS,
    keep: { daily: 0, weekly: 0, monthly: 0 },
    now: Date.parse("2030-01-01"),
  };
  assert.deepEqual(listExpired(content, terms), ["half 2027-01-01"]);
});
