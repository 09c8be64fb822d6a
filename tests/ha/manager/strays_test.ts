/**
 * Resources started outside pentad: pentad finds them before it starts them elsewhere, and
 * stops them where they must not run.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { LOOK_WAIT_MS } from "../../../mod/ha/manager/discovery.ts";
import { Desk, TIMING } from "../desk.ts";

const WEB = resourceId("systemd:web");
const SECTION = "systemd: web\n\tstate started\n";

function where(desk: Desk): string[] {
  return desk.nodes.filter(({ running }) => running.has(WEB)).map(({ name }) => name);
}

Deno.test("a unit that is already running is adopted in place", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.node(2).running.add(WEB);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
  assert.equal(desk.node(0).core.view().resources[0]?.state, "started");
});

Deno.test("a stopped unit that was started manually is not started a second time", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION.replace("started", "stopped"));
  desk.run(2000);
  desk.node(1).running.add(WEB);
  desk.run(90_000);
  assert.deepEqual(where(desk), ["nodeB"], "a person may");
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeB"], []]);
});

Deno.test("a unit that is started manually on another node is stopped there", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  const [home] = where(desk);
  const other = desk.nodes.find(({ name }) => name !== home);
  other?.running.add(WEB);
  desk.run(90_000);
  assert.deepEqual(where(desk), [home]);
});

Deno.test("two resources that use the same unit each stay on their own node", () => {
  const desk = new Desk(2);
  desk.run(2000);
  const one = (name: string) => `systemd: ${name}\n\tstate started\n\tunit web.service\n`;
  const apart = "resource-affinity: apart\n\tresources systemd:a,systemd:b\n\taffinity negative\n";
  desk.write("ha/rules.cfg", apart);
  desk.write("ha/resources.cfg", `${one("a")}\n${one("b")}`);
  desk.run(90_000);
  const looks = desk.nodes.flatMap(({ effects }) => effects.filter(({ kind }) => kind === "look"));
  assert.deepEqual([desk.nodes.map(({ running }) => running.size), looks], [[1, 1], []]);
});

Deno.test("all resources that were started manually in the error state are detected", () => {
  const desk = new Desk(2);
  desk.run(2000);
  for (const node of desk.nodes) node.holdStarts = true;
  const names = ["a", "b", "c", "d", "e", "f"];
  const agent = (name: string) =>
    `ocf: ${name}\n\tagent test:One\n\tparams at=${name}\n\tstate started\n`;
  desk.write("ha/resources.cfg", names.map(agent).join("\n"));
  desk.run(2000);
  for (const node of desk.nodes) desk.endStarts(node, { failure: "no", scope: "everywhere" });
  desk.run(2000);
  const states = () => desk.node(0).core.view().resources.map(({ state }) => state);
  assert.deepEqual(states(), names.map(() => "error"));
  for (const node of desk.nodes) node.holdStarts = false;
  for (const name of names) desk.node(1).running.add(resourceId(`ocf:${name}`));
  desk.write("ha/crm_commands", names.map((name) => `retry ocf:${name}\n`).join(""));
  desk.run(2000);
  assert.deepEqual(states(), names.map(() => "started"));
  assert.deepEqual([desk.node(0).running.size, desk.broken], [0, []]);
});

Deno.test("a unit does not start elsewhere while a manually started instance is stopping", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  const other = desk.nodes.find(({ running }) => !running.has(WEB));
  assert.ok(other);
  other.running.add(WEB);
  other.holdStops = true;
  desk.run(90_000);
  assert.equal(other.stopping.size, 1);
  desk.write("ha/resources.cfg", SECTION.replace("started", "stopped"));
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [[other.name], []]);
});

for (const way of ["holdLooks", "blind"] as const) {
  Deno.test(`a resource whose probe on one node ${way === "blind" ? "fails" : "hangs"} is not started`, () => {
    const desk = new Desk(3);
    desk.run(2000);
    const c = desk.node(2);
    c[way] = true;
    c.running.add(WEB);
    desk.write("ha/resources.cfg", SECTION);
    desk.run(LOOK_WAIT_MS + 10_000);
    assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
    const [shown] = desk.node(0).core.view().resources;
    assert.match(
      shown?.reason ?? "",
      /"nodeC" has not reported whether the resource is already running/,
    );
    const looks = c.take().filter(({ kind }) => kind === "look").length;
    assert.ok(looks <= 1 + (LOOK_WAIT_MS + 10_000) / TIMING.haRoundMs, "once in each round");
    c[way] = false;
    if (way === "holdLooks") desk.restart(2);
    desk.run(2000);
    assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
    assert.equal(desk.node(0).core.view().resources[0]?.state, "started");
  });
}

Deno.test("slow, failing probes do not starve other probes", () => {
  const desk = new Desk(1);
  const node = desk.node(0);
  node.holdLooks = true;
  desk.run(2000);
  const names = Array.from({ length: 10 }, (_, at) => `u${at}`);
  desk.write("ha/resources.cfg", names.map((name) => SECTION.replace("web", name)).join("\n"));
  const seen = new Set<string>();
  for (let round = 0; round < 6; round++) {
    desk.run(4 * TIMING.haRoundMs);
    for (const effect of node.take()) {
      if (effect.kind !== "look") continue;
      seen.add(effect.spec.id);
      desk.feed(node, { kind: "done", tag: effect.tag, failure: "it took too long" });
    }
  }
  assert.equal(seen.size, names.length);
});

Deno.test("a resource that may be running on a silent node starts only after the fence wait", () => {
  const desk = new Desk(3);
  desk.run(2000);
  const c = desk.node(2);
  c.blind = true;
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  c.joined = false;
  desk.run(TIMING.deadMs + TIMING.beatMs);
  assert.deepEqual(where(desk), []);
  desk.run(TIMING.fenceWaitMs + 1000);
  assert.equal(where(desk).length, 1);
});

Deno.test("negative probe results are batched, because each report lists them all", () => {
  const desk = new Desk(2);
  desk.run(2000);
  desk.node(0).holdLooks = true;
  const names = Array.from({ length: 100 }, (_, at) => `u${at}`);
  desk.node(1).take();
  desk.write("ha/resources.cfg", names.map((name) => SECTION.replace("web", name)).join("\n"));
  desk.run(2000);
  const told = desk.node(1).take();
  assert.equal(told.filter(({ kind }) => kind === "look").length, names.length);
  assert.ok(told.filter(({ kind }) => kind === "frame").length < names.length / 2);
});

Deno.test("the manager waits for a daemon that restarts during a probe", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.node(2).running.add(WEB);
  desk.node(2).holdLooks = true;
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  desk.restart(2);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
});

Deno.test("unmanaged resources keep running when the manager's decisions are deleted", () => {
  const texts = {
    ignored: SECTION.replace("started", "ignored"),
    odd: "systemd: web\n\tstate odd\n",
  };
  for (const [name, text] of Object.entries({ ...texts, broken: "\tno section\n" })) {
    const desk = new Desk(3);
    desk.run(2000);
    desk.write("ha/resources.cfg", SECTION);
    desk.run(2000);
    const home = where(desk);
    assert.equal(home.length, 1);
    desk.write("ha/resources.cfg", text);
    desk.run(2000);
    desk.forget();
    desk.run(5000);
    assert.deepEqual(where(desk), home, name);
    desk.write("ha/resources.cfg", SECTION);
    desk.run(5000);
    assert.deepEqual([where(desk), desk.broken], [home, []], name);
  }
});

Deno.test("another cluster manager's resources are adopted once it has stopped on all nodes", () => {
  const address = resourceId("ip:front");
  const desk = new Desk(3);
  desk.run(2000);
  desk.node(2).running.add(address);
  // The other manager is still running there, and would assign the address to that node.
  desk.node(1).blind = true;
  desk.write("ha/resources.cfg", "ip: front\n\taddress 192.0.2.7\n\tadopt keepalived\n");
  desk.run(LOOK_WAIT_MS + 10_000);
  const shown = () => desk.node(0).core.view().resources[0];
  assert.notEqual(shown()?.state, "started");
  assert.match(shown()?.reason ?? "", /keepalived may still be running on "nodeB"/);
  desk.node(1).blind = false;
  desk.run(20_000);
  assert.equal(shown()?.state, "started");
  const has = desk.nodes.filter(({ running }) => running.has(address)).map(({ name }) => name);
  assert.deepEqual([has, desk.broken], [["nodeC"], []]);
  const acts = desk.node(2).effects.filter(({ kind }) => kind === "start" || kind === "stop");
  assert.deepEqual(acts, [], "it is neither stopped nor started");
});
