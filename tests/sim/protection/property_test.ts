/** On random clusters with random faults, the verdicts foretell what a power cut then does. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { Prng } from "../../../mod/base/prng.ts";
import type { Protection } from "../../../mod/node/view.ts";
import { testSeed } from "../../support/seed.ts";
import { group, rule, SETTLE_MS, type Setup, Stage } from "./stage.ts";

const RUNS = Number(Deno.env.get("PENTAD_VERDICT_RUNS") ?? 8);
const IDS = ["exec:a", "exec:b", "systemd:c", "ocf:d", "exec:e", "exec:f"];
const CLONED = "exec:proxy";
const NAMES = ["nodeA", "nodeB", "nodeC", "nodeD"];

function pick<Item>(prng: Prng, items: readonly Item[]): Item {
  return items[Math.floor(prng.fraction() * items.length)] ?? assert.fail("no items");
}

function drawRules(prng: Prng, names: readonly string[]): string {
  const ids = IDS.map((id) => ({ id, key: prng.fraction() })).sort((a, b) => a.key - b.key)
    .map(({ id }) => id);
  const pair = (at: number) => ids.slice(at, at + 2).join();
  const nodes = () => [...new Set([pick(prng, names), pick(prng, names)])].join();
  return [
    group("shop", pair(0)),
    rule("ordering: needs", { resources: pair(1), strict: "1" }),
    rule("ordering: later", { resources: pair(2), strict: "1" }),
    rule("resource-affinity: apart", { resources: pair(4), affinity: "negative" }),
    rule("node-affinity: few", {
      resources: pick(prng, ids.slice(0, 3)),
      nodes: nodes(),
      strict: "1",
    }),
    rule("node-affinity: some", {
      resources: pick(prng, ids.slice(3)),
      nodes: nodes(),
      strict: "1",
    }),
    rule("resource-affinity: led", {
      resources: pick(prng, ids.slice(2, 4)),
      follows: pick(prng, [CLONED, CLONED, ...ids.slice(0, 1), ...ids.slice(5)]),
      affinity: pick(prng, ["positive", "positive", "negative"]),
    }),
  ].filter(() => prng.chance(0.6)).join("");
}

function drawSetup(prng: Prng): Setup {
  const names = NAMES.slice(0, pick(prng, [2, 2, 3, 3, 4]));
  const witness = names.length === 2
    ? pick(prng, ["disk", "remote", "remote", "none"] as const)
    : undefined;
  return {
    nodes: names.length,
    witness: witness === "none" ? undefined : witness,
    withoutWatchdog: names.filter(() => prng.chance(0.15)),
    fenceDevices: names.filter(() => prng.chance(0.2)),
    resources: {
      ...Object.fromEntries(IDS.map((id) => [id, {}])),
      [CLONED]: { instances: pick(prng, ["all", "2"]) },
    },
    rules: drawRules(prng, names),
  };
}

/** Does something that may take protection away, and says what. */
function spoil(prng: Prng, stage: Stage, setup: Setup): string {
  const [name, id] = [pick(prng, NAMES.slice(0, setup.nodes)), pick(prng, IDS)];
  const how = pick(prng, [
    "nothing",
    "program",
    "program",
    "maintenance",
    "power",
    "witness",
    "stopped",
    "ignored",
  ]);
  if (how === "maintenance") stage.admin.order(`maintenance ${name} on`);
  else if (how === "program") stage.takeProgram(name, id);
  else if (how === "power" && setup.nodes > 2) stage.powerOff(name, []);
  else if (how === "witness" && setup.witness === "remote") stage.cutWitness(name);
  else if (how === "stopped" || how === "ignored") {
    stage.admin.set(resourceId(id), { state: how });
    stage.admin.apply();
  }
  stage.run(SETTLE_MS);
  return `${how} ${name} ${id}`;
}

/**
 * The witness may be missed only when the other node fails, and a leader may happen to go where its
 * follower can run. So these gaps foretell no outage.
 */
function isCertain({ code, cause, reason }: Protection): boolean {
  // What it needs may be on another host, or among the members of a group that do start.
  if (cause === "dependency" && /not protected|program is missing/.test(reason)) return false;
  return cause !== "witness" && !reason.includes("it follows") &&
    (code === "ha.unprotected" || code === "ha.pinned");
}

function play(seed: number): void {
  const prng = new Prng(seed);
  const setup = drawSetup(prng);
  const stage = new Stage(seed, setup);
  const spoiled = spoil(prng, stage, setup);
  const alive = stage.cluster.nodes.filter(({ runtime }) => runtime !== null).map(({ name }) =>
    name
  );
  const [asked, victim] = [pick(prng, alive), pick(prng, alive)];
  const { resources } = stage.status(asked);
  const running = IDS.filter((id) => stage.runs(id));
  const back = stage.powerOff(victim, [...IDS, CLONED]);
  for (const { id, node, protected: isSafe, protection } of resources) {
    assert.ok(protection);
    const story = JSON.stringify({ seed, setup, spoiled, asked, victim, id, node, protection });
    // "Any one host" includes those on which the resource does not run.
    if (isSafe) assert.ok(back.has(id), `it was protected, but is down: ${story}`);
    if (node === victim && running.includes(id) && isCertain(protection)) {
      // As a last resort, the manager starts as much of a group as it can.
      const members = resources.filter((each) =>
        each.protection?.service === protection.service && running.includes(each.id)
      );
      const isWhole = members.every((each) => back.has(each.id));
      assert.ok(!isWhole, `it was not protected, but runs: ${story}`);
    }
  }
}

Deno.test("a protected resource runs after any power cut, and an unprotected one does not", () => {
  const first = testSeed();
  console.log(`seeds from ${first}`);
  for (let run = 0; run < RUNS; run++) play(first + run);
});

Deno.test("the same holds for some fixed clusters with rules, pins and groups", () => {
  for (const seed of [11, 14, 2042, 2417, 2604]) play(seed);
});
