/** How long a failure on a node counts against the verdict, and what the verdict says about it. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { protectionSummary } from "../../../mod/explain/mod.ts";
import { CHECKS_FILE } from "../../../mod/ha/mod.ts";
import { STEADY_MS } from "../../../mod/ha/node/agent.ts";
import { SWEEP_MS } from "../../../mod/ha/readiness/readiness.ts";
import type { Protection } from "../../../mod/node/view.ts";
import { setChecks } from "../../../mod/sim/host/probes.ts";
import { group, rule, Stage } from "./stage.ts";

const WEB = resourceId("exec:web");
const PROXY = resourceId("exec:proxy");
const FOLLOWS = rule("resource-affinity: front", { resources: WEB, follows: PROXY });

function verdictOn(stage: Stage, id: string, asked = "nodeA"): Protection {
  return stage.status(asked).resources.find((each) => each.id === id)?.protection ??
    assert.fail(id);
}

function only(nodes: string): string {
  return rule("node-affinity: only", { resources: WEB, nodes, strict: "1" });
}

/** Ends the proxy on a node soon after each start, and calls `look` while it seems to run. */
function failAfterEachStart(stage: Stage, name: string, ms: number, look = () => {}): void {
  const { processes } = stage.node(name).host;
  for (const end = stage.cluster.world.now + ms; stage.cluster.world.now < end;) {
    stage.run(250);
    if (processes.get(PROXY) === null) continue;
    stage.run(250);
    look();
    processes.crash(PROXY);
  }
}

for (const [nodes, proxy] of [[2, "ha.unprotected"], [3, "ha.protected"]] as const) {
  Deno.test(`an instance that is being retried protects no follower, on ${nodes} nodes`, () => {
    const stage = new Stage(1, {
      nodes,
      witness: nodes === 2 ? "disk" : undefined,
      resources: { [WEB]: {}, [PROXY]: { instances: "all" } },
      rules: only("nodeA:2,nodeB:1") + FOLLOWS,
    });
    failAfterEachStart(stage, "nodeB", 5000);
    const seen = new Set<string>();
    const look = () => seen.add([WEB, PROXY].map((id) => verdictOn(stage, id).code).join());
    failAfterEachStart(stage, "nodeB", 20_000, look);
    stage.admin.order(`retry ${PROXY}`);
    failAfterEachStart(stage, "nodeB", 5000, look);
    assert.deepEqual([...seen], [`ha.unprotected,${proxy}`]);
    assert.match(verdictOn(stage, WEB).remedy, /run pentad ha start exec:proxy,/);
    stage.run(STEADY_MS + 20_000);
    assert.equal(verdictOn(stage, WEB).code, "ha.protected");
  });
}

const REPAIRS: Readonly<Record<string, (stage: Stage) => void>> = {
  "it has run there for a minute"(stage) {
    stage.admin.order(`migrate ${WEB} nodeA`);
    stage.run(STEADY_MS + 5000);
    stage.admin.order(`migrate ${WEB} nodeB`);
  },
  "its definition changes"({ admin }) {
    admin.set(WEB, { command: "other" });
    admin.apply();
  },
  "that node leaves maintenance"(stage) {
    stage.admin.order("maintenance nodeA on");
    stage.run(3000);
    stage.admin.order("maintenance nodeA off");
  },
  "an obstacle there is removed"(stage) {
    stage.takeProgram("nodeA", WEB);
    stage.node("nodeA").host.spoil(WEB, null);
    stage.run(SWEEP_MS);
  },
};

for (const [name, repair] of Object.entries(REPAIRS)) {
  Deno.test(`a failure on the standby counts until ${name}`, () => {
    const stage = new Stage(1, { nodes: 2, witness: "disk", resources: { [WEB]: {} } });
    const causes = () => ["nodeA", "nodeB"].map((asked) => verdictOn(stage, WEB, asked).cause);
    stage.admin.order(`migrate ${WEB} nodeA`);
    stage.run(2000);
    stage.breakOn("nodeA", WEB);
    stage.run(STEADY_MS + 15_000);
    assert.deepEqual(causes(), ["failed", "failed"]);
    assert.match(verdictOn(stage, WEB).remedy, /each host on which it has failed must run it once/);
    stage.node("nodeA").host.processes.refuse(WEB, false);
    repair(stage);
    stage.run(5000);
    assert.deepEqual(causes(), ["ready", "ready"]);
  });
}

Deno.test("the first line names the member that is starting, not those that wait for it", () => {
  const stage = new Stage(1, {
    nodes: 3,
    resources: { "exec:app": {}, "exec:slow": { monitor: "ready-after-20" } },
    rules: group("shop", "exec:slow,exec:app"),
  });
  assert.match(protectionSummary(stage.status("nodeA"))?.summary ?? "", /NOT running: exec:slow /);
});

Deno.test("if a check fails everywhere, the verdict names the node in use first", () => {
  const stage = new Stage(1, { nodes: 3, resources: { [WEB]: {} }, rules: only("nodeB:2,nodeC") });
  const checks = rule("ping: uplink", { hosts: "192.0.2.1", resources: WEB });
  for (const { host } of stage.cluster.nodes) setChecks(host, checks, { isPassing: false });
  stage.admin.write(CHECKS_FILE, checks);
  stage.run(20_000);
  const { reason, remedy } = verdictOn(stage, WEB);
  assert.match(reason, /^check "uplink" fails .* on nodeB, where it runs; check .* on nodeC$/);
  assert.match(remedy, /^repair what the check tests/);
});
