import assert from "node:assert/strict";
import * as fc from "fast-check";
import { EPOCH, instant } from "../../mod/base/time.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { isLossOfAll } from "../../mod/storage/reservation_keys.ts";
import {
  type Absence,
  absenceReason,
  type Loss,
  Standing,
} from "../../mod/storage/disk/reregistration.ts";

const TIMING = timingOf("fast");
const { beatMs, deadMs } = TIMING;
const NOW = instant(100_000);
const LONG_AGO = instant(100_000 - deadMs);
const LATELY = instant(100_000 - beatMs);

function loss(absence: Absence, more: Partial<Loss> = {}): Loss {
  return { absence, lostAt: EPOCH, inTieBreak: false, kept: false, ...more };
}

/** The state of a node that runs a resource, and that a majority last heard at `heardAt`. */
function busy(heardAt = LATELY): Standing {
  const standing = new Standing();
  standing.onEmpty(instant(1));
  standing.onResources(1);
  standing.onProof(heardAt);
  return standing;
}

Deno.test("Standing.mayRegister(): a node without running resources may always register", () => {
  for (const absence of ["new", "forgotten", "ejected"] as const) {
    const standing = new Standing();
    assert.equal(standing.mayRegister(loss(absence), NOW, TIMING), false, "nothing is known yet");
    standing.onEmpty(instant(1));
    assert.equal(standing.mayRegister(loss(absence), NOW, TIMING), true);
    standing.onResources(1);
    assert.equal(standing.mayRegister(loss(absence), NOW, TIMING), false, "something runs");
    standing.onEmpty(instant(2));
    standing.onLapse();
    assert.equal(standing.mayRegister(loss(absence), NOW, TIMING), false, "it is being killed");
  }
});

Deno.test("Standing.mayRegister(): the loser of a tie-break must stop its resources first", () => {
  const standing = new Standing();
  standing.onEmpty(instant(10));
  const lost = loss("ejected", { lostAt: instant(20), inTieBreak: true });
  assert.equal(standing.mayRegister(lost, NOW, TIMING), false);
  assert.equal(standing.mayRegister({ ...lost, inTieBreak: false }, NOW, TIMING), true);
  standing.onEmpty(instant(21));
  assert.equal(standing.mayRegister(lost, NOW, TIMING), true);
});

Deno.test("Standing.mayRegister(): a node with running resources must have been heard from recently", () => {
  for (const absence of ["new", "forgotten"] as const) {
    assert.equal(busy().mayRegister(loss(absence), NOW, TIMING), true);
    assert.equal(busy(LONG_AGO).mayRegister(loss(absence), NOW, TIMING), false);
  }
  assert.equal(busy().mayRegister(loss("ejected"), NOW, TIMING), false);
});

Deno.test("Standing.heardSince() is reset whenever the node may have been declared dead", () => {
  const standing = new Standing();
  const look = (at: number) => standing.look(instant(at), TIMING);
  const covers = (askedAt: number) =>
    standing.heardSince(instant(askedAt + TIMING.diskCallMs), TIMING);
  assert.ok(!covers(0));
  standing.onProof(instant(1000));
  look(1000 + beatMs);
  assert.ok(covers(1000 + beatMs));
  assert.ok(!covers(999 + beatMs), "until the heartbeat arrived, it may have been fenced");
  standing.onProof(instant(1000 + beatMs));
  look(1000 + 2 * beatMs);
  assert.ok(covers(1000 + beatMs), "and no longer than it is so");
  look(1000 + beatMs + deadMs);
  standing.onProof(instant(1000 + beatMs + deadMs));
  look(1000 + 2 * beatMs + deadMs);
  assert.ok(!covers(1000 + beatMs));
  assert.ok(covers(1000 + 2 * beatMs + deadMs));
});

Deno.test("Standing: a beat that only the witness heard does not show that a peer hears this node", () => {
  const standing = busy(LONG_AGO);
  standing.onVote(LATELY, false);
  standing.onProof(LATELY);
  assert.equal(standing.isSound(NOW, TIMING), false);
  standing.onVote(LATELY, true);
  assert.equal(standing.isSound(NOW, TIMING), true, "but a register that names only us does");
});

Deno.test("Standing: a node that ran nothing when it was ejected may register with later resources", () => {
  const standing = new Standing();
  standing.onEmpty(instant(1));
  standing.look(LATELY, TIMING);
  const lost = loss("ejected", { lostAt: LATELY });
  assert.equal(standing.mayRegister({ ...lost, inTieBreak: true }, LATELY, TIMING), false);
  standing.onProof(LATELY);
  standing.onResources(1);
  standing.look(NOW, TIMING);
  assert.equal(standing.mayRegister(lost, NOW, TIMING), true);
  assert.equal(standing.mayRegister({ ...lost, lostAt: NOW }, NOW, TIMING), false);
});

Deno.test("Standing: a disk lost by an earlier incarnation may be regained if this one was always heard", () => {
  const standing = new Standing();
  standing.onEmpty(instant(1));
  for (let at = 1; at < 10; at++) {
    const now = instant(at * beatMs);
    standing.look(now, TIMING);
    standing.onProof(now);
    standing.onResources(1);
  }
  const now = instant(10 * beatMs);
  assert.equal(standing.mayRegister(loss("ejected"), now, TIMING), true);
  const mine = loss("ejected", { lostAt: instant(5 * beatMs) });
  assert.equal(
    standing.mayRegister(mine, now, TIMING),
    false,
    "what this life lost is another thing",
  );
  assert.equal(standing.mayRegister({ ...mine, kept: true }, now, TIMING), true);
  const gap = instant(9 * beatMs + deadMs);
  standing.look(gap, TIMING);
  standing.onProof(gap);
  assert.equal(standing.mayRegister(loss("ejected"), gap, TIMING), false, "once was enough");
  standing.onResources(0);
  standing.look(gap, TIMING);
  assert.equal(standing.mayRegister(loss("ejected"), gap, TIMING), false, "it may begin again");
  assert.equal(standing.busy, true);
  standing.onEmpty(gap);
  standing.look(gap, TIMING);
  standing.onResources(1);
  assert.equal(standing.mayRegister(loss("ejected"), gap, TIMING), true);
});

Deno.test("isLossOfAll() distinguishes a target that forgot all keys from an ejection", () => {
  const state = (generation: number, ...keys: string[]) => ({
    generation,
    keys,
    holder: keys[0] ?? null,
    type: keys.length > 0 ? 5 as const : null,
  });
  const before = state(7, "a1", "b1");
  const recent = { recent: true, own: "a1" };
  assert.equal(isLossOfAll(before, state(8, "b1"), recent), false, "the ejector's key stays");
  assert.equal(isLossOfAll(before, state(8), recent), true, "CLEAR");
  assert.equal(isLossOfAll(before, state(9, "b2"), recent), true, "cleared, and registered anew");
  assert.equal(isLossOfAll(before, state(9, "b2"), { ...recent, recent: false }), false);
  assert.equal(isLossOfAll(before, state(1, "b1"), recent), true, "it counts anew");
  assert.equal(
    isLossOfAll(state(0xffffffff, "a1", "b1"), state(0, "b1"), recent),
    false,
    "it wraps",
  );
  const alone = { recent: false, own: "a1" };
  assert.equal(isLossOfAll(state(3, "a1"), state(4), alone), true, "nobody is there");
  assert.equal(isLossOfAll(null, state(1, "b1"), recent), false);
  assert.equal(isLossOfAll(state(3, "a1"), state(5, "b1"), recent), false, "nobody else was there");
});

Deno.test("isLossOfAll() is false while an earlier key remains and the generation rises", async () => {
  const key = fc.constantFrom("b1", "b2", "c1");
  await fc.assert(fc.property(
    fc.uniqueArray(key, { minLength: 1 }),
    fc.integer({ min: 0, max: 0xffffffff }),
    fc.integer({ min: 0, max: 1000 }),
    (others, generation, risen) => {
      const state = { holder: "a1", type: 5 as const };
      const before = { ...state, generation, keys: ["a1", ...others] };
      const now = { ...state, generation: (generation + risen) >>> 0, keys: others.slice(0, 1) };
      assert.equal(isLossOfAll(before, now, { recent: true, own: "a1" }), false);
    },
  ));
});

Deno.test("absenceReason() describes each kind of absence", () => {
  const codeOf = (absence: Parameters<typeof absenceReason>[0]) =>
    absenceReason(absence, "/dev/x").because.code;
  assert.equal(codeOf("new"), "storage.unfence-waits");
  assert.equal(codeOf("forgotten"), "storage.forgotten");
  assert.equal(codeOf("ejected"), "storage.registration-lost");
});
