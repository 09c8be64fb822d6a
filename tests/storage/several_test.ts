/** Several disks that vote together, and disks that only contain data. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { FRESH } from "../../mod/host/linux/disk/fake_lun_state.ts";
import { BLOCK_BYTES } from "../../mod/storage/layout/block.ts";
import { decodeStored, encodeRegister, REGISTER_BLOCK } from "../../mod/storage/layout/layout.ts";
import type { Host } from "./world.ts";
import { bothUp, nodesOf, SETTLE, TIMING, UUIDS, World } from "./world.ts";

const BEAT = TIMING.beatMs;
const AT = REGISTER_BLOCK * BLOCK_BYTES;

function storedOf(world: World, at: number) {
  const { data, uuid } = world.disk(at);
  const found = decodeStored(data.slice(AT, AT + BLOCK_BYTES), uuid);
  assert.ok(found.found === "ok");
  return found.value;
}

/** Two nodes on three disks that vote together. */
function trio(seed: number, shape: { disks?: number; data?: number } = {}) {
  return bothUp(new World(seed, { disks: 3, ...shape }));
}

function cut(world: World, a: Host, b: Host): void {
  world.member(a, 2, "down");
  world.member(b, 1, "down");
}

function narrow(world: World, host: Host, version: number, tag = "config:1"): void {
  const register = { ...storedOf(world, 0).register, version: version + 1, set: [host.id] };
  world.request(host, { request: "storage.swap", tag, expect: version, held: true, register });
}

Deno.test("three disks: winning a majority gives the vote, and a new epoch is stored on a majority", () => {
  const { world, a, b } = trio(1);
  b.dead = true;
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.ok(a.held);
  for (const at of [0, 1, 2]) {
    assert.deepEqual(nodesOf(world, at), [1]);
    assert.equal(storedOf(world, at).ballot.epoch, 0);
  }
  narrow(world, a, 2);
  world.run(SETTLE);
  for (const at of [0, 1, 2]) {
    assert.equal(storedOf(world, at).ballot.epoch, 1);
    assert.deepEqual(storedOf(world, at).register.set, [1]);
  }
  assert.ok(a.told("storage.witness-heard").length >= 5);
  assert.match(a.core.view().verdict, /2 of 3 witness disks needed, 3 responding$/);
});

Deno.test("three disks: one of two racing nodes wins a majority, whatever the interleaving", () => {
  const winners = new Set<number>();
  for (let seed = 0; seed < 16; seed++) {
    const { world, a, b } = trio(seed);
    for (const host of [a, b]) {
      if (world.prng.chance(0.3)) host.cutDisks.add(world.prng.between(0, 2));
    }
    world.run(world.prng.chance(0.5) ? 2 * SETTLE : world.prng.between(0, BEAT));
    const [first, second] = world.prng.chance(0.5) ? [a, b] : [b, a];
    world.member(first, second.id, "down");
    world.run(world.prng.between(0, 2 * TIMING.headStartMs));
    world.member(second, first.id, "down");
    let both = 0;
    for (let at = 0; at < 3 * SETTLE; at += 20) {
      world.run(20);
      if (a.held && b.held) both += 1;
    }
    const held = [a, b].filter((host) => host.held);
    // The loser may need a heartbeat interval to notice that it has lost the disks that it had won.
    assert.ok(
      held.length <= 1 && both * 20 <= 3 * BEAT,
      `seed ${seed}: both held for ${both * 20} ms`,
    );
    if (held[0] === undefined) continue;
    winners.add(held[0].id);
    const lost = [a, b].find((host) => host !== held[0]);
    assert.equal(held[0].told("storage.lost").length, 0, `seed ${seed}`);
    const seats = [0, 1, 2].filter((at) => nodesOf(world, at).join() === String(held[0]?.id));
    assert.ok(seats.length >= 2, `seed ${seed}: ${lost?.id} is gone from a majority`);
  }
  assert.deepEqual([...winners].sort(), [1, 2], "either may win");
});

Deno.test("three disks: only one of two racing nodes succeeds in writing the register", () => {
  for (let seed = 0; seed < 6; seed++) {
    const { world, a, b } = trio(seed);
    world.plain = seed % 2 === 0;
    cut(world, a, b);
    for (let at = 0; at < 2 * SETTLE; at += 20) {
      world.run(20);
      for (const host of [a, b]) if (host.held) narrow(world, host, 2, `${host.id}:${at}`);
    }
    const wrote = [a, b].filter((host) => host.told("storage.swapped").some(({ ok }) => ok));
    assert.ok(
      wrote.length === 1,
      `seed ${seed}: ${wrote.length} nodes were told that they may commit`,
    );
    const sets = [0, 1, 2].map((at) => storedOf(world, at).register.set.join());
    assert.ok(
      sets.filter((set) => set === String(wrote[0]?.id)).length >= 2,
      `seed ${seed}: ${sets}`,
    );
  }
});

Deno.test("three disks: a node stops racing at the first disk that it loses", () => {
  const { world, a, b } = trio(13);
  b.dead = true;
  // The other node has won this disk, and died before it reached the next one.
  const { state } = world.disk(0);
  const registrations = state.registrations.filter(({ nexus }) => nexus !== a.nexuses[0]);
  const holder = registrations[0]?.nexus ?? null;
  world.disk(0).state = { ...state, generation: state.generation + 1, registrations, holder };
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.equal(a.held, false);
  for (const at of [1, 2]) assert.deepEqual(nodesOf(world, at), [1, 2]);
  assert.equal(a.told("storage.lost").length, 1, "whoever raced and lost has lost");
});

Deno.test("three disks: a race does not eject a node that is heard from again", () => {
  const { world, a, b } = trio(15);
  for (const host of [a, b]) world.vitals(host, 1, 1);
  world.member(a, 2, "down");
  while (nodesOf(world, 0).length > 1) world.run(1);
  world.member(a, 2, "online");
  world.run(SETTLE);
  assert.deepEqual([1, 2].map((at) => nodesOf(world, at)), [[1, 2], [1, 2]]);
  assert.deepEqual([a.held, b.told("storage.lost")], [false, []]);
});

Deno.test("three disks: a node that is registered on only one disk claims nothing", () => {
  const { world, a, b } = trio(4);
  a.cutDisks.add(0).add(1);
  world.run(2 * SETTLE);
  cut(world, a, b);
  b.dead = true;
  world.run(2 * SETTLE);
  assert.equal(a.held, false);
  assert.deepEqual(nodesOf(world, 2), [1, 2], "and ejects nobody from it");
  assert.ok(a.said.includes("claim lost: 1 of 3 witness disks are responding, but 2 are needed"));
  assert.match(
    a.core.view().verdict,
    /^nodeA cannot win a tie-break: 1 of 3 witness disks are responding/,
  );
});

Deno.test("three disks: the loss of one disk is shown, and decides nothing", () => {
  const { world, a, b } = trio(5);
  a.cutDisks.add(1);
  world.run(3 * SETTLE);
  assert.deepEqual([...a.told("storage.lost"), ...b.told("storage.lost")], []);
  assert.equal(a.core.view().degraded.length, 1);
  assert.match(a.core.view().degraded[0] ?? "", /^\/lun1 is lost: hung/);
  assert.deepEqual(b.core.view().degraded, []);
  assert.match(
    a.core.view().verdict,
    /^nodeA goes first.*2 of 3 witness disks needed, 2 responding$/,
  );
  b.dead = true;
  world.member(a, 2, "down");
  world.run(2 * TIMING.claimMs);
  assert.ok(a.held, "and a majority is won without it, in time");
  const before = a.told("storage.witness-heard").length;
  a.cutDisks.clear();
  world.run(2 * SETTLE);
  assert.deepEqual(nodesOf(world, 1), [1], "which is cleared of the loser when it is back");
  a.cutDisks.add(0);
  world.run(3 * SETTLE);
  assert.ok(a.held, "so that the loss of another one is borne too");
  assert.ok(a.told("storage.witness-heard").length > before + 10);
});

Deno.test("three disks: the vote is lost when only one disk is left", () => {
  const { world, a, b } = trio(6);
  b.dead = true;
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.ok(a.held);
  a.cutDisks.add(0).add(2);
  world.run(3 * SETTLE);
  assert.equal(a.held, false);
  const last = a.told("storage.witness-heard").at(-1)?.issuedAt ?? 0;
  assert.ok(last < world.now - SETTLE, "and nothing is heard by it");
});

Deno.test("three disks: a pulse that reaches only one disk does not count as heard", () => {
  const { world, a, b } = trio(14);
  b.dead = true;
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.ok(a.held);
  a.cutDisks.add(0).add(2);
  const cutAt = world.now;
  // The disks hang, but do not count as lost yet.
  world.run(TIMING.diskCallMs - BEAT);
  assert.ok(a.held);
  const last = a.told("storage.witness-heard").at(-1)?.issuedAt ?? Infinity;
  assert.ok(last <= cutAt, "though the third heard all of it");
});

Deno.test("three disks: a node has lost if it is ejected from two disks, but not from one", () => {
  const { world, a, b } = trio(7);
  world.request(b, { request: "storage.fence", node: nodeId(1), disks: [UUIDS[0] ?? ""] });
  world.vitals(a, 1, 1);
  world.run(SETTLE);
  assert.equal(b.told("storage.fenced").length, 1);
  assert.deepEqual(a.told("storage.lost"), []);
  assert.deepEqual(nodesOf(world, 0), [2], "and does not register while something runs");
  world.member(a, 2, "down");
  world.run(SETTLE);
  assert.equal(a.held, false, "nor does it race for the rest");
  assert.deepEqual(nodesOf(world, 1), [1, 2]);
  world.request(b, { request: "storage.fence", node: nodeId(1), disks: [UUIDS[1] ?? ""] });
  world.run(SETTLE);
  assert.equal(a.told("storage.lost").length, 1);
});

Deno.test("three disks: the stale register of a disk that missed a write does not count", () => {
  const { world, a, b } = trio(8);
  b.dead = true;
  a.cutDisks.add(2);
  world.run(2 * SETTLE);
  world.member(a, 2, "down");
  world.run(SETTLE);
  narrow(world, a, 2);
  world.run(SETTLE);
  assert.equal(a.told("storage.swapped")[0]?.ok, true);
  assert.deepEqual(storedOf(world, 2).register.set, [1, 2], "it lay out of reach");
  a.dead = true;
  const again = world.boot(2, "ab".repeat(8));
  again.cutDisks.add(0);
  world.run(2 * SETTLE);
  world.member(again, 1, "down");
  world.run(2 * SETTLE);
  assert.equal(again.held, false);
  assert.ok(
    again.said.some((text) => text.includes("only nodeA may commit")),
    again.said.join("\n"),
  );
});

Deno.test("three disks: a partial write is either kept for good or never seen again", () => {
  const { world, a, b } = trio(9);
  a.dead = true;
  // Node 1 had the vote in epoch 4, and died during its next write, which reached only one disk.
  const old = { epoch: 4, key: "c0ffee0000010009" };
  for (const at of [0, 1, 2]) {
    const { data, uuid } = world.disk(at);
    const { register } = storedOf(world, at);
    const half = {
      ...register,
      version: at === 0 ? 3 : 2,
      set: at === 0 ? [nodeId(1)] : register.set,
    };
    data.set(encodeRegister(half, uuid, old), AT);
  }
  b.cutDisks.add(0);
  world.run(2 * SETTLE);
  world.member(b, 1, "down");
  world.run(2 * SETTLE);
  assert.ok(b.held);
  narrow(world, b, 2);
  world.run(SETTLE);
  assert.equal(b.told("storage.swapped").at(-1)?.ok, true);
  assert.deepEqual(storedOf(world, 1), { ...storedOf(world, 2) });
  assert.equal(storedOf(world, 1).ballot.epoch, 5);
  b.dead = true;
  const again = world.boot(1, "cd".repeat(8));
  world.run(SETTLE);
  world.member(again, 2, "down");
  world.run(2 * SETTLE);
  assert.equal(again.held, false, "the newer epoch counts, not the version");
  assert.ok(again.said.some((text) => text.includes("only nodeB may commit")));
});

Deno.test("only the winner ejects the loser from data-only disks", () => {
  const { world, a, b } = trio(10, { data: 2 });
  for (const at of [0, 1, 2]) assert.deepEqual(nodesOf(world, at), [1, 2]);
  assert.deepEqual(a.core.view().disks.map(({ role }) => role), ["witness", "data", "data"]);
  cut(world, a, b);
  world.run(SETTLE);
  assert.ok(a.held);
  for (const at of [0, 1, 2]) assert.deepEqual(nodesOf(world, at), [1]);
});

Deno.test("two disks: only the named disk decides", () => {
  const { world, a, b } = trio(11, { disks: 2 });
  a.cutDisks.add(1);
  world.run(2 * SETTLE);
  cut(world, a, b);
  world.run(SETTLE);
  assert.ok(a.held);
  assert.equal(b.told("storage.lost").length, 1);
});

Deno.test("three disks: no node is lost when all disks forget every registration", () => {
  const { world, a, b } = trio(12);
  for (const host of [a, b]) world.vitals(host, 1, 1);
  for (const at of [0, 1, 2]) world.disk(at).state = FRESH;
  for (let beat = 0; beat < 20; beat++) {
    world.run(BEAT);
    for (const host of [a, b]) world.heard(host);
  }
  for (const at of [0, 1, 2]) assert.deepEqual(nodesOf(world, at), [1, 2]);
  assert.deepEqual([...a.told("storage.lost"), ...b.told("storage.lost")], []);
});
