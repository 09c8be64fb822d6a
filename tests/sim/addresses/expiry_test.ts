/** The failures of an address's holder that come closest to breaking the proof `expiry`. */
import assert from "node:assert/strict";
import { type AddressPlan, playAddresses } from "../harness/mod.ts";

type Storm = AddressPlan["storms"][number];

const THREE = { nodes: 3, witness: false, profile: "fast" } as const;
/** The holder is cut off, and hangs with its keeper just before its lease ends. */
const HANG: Storm = {
  prelude: "none",
  afterMs: 1000,
  cut: "both",
  cutMs: 5000,
  blow: "hang",
  gapMs: 1750,
  blowMs: 5000,
  aside: "none",
  asideAtMs: 0,
};
const HALVES: Storm = { ...HANG, cut: "halves", cutMs: 13_500, blow: "crash", gapMs: 6500 };

/** Each with the number of takeovers that need not wait for the watchdog. */
const CASES: readonly (readonly [string, Partial<AddressPlan>, number])[] = [
  ["the holder hangs", { storms: [HANG, HANG, HANG] }, 3],
  ["the holder hangs with a process of its group", { layout: "bound", storms: [HANG] }, 0],
  ["a renewal is delayed", { storms: [{ ...HANG, blow: "stall", gapMs: 1600 }] }, 1],
  ["the holder is a released version now", { storms: [{ ...HANG, prelude: "downgrade" }] }, 0],
  ["it is still permanent after HA was armed", { storms: [{ ...HANG, prelude: "refusal" }] }, 0],
  ["a healthy holder keeps it", { trials: ["crash", "restart", "pause", "peer", "disarmed"] }, 0],
  ["the holder of a follower loses power", { layout: "follows", trials: ["power"] }, 1],
  [
    "the old holder's next daemon gets half of the votes",
    { shape: { nodes: 4, witness: false, profile: "standard" }, storms: [HALVES] },
    1,
  ],
];

for (const [name, plan, expected] of CASES) {
  Deno.test(`one host answers for an address: ${name}`, () => {
    const calm = { seed: 1, shape: THREE, layout: "alone", trials: [], storms: [] } as const;
    const { violations, proofs } = playAddresses({ ...calm, ...plan });
    assert.deepEqual(violations, []);
    assert.equal(proofs, expected);
  });
}
