/** Links that lose heartbeats but still count as up. */
import assert from "node:assert/strict";
import { Prng } from "../../mod/base/prng.ts";
import { overviewOf } from "../../mod/node/mod.ts";
import { SimCluster } from "../sim/harness/mod.ts";
import { CALM } from "../../mod/sim/options.ts";
import { LOSS_WINDOW, LossWindow } from "../../mod/heartbeat/loss.ts";
import { SEED, settled, TIMING, type World } from "./world.ts";

/** Feeds a window: `.` is a heartbeat that arrives, `x` one that is lost. */
function windowOf(beats: string): LossWindow {
  const window = new LossWindow();
  for (const gap of beats.split(".").slice(0, -1)) window.add(gap.length);
  return window;
}

const GOOD = ".".repeat(LOSS_WINDOW);

Deno.test("LossWindow evaluates only full windows, and ignores outages", () => {
  const table: readonly (readonly [what: string, beats: string, lossy: number | null])[] = [
    ["nothing", "", null],
    ["every second one, not yet a window", "x.".repeat(LOSS_WINDOW / 2 - 1), null],
    ["every second one", "x.".repeat(LOSS_WINDOW / 2), 0.5],
    ["three of four", "xxx.".repeat(LOSS_WINDOW), 0.75],
    ["one of ten", `${".".repeat(9)}x`.repeat(20) + ".", null],
    ["a short outage", `${GOOD}xxxx.`, null],
    ["a long outage", `${GOOD}${"x".repeat(9000)}.`, null],
    ["two outages", `${GOOD}${"x".repeat(90)}.${"x".repeat(90)}.`, null],
    ["a good cable at last", "x.".repeat(LOSS_WINDOW) + GOOD, null],
    [
      "a few of them still lost",
      "x.".repeat(LOSS_WINDOW) + `${".".repeat(7)}x`.repeat(20) + ".",
      0.125,
    ],
  ];
  for (const [what, beats, lossy] of table) assert.equal(windowOf(beats).lossy, lossy, what);
});

Deno.test("LossWindow counts a late heartbeat as received", () => {
  const window = new LossWindow();
  for (let beats = 0; beats < LOSS_WINDOW; beats++) {
    window.add(1);
    window.addLate(1);
  }
  window.addLate(LOSS_WINDOW);
  assert.equal(window.lossy, null);
});

Deno.test("LossWindow keeps its verdict across a restart until it has enough new samples", () => {
  const window = windowOf("x.".repeat(LOSS_WINDOW));
  window.restart();
  for (let beats = 1; beats < LOSS_WINDOW; beats++) window.add(0);
  assert.equal(window.lossy, 0.5);
  window.add(0);
  assert.equal(window.lossy, null);
});

function lossyAt(world: World, node: number): (number | null)[] {
  return world.node(node).core.view().peers.flatMap(({ links }) => links.map(({ lossy }) => lossy));
}

Deno.test("a link with 30 to 60 % loss in one direction is reported by the receiver", () => {
  for (const share of [0.3, 0.45, 0.6]) {
    const world = settled(2, 2);
    const prng = new Prng(SEED);
    world.lose = ({ from, link }) => from === 2 && link === 1 && prng.chance(share);
    world.run(4 * LOSS_WINDOW * TIMING.beatMs);
    const [whole, lossy] = lossyAt(world, 1);
    assert.equal(whole, null);
    assert.ok(Math.abs((lossy ?? 0) - share) < 0.2, `${share}: ${lossy}`);
    assert.deepEqual(lossyAt(world, 2), [null, null]);
    // The link is now silent, which is a different failure.
    world.cut([2, 1]);
    world.run(2 * TIMING.deadMs);
    assert.deepEqual(lossyAt(world, 1), [null, null]);
  }
});

Deno.test("the status lists only the lossy link, and only while it loses heartbeats", () => {
  const shape = { nodes: 3, witness: false, profile: "fast" } as const;
  const events = { onFact: () => {}, onSaying: () => {}, onLife: () => {} };
  const cluster = new SimCluster(SEED, { shape, options: CALM, events });
  const [first, second] = cluster.nodes;
  const lossy = () => {
    assert.ok(first?.runtime && second);
    const mount = { path: null, state: "off", why: null } as const;
    const head = { name: first.name, at: "2026-01-01T00:00:00Z", mount };
    return overviewOf(first.runtime, head).lossy_paths?.map(({ node, link }) => `${node} ${link}`);
  };
  cluster.bootAll();
  cluster.world.runUntil(20_000);
  assert.equal(lossy(), undefined);
  cluster.site.network.degrade({ from: 1, to: 0 }, { loss: 0.4 });
  cluster.world.runUntil(50_000);
  assert.deepEqual(lossy(), [`${second?.name} 10.0.0.2:5405`]);
  cluster.site.network.heal();
  cluster.world.runUntil(80_000);
  assert.equal(lossy(), undefined);
});
