/** The failures that come closest to breaking the proof `gate`. PENTAD_GATE_SEEDS sets the number of drawn runs. */
import assert from "node:assert/strict";
import { testSeed } from "../../support/seed.ts";
import { GateStage, SERVER } from "./stage.ts";
import { drawGates, type GatePlan, PAIR, playGates, type Storm, THREE } from "./run.ts";

/** The holder is cut off, and hangs with its keeper just before its lease ends. */
const HANG: Storm = {
  prelude: "none",
  afterMs: 1000,
  cut: "both",
  cutMs: 25_000,
  blow: "hang",
  gapMs: 8500,
  blowMs: 20_000,
};
/** The gate is not reported again before the next check, or at all, so these wait for the watchdog. */
const SLOW: Storm = { ...HANG, afterMs: 100, cutMs: 70_000 };

/** Each case has the proofs of its takeovers, and how often the server begins to run. */
const CASES: readonly (readonly [string, Partial<GatePlan>, readonly string[], number?])[] = [
  ["the holder hangs", { episodes: [HANG, HANG] }, ["gate", "gate"]],
  ["the holder hangs, with three nodes", { shape: THREE, episodes: [HANG] }, ["gate"]],
  ["a deadline is written late", { episodes: [{ ...HANG, blow: "stall", blowMs: 4000 }] }, [
    "gate",
  ]],
  [
    "a new daemon gets a lease after the takeover",
    { episodes: [{ ...HANG, cutMs: 12_500, blow: "replace", blowMs: 5000 }] },
    ["gate"],
  ],
  ["it was a sole owner", { episodes: [{ ...HANG, prelude: "sole" }] }, ["gate"]],
  ["HA was disarmed", { episodes: [{ ...HANG, prelude: "rearm" }] }, ["gate"]],
  ["the gate was off", { episodes: [{ ...SLOW, prelude: "toggle" }] }, ["wait"]],
  ["the holder is an older version now", { episodes: [{ ...SLOW, prelude: "older" }] }, ["wait"]],
  [
    "the switch is away",
    { episodes: [{ ...HANG, cut: "switch", blow: "none", cutMs: 20_000 }] },
    [],
    1,
  ],
  [
    "nothing is wrong",
    { episodes: ["restart", "crash", "stall", "disarmed", "peer", "off", "rollback"] },
    [],
    1,
  ],
];

for (const [name, plan, proofs, runs] of CASES) {
  Deno.test(`a gated server sends from one host: ${name}`, () => {
    const stage = playGates({ seed: 1, shape: PAIR, episodes: [], ...plan });
    assert.deepEqual(stage.checks.violations, []);
    assert.deepEqual(stage.proofs, proofs);
    if (runs !== undefined) assert.equal(stage.runs, runs);
    assert.equal(stage.errors, 0, "the server is never given up");
  });
}

Deno.test("a gated server starts although DRBD stays connected for longer than a start may take", () => {
  const stage = playGates({
    seed: 1,
    shape: THREE,
    episodes: [{ ...HANG, cut: "daemon" }],
    diskProperties: { start_timeout: "2" },
  });
  assert.deepEqual([stage.checks.violations, stage.proofs], [[], ["gate"]]);
  assert.deepEqual([stage.runs, stage.errors], [2, 0]);
  assert.ok(stage.hasLogged("ha.gate-closed") && stage.hasLogged("ha.restarted-early"));
});

Deno.test("a gated server sends from one host: a new daemon gets half of the votes", () => {
  const stage = new GateStage(1, { nodes: 4, witness: false });
  const { nodes, site: { network, plant } } = stage.cluster;
  stage.begin();
  stage.settle();
  stage.wait(stage.timing.leaseMs);
  const holder = stage.settle() ?? assert.fail("the server runs");
  const own = holder.host.index;

  network.partition([[own], [1 - own, 2, 3]]);
  stage.wait(HANG.gapMs);
  holder.host.hang(60_000);
  assert.ok(stage.waitFor(stage.timing.leaseMs, () => stage.runs === 2));
  // The third node may not tell the old holder of the takeover, because it has no leader to follow.
  network.heal();
  network.partition([[own, 2], [1 - own, 3]]);
  stage.disk.isCut = true;
  // A new keeper knows of no lease, so it kills nothing.
  holder.host.keeper.powerOff();
  holder.host.crashDaemon();
  stage.cluster.boot(nodes[own] ?? holder);
  stage.wait(stage.timing.beatMs);
  plant.crashProcess(SERVER, own);
  holder.host.processes.free(SERVER);
  stage.wait(3 * stage.timing.leaseMs);
  assert.deepEqual([stage.checks.violations, stage.runs], [[], 2]);
});

Deno.test("a gated server sends from one host in drawn runs", () => {
  const count = Number(Deno.env.get("PENTAD_GATE_SEEDS") ?? 6);
  for (let at = 0; at < count; at++) {
    const plan = drawGates(testSeed() + at);
    assert.deepEqual(playGates(plan).checks.violations, [], JSON.stringify(plan));
  }
});
