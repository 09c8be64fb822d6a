/** When the storage core lets a node ask the witness before the tie-break, and what that permits. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { EPOCH, instant } from "../../mod/base/time.ts";
import { suspicionMs } from "../../mod/base/timing.ts";
import { bothUp, type Host, TIMING, World } from "./world.ts";

const IDLE_MS = 10 * TIMING.beatMs;
const DUE_MS = suspicionMs(TIMING) + TIMING.beatMs / 2;

/** Each node believes that it would go first, as when a resource has just moved. */
function pair(idleMs: number | null = IDLE_MS) {
  const { world, a, b } = bothUp(new World(1, { idleMs }));
  world.run(5.3 * IDLE_MS);
  for (const [host, peer] of [[a, 2], [b, 1]] as const) {
    world.vitals(host, 1);
    world.heard(host);
    hear(world, host, peer);
  }
  return { world, a, b };
}

function hear(world: World, host: Host, peer: number): void {
  const silence = { lastHeard: instant(world.now), silentMs: -Infinity, silentUntil: EPOCH };
  const health = { node: nodeId(peer), state: "online", boot: null, vitals: null } as const;
  const because = reason("heartbeat.started", {});
  world.fact(host, { fact: "heartbeat.member", health: { ...health, ...silence }, because });
}

function awaitRecord(world: World, host: Host): void {
  world.request(host, { request: "storage.await-record", path: "d", areWritesWaiting: true });
}

/** Asks for the witness's vote, like the config core. */
function vote(world: World, host: Host, node: number): void {
  const { register } = host.told("storage.early-vote")[0] ?? {};
  assert.ok(register);
  const { version } = register;
  const next = { ...register, version: version + 1, set: [nodeId(node)] };
  const swap = { tag: "config:vote", expect: version, held: true, register: next };
  world.request(host, { request: "storage.swap", ...swap });
}

function listOpenings(host: Host): boolean[] {
  return host.told("storage.early-vote").map(({ register }) => register !== null);
}

Deno.test("the early vote needs waiting writes and a silence, and ends with the silence", () => {
  const { world, a, b } = pair();
  awaitRecord(world, a);
  world.run(suspicionMs(TIMING) - 1);
  assert.deepEqual(listOpenings(a), []);
  world.run(TIMING.beatMs);
  assert.deepEqual([listOpenings(a), listOpenings(b)], [[true], []]);
  hear(world, a, 2);
  assert.deepEqual(listOpenings(a), [true, false]);
});

Deno.test("the early vote gives no lease, and ejects nobody", () => {
  const { world, a, b } = pair();
  awaitRecord(world, a);
  world.run(DUE_MS);
  vote(world, a, 1);
  world.run(2 * IDLE_MS);
  assert.deepEqual(a.told("storage.swapped").map(({ ok }) => ok), [true]);
  assert.deepEqual([a.told("storage.witness"), a.told("storage.witness-heard")], [[], []]);
  assert.deepEqual(b.told("storage.lost"), []);
});

Deno.test("of two nodes that ask at once, the witness elects one, or none without an atomic write", () => {
  for (const [isPlain, elected] of [[false, 1], [true, 0]] as const) {
    const { world, a, b } = pair();
    world.plain = isPlain;
    for (const host of [a, b]) awaitRecord(world, host);
    world.run(DUE_MS);
    vote(world, a, 1);
    vote(world, b, 2);
    world.run(IDLE_MS);
    const swaps = [a, b].flatMap((host) => host.told("storage.swapped"));
    assert.deepEqual([swaps.length, swaps.filter(({ ok }) => ok).length], [2, elected]);
  }
});

Deno.test("a node that the other may hold to be DOWN does not ask early", () => {
  const { world, a } = pair();
  world.run(TIMING.deadMs - TIMING.beatMs);
  hear(world, a, 2);
  awaitRecord(world, a);
  world.run(DUE_MS);
  assert.deepEqual(listOpenings(a), []);
});

Deno.test("a shared disk gives no early vote", () => {
  const { world, a } = pair(null);
  awaitRecord(world, a);
  world.run(DUE_MS);
  assert.deepEqual(listOpenings(a), []);
});
