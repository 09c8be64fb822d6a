/** Which instance of a replicated database may become the writer. */
import assert from "node:assert/strict";
import {
  DURABLE,
  newDatabase,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
  withLoss,
} from "../../../mod/base/cluster/replicated_database.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { judgeClaim, nextOfFollower, nextOfWriter, withSent } from "../../../mod/storage/mod.ts";
import { DatabaseCluster } from "./database_cluster.ts";

const SEEDS = 300;
const STEPS = 1000;
const NODES = ["nodeA", "nodeB"];
const NEW = newDatabase(NODES, 1);
const BOTH: ReplicatedDatabase = {
  ...{ ...NEW, writer: "nodeA", generation: 1 },
  current: { nodeA: DURABLE, nodeB: "run-b" },
};

Deno.test("no instance writes without every confirmed transaction, whatever fails", () => {
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = new DatabaseCluster(new Prng(seed));
    try {
      for (let step = 0; step < STEPS; step++) cluster.step();
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const [what, count] of cluster.seen) seen.set(what, (seen.get(what) ?? 0) + count);
  }
  for (const what of ["confirmed", "claimed", "refused", "joined", "left"]) {
    assert.ok((seen.get(what) ?? 0) > SEEDS, `${what}: ${seen.get(what)}`);
  }
});

Deno.test("an instance becomes the writer only if the record lists its present data as current", () => {
  const claim = (self: string, run: string, isDurable = false, record = BOTH) =>
    judgeClaim(record, { self, run, isDurable, now: 2 });
  assert.deepEqual(claim("nodeB", "run-b").next?.current, { nodeB: "run-b" });
  assert.deepEqual(claim("nodeA", "any", true).next?.current, { nodeA: DURABLE });
  assert.match(claim("nodeB", "run-c").refusal ?? "", /only in memory/);
  const alone = { ...BOTH, current: { nodeA: DURABLE } };
  assert.match(claim("nodeB", "run-b", true, alone).refusal ?? "", /nodeA has newer/);
  assert.match(
    judgeClaim(null, { self: "a", run: "", isDurable: true, now: 2 }).refusal ?? "",
    /read/,
  );
});

Deno.test("an instance that writes without the record's permission is stopped", () => {
  const scene = { run: "", isDurable: true, waitsFor: [], followers: new Map(), now: 2 } as const;
  const known = { ...scene, isUncertain: false };
  assert.equal(nextOfWriter(BOTH, { ...known, self: "nodeB" })?.step, "end");
  assert.equal(nextOfWriter(BOTH, { ...known, self: "nodeA" })?.step, "store");
  const seen = { self: "nodeB", isFollowing: false } as const;
  assert.deepEqual(nextOfFollower(BOTH, { ...seen, role: "writer" }), {
    ...{ step: "follow", isSecond: true },
  });
  assert.equal(nextOfFollower(BOTH, { ...seen, role: "follower", isFollowing: true }), null);
});

Deno.test("only followers that have received the last writes stay current after a handover", () => {
  assert.equal(withSent(BOTH, { self: "nodeA", sent: ["nodeB"], now: 2 }), BOTH);
  const left = withSent(BOTH, { self: "nodeA", sent: [], now: 2 });
  assert.deepEqual(left.current, { nodeA: DURABLE });
});

Deno.test("after an accepted loss, the newer instance is kept isolated", () => {
  const lost = withLoss({ ...BOTH, current: { nodeA: DURABLE } }, { node: "nodeB", now: 2 });
  assert.deepEqual([lost.current, lost.rejected], [{ nodeB: DURABLE }, ["nodeA"]]);
  const returned = { self: "nodeA", role: "follower", isFollowing: true } as const;
  assert.deepEqual(nextOfFollower(lost, returned), { step: "keep-apart" });
});

Deno.test("a damaged record names no instance", () => {
  assert.deepEqual(parseDatabase(printDatabase(BOTH)), BOTH);
  const damaged = [
    ...[{ ...BOTH, current: { nodeC: DURABLE } }, { ...BOTH, rejected: ["nodeA"] }],
    ...[{ ...BOTH, writer: "nodeC" }, { ...BOTH, checks: {} }, { ...BOTH, generation: -1 }],
  ];
  for (const each of damaged) assert.equal(parseDatabase(printDatabase(each)), null);
  assert.equal(parseDatabase(new TextEncoder().encode("{")), null);
});
