/** What a load balancer and a provider are told by a simulated cluster. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { ROUTE_UNKNOWN, UNROUTED } from "../../../mod/base/problem/running_faults.ts";
import { warningsOf } from "../../../mod/explain/warnings.ts";
import type { SimNode } from "../harness/mod.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { group, SETTLE_MS, Stage } from "../protection/stage.ts";

const [IP, WEB] = [resourceId("ip:10.9.0.1"), resourceId("exec:web")];

function setUp(seed = 1) {
  const resources = { [IP]: { failback: "0" }, [WEB]: { failback: "0" } };
  const rules = group("shop", `${IP},${WEB}`);
  const stage = new Stage(seed, { nodes: 2, witness: "disk", resources, rules });
  const { nodes } = stage.cluster;
  const active = nodes.find(({ host }) => host.processes.get(WEB)) ?? assert.fail();
  return { stage, active, standby: nodes.find((each) => each !== active) ?? assert.fail() };
}

/** A frozen daemon is asked too, as by a request that it finds before its timers when it thaws. */
function listServing({ cluster }: Stage, name = "shop"): string[] {
  return cluster.nodes.filter(({ runtime }) => runtime?.serves(name)).map((node) => node.name);
}

const FAULTS: Readonly<Record<string, (stage: Stage, active: SimNode, standby: SimNode) => void>> =
  {
    "a move": ({ admin }, _, { name }) => admin.order(`relocate ${WEB} ${name}`),
    "a frozen daemon": (_, { host }) => host.pauseDaemon(SETTLE_MS / 2),
    "a cut cable": (stage, { name }) => {
      stage.cluster.site.network.partition([[0], [1]]);
      stage.cutWitness(name);
    },
  };

for (const [name, begin] of Object.entries(FAULTS)) {
  Deno.test(`a health URL says 200 only where the service runs: ${name}`, () => {
    for (const seed of [1, 2]) {
      const { stage, active, standby } = setUp(seed);
      begin(stage, active, standby);
      for (let ms = 0; ms < SETTLE_MS; ms += 5) {
        stage.run(5);
        const serving = listServing(stage);
        assert.ok(serving.length <= 1);
        for (const each of serving) assert.ok(stage.node(each).host.processes.get(WEB), `${ms} ms`);
      }
      assert.deepEqual(listServing(stage), [standby.name]);
    }
  });
}

Deno.test("a health URL knows its names, and tells the truth after a restart and while disarmed", () => {
  const { stage, active } = setUp();
  for (const name of ["group:shop", WEB]) assert.deepEqual(listServing(stage, name), [active.name]);
  for (const name of ["", "web", "exec:shop"]) assert.deepEqual(listServing(stage, name), []);
  const restart = () => restartDaemon(stage.cluster, active, 100);
  for (const act of [restart, () => stage.admin.order("disarm"), restart]) {
    act();
    stage.run(SETTLE_MS);
    assert.deepEqual(listServing(stage), [active.name]);
  }
  active.host.processes.crash(WEB);
  stage.run(SETTLE_MS);
  assert.deepEqual(listServing(stage), []);
});

Deno.test("a service that is in its administrator's hands gets no clients", () => {
  const { stage, active: { name } } = setUp();
  const plan = { service: { name: "shop", resource: "group:shop" }, source: name };
  for (const unmanaged of [{ node: name }, undefined]) {
    stage.admin.write("ha/protected.json", JSON.stringify([{ ...plan, unmanaged }]));
    stage.run(2000);
    assert.deepEqual(listServing(stage), unmanaged ? [] : [name]);
  }
});

/** Gives the running address a provider. */
function setUpProvider() {
  const { stage, active, standby } = setUp();
  const cloud = { holder: "", failing: [] as string[], verbs: new Set<string>() };
  for (const { name, host } of stage.cluster.nodes) {
    host.processes.programs.set("route", ([verb = ""], end) => {
      cloud.verbs.add(verb);
      if (cloud.failing.includes(verb)) end(1, "no answer");
      else if (verb === "monitor") end(cloud.holder === name ? 0 : 7);
      else {
        if (verb === "start") cloud.holder = name;
        end(0);
      }
      return () => {};
    });
  }
  stage.admin.set(IP, { failback: "0", provider: "route" });
  stage.admin.apply();
  const settle = () => {
    stage.run(35_000);
    assert.deepEqual(stage.violations, []);
    return stage.status(standby.name).resources.find(({ id }) => id === IP) ?? assert.fail();
  };
  assert.equal(settle().protected, true);
  assert.equal(cloud.holder, active.name);
  return { stage, active, standby, cloud, settle };
}

Deno.test("a provider that fails or errs never restarts the service", () => {
  const { stage, active, standby, cloud, settle } = setUpProvider();
  const service = active.host.processes.get(WEB);
  cloud.failing = ["start", "monitor", "check"];
  const { detail, protection } = settle();
  assert.deepEqual([detail, protection?.cause], [`${ROUTE_UNKNOWN}: no answer`, "provider"]);
  Object.assign(cloud, { failing: ["start"], holder: standby.name });
  assert.equal(settle().protection?.cause, "unrouted");
  assert.ok(warningsOf(stage.status(standby.name)).some(({ code }) => code === "ha.provider"));
  stage.admin.order("disarm");
  settle();
  cloud.failing = [];
  assert.ok(settle().detail.startsWith(UNROUTED));
  stage.admin.order("arm");
  assert.deepEqual([settle().detail, cloud.holder], ["", active.name]);
  restartDaemon(stage.cluster, active, 100);
  cloud.holder = standby.name;
  assert.deepEqual([settle().protected, cloud.holder], [true, active.name]);
  assert.ok(active.host.processes.get(WEB) === service);
});

Deno.test("a move that the provider refuses goes back", () => {
  const { stage, active, standby, cloud, settle } = setUpProvider();
  cloud.failing = ["start", "monitor", "check"];
  const service = active.host.processes.get(WEB);
  stage.admin.order(`relocate ${WEB} ${standby.name}`);
  for (let round = 0; round < 3; round++) {
    settle();
    assert.deepEqual(listServing(stage), [active.name]);
  }
  assert.ok(active.host.processes.get(WEB) !== service);
  assert.deepEqual([...cloud.verbs].sort(), ["check", "monitor", "start"]);
});

Deno.test("a takeover goes on without the provider, and gets the route when that is back", () => {
  const { stage, active, standby, cloud, settle } = setUpProvider();
  cloud.failing = ["start", "monitor", "check"];
  settle();
  stage.powerOff(active.name, []);
  assert.equal(settle().detail, `${UNROUTED}: no answer`);
  assert.deepEqual(listServing(stage), [standby.name]);
  cloud.failing = [];
  assert.deepEqual([settle().detail, cloud.holder], ["", standby.name]);
});

/** Replaces the provider step on all hosts by one that only answers. */
function answerCalls({ cluster }: Stage, answer: (verb: string) => number): void {
  for (const { host } of cluster.nodes) {
    host.processes.programs.set("route", ([verb = ""], end) => {
      end(answer(verb));
      return () => {};
    });
  }
}

Deno.test("a monitor that denies every successful start is reported until it sees the route", () => {
  const { stage, settle } = setUpProvider();
  answerCalls(stage, (verb) => verb === "monitor" ? 7 : 0);
  settle();
  assert.match(settle().detail, /may lack a permission/);
  answerCalls(stage, () => 0);
  assert.equal(settle().detail, "");
});

Deno.test("five addresses at rest cost a provider no more calls than one", () => {
  const { stage, settle } = setUpProvider();
  const calls: string[] = [];
  answerCalls(stage, (verb) => calls.push(verb) && 0);
  for (const last of [2, 3, 4, 5]) {
    stage.admin.set(resourceId(`ip:10.9.0.${last}`), { provider: "route" });
  }
  stage.admin.apply();
  settle();

  calls.length = 0;
  stage.run(300_000);
  const { monitor = [], check = [] } = Object.groupBy(calls, (verb) => verb);
  // Both hosts have addresses now, and each asks once in ten seconds.
  assert.ok(monitor.length >= 30 && monitor.length <= 65, `${monitor.length} monitors`);
  assert.equal(check.length, 10);
});
