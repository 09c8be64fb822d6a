/** What DRBD reports about copying and comparing, and when copies are compared. */
import assert from "node:assert/strict";
import { needsComparison } from "../../../mod/storage/copies/comparison.ts";
import { differing, parseDevices } from "../../../mod/storage/copies/drbd_progress.ts";

/** In the form that DRBD 8.4.11 prints. */
const OVERVIEW = `version: 8.4.11 (api:1/proto:86-101)
 0: cs:PausedSyncS ro:Primary/Secondary ds:UpToDate/Inconsistent C ra----
    ns:496 nr:0 dw:4 dr:496 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:16
 1: cs:PausedSyncT ro:Secondary/Primary ds:Inconsistent/UpToDate C r-p---
    ns:0 nr:496 dw:496 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:16
 2: cs:Unconfigured
 3: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:756 dw:756 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:8
\t[====>...............] sync'ed: 25.0% (8/16344)K
\tfinish: 0:00:58 speed: 252 (252) want: 240 K/sec

200: cs:VerifyS ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:22556 nr:0 dw:8 dr:29656 al:24 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
\t[=======>............] verified: 40.0% (15320/20440)M
201: cs:StandAlone ro:Primary/Unknown ds:UpToDate/Outdated   r--u--
    ns:0 nr:0 dw:1 dr:2 al:24 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4
`;

Deno.test("parseDevices() reads each device's job, what holds it back, and its other use", () => {
  const rows = [...parseDevices(OVERVIEW)].map(([minor, { job, isQueued, isHeld, usedKiB }]) => {
    const flags = Object.entries({ ...job, isQueued, isHeld }).filter(([, is]) => is === true);
    return [minor, job?.doing, job?.leftBytes, flags.map(([flag]) => flag).join(), usedKiB];
  });
  assert.deepEqual(rows, [
    [0, "copying", 16_384, "isSource,isPaused,isQueued", 500],
    [1, "copying", 16_384, "isPaused,isHeld", 496],
    [3, "copying", 8192, "", 0],
    [200, "comparing", 15_321 * 1024 ** 2, "isSource", 8],
    [201, undefined, undefined, "isHeld", 3],
  ]);
  assert.equal(differing("received:0 sent:38196 out-of-sync:12 pending:0"), 12 * 1024);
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
