/** Proof of death: what is known about a node, and what that proves. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { instant, type Millis } from "../../../mod/base/time.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { type Evidence, proofFor, proofOf } from "../../../mod/ha/manager/death.ts";
import type { DeathProof, LastWords, MemberState } from "../../../mod/streams.ts";

const TIMING = timingOf("fast");
const HEARD = 50_000;
const BOOT = bootId("00000000000000aa");
const OTHER = bootId("00000000000000bb");
const LEASE = TIMING.leaseMs + TIMING.slackMs;
const WAIT = TIMING.deadMs + TIMING.fenceWaitMs;

interface Known {
  readonly silence: Millis;
  /** When the manager read that the node is in state `fence`. */
  readonly fencedSince?: number;
  readonly state?: MemberState;
  readonly armed?: boolean;
  readonly unguarded?: boolean;
  readonly confirmed?: boolean;
  readonly storageFenced?: boolean;
  readonly boot?: typeof BOOT | null;
  readonly words?: LastWords;
  readonly by?: typeof BOOT;
  /** When the shutdown marker was read, relative to the last heartbeat. */
  readonly readMs?: Millis;
  /** When a fence device reported the node as off, relative to the last heartbeat. */
  readonly offMs?: Millis;
}

function evidence(known: Known): Evidence {
  const { state = "down", boot = BOOT, words, by = BOOT, readMs = 0 } = known;
  return {
    health: {
      ...{ node: nodeId(2), state, boot, vitals: null },
      lastHeard: instant(HEARD),
      silentMs: known.silence,
      silentUntil: instant(HEARD + known.silence),
    },
    fencedSince: instant(known.fencedSince ?? HEARD),
    armed: known.armed ?? false,
    unguarded: known.unguarded ?? false,
    words: words === undefined ? null : { words, boot: by, at: instant(HEARD + readMs) },
    confirmed: known.confirmed ?? false,
    offAt: known.offMs === undefined ? null : instant(HEARD + known.offMs),
    storageFenced: known.storageFenced ?? false,
  };
}

const TABLE: readonly (readonly [string, Known, DeathProof | null])[] = [
  ["silence of an armed node for long enough", { silence: WAIT, armed: true }, "wait"],
  ["silence of an armed node that a few others hear", {
    ...{ silence: WAIT, armed: true, state: "unheard" },
  }, "wait"],
  ["a person's word for a node that a few others hear", {
    ...{ silence: WAIT, confirmed: true, state: "unheard" },
  }, null],
  ["last words of a node that a few others hear", {
    ...{ silence: WAIT, words: "clean-stop", state: "unheard" },
  }, null],
  ["silence up to the moment in which it was barred", {
    ...{ silence: WAIT, armed: true, fencedSince: HEARD + WAIT },
  }, "wait"],
  ["silence that ended before it was barred", {
    ...{ silence: 2 * WAIT, armed: true, fencedSince: HEARD + 2 * WAIT + 1 },
  }, null],
  ["a person's word, with a silence that ended before it was barred", {
    ...{ silence: LEASE, confirmed: true, fencedSince: HEARD + LEASE + 1 },
  }, null],
  ["silence of an armed node, a moment too short", { silence: WAIT - 1, armed: true }, null],
  ["silence of a node without watchdog, however long", { silence: 100 * WAIT }, null],
  ["silence of a node that was disarmed, however long", {
    ...{ silence: 100 * WAIT, armed: true, unguarded: true },
  }, null],
  ["a clean stop of a node that was disarmed", {
    ...{ silence: WAIT, armed: true, unguarded: true, words: "clean-stop" },
  }, null],
  ["that it fenced itself, of a node that was disarmed", {
    ...{ silence: WAIT, unguarded: true, words: "self-fenced" },
  }, null],
  ["a person's word for a node that was disarmed", {
    ...{ silence: LEASE, unguarded: true, confirmed: true },
  }, "confirmed"],
  ["a person's word", { silence: LEASE, confirmed: true }, "confirmed"],
  ["a person's word while its lease may last", { silence: LEASE - 1, confirmed: true }, null],
  ["a clean stop", { silence: LEASE, words: "clean-stop" }, "clean-stop"],
  ["a clean stop, told long before it fell silent", {
    ...{ silence: LEASE, words: "clean-stop", readMs: -5000 },
  }, "clean-stop"],
  ["a clean stop while a lease may last", { silence: LEASE - 1, words: "clean-stop" }, null],
  ["a clean stop of another life", { silence: LEASE, words: "clean-stop", by: OTHER }, null],
  ["a clean stop of a life that was never heard", {
    ...{ silence: LEASE, words: "clean-stop", boot: null },
  }, null],
  ["that it fenced itself", { silence: LEASE, words: "self-fenced" }, "self-fenced"],
  ["that it fenced itself, and a sign of life after that", {
    ...{ silence: LEASE, words: "self-fenced", readMs: -1 },
  }, null],
  ["that another life fenced itself", { silence: LEASE, words: "self-fenced", by: OTHER }, null],
  ["that it was seen to be off", { silence: 0, offMs: 0 }, "fence-agent"],
  ["that one was seen to be off which was disarmed", {
    ...{ silence: 0, offMs: 1, unguarded: true },
  }, "fence-agent"],
  ["that one was seen to be off which a few others heard", {
    ...{ silence: 0, offMs: 1, state: "unheard" },
  }, "fence-agent"],
  ["that it was seen to be off before its last sign of life", {
    ...{ silence: LEASE, offMs: -1, fencedSince: HEARD - 10 },
  }, null],
  ["that it was seen to be off before it was barred", {
    ...{ silence: LEASE, offMs: 1, fencedSince: HEARD + 2 },
  }, null],
  ["that one was seen to be off which is heard", { silence: 0, offMs: 1, state: "online" }, null],
  ["words of nothing", { silence: LEASE, words: "none" }, null],
];

for (const [what, known, proof] of TABLE) {
  Deno.test(`proofOf(): ${what} proves ${proof ?? "nothing"}`, () => {
    assert.equal(proofOf(evidence(known), TIMING), proof);
  });
}

const KNOWN = fc.record({
  silence: fc.integer({ min: 0, max: 2 * WAIT }),
  state: fc.constantFrom<MemberState>("unknown", "online", "isolated", "unheard", "down"),
  armed: fc.boolean(),
  confirmed: fc.boolean(),
  storageFenced: fc.boolean(),
  boot: fc.constantFrom(BOOT, null),
  words: fc.constantFrom<LastWords>("none", "clean-stop", "self-fenced"),
  by: fc.constantFrom(BOOT, OTHER),
  readMs: fc.integer({ min: -5000, max: 5000 }),
});

Deno.test("proofOf() proves nothing unless a node is down, a lease after its last sign of life", async () => {
  await fc.assert(fc.property(KNOWN, (known) => {
    const proof = proofOf(evidence(known), TIMING);
    const lost = known.state === "down" || known.state === "unheard";
    if (!lost || known.silence < LEASE) assert.equal(proof, null);
    if (known.state === "unheard") assert.ok(proof === null || proof === "wait");
    if (proof === "wait") assert.ok(known.armed && known.silence >= WAIT);
  }));
});

Deno.test("proofFor() accepts storage proof only if recover_on allows it", async () => {
  await fc.assert(fc.property(KNOWN, (known) => {
    const proof = proofOf(evidence(known), TIMING);
    assert.equal(proofFor(evidence(known), TIMING, "death"), proof);
    const disk = known.storageFenced && known.state === "down" ? "storage" : null;
    assert.equal(proofFor(evidence(known), TIMING, "storage"), proof ?? disk);
  }));
});

Deno.test("the padding is omitted only if the last incarnation has shortened its watchdog", () => {
  const proof = (known: Partial<Known>, shortWatchdog: boolean, isPaddingOff = true) => {
    const usual = evidence({ silence: 20_210, armed: true, ...known });
    const vitals = {
      load: 0,
      memory: 0,
      ioDelay: 0,
      armed: true,
      guardMarginMs: 0,
      diskLocks: 0,
      resources: 1,
      shortWatchdog,
    };
    const health = { ...usual.health, vitals };
    return proofOf({ ...usual, health, isPaddingOff }, timingOf("standard"));
  };
  assert.equal(proof({}, true), "wait");
  assert.equal(proof({}, false), null);
  assert.equal(proof({}, true, false), null);
  for (
    const known of [{ silence: 20_209 }, { boot: null }, { armed: false }, { unguarded: true }]
  ) {
    assert.equal(proof(known, true), null, JSON.stringify(known));
  }
});
