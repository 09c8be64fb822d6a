/** A witness that is not a disk: what is reported about it, and when it counts. */
import assert from "node:assert/strict";
import { bootId, nodeId } from "../../mod/base/id.ts";
import { EPOCH } from "../../mod/base/time.ts";
import { StorageContext } from "../../mod/storage/context.ts";
import { openDisk } from "../../mod/storage/disk/enrol.ts";
import { BLOCK_BYTES } from "../../mod/storage/layout/block.ts";
import { decodePulse, PRESENCE, slotOffset } from "../../mod/storage/layout/layout.ts";
import { ABSENT_MS, BACK_MS } from "../../mod/storage/tie_break/witness_reachability.ts";
import { specOf } from "../config/cluster.ts";
import { bothUp, type Host, pairSpec, SETTLE, TIMING, UUID, World } from "./world.ts";

const IDLE_MS = 10 * TIMING.beatMs;

/** Both nodes reach the witness, and have seen each other there. */
function pair(seed: number) {
  const all = bothUp(new World(seed, { idleMs: IDLE_MS }));
  all.world.run(5 * IDLE_MS);
  return all;
}

function causeOf(world: World, node: number): string | null {
  const at = slotOffset(node);
  const block = world.data.slice(at, at + BLOCK_BYTES);
  const slot = decodePulse(block, { node: nodeId(node), uuid: UUID });
  return slot.found === "ok" ? slot.value.cause : null;
}

function describe(world: World, host: Host, disk: string | null): void {
  const spec = { ...pairSpec(), witness: disk === null ? null : { disk } };
  world.fact(host, { fact: "config.spec", spec, index: 9 });
}

/** `a` holds the vote, and `b` is back and hears it; `release` lets `a` hear `b` too. */
function returned(seed: number) {
  const { world, a, b } = pair(seed);
  world.member(a, 2, "down");
  world.member(b, 1, "isolated");
  world.run(SETTLE);
  assert.equal(a.held, true);
  world.empty(b, "2".repeat(16));
  world.run(SETTLE);
  world.member(b, 1, "online");
  return { world, a, b, release: () => world.member(a, 2, "online") };
}

/** The witnesses that a node requested, in order. */
function wanted(host: Host): (string | null)[] {
  return host.asked.flatMap((request) =>
    request.request === "config.change-spec" && request.change.change === "witness"
      ? [request.change.disk]
      : []
  );
}

Deno.test("openDisk() accepts an older copy of a witness only for a cluster that could give it a vote", () => {
  for (
    const [nodes, votes, acceptsRollback] of [[2, false, true], [2, true, false], [
      1,
      false,
      false,
    ]] as const
  ) {
    const ids = { self: nodeId(1), boot: bootId("0123456789abcdef") };
    const context = new StorageContext({ ...ids, spec: specOf(nodes, votes) });
    const { value } = openDisk("witness", context).next();
    assert.deepEqual(value, { call: "open", path: "witness", acceptsRollback }, `${nodes} nodes`);
  }
});

Deno.test("StorageCore: on an idle witness a node only records its presence, which proves nothing", () => {
  const { world, a, b } = pair(1);
  for (const host of [a, b]) {
    assert.deepEqual(host.told("storage.pulse"), []);
    assert.deepEqual(host.told("storage.echo"), []);
    assert.deepEqual(host.told("storage.witness-heard"), []);
    assert.equal(host.core.view().disks[0]?.heard.length, 1);
  }
  assert.deepEqual([causeOf(world, 1), causeOf(world, 2)], [PRESENCE, PRESENCE]);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
});

Deno.test("StorageCore: a node writes pulses while it has the vote, and for one lease afterwards", () => {
  const { world, a, b } = pair(2);
  b.dead = true;
  world.member(a, 2, "down");
  world.run(SETTLE);
  const votes = a.told("storage.witness").map(({ held, unusedSince }) => [held, unusedSince]);
  assert.deepEqual(votes, [[true, EPOCH]]);
  assert.ok(a.told("storage.witness-heard").length > 3);
  assert.equal(causeOf(world, 1), "");
  world.member(a, 2, "online");
  assert.equal(a.held, false);
  world.run(TIMING.leaseMs - TIMING.beatMs);
  assert.equal(causeOf(world, 1), "");
  world.run(IDLE_MS + TIMING.leaseMs);
  assert.equal(causeOf(world, 1), PRESENCE);
});

Deno.test("StorageCore: the last pulse under the vote is read at once, and no newer one follows", () => {
  const { world, a, b, release } = returned(6);
  world.run(3 * TIMING.beatMs);
  release();
  assert.equal(a.held, false);
  world.run(2 * TIMING.beatMs);
  const signs = b.told("storage.pulse").length;
  world.run(TIMING.leaseMs / 2);
  a.dead = true;
  world.member(b, 1, "down");
  world.run(SETTLE);
  assert.equal(b.told("storage.pulse").length, signs);
});

Deno.test("StorageCore: a repeated pulse is no proof, even if the vote is won while it is written", () => {
  for (let seed = 40; seed < 50; seed++) {
    const { world, a, release } = returned(seed);
    release();
    world.run(2 * TIMING.beatMs);
    // The claim overtakes a slow cycle.
    a.slowness = 25;
    world.run(TIMING.beatMs);
    a.slowness = 1;
    const [before, downAt] = [a.told("storage.witness-heard").length, world.now];
    world.member(a, 2, "down");
    world.run(SETTLE);
    const first = a.told("storage.witness-heard")[before];
    assert.ok(first !== undefined && first.issuedAt >= downAt, `seed ${seed}`);
  }
});

Deno.test("StorageCore: a shutdown marker on a witness is replaced, not repeated", () => {
  const { world, a, release } = returned(7);
  world.lease(a, "held");
  world.lease(a, "lapsed");
  release();
  world.empty(a, "1".repeat(16));
  world.run(2 * TIMING.beatMs);
  assert.equal(causeOf(world, 1), "ha.guard-lapsed");
  world.lease(a, "held");
  world.run(2 * TIMING.beatMs);
  assert.equal(causeOf(world, 1), "");
});

Deno.test("StorageCore: a witness that is suddenly needed is polled at every beat, not tested", () => {
  for (let seed = 30; seed < 40; seed++) {
    const { world, a, b } = pair(seed);
    const tests = () => a.said.filter((text) => text.startsWith("self-test")).length;
    const before = tests();
    assert.ok(before > 0, "the test of a new disk is over");
    b.dead = true;
    world.run(seed);
    world.member(a, 2, "down");
    world.run(IDLE_MS / 2);
    assert.equal(tests(), before);
    const heard = a.told("storage.witness-heard").length;
    assert.ok(heard >= 3, `seed ${seed}: ${heard}`);
  }
});

Deno.test("StorageCore: a write from before the vote was won is no proof of having been heard", () => {
  for (let seed = 10; seed < 25; seed++) {
    const { world, a } = pair(seed);
    // A presence write may be pending when the node gets the vote.
    world.run(seed);
    world.member(a, 2, "down");
    while (!a.held) world.run(1);
    const heldAt = world.now;
    world.run(SETTLE);
    const [first] = a.told("storage.witness-heard");
    assert.ok(first !== undefined && first.issuedAt >= heldAt - 1, `seed ${seed}`);
  }
});

Deno.test("StorageCore: a witness does not vouch for the time when the other node had its vote", () => {
  const { world, a, b } = pair(3);
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.equal(a.held, true);
  // `b` was ejected, has stopped its resources, and is back on the witness.
  world.empty(b, "2".repeat(16));
  world.heard(b);
  world.run(SETTLE);
  a.dead = true;
  world.member(b, 1, "down");
  world.run(2 * SETTLE);
  const votes = b.told("storage.witness").map(({ held, unusedSince }) => [held, unusedSince]);
  assert.deepEqual(votes, [[true, b.told("storage.pulse").at(-1)?.seenAt]]);
});

Deno.test("StorageCore: an ejection from a witness proves no death", () => {
  const { world, a } = pair(4);
  world.request(a, { request: "storage.fence", node: nodeId(2), disks: null });
  world.run(SETTLE);
  assert.deepEqual(a.told("storage.fenced"), []);
  assert.equal(world.state.registrations.length, 2);
});

Deno.test("StorageCore: a witness that one node cannot reach is absent, and keeps its vote", () => {
  const { world, a, b } = pair(5);
  const reports = (host: Host) =>
    host.told("storage.witness-reach").map(({ reach }) => reach)
      .filter((reach) => reach !== "unknown");
  b.cut = true;
  world.run(2 * ABSENT_MS);
  for (const host of [a, b]) assert.deepEqual(reports(host), ["reached", "absent"]);

  b.cut = false;
  world.run(3 * IDLE_MS);
  for (const host of [a, b]) assert.deepEqual(reports(host), ["reached", "absent", "reached"]);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
});

Deno.test("StorageCore: an older copy of the witness has no vote until both nodes accept it", () => {
  const { world, a, b } = pair(5);
  b.findsOldCopy = true;
  world.run(ABSENT_MS / 2);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  world.run(ABSENT_MS);
  assert.equal(wanted(b)[0], null);
  for (const host of [a, b]) {
    describe(world, host, null);
    host.asked.length = 0;
  }
  world.run(2 * BACK_MS);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  b.findsOldCopy = false;
  world.run(BACK_MS / 2);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  world.run(BACK_MS);
  assert.ok(wanted(a).length > 0);
  for (const host of [a, b]) assert.ok(wanted(host).every((disk) => disk === UUID));
});

Deno.test("StorageCore: an abandoned witness location is no longer polled", () => {
  const { world, a } = pair(6);
  world.feed(a, { kind: "home", path: null });
  const before = causeOf(world, 1);
  world.run(5 * IDLE_MS);
  assert.equal(causeOf(world, 1), before);
  assert.deepEqual(a.core.view().disks, []);
});

Deno.test("StorageCore: a witness that was never reached takes no vote from a shared disk", () => {
  const { world, a, b } = bothUp(new World(7));
  for (const host of [a, b]) {
    host.cutDisks.add(1);
    world.feed(host, { kind: "home", path: "/home" });
  }
  world.run(2 * ABSENT_MS);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  // This witness is not one of the shared disks, so it is the one that no node reaches.
  describe(world, a, "f".repeat(32));
  world.run(2 * ABSENT_MS);
  assert.equal(wanted(a)[0], null);
});

Deno.test("StorageCore: a witness whose vote was removed does not get it back immediately", () => {
  const { world, a, b } = pair(8);
  // The administrator is about to set another witness, which takes two steps.
  for (const host of [a, b]) describe(world, host, null);
  world.run(BACK_MS / 2);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  world.run(BACK_MS);
  assert.equal(wanted(a)[0], UUID);
});

Deno.test("StorageCore: a witness that both nodes have lost is replaced by the one that both reach", () => {
  const { world, a, b } = pair(9);
  // An older file with the location of the witness was restored.
  for (const host of [a, b]) describe(world, host, "f".repeat(32));
  world.run(ABSENT_MS / 2);
  assert.deepEqual([wanted(a), wanted(b)], [[], []]);
  world.run(ABSENT_MS);
  assert.equal(wanted(a)[0], null);
  a.asked.length = 0;
  for (const host of [a, b]) describe(world, host, null);
  world.run(BACK_MS + IDLE_MS);
  assert.equal(wanted(a)[0], UUID);
});
