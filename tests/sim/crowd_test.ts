/**
 * Simulations with many resources under rules: the random rules can be satisfied, violations are
 * detected, and faults really hit the managers.
 */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import type { ServiceEntry } from "../../mod/ha/mod.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { drawnResource } from "./harness/runs/resources.ts";
import { Checks } from "../../mod/sim/checks.ts";
import { SimCluster } from "../../mod/sim/cluster.ts";
import { Crowd } from "./harness/runs/crowd.ts";
import { type CrowdRule, forbidden } from "./harness/runs/crowd_decisions.ts";
import { drawCrowd } from "./harness/runs/crowd_plan.ts";
import { play } from "./harness/runs/run.ts";

const THREE = { nodes: 3, witness: false, profile: "fast" } as const;

/** A cluster in which only the test causes events, checked against these rules. */
function watched(...rules: readonly CrowdRule[]) {
  let checks: Checks | null = null;
  const cluster = new SimCluster(1, {
    shape: THREE,
    options: {},
    events: {
      onFact: (node, fact) => checks?.onFact(node, fact),
      onSaying: () => {},
      onLife: () => {},
    },
  });
  checks = new Checks(cluster);
  const ids = [0, 1, 2].map(drawnResource);
  const admin = new Admin(cluster);
  const parts = { checks, admin, ids, rules, dc: [], policy: null };
  const crowd = new Crowd(cluster, parts, { resources: ids, onAcknowledged: () => {} });
  const begin = (resource: number, host: number) =>
    cluster.node(host).host.processes.run({ id: drawnResource(resource), command: ["run"] }, 1);
  return { begin, found: () => checks.violations.map(({ what }) => what), cluster, admin, crowd };
}

Deno.test("a start on an excluded node is a violation only if the rule is strict", () => {
  for (const strict of [true, false]) {
    const { begin, found } = watched({ rule: "on", resources: [0, 1], nodes: [0, 1], strict });
    begin(0, 1);
    begin(2, 2);
    assert.deepEqual(found(), []);
    begin(1, 2);
    assert.deepEqual(found(), strict ? ["ip:10.9.0.1 started on nodeC"] : []);
  }
});

Deno.test("two resources that must be apart are detected on the same node", () => {
  const { begin, found } = watched({ rule: "apart", resources: [0, 1] });
  begin(0, 0);
  begin(2, 0);
  begin(1, 1);
  assert.deepEqual(found(), []);
  begin(0, 1);
  assert.deepEqual(found().filter((what) => what.includes("where")), [
    "exec:r0 started on nodeB, where ip:10.9.0.1 runs",
  ]);
});

Deno.test("calm() ends maintenance that a late order starts after the cluster has settled", () => {
  const { cluster, admin, crowd } = watched({ rule: "apart", resources: [0, 1] });
  cluster.bootAll();
  cluster.world.runUntil(3000);
  crowd.calm();
  cluster.world.runUntil(9000);
  admin.order("maintenance nodeB on");
  const inMaintenance = () =>
    cluster.node(0).runtime?.node.ha.view().nodes.some(({ maintenance }) => maintenance);
  cluster.world.runUntil(9100);
  assert.equal(inMaintenance(), true);
  cluster.world.runUntil(15_000);
  assert.equal(inMaintenance(), false);
});

Deno.test("forbidden() detects decisions that break a rule before they take effect", () => {
  const ids = [0, 1, 2].map(drawnResource);
  const nodes = [1, 2, 3].map((each) => nodeId(each));
  const entry = (state: ServiceEntry["state"], node: number, target: number | null = null) => ({
    ...{ state, node: nodeId(node), target: target === null ? null : nodeId(target) },
    ...{ home: null, tried: [], why: null },
  });
  const judge = (rule: CrowdRule, ...entries: readonly ServiceEntry[]) =>
    forbidden(
      {
        nodes: new Map(),
        services: new Map(entries.map((each, at) => [drawnResource(at), each])),
      },
      { rules: [rule], ids, nodes },
    );
  const apart: CrowdRule = { rule: "apart", resources: [0, 1] };
  const on: CrowdRule = { rule: "on", resources: [0], nodes: [0, 1], strict: true };
  assert.equal(judge(apart, entry("started", 1), entry("started", 2)), null);
  assert.match(
    judge(apart, entry("started", 1), entry("started", 1)) ?? "",
    /may still be running/,
  );
  assert.match(judge(apart, entry("relocate", 1, 2), entry("started", 1)) ?? "", /still/);
  assert.match(judge(apart, entry("relocate", 1, 2), entry("relocate", 3, 2)) ?? "", /still/);
  assert.equal(judge(apart, entry("recovery", 1), entry("started", 1)), null, "its node's word");
  assert.equal(judge(on, entry("started", 2)), null);
  assert.match(judge(on, entry("relocate", 2, 3)) ?? "", /node 3, which its rule excludes/);
  assert.equal(judge({ ...on, strict: false }, entry("started", 3)), null);
});

Deno.test("drawCrowd() gives a resource one rule of each kind at most, and its apart rules fit the nodes", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const { rules, resources } = drawCrowd(seed, THREE);
    for (const kind of ["on", "together", "apart", "after"]) {
      const all = rules.filter(({ rule }) => rule === kind).flatMap((rule) => rule.resources);
      assert.equal(new Set(all).size, all.length, `seed ${seed}`);
      assert.ok(all.every((at) => at < resources));
    }
    for (const rule of rules) {
      if (rule.rule === "apart") assert.ok(rule.resources.length <= THREE.nodes);
      if (rule.rule === "on") assert.ok(rule.nodes.length >= 1);
    }
  }
});

Deno.test("crowds settle within their rules, although faults hit the managers", () => {
  let struck = 0;
  for (const seed of [2, 3]) {
    const result = play(drawCrowd(seed, THREE));
    assert.deepEqual(result.violations, [], `seed ${seed}`);
    assert.ok(result.starts >= 10, `seed ${seed}: ${result.starts} starts`);
    struck += result.struck;
  }
  assert.ok(struck > 0);
});
