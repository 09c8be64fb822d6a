/** What DRBD reports about copying and comparing, and when copies are compared. */
import assert from "node:assert/strict";
import { needsComparison } from "../../../mod/storage/copies/comparison.ts";
import { differing, parseProgress, timeLeft } from "../../../mod/storage/copies/drbd_progress.ts";

/** Printed by drbd-utils 9.22 with the kernel's DRBD 8.4.11. */
function status(replication: string, done: string, outOfSync: number): string {
  return `data role:Primary suspended:no
    write-ordering:flush
  volume:0 minor:200 disk:UpToDate
      size:65496 read:17716 written:20480 al-writes:13 bm-writes:0
  peer connection:Connected role:Secondary congested:no
    volume:0 replication:${replication} peer-disk:Inconsistent${done}
        resync-suspended:no
        received:0 sent:38196 out-of-sync:${outOfSync} pending:0 unacked:0
`;
}

Deno.test("parseProgress() reads DRBD's progress", () => {
  assert.deepEqual(
    parseProgress(status("SyncSource", " done:27.05", 47780), ""),
    { doing: "copying", percent: 27.05, differing: 47780 * 1024 },
  );
  const overview = [[20, "55.0"], [200, " 7.1"], [2000, "90.0"]].map(([minor, percent]) =>
    `\n${minor}: cs:VerifyS ro:Primary/Secondary\n    ns:0 oos:12\n\t[>...] verified: ${percent}% (1/2)K`
  ).join("");
  assert.deepEqual(
    parseProgress(status("VerifyS", " done:99.98", 12), overview),
    { doing: "comparing", percent: 7.1, differing: 12 * 1024 },
  );
  assert.equal(parseProgress(status("Established", "", 12), ""), null);
  assert.equal(differing(status("Established", "", 12)), 12 * 1024);
  assert.equal(parseProgress("no such resource", ""), null);
});

Deno.test("timeLeft() extrapolates from the progress since the start", () => {
  assert.equal(timeLeft({ at: 0, percent: 20 }, { at: 10_000, percent: 40 }), 30_000);
  assert.equal(timeLeft({ at: 0, percent: 20 }, { at: 10_000, percent: 20 }), null);
});

Deno.test("copies are compared weekly, at night, and only if both are current", () => {
  const day = 24 * 3_600_000;
  const now = 100 * day;
  const both = { current: ["a", "b"], at: now - day, comparison: null };
  const after = (days: number) => ({ asked: 0, ended: now - days * day, differed: 0 });
  assert.equal(needsComparison(both, { now, hour: 2 }), true);
  assert.equal(needsComparison(both, { now, hour: 14 }), false);
  assert.equal(needsComparison({ ...both, current: ["a"] }, { now, hour: 2 }), false);
  assert.equal(needsComparison({ ...both, comparison: after(2) }, { now, hour: 2 }), false);
  assert.equal(needsComparison({ ...both, comparison: after(7) }, { now, hour: 2 }), true);
  assert.equal(needsComparison({ ...both, at: now - day / 8 }, { now, hour: 4 }), false);
  const running = { asked: 0, ended: null, differed: 0 };
  assert.equal(needsComparison({ ...both, comparison: running }, { now, hour: 2 }), false);
});
