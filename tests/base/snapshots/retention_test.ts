/** The rules that decide which snapshots go, case by case. */
import assert from "node:assert/strict";
import type { Snapshot, SnapshotOrigin } from "../../../mod/base/snapshots/catalog.ts";
import { DAY_MS, isSnapshotDue, readPolicy } from "../../../mod/base/snapshots/policy.ts";
import {
  chooseVictim,
  countMissing,
  EXTRA_MAX,
  findPressure,
  listExpired,
} from "../../../mod/base/snapshots/retention.ts";
import type { Pin } from "../../../mod/base/snapshots/rewrites.ts";
import { parseSummary } from "../../../mod/base/snapshots/summary.ts";
import { HOUR_MS } from "./model_pool.ts";

const NOW = Date.UTC(2027, 0, 20, 12);
const MIB = 1024 ** 2;
const ROOM = { volumeBytes: 4500 * MIB, poolBytes: 10_000 * MIB, usedBytes: 0, metadataShare: 0 };

function snapshot(id: number, origin: SnapshotOrigin, hoursAgo: number, name?: string): Snapshot {
  return { id, origin, takenAt: NOW - hoursAgo * HOUR_MS, name: name ?? null };
}

function pin(id: number, isComplete = false): Pin {
  return { id, isComplete, isOpen: false, isSpare: false, dataBytes: 0, replacedBytes: 0 };
}

/** Returns the IDs in the order in which they go, if no deletion frees anything. */
function listVictims(given: readonly Snapshot[], usedMib: number, pins: Pin[]): number[] {
  const victim = chooseVictim({ ...ROOM, usedBytes: usedMib * MIB, snapshots: given }, {
    pins,
    now: NOW,
  });
  if (victim === null) return [];
  return [victim.id, ...listVictims(given.filter((each) => each !== victim), usedMib, pins)];
}

Deno.test("a snapshot is due once in each hour of the clock", () => {
  const policy = readPolicy({});
  assert.ok(isSnapshotDue(policy, null, NOW));
  assert.ok(isSnapshotDue(policy, NOW - 1, NOW));
  assert.ok(!isSnapshotDue(policy, NOW, NOW + HOUR_MS - 1));
  assert.ok(isSnapshotDue(policy, NOW + DAY_MS, NOW), "the clock has been set back");
  assert.ok(isSnapshotDue(readPolicy({ keep_hourly: 0 }), null, NOW));
  assert.ok(!isSnapshotDue(readPolicy({ keep_hourly: 0, keep_daily: 0 }), null, NOW));
});

Deno.test("snapshots expire by the rule of their kind", () => {
  const all = [
    snapshot(1, "request", 9000, "before-upgrade"),
    snapshot(2, "request", 169),
    snapshot(3, "restore", 169),
    snapshot(4, "schedule", 169),
    snapshot(5, "request", 167),
    snapshot(6, "restore", 167),
    snapshot(7, "schedule", 100),
    snapshot(8, "schedule", 30),
    snapshot(9, "schedule", 29),
    snapshot(10, "schedule", 2),
    snapshot(11, "schedule", 1),
  ];
  const expire = (hourly: number, daily: number, pins: Pin[] = [], now = NOW) =>
    listExpired(all, { everyMs: HOUR_MS, hourly, daily }, { pins, now }).map(({ id }) => id);

  assert.deepEqual(expire(2, 1), [2, 3, 4, 7, 9]);
  assert.deepEqual(expire(3, 0), [2, 3, 4, 7, 8]);
  assert.deepEqual(expire(0, 0), [2, 3, 4, 7, 8, 9, 10, 11]);
  assert.deepEqual(expire(2, 1, [pin(4), pin(7)]), [2, 3, 4, 9], "a pin lasts a week");
  assert.deepEqual(expire(24, 7, [], NOW + 999 * DAY_MS), [2, 3, 5, 6], "a wrong clock");
});

Deno.test("a script that takes a snapshot every minute cannot fill the catalog", () => {
  const all = Array.from({ length: EXTRA_MAX + 2 }, (_, id) => snapshot(id, "request", 1));
  assert.deepEqual(listExpired(all, readPolicy({}), { pins: [], now: NOW }), all.slice(0, 2));
});

Deno.test("the pressure follows the data and the metadata", () => {
  const cases = [
    [{ usedBytes: 9500 * MIB }, "none"],
    [{ usedBytes: 9501 * MIB }, "low"],
    [{ usedBytes: 9899 * MIB }, "low"],
    [{ usedBytes: 9900 * MIB }, "critical"],
    [{ metadataShare: 0.76 }, "low"],
    [{ metadataShare: 0.91 }, "critical"],
    // One whole snapshot beside a full file system is never critical, however small the margin is.
    [{ volumeBytes: 4990 * MIB, usedBytes: 9980 * MIB }, "low"],
    [{ volumeBytes: 128 * MIB, poolBytes: 320 * MIB, usedBytes: 316 * MIB }, "critical"],
  ] as const;
  for (const [change, pressure] of cases) {
    assert.equal(findPressure({ ...ROOM, ...change }), pressure, JSON.stringify(change));
  }
  assert.deepEqual([5400, 5401].map((held) => countMissing(ROOM, held * MIB)), [0, MIB]);
});

Deno.test("snapshots give way in their order, and a named one never does", () => {
  const all = [
    snapshot(1, "request", 90, "before-upgrade"),
    snapshot(2, "schedule", 80),
    snapshot(3, "schedule", 70),
    snapshot(4, "schedule", 60),
    snapshot(5, "request", 50),
    snapshot(6, "schedule", 40),
    snapshot(7, "restore", 25),
    snapshot(8, "schedule", 24),
    snapshot(9, "restore", 23),
    snapshot(10, "schedule", 1),
    snapshot(11, "backup", 0),
  ];
  const pins = [pin(2, true), pin(3), pin(4, true)];
  assert.deepEqual(listVictims(all, 9000, pins), []);
  assert.deepEqual(listVictims(all, 9600, pins), [7, 6, 8, 5]);
  assert.deepEqual(listVictims(all, 10_000, pins), [7, 6, 8, 5, 11, 9, 10, 3, 4, 2]);
});

Deno.test("an import that no restore has read goes after a day, or when the pool is full", () => {
  const all = [snapshot(1, "backup", 30), snapshot(2, "import", 25), snapshot(3, "import", 23)];
  assert.deepEqual(listExpired(all, readPolicy({}), { pins: [], now: NOW }), [all[1]]);
  assert.deepEqual(listVictims(all, 9600, []), []);
  assert.deepEqual(listVictims(all, 10_000, []), [1, 2, 3]);
});

Deno.test("a damaged summary counts as none", () => {
  const whole = { ...ROOM, snapshots: [], pinned: [], shortage: null, missingBytes: 0 };
  assert.deepEqual(parseSummary(JSON.stringify(whole)), whole);
  const flaws = [{ snapshots: [null] }, { snapshots: [{ takenAt: 9e15 }] }, { shortage: 1 }];
  for (const flaw of [...flaws, { pinned: null }, { poolBytes: "1" }]) {
    assert.equal(parseSummary(JSON.stringify({ ...whole, ...flaw })), null);
  }
  assert.equal(parseSummary("{"), null);
});
