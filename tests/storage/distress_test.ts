/**
 * Distress messages that a node leaves on the disk for the others: complete cores on shared disks.
 */
import assert from "node:assert/strict";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { instant } from "../../mod/base/time.ts";
import { BLOCK_BYTES, isBlank } from "../../mod/storage/layout/block.ts";
import {
  decodeDistress,
  decodePulse,
  DISTRESS_BLOCK,
  DISTRESS_BYTES_MAX,
  distressOffset,
  encodeDistress,
  SLOT_BLOCK,
} from "../../mod/storage/layout/layout.ts";
import { type Host, SETTLE, TIMING, trioSpec, UUID, World } from "./world.ts";

const WORDS = encodeText("eth0 has no carrier");
const NOTHING = new Uint8Array(0);
const { beatMs: BEAT, leaseMs: LEASE } = TIMING;

function lease(world: World, host: Host, leftMs: number): void {
  const because = reason("ha.guard-held", { ms: 0 });
  const until = instant(world.now + leftMs);
  world.fact(host, { fact: "ha.guard", state: "held", until, because });
}

function keep(world: World, host: Host, words: Uint8Array): void {
  world.request(host, { request: "storage.distress", words });
}

/** Three voters with a shared disk; the first two are up. */
function trio(seed: number): { world: World; a: Host; b: Host } {
  const world = new World(seed);
  const [a, b] = [world.boot(1), world.boot(2)];
  for (const host of [a, b]) {
    world.fact(host, { fact: "config.spec", spec: trioSpec(), index: 1 });
    keep(world, host, NOTHING);
    lease(world, host, 1e6);
  }
  world.member(a, 2, "online");
  world.run(SETTLE);
  return { world, a, b };
}

/** True if no node has left a message. */
function isSilent(world: World): boolean {
  return isBlank(world.data.subarray(DISTRESS_BLOCK * BLOCK_BYTES, SLOT_BLOCK * BLOCK_BYTES));
}

Deno.test("a node writes a distress message when its lease runs short, and the others read it once", () => {
  for (let seed = 0; seed < 20; seed++) {
    const { world, a, b } = trio(seed);
    keep(world, b, WORDS);
    world.run(SETTLE);
    assert.ok(isSilent(world), "its lease is long enough");
    lease(world, b, LEASE / 3 - 1);
    world.run(2 * BEAT);
    assert.ok(!isSilent(world));
    world.member(a, 2, "down");
    world.run(LEASE);
    b.dead = true;
    world.run(SETTLE);
    assert.deepEqual(
      a.told("storage.distress").map(({ node, place, words }) => [
        ...[node, place, words],
      ]),
      [[2, "disk", WORDS]],
      `seed ${seed}`,
    );
  }
});

Deno.test("after its return, a node reads and removes its own distress message", () => {
  const { world, b } = trio(1);
  keep(world, b, WORDS);
  lease(world, b, 1);
  world.run(SETTLE);
  b.dead = true;
  const again = world.boot(2, "9".repeat(16));
  world.run(SETTLE);
  assert.equal(again.told("storage.distress").length, 0, "nobody has asked for them");
  keep(world, again, NOTHING);
  world.run(SETTLE);
  assert.deepEqual(again.told("storage.distress").map(({ node, words }) => [node, words]), [
    [2, WORDS],
  ]);
  assert.ok(isSilent(world));
});

Deno.test("an older incarnation's message is not reported when its node falls silent again", () => {
  const { world, a } = trio(1);
  const old = { boot: "7".repeat(16) as never, words: WORDS };
  world.data.set(encodeDistress(nodeId(2), UUID, old), distressOffset(2));
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.equal(a.told("storage.distress").length, 0);
});

Deno.test("the loser of a tie-break has written its distress message beforehand", () => {
  let left = 0;
  for (let seed = 0; seed < 40; seed++) {
    const world = new World(seed);
    const [a, b] = [world.boot(1), world.boot(2)];
    for (const [host, other] of [[a, b], [b, a]] as const) {
      keep(world, host, WORDS);
      world.member(host, other.id, "online");
      lease(world, host, 1e6);
    }
    world.run(SETTLE);
    assert.ok(isSilent(world));
    for (const host of [a, b]) lease(world, host, LEASE);
    world.run(TIMING.deadMs);
    world.member(a, 2, "down");
    world.member(b, 1, "down");
    const before = world.data.slice();
    world.run(SETTLE);
    assert.ok(a.held && !b.held, "the node with the lower id claims first");
    left += a.told("storage.distress").length;
    const [from, to] = [DISTRESS_BLOCK * BLOCK_BYTES, SLOT_BLOCK * BLOCK_BYTES];
    assert.deepEqual(world.data.subarray(from, to), before.subarray(from, to), "not during it");
  }
  assert.ok(left >= 36, `${left} of 40 losers were heard`);
});

Deno.test("a distress message is not a pulse, and is read only for the node that wrote it", () => {
  const value = { boot: "0123456789abcdef" as never, words: new Uint8Array(DISTRESS_BYTES_MAX) };
  const block = encodeDistress(nodeId(5), UUID, value);
  assert.deepEqual(decodeDistress(block, nodeId(5), UUID), { found: "ok", value });
  assert.equal(decodeDistress(block, nodeId(19), UUID).found, "misdirected");
  assert.equal(decodeDistress(block, nodeId(5), "f".repeat(32)).found, "misdirected");
  assert.equal(decodePulse(block, { node: nodeId(5), uuid: UUID }).found, "misdirected");
  for (let at = 0; at < block.length; at += 7) {
    const flipped = block.slice();
    flipped[at] = (flipped[at] ?? 0) ^ 1;
    assert.notEqual(decodeDistress(flipped, nodeId(5), UUID).found, "ok");
  }
  for (let node = 1; node <= 1023; node++) {
    const at = distressOffset(node) / BLOCK_BYTES;
    assert.ok(at >= DISTRESS_BLOCK && at < SLOT_BLOCK);
  }
});
