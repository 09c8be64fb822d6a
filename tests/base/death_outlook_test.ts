/**
 * What users are told in advance about a proof of death, compared with the rules for such proofs.
 */
import assert from "node:assert/strict";
import {
  outlookText,
  type ProofMeans,
  proofsAhead,
  proofTimes,
} from "../../mod/base/cluster/death_outlook.ts";
import { PROFILE_NAMES, timingOf } from "../../mod/base/timing.ts";
import { instant, NEVER } from "../../mod/base/time.ts";
import { bootId, nodeId } from "../../mod/base/id.ts";
import { type Evidence, proofFor } from "../../mod/ha/manager/death.ts";

const NOTHING: ProofMeans = { armed: false, disks: false, fences: false, fenceAgentMs: null };
const STANDARD = timingOf("standard");

Deno.test("the available proofs follow from a node's capabilities, soonest first", () => {
  const proofs = (means: Partial<ProofMeans>) =>
    proofTimes({ ...NOTHING, ...means }, STANDARD).map(({ proof }) => proof);
  assert.deepEqual(proofs({}), ["clean-stop"]);
  assert.deepEqual(proofs({ armed: true }), ["clean-stop", "wait"]);
  assert.deepEqual(proofs({ armed: true, disks: true, fences: true, fenceAgentMs: 20_000 }), [
    ...["storage", "clean-stop", "self-fenced", "fence-agent", "wait"],
  ]);
});

Deno.test("outlookText() states whether waiting helps, for how long, and what to do otherwise", () => {
  const told = (means: Partial<ProofMeans>, silentMs: number, unguarded = false) =>
    outlookText(proofsAhead({ ...NOTHING, ...means, silentMs, unguarded }, STANDARD), "nodeB");
  const never = "only after its death is confirmed";
  const confirm = ": pentad node confirm-dead nodeB";
  assert.equal(told({ armed: true }, 23_000), "within 37 s");
  assert.equal(told({ armed: true }, 99_000), "at any moment");
  assert.equal(told({}, 99_000), `${never}${confirm}`);
  assert.equal(told({ armed: true }, 99_000, true), `${never}${confirm}`, "disarmed meanwhile");
  assert.equal(
    told({ fences: true }, 0),
    `${never} (with recover_on=storage, within 8 s)${confirm}`,
  );
  assert.equal(told({ armed: true, fenceAgentMs: 4000 }, 6000), "within 4 s");
});

Deno.test("the predicted wait ends exactly when the proof becomes available", () => {
  for (const profile of PROFILE_NAMES) {
    const timing = timingOf(profile);
    for (const armed of [true, false]) {
      const [wait] = proofsAhead({ ...NOTHING, armed, silentMs: 0, unguarded: false }, timing);
      const proof = (silentMs: number) => proofFor(evidence(armed, silentMs), timing, "death");
      assert.equal(wait?.proof, armed ? "wait" : undefined);
      const at = wait?.in_ms ?? 1e9;
      assert.deepEqual([proof(at - 1), proof(at)], [null, armed ? "wait" : null]);
    }
  }
});

function evidence(armed: boolean, silentMs: number): Evidence {
  return {
    ...{ armed, unguarded: false, words: null, confirmed: false, offAt: null },
    storageFenced: false,
    fencedSince: instant(0),
    health: {
      ...{ node: nodeId(2), state: "down", boot: bootId("0123456789abcdef"), vitals: null },
      ...{ silentMs, silentUntil: instant(1e9), lastHeard: NEVER },
    },
  };
}
