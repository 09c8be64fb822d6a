/** What a leader may commit: the rule illustrated by figure 3.7 of Ongaro's dissertation. */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { instant } from "../../../mod/base/time.ts";
import { Log } from "../../../mod/config/raft/log.ts";
import { Raft } from "../../../mod/config/raft/state.ts";
import { advanceCommit, awaitsPeers } from "../../../mod/config/raft/replication.ts";
import { encodeEntry } from "../../../mod/config/wire/messages.ts";
import { specOf } from "../cluster.ts";
import { leaderOf } from "../leader.ts";

/** A leader of term 4 with an entry of term 2 from before its election, all durable. */
function leader(): Raft {
  const body = encodeEntry({ kind: "noop" });
  const raft = new Raft({
    self: nodeId(1),
    log: new Log([{ index: 1, term: 1, body }, { index: 2, term: 2, body }]),
    prng: new Prng(1),
    spec: specOf(3, false),
    term: 4,
    vote: nodeId(1),
    applied: 1,
  }, instant(0));
  raft.role = "leader";
  for (const id of raft.others) raft.follow(id);
  raft.append([{ term: 4, body }]);
  raft.durable = 3;
  return raft;
}

Deno.test("advanceCommit() never commits an entry of an older term by counting replicas", () => {
  const raft = leader();
  const progress = raft.progress.get(nodeId(2));
  assert.ok(progress);
  progress.match = 2;
  advanceCommit(raft);
  assert.equal(raft.commit, 1, "another leader may still overwrite it");
  progress.match = 3;
  advanceCommit(raft);
  assert.equal(raft.commit, 3, "one of its own term commits it too");
});

Deno.test("advanceCommit() counts its own entries only when they are durable", () => {
  const raft = leader();
  raft.durable = 2;
  const [second, third] = [raft.progress.get(nodeId(2)), raft.progress.get(nodeId(3))];
  assert.ok(second && third);
  second.match = 3;
  advanceCommit(raft);
  assert.equal(raft.commit, 1);
  third.match = 3;
  advanceCommit(raft);
  assert.equal(raft.commit, 3, "two others are a majority without us");
});

Deno.test("awaitsPeers() is false whenever the leader's own write could complete a commit", () => {
  const cases = [
    { name: "a pair", nodes: 2, awaits: true },
    { name: "three nodes", nodes: 3, awaits: true },
    { name: "a pair with a witness", nodes: 2, witness: true, awaits: true },
    { name: "alone with the witness", nodes: 2, witness: true, solo: true, awaits: false },
    { name: "a single node", nodes: 1, awaits: false },
    { name: "an earlier entry is not committed", nodes: 3, first: 3, awaits: false },
  ];
  for (const { name, nodes, witness = false, solo = false, first = 2, awaits } of cases) {
    const raft = leaderOf(specOf(nodes, witness));
    raft.witness.solo = solo;
    assert.equal(awaitsPeers(raft, first), awaits, name);
  }
});

Deno.test("a snapshot discards a change of members that only this node's log held", () => {
  const initial = specOf(3, false);
  const raft = leaderOf(initial);
  const body = encodeEntry({ kind: "spec", spec: specOf(4, false), highest: 4 });
  raft.append([{ term: 1, body }]);
  assert.equal(raft.spec.members.length, 4);
  // The next leader's log has never held a spec, so its snapshot has none.
  raft.restart({ index: 5, term: 2, chain: 1 }, null);
  assert.deepEqual([raft.spec, raft.committedSpec.spec], [initial, initial]);
});
