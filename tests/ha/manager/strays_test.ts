/**
 * Resources that somebody else started: pentad finds them before it starts them elsewhere, and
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

Deno.test("a unit that runs already is taken over where it is", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.node(2).running.add(WEB);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
  assert.equal(desk.node(0).core.view().resources[0]?.state, "started");
});

Deno.test("a unit that was begun by hand while it was stopped is not begun once more", () => {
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

Deno.test("a unit that somebody begins on another node is ended there", () => {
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

Deno.test("two units that are the same are each left on its node", () => {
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

Deno.test("what a person began while it was in error is found, however many there are", () => {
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

Deno.test("a unit that is being ended where a person began it starts nowhere else meanwhile", () => {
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
  Deno.test(`what may be running where a look ${way === "blind" ? "fails" : "hangs"} starts nowhere`, () => {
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

Deno.test("looks that take long and fail keep no other from its turn", () => {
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

Deno.test("what may be running on a silent node starts once that node must have ended it", () => {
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

Deno.test("what does not run is told of many together, for each report names them all", () => {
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

Deno.test("a daemon that begins anew while its node looks is waited for", () => {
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

Deno.test("what the manager is to leave alone runs on when its decisions are removed", () => {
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

Deno.test("what another cluster manager ran is taken over once that one has ended on all nodes", () => {
  const address = resourceId("ip:front");
  const desk = new Desk(3);
  desk.run(2000);
  desk.node(2).running.add(address);
  // It still runs there, and would give the address to its node.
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
