/** The pace of a resynchronization on different hardware, and the size of the activity log. */
import assert from "node:assert/strict";
import { advancePace, type Pace, tuneActivityLog, tuneForPace } from "../../../mod/storage/mod.ts";

const MIB = 1024 ** 2;

/** Returns the MiB of each second, given what the hardware carries in it. DRBD's timer loses a tenth. */
function simulate(hardware: readonly number[], isBusy: boolean): number[] {
  let pace: Pace | null = null;
  return hardware.map((mib) => {
    const permitted = Math.min((pace?.buffers ?? 2048) / 2 * 4096 * 10, pace?.limit ?? Infinity);
    const rate = Math.min(mib * MIB, 0.9 * permitted);
    pace = advancePace(pace, rate, isBusy);
    assert.equal((pace?.buffers ?? 0) % 512 + (pace?.limit ?? 0) % (10 * MIB), 0, "whole MiB");
    return rate / MIB;
  });
}

Deno.test("an idle disk reaches the hardware's rate, and a busy one takes a fifth at most", () => {
  for (const mib of [10, 30, 117, 280, 1100, 2200]) {
    const hardware = Array(600).fill(mib);
    assert.equal(Math.min(...simulate(hardware, false).slice(10)), mib);
    const mean = simulate(hardware, true).reduce((sum, each) => sum + each) / hardware.length;
    assert.ok(mean >= Math.max(Math.min(mib, 36), mib / 7), `${mean} of ${mib}`);
    assert.ok(mean <= Math.max(40, mib / 5), `${mean} of ${mib}`);
  }
});

Deno.test("the limit follows hardware that becomes slower or faster", () => {
  const [fast, slow] = [1100, 117].map((mib) => Array(400).fill(mib)) as [number[], number[]];
  assert.equal(simulate([...fast, ...slow], true)[403], 36);
  assert.equal(simulate([...slow, ...fast], true).at(-1), 198);
});

Deno.test("the pace leaves a user's own tuning alone", () => {
  const pace = { rate: 0, buffers: 8192, limit: 100 * MIB, samples: 0 };
  const cases = [
    [{}, "c-min-rate,0,c-plan-ahead,0,resync-rate,100M,max-buffers,8192"],
    [{ "c-max-rate": "250K" }, ""],
    [{ "c-max-rate": "56320", "max-buffers": "40" }, "c-min-rate,0,c-plan-ahead,0,resync-rate,50M"],
    [{ "c-min-rate": "1G" }, "c-plan-ahead,0,resync-rate,2560M,max-buffers,8192"],
    [{ "c-fill-target": "4M" }, "c-min-rate,40M,max-buffers,8192"],
  ] as const;
  for (const [tuning, expected] of cases) {
    assert.equal(Object.entries(tuneForPace(pace, tuning)).join(), expected);
  }
});

Deno.test("the activity log follows from size and rate, but not while the copies differ", () => {
  const equal = { own: "UpToDate", peer: "UpToDate", isConnected: true };
  const alone = { ...equal, peer: "Outdated", isConnected: false };
  const cases = [
    [50, {}, null, "", undefined],
    [200, {}, null, "", "3200"],
    [4096, {}, equal, "", "6433"],
    [4096, { "c-max-rate": "20M" }, equal, "", "1500"],
    [4096, { "al-extents": "67" }, equal, "", "67"],
    [4096, {}, alone, "", undefined],
    [4096, {}, alone, "    al-extents 3200;\n", "3200"],
  ] as const;
  for (const [gib, tuning, state, file, expected] of cases) {
    const copy = { bytes: gib * 1024 * MIB, state, file };
    assert.equal(tuneActivityLog(tuning, copy)["al-extents"], expected);
  }
});
