/** When a missing key is registered (again): complete cores on a shared disk. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { FRESH } from "../../mod/host/linux/disk/fake_lun_state.ts";
import { MAIL_MAX } from "../../mod/storage/layout/layout.ts";
import { makeKey, parseKey } from "../../mod/storage/reservation_keys.ts";
import type { Host } from "./world.ts";
import { bothUp, busyPair as pair, nodesOf, pairSpec, trioSpec } from "./world.ts";
import { CLUSTER, SETTLE, TIMING, UUIDS, World } from "./world.ts";

const BEAT = TIMING.beatMs;
const FENCE = { request: "storage.fence", node: nodeId(1), disks: null } as const;

function heard(world: World, hosts: readonly Host[], beats: number): void {
  for (let beat = 0; beat < beats; beat++) {
    for (const host of hosts) world.heard(host);
    world.run(BEAT);
  }
}

Deno.test("a restarted node whose old key was ejected waits until no resource runs", () => {
  const { world, a, b } = pair(1);
  a.dead = true;
  world.request(b, FENCE);
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [2]);
  const again = world.boot(1, "ab".repeat(8), { clear: false });
  world.vitals(again, 1, 1);
  heard(world, [again], 10);
  assert.deepEqual(nodesOf(world), [2], "what its former life runs may be another's by now");
  assert.equal(again.core.view().disks[0]?.state, "unregistered");
  assert.equal(again.told("storage.lost").length, 1, "and must end");
  world.empty(again, "ab".repeat(8));
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [1, 2]);
});

Deno.test("a restarted node whose old key was ejected stops adopted resources, even if they have exited", () => {
  const world = new World(21);
  const b = world.boot(2);
  const a = world.boot(1);
  world.run(SETTLE);
  a.dead = true;
  world.incarnation(b, 1, "1".repeat(16));
  world.request(b, { request: "storage.fence", node: nodeId(1), disks: null });
  world.run(SETTLE);
  const again = world.boot(1, "ab".repeat(8), { clear: false });
  // The node adopted a resource that exited before the disk could report the ejection.
  world.vitals(again, 0, 1);
  world.vitals(again, 0, 0);
  world.run(SETTLE);
  assert.equal(again.core.view().disks[0]?.state, "unregistered");
  assert.equal(again.told("storage.lost").length, 1);
  world.empty(again, "ab".repeat(8));
  world.run(SETTLE);
  assert.equal(again.core.view().disks[0]?.state, "ready");
});

Deno.test("a restarted node whose old key remains replaces it immediately, even with resources running", () => {
  const { world, a } = pair(2);
  a.dead = true;
  const again = world.boot(1, "ab".repeat(8), { clear: false });
  world.vitals(again, 1, 1);
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [1, 2]);
  assert.equal(again.core.view().disks[0]?.state, "ready");
});

Deno.test("two nodes that re-register at the same time, each on its own nexus, do not eject each other", () => {
  for (let seed = 0; seed < 100; seed++) {
    const world = new World(seed);
    world.ownNexuses = false;
    const { a, b } = bothUp(world);
    for (const host of [a, b]) world.vitals(host, 1, 1);
    heard(world, [a, b], 5);
    for (const host of [a, b]) host.cut = true;
    heard(world, [a, b], 10);
    for (const host of [a, b]) host.cut = false;
    heard(world, [a, b], 20);
    const lost = [a, b].flatMap((host) => host.told("storage.lost"));
    assert.deepEqual([lost, nodesOf(world)], [[], [1, 2]], `seed ${seed}`);
  }
});

Deno.test("a node that re-registers just as it is ejected still detects the ejection", () => {
  let ejected = 0;
  for (let seed = 0; seed < 300; seed++) {
    const world = new World(seed);
    world.ownNexuses = false;
    const { a, b } = bothUp(world);
    heard(world, [a, b], 5);
    world.vitals(a, 1, 1);
    a.slowness = 8;
    a.cutDisks.add(0);
    heard(world, [a, b], 10);
    a.cutDisks.clear();
    heard(world, [a], world.prng.between(0, 5));
    world.run(world.prng.between(0, BEAT));
    world.member(b, 1, "down");
    world.request(b, FENCE);
    heard(world, [a], 60);
    if (b.told("storage.fenced").length === 0) continue;
    ejected++;
    assert.equal(a.told("storage.lost").length, 1, `seed ${seed}`);
  }
  assert.ok(ejected > 100, `${ejected} ejections`);
});

Deno.test("a node counts as fenced only once the disk no longer lists a key of it", () => {
  for (const [returns, fenced, nodes] of [[1, 1, [2]], [Infinity, 0, [1, 2]]] as const) {
    const { world, a, b } = pair(42);
    a.dead = true;

    // After so many preemptions, the node has a new key before the other one looks again.
    let count = 0;
    let { state } = world;
    const former = state.registrations.find(({ key }) => parseKey(key)?.node === 1);
    assert.ok(former);
    Object.defineProperty(world.disk(0), "state", {
      get: () => state,
      set(next: typeof state) {
        const again = { ...former, key: makeKey(CLUSTER, nodeId(1), 77 + count) };
        state = count++ < returns
          ? { ...next, registrations: [...next.registrations, again] }
          : next;
      },
    });
    world.request(b, FENCE);
    world.run(SETTLE);

    const proofs = b.told("storage.fenced").filter(({ disks }) => disks === null);
    assert.deepEqual([proofs.length, nodesOf(world)], [fenced, nodes], `${returns} returns`);
  }
});

Deno.test("an ejected node re-registers once it has been idle, even if it runs new resources by then", () => {
  const { world, a, b } = bothUp(new World(38));
  heard(world, [a, b], 5);
  world.vitals(a, 1, 1);
  heard(world, [a, b], 5);
  world.request(b, FENCE);
  heard(world, [a, b], 5);
  assert.equal(a.told("storage.lost").length, 1);
  heard(world, [a, b], 5);
  assert.deepEqual(nodesOf(world), [2], "what ran here may be another's");
  a.cutDisks.add(0);
  world.empty(a, "1".repeat(16));
  heard(world, [a, b], 1);
  // A majority that hears from this node has placed this resource since then.
  world.vitals(a, 1, 1);
  heard(world, [a, b], 10);
  a.cutDisks.clear();
  heard(world, [a, b], 20);
  assert.deepEqual(nodesOf(world), [1, 2]);
});

Deno.test("a node that is ejected and then unheard for a while stops its new resources, and re-registers", () => {
  const { world, a, b } = bothUp(new World(40));
  heard(world, [a, b], 5);
  world.vitals(a, 1, 1);
  world.request(b, FENCE);
  heard(world, [a, b], 5);
  a.cutDisks.add(0);
  world.empty(a, "1".repeat(16));
  heard(world, [a, b], 1);
  world.vitals(a, 1, 1);
  heard(world, [b], 12);
  a.cutDisks.clear();
  heard(world, [a, b], 20);
  assert.deepEqual([nodesOf(world), a.told("storage.lost").length], [[2], 2]);
  world.empty(a, "1".repeat(16));
  heard(world, [a, b], 10);
  assert.deepEqual(nodesOf(world), [1, 2]);
});

Deno.test("an ejection that is detected late stops no resource assigned to the node since then", () => {
  const { world, a, b } = bothUp(new World(39));
  heard(world, [a, b], 5);
  world.vitals(a, 1, 1);
  a.cutDisks.add(0);
  // The node is cut off and given up: its lease expires, and its resources stop.
  heard(world, [b], 10);
  world.request(b, FENCE);
  heard(world, [b], 5);
  assert.deepEqual(nodesOf(world), [2]);
  world.lease(a, "lapsed");
  world.empty(a, "1".repeat(16));
  heard(world, [a, b], 2);
  world.vitals(a, 1, 1);
  heard(world, [a, b], 5);
  a.cutDisks.clear();
  heard(world, [a, b], 20);
  assert.deepEqual([nodesOf(world), a.told("storage.lost")], [[1, 2], []]);
});

/**
 * Three disks vote together. One node was ejected from some of them before its restart, and its
 * resources are still running.
 */
function restarted(seed: number, ejectedFrom: readonly number[], spec = pairSpec()) {
  const { world, a, b } = bothUp(new World(seed, { disks: 3 }));
  for (const host of [a, b]) world.fact(host, { fact: "config.spec", spec, index: 1 });
  for (const host of [a, b]) world.vitals(host, 1, 1);
  a.dead = true;
  const disks = ejectedFrom.map((at) => UUIDS[at] ?? "");
  world.request(b, { request: "storage.fence", node: nodeId(1), disks });
  world.run(SETTLE);
  const again = world.boot(1, "ab".repeat(8), { clear: false });
  world.fact(again, { fact: "config.spec", spec, index: 1 });
  world.vitals(again, 1, 1);
  return { world, again };
}

Deno.test("a restarted node with adopted resources re-registers if a majority of disks kept its keys", () => {
  const { world, again } = restarted(31, [0]);
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world, 0), [2], "not before the others are known to hear it");
  heard(world, [again], 10);
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[1, 2], [1, 2], [1, 2]]);
  assert.deepEqual(again.told("storage.lost"), []);
});

Deno.test("a restarted node with adopted resources waits until they stop if a majority of disks ejected it", () => {
  const { world, again } = restarted(32, [0, 1]);
  heard(world, [again], 10);
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[2], [2], [1, 2]]);
  assert.equal(again.told("storage.lost").length > 0, true);
});

Deno.test("with three nodes, a restarted node waits, because a takeover there needs no disk vote", () => {
  const { world, again } = restarted(33, [0], trioSpec());
  heard(world, [again], 10);
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[2], [1, 2], [1, 2]]);
  assert.equal(again.told("storage.lost").length, 1, "and what it runs must end");
});

Deno.test("one of three voters that was ejected from a disk waits until it runs no resource", () => {
  // The disk contains only data, or votes together with two others when there are two voters.
  for (const data of [2, 0]) {
    const { world, a, b } = bothUp(new World(41, { disks: 3, data }));
    for (const host of [a, b]) {
      world.fact(host, { fact: "config.spec", spec: trioSpec(), index: 1 });
      world.vitals(host, 1, 1);
    }
    heard(world, [a, b], 5);
    world.request(b, { ...FENCE, disks: [UUIDS[1] ?? ""] });
    heard(world, [a, b], 10);
    assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[1, 2], [2], [1, 2]]);
    assert.equal(a.told("storage.lost").length, 1, "what it ran may be another's");
    world.empty(a, "1".repeat(16));
    heard(world, [a, b], 10);
    assert.deepEqual(nodesOf(world, 1), [1, 2]);
  }
});

Deno.test("a restarted node that is late to reach a disk it had lost re-registers with its resources running", () => {
  for (const [kept, there] of [[true, [1, 2]], [false, [2]]] as const) {
    const { world, a, b } = bothUp(new World(34, { disks: 3 }));
    a.dead = true;
    world.request(b, { request: "storage.fence", node: nodeId(1), disks: [...UUIDS] });
    world.run(SETTLE);
    const again = world.boot(1, "ab".repeat(8));
    again.cutDisks.add(0);
    heard(world, [again], 10);
    assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[2], [1, 2], [1, 2]]);
    world.vitals(again, 1, 1);
    // For a while, no other node confirms that it hears this one, so its resources may have been
    // given away.
    world.run(SETTLE);
    const disks = [UUIDS[1] ?? "", UUIDS[2] ?? ""];
    if (!kept) world.request(b, { request: "storage.fence", node: nodeId(1), disks });
    world.run(SETTLE);
    again.cutDisks.delete(0);
    heard(world, [again], 20);
    assert.deepEqual(nodesOf(world, 0), there, kept ? "but nobody won over it" : "as it was");
  }
});

/**
 * Two of three targets lose all registrations while `a`, which runs a resource, cannot reach them.
 */
function forgotten(seed: number, { unheard }: { readonly unheard: boolean }) {
  const { world, a, b } = bothUp(new World(seed, { disks: 3 }));
  for (const host of [a, b]) world.vitals(host, 1, 1);
  heard(world, [a, b], 10);
  for (const at of [1, 2]) a.cutDisks.add(at);
  heard(world, unheard ? [b] : [a, b], 2);
  for (const at of [1, 2]) world.disk(at).state = FRESH;
  heard(world, unheard ? [b] : [a, b], unheard ? 20 : 3);
  world.request(b, { request: "storage.fence", node: nodeId(1), disks: [UUIDS[0] ?? ""] });
  heard(world, unheard ? [b] : [a, b], 3);
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[2], [2], [2]]);
  a.cutDisks.clear();
  heard(world, [a, b], 20);
  return world;
}

Deno.test("a key that a target forgot while its disk was lost does not count as kept", () => {
  const world = forgotten(36, { unheard: true });
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[2], [1, 2], [1, 2]]);
});

Deno.test("a forgotten key counts as kept if the other nodes heard from this one throughout", () => {
  const world = forgotten(37, { unheard: false });
  assert.deepEqual([0, 1, 2].map((at) => nodesOf(world, at)), [[1, 2], [1, 2], [1, 2]]);
});

Deno.test("a node that is new to a disk registers immediately, unless it is unheard and runs resources", () => {
  for (const [runs, isHeard, there] of [[0, false, true], [1, true, true], [1, false, false]]) {
    const world = new World(3);
    const a = world.boot(1, undefined, { clear: runs === 0 });
    world.vitals(a, 0, Number(runs));
    heard(world, isHeard ? [a] : [], 5);
    world.run(BEAT);
    assert.deepEqual(nodesOf(world), there ? [1] : [], `${runs} ${isHeard}`);
  }
});

Deno.test("a registration that the target forgot is repaired while all resources keep running", () => {
  const { world, a, b } = pair(4);
  heard(world, [a, b], 5);
  world.state = FRESH;
  heard(world, [a, b], 10);
  assert.deepEqual(nodesOf(world), [1, 2]);
  assert.deepEqual([...a.told("storage.lost"), ...b.told("storage.lost")], []);
  assert.ok(a.said.some((text) => text.includes("lost all registrations")));
  assert.ok(a.codes.has("storage.forgotten") && a.codes.has("storage.ready"));
  assert.ok(a.codes.has("storage.pulse-seen"));
});

Deno.test("a registration that the target forgot is not repaired by a node that no peer hears from", () => {
  const { world, a, b } = pair(5);
  heard(world, [a, b], 5);
  heard(world, [b], 8);
  world.state = FRESH;
  heard(world, [b], 10);
  assert.deepEqual(nodesOf(world), [2]);
  assert.deepEqual(a.told("storage.lost"), [], "its guard ends by itself");
  world.empty(a, "1".repeat(16));
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [1, 2]);
});

Deno.test("a cleared registration is not mistaken for an ejection if the other node re-registers first", () => {
  const { world, a, b } = pair(6);
  heard(world, [a, b], 5);
  a.cutDisks.add(0);
  world.state = FRESH;
  heard(world, [a, b], 2);
  a.cutDisks.clear();
  heard(world, [a, b], 15);
  assert.deepEqual(nodesOf(world), [1, 2]);
  assert.deepEqual(a.told("storage.lost"), []);
});

Deno.test("an ejection is not mistaken for a cleared registration if the other node has a new key", () => {
  const { world, a, b } = pair(7);
  heard(world, [b], 10);
  // Between two checks by `a`, the other node replaces its key and ejects `a`. Only then does it
  // hear from `a` again.
  const { registrations, ...rest } = world.state;
  const key = makeKey(CLUSTER, nodeId(2), 77);
  world.state = {
    ...rest,
    generation: rest.generation + 2,
    registrations: registrations.filter((each) => parseKey(each.key)?.node === 2)
      .map((each) => ({ ...each, key })),
  };
  b.dead = true;
  heard(world, [a], 10);
  assert.deepEqual(nodesOf(world), [2]);
  assert.equal(a.told("storage.lost").length, 1);
});

Deno.test("a poison pill affects only the incarnation that it addresses, and only once", () => {
  const { world, a, b } = pair(8);
  world.incarnation(a, 2, "2".repeat(16));
  world.request(a, { request: "storage.fence", node: nodeId(2), disks: ["f".repeat(32)] });
  world.run(SETTLE);
  assert.equal(b.told("storage.lost").length, 1);
  assert.ok(b.said.includes("a command was read from the disk"));
  world.run(SETTLE);
  assert.equal(b.told("storage.lost").length, 1);
  b.dead = true;
  const again = world.boot(2, "ab".repeat(8));
  world.run(SETTLE);
  assert.deepEqual(again.told("storage.lost"), []);
  assert.deepEqual(a.told("storage.lost"), []);
  assert.ok(a.codes.has("storage.pill-left") && b.codes.has("storage.pill-read"));
});

Deno.test("letters to former members leave room for a poison pill", () => {
  const { world, a, b } = pair(11);
  const pill = (node: number, boot: string) => {
    world.incarnation(a, node, boot);
    const disks = ["f".repeat(32)];
    world.request(a, { request: "storage.fence", node: nodeId(node), disks });
  };
  for (let node = 3; node < 3 + MAIL_MAX; node++) pill(node, "f".repeat(16));
  pill(2, "2".repeat(16));
  world.run(SETTLE);
  assert.ok(b.codes.has("storage.pill-read"));
});

Deno.test("a poison pill is withdrawn when its recipient is heard from again", () => {
  const { world, a, b } = pair(9);
  b.cut = true;
  world.incarnation(a, 2, "2".repeat(16));
  world.request(a, { request: "storage.fence", node: nodeId(2), disks: ["f".repeat(32)] });
  world.run(SETTLE);
  world.member(a, 2, "online");
  world.run(SETTLE);
  b.cut = false;
  world.run(SETTLE);
  assert.deepEqual(b.told("storage.lost"), []);
});

Deno.test("on a disk without COMPARE AND WRITE, the registration alone protects the register", () => {
  const { world, a, b } = pair(10);
  world.plain = true;
  b.dead = true;
  world.member(a, 2, "down");
  world.run(SETTLE);
  const [told] = a.told("storage.witness");
  assert.ok(told?.register);
  const register = { ...told.register, version: told.register.version + 1, set: [nodeId(1)] };
  const expect = told.register.version;
  world.request(a, { request: "storage.swap", tag: "t", expect, held: true, register });
  world.run(SETTLE);
  assert.equal(a.told("storage.swapped")[0]?.ok, true);
});

Deno.test("nothing is written to a register without registration and reservation", () => {
  for (const kept of ["nothing", "registrations"]) {
    const { world, a } = pair(12);
    const { registrations } = world.state;
    const before = world.data.slice(4096, 8192);
    world.state = { ...FRESH, registrations: kept === "nothing" ? [] : registrations };
    const register = {
      ...{ version: 3, term: 1, vote: null, subterm: 1, set: [nodeId(1)] },
      ...{ lastTerm: 1, lastIndex: 1 },
    };
    world.request(a, { request: "storage.swap", tag: "t", expect: 2, held: false, register });
    world.run(BEAT / 2);
    assert.equal(a.told("storage.swapped")[0]?.ok, false, kept);
    assert.deepEqual(world.data.slice(4096, 8192), before);
  }
});
