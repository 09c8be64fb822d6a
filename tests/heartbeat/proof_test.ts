import assert from "node:assert/strict";
import * as fc from "fast-check";
import { nodeId } from "../../mod/base/id.ts";
import { EPOCH, instant } from "../../mod/base/time.ts";
import { Proof, SENT_MAX } from "../../mod/heartbeat/proof.ts";
import { expectedVotes, neededVotes } from "../../mod/heartbeat/quorum.ts";
import { cluster, member, SEED } from "./world.ts";

const SELF = nodeId(1);
const NOW = instant(1000);

Deno.test("Proof.provenAt() is the send time acknowledged by a majority, including this node", () => {
  const table = [
    // [nodes, send times acknowledged by each of the others, proven]
    [1, [], NOW],
    [2, [], EPOCH],
    [2, [700], 700],
    [3, [700], 700],
    [3, [700, 900], 900],
    [4, [900], EPOCH],
    [4, [700, 900], 700],
    [5, [600, 700, 800, 900], 800],
  ] as const;
  for (const [nodes, heard, proven] of table) {
    const proof = new Proof();
    heard.forEach((at, peer) => proof.recordAck(nodeId(peer + 2), instant(at)));
    assert.equal(proof.provenAt(cluster(nodes), SELF, NOW), proven, `${nodes}: ${heard}`);
  }
});

Deno.test("Proof.provenAt() counts the witness for a pair, and forgets it when it is gone", () => {
  const proof = new Proof();
  assert.equal(proof.witnessAt, EPOCH);
  proof.witnessHeard(instant(500));
  proof.witnessHeard(instant(400));
  assert.equal(proof.witnessAt, 500);
  assert.equal(proof.provenAt(cluster(2, 1, true), SELF, NOW), 500);
  assert.equal(proof.provenAt(cluster(2), SELF, NOW), EPOCH);
  assert.equal(proof.provenAt(cluster(3, 1, true), SELF, NOW), EPOCH);
  proof.forgetWitness();
  assert.equal(proof.provenAt(cluster(2, 1, true), SELF, NOW), EPOCH);
});

Deno.test("Proof.provenAt() proves nothing for a learner or a removed node", () => {
  const proof = new Proof();
  for (const peer of [2, 3]) proof.recordAck(nodeId(peer), instant(900));
  const learner = { ...cluster(3), members: [member(1, 1, "learner"), member(2), member(3)] };
  assert.equal(proof.provenAt(learner, SELF, NOW), EPOCH);
  assert.equal(proof.provenAt({ ...learner, members: [member(2)] }, SELF, NOW), EPOCH);
});

Deno.test("Proof.provenAt() does not count former voters", () => {
  const proof = new Proof();
  for (const peer of [2, 3]) proof.recordAck(nodeId(peer), instant(900));
  const spec = { ...cluster(5), members: [1, 4, 5].map((id) => member(id)) };
  assert.equal(proof.provenAt(spec, SELF, NOW), EPOCH);
});

Deno.test("Proof.recordAck() keeps the newest time, regardless of the order of echoes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(1000), { minLength: 1 }), (ats) => {
      const proof = new Proof();
      for (const at of ats) proof.recordAck(nodeId(2), instant(at));
      assert.equal(proof.provenAt(cluster(2), SELF, NOW), Math.max(...ats));
    }),
    { seed: SEED, numRuns: 100 },
  );
});

Deno.test("Proof.provenAt() never exceeds what a majority of configured votes has acknowledged", async () => {
  const votes = fc.array(fc.record({ votes: fc.nat(4), at: fc.option(fc.nat(999)) }), {
    maxLength: 8,
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 4 }), votes, (ours, others) => {
      const spec = {
        ...cluster(1),
        members: [
          { ...member(1), votes: ours },
          ...others.map((each, at) => ({ ...member(at + 2), votes: each.votes })),
        ],
      };
      const proof = new Proof();
      others.forEach(({ at }, peer) => {
        if (at !== null) proof.recordAck(nodeId(peer + 2), instant(at));
      });
      const proven = proof.provenAt(spec, SELF, NOW);
      if (proven === EPOCH) return;
      const heard = others.reduce(
        (sum, each) => each.at !== null && each.at >= proven ? sum + each.votes : sum,
        ours,
      );
      assert.ok(heard >= neededVotes(spec) && 2 * heard > expectedVotes(spec));
    }),
    { seed: SEED, numRuns: 500 },
  );
});

Deno.test("Proof.unmissedAt() is the send time acknowledged by half of an even number of votes", () => {
  const table = [
    // [nodes, [send time acknowledged by each of the others, their configuration], unmissed]
    [1, [], EPOCH],
    [2, [], 950],
    [3, [[900, 7], [900, 7]], EPOCH],
    [4, [], EPOCH],
    [4, [[700, 7]], 700],
    [4, [[700, 7], [900, 7]], 900],
    [4, [[700, 7], [900, 8]], 700],
    [4, [[900, 8], [900, 6]], EPOCH],
    [6, [[600, 7], [700, 7], [800, 7]], 700],
  ] as const;
  for (const [nodes, heard, unmissed] of table) {
    const proof = new Proof();
    proof.recordSent(1, instant(950));
    heard.forEach(([at, description], peer) => {
      proof.recordAckUnder(nodeId(peer + 2), { sentAt: instant(at), description });
    });
    assert.equal(proof.unmissedAt(cluster(nodes), SELF, 7), unmissed, `${nodes}: ${heard}`);
  }
});

Deno.test("Proof.unmissedAt() ignores the witness and non-members, and is unset for a learner", () => {
  const proof = new Proof();
  proof.recordSent(1, instant(950));
  for (const peer of [5, 6, 7]) {
    proof.recordAckUnder(nodeId(peer), { sentAt: instant(900), description: 7 });
  }
  assert.equal(proof.unmissedAt(cluster(4), SELF, 7), EPOCH, "strangers");
  assert.equal(
    proof.unmissedAt(cluster(2, 1, true), SELF, 7),
    EPOCH,
    "three votes, one of them heard",
  );
  const learner = { ...cluster(3), members: [member(1, 1, "learner"), member(5), member(6)] };
  assert.equal(proof.unmissedAt(learner, SELF, 7), EPOCH);
});

Deno.test("Proof.sentAt() remembers only the newest beats", () => {
  const proof = new Proof();
  for (let seq = 1; seq <= SENT_MAX + 5; seq++) proof.recordSent(seq, instant(seq * 10));
  assert.equal(proof.sentAt(5), null);
  assert.equal(proof.sentAt(6), 60);
  assert.equal(proof.sentAt(SENT_MAX + 5), (SENT_MAX + 5) * 10);
  for (const seq of [0, SENT_MAX + 6, 0xffffffff]) assert.equal(proof.sentAt(seq), null);
});
