/**
 * Live migration, as decided by the manager and performed by the agents: which reports each step
 * relies on.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { nodeId, resourceId } from "../../mod/base/id.ts";
import { migrationIn } from "../../mod/ha/agents/vm/qemu_migration.ts";
import { decodeNews, encodeNews, type MigrationNews } from "../../mod/ha/migration_wire.ts";
import { plan } from "../../mod/ha/manager/plan.ts";
import type { HaEffect } from "../../mod/ha/mod.ts";
import type { ServiceEntry } from "../../mod/ha/files/manager_status.ts";
import { decodeReport } from "../../mod/ha/wire.ts";
import { Desk, type DeskNode, TIMING } from "./desk.ts";
import { BOOT, type Scene, sceneOf } from "./scene.ts";

const VM = resourceId("vm:100");
const LIVE = 5;
const [B, C] = [nodeId(2), nodeId(3)];

function news(more: Partial<MigrationNews> = {}): MigrationNews {
  return { version: 2, boot: BOOT, machines: [], arrivals: [], handed: [], refused: [], ...more };
}

/**
 * The decision about a machine that runs on nodeB, whose directory contains its definition: state,
 * node, target, migration number.
 */
function decided(scene: Scene, entry: Partial<ServiceEntry>): string {
  const situation = sceneOf({
    ...{ resources: "vm: 100\n", machines: { 100: "nodeB" } },
    ...{ services: { "vm:100": { state: "started", node: B, ...entry } }, ...scene },
  });
  const next = plan(situation).status.services.get(VM);
  const target = next?.target ? `>${next.target}` : "";
  return `${next?.state}@${next?.node}${target}${next?.live === undefined ? "" : ` #${next.live}`}`;
}

const RUNS = { reports: { 2: { "vm:100": "running" } } } as const;
const GONE = { reports: { 2: {} } } as const;
const TO_C = { commands: [{ order: "migrate", id: VM, node: C }] } as const;
const IS_MACHINE = { 2: news({ machines: [{ id: VM, stayed: false }] }) };
const STAYED = { 2: news({ machines: [{ id: VM, stayed: true }] }) };
const HANDED = news({ handed: [{ id: VM, live: LIVE }] });
const HAS = news({ arrivals: [{ id: VM, live: LIVE, port: 7, build: 1 }] });
const MOVES = { state: "relocate", target: C, live: LIVE } as const;
const IN_MAINTENANCE = { nodes: { 2: { maintenance: true } } } as const;

const IGNORED = { resources: "vm: 100\n\tstate ignored\n" } as const;
const PREFERS_C = {
  rules: "node-affinity: c\n\tresources vm:100\n\tnodes nodeC:1,nodeB\n",
} as const;

const TABLE: readonly (readonly [string, Scene, Partial<ServiceEntry>, string])[] = [
  ["a migrate command", { ...RUNS, ...TO_C, news: IS_MACHINE }, {}, "relocate@2>3 #7"],
  [
    "a repeated command after a failed migration",
    { ...RUNS, ...TO_C, news: STAYED },
    {},
    "relocate@2>3 #7",
  ],
  ["a command, but the node cannot migrate", { ...RUNS, ...TO_C }, {}, "relocate@2>3"],
  [
    "a command for a cold migration",
    {
      ...{ ...RUNS, news: IS_MACHINE },
      commands: [{ order: "migrate", id: VM, node: C, cold: true }],
    },
    {},
    "relocate@2>3",
  ],
  [
    "a command while the machine is not reported as running",
    { ...TO_C, news: IS_MACHINE },
    {},
    "relocate@2>3",
  ],
  ["maintenance", { ...RUNS, ...IN_MAINTENANCE, news: IS_MACHINE }, {}, "relocate@2>1 #7"],
  [
    "maintenance after a failed migration",
    {
      ...{ ...RUNS, ...IN_MAINTENANCE, news: STAYED },
    },
    {},
    "relocate@2>1",
  ],
  ["in progress", { ...RUNS, news: IS_MACHINE }, MOVES, "relocate@2>3 #5"],
  ["in progress, with no news", RUNS, MOVES, "relocate@2>3 #5"],
  ["handed over, and received", { ...GONE, news: { 2: HANDED, 3: HAS } }, MOVES, "started@3 #5"],
  [
    "handed over, but the source still reports it as running",
    {
      ...{ ...RUNS, news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "relocate@2>3 #5",
  ],
  [
    "handed over, but reported under an older decision",
    {
      ...{ ...GONE, behind: [2], news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "relocate@2>3 #5",
  ],
  [
    "gone, with no handover reported",
    { ...GONE, news: { 3: HAS } },
    MOVES,
    "started@3",
  ],
  [
    "gone, and handed over in a different migration",
    {
      ...{ ...GONE, news: { 2: news({ handed: [{ id: VM, live: 4 }] }), 3: HAS } },
    },
    MOVES,
    "started@3",
  ],
  ["handed over, and its target restarts", { ...GONE, news: { 2: HANDED } }, MOVES, "started@3"],
  [
    "handed over, and its target is down",
    {
      ...{ ...GONE, health: { 3: "down" }, news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "started@1",
  ],
  [
    "handed over, but its definition has moved elsewhere",
    {
      ...{ ...GONE, machines: { 100: "nodeA" }, news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "started@1",
  ],
  [
    "refused by its source",
    {
      ...{ ...RUNS, news: { 2: news({ refused: [{ id: VM, live: LIVE, why: "no" }] }) } },
    },
    MOVES,
    "started@2",
  ],
  [
    "refused by its target",
    {
      ...{ ...RUNS, news: { 3: news({ refused: [{ id: VM, live: LIVE, why: "no" }] }) } },
    },
    MOVES,
    "started@2",
  ],
  ["its target goes down", { ...RUNS, health: { 3: "down" } }, MOVES, "started@2"],
  ["its source goes down", { health: { 2: "down" }, news: { 3: HAS } }, MOVES, "fence@2"],
  [
    "a stop is requested",
    { ...RUNS, resources: "vm: 100\n\tstate stopped\n" },
    MOVES,
    "request_stop@2",
  ],
  [
    "in progress, and its target enters maintenance",
    {
      ...{ ...RUNS, nodes: { 3: { maintenance: true } } },
    },
    MOVES,
    "started@2",
  ],
  [
    "handed over, and its target enters maintenance",
    {
      ...{ ...GONE, nodes: { 3: { maintenance: true } }, news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "started@3 #5",
  ],
  [
    "handed over, and its target stops",
    {
      ...{ ...GONE, nodes: { 3: { shutdown: { how: "freeze", boot: BOOT } } } },
      news: { 2: HANDED, 3: HAS },
    },
    MOVES,
    "started@1",
  ],
  ["not yet running on a target in maintenance", IN_MAINTENANCE, {
    live: LIVE,
  }, "started@2 #5"],
  [
    "ignored, handed over",
    {
      ...{ ...GONE, ...IGNORED, news: { 2: HANDED, 3: HAS } },
    },
    MOVES,
    "started@3 #5",
  ],
  [
    "ignored, and refused",
    {
      ...{ ...RUNS, ...IGNORED },
      news: { 2: news({ refused: [{ id: VM, live: LIVE, why: "no" }] }) },
    },
    MOVES,
    "started@2",
  ],
  ["ignored, and it runs at its target", { ...RUNS, ...IGNORED }, { live: LIVE }, "started@2"],
  [
    "a rule that only prefers another node",
    {
      ...{ ...RUNS, ...PREFERS_C, news: IS_MACHINE },
    },
    {},
    "relocate@2>3 #7",
  ],
  [
    "a rule that only prefers another node, after a failed migration",
    {
      ...{ ...RUNS, ...PREFERS_C, news: STAYED },
    },
    {},
    "started@2",
  ],
  ["it runs at its target", RUNS, { live: LIVE }, "started@2"],
  ["it does not run at its target yet", {}, { live: LIVE }, "started@2 #5"],
  ["its target goes down before it runs", { health: { 2: "down" } }, { live: LIVE }, "fence@2"],
  [
    "its target shuts down cleanly before it runs",
    {
      nodes: { 2: { shutdown: { how: "freeze", boot: BOOT } } },
    },
    { live: LIVE },
    "freeze@2",
  ],
];

for (const [name, scene, entry, expected] of TABLE) {
  Deno.test(`live migration decision: ${name}`, () => {
    assert.equal(decided(scene, entry), expected);
  });
}

/** Three nodes; nodeA runs the machine and is the manager. */
function cluster(): Desk {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("nodes/nodeA/qemu-server/100.conf", "memory: 64\n");
  desk.write("ha/resources.cfg", "vm: 100\n\tstop_timeout 10\n");
  desk.run(1000);
  assert.deepEqual([...desk.node(0).running], [VM]);
  return desk;
}

function order(desk: Desk, to: string): void {
  desk.write("ha/crm_commands", `migrate vm:100 ${to}\n`);
}

function ofKind<K extends HaEffect["kind"]>(node: DeskNode, kind: K) {
  return node.effects.filter((each): each is Extract<HaEffect, { kind: K }> => each.kind === kind);
}

function where(desk: Desk): string[] {
  return desk.nodes.filter(({ running }) => running.has(VM)).map(({ name }) => name);
}

Deno.test("a machine continues on the target without a restart, and its definition follows", () => {
  const desk = cluster();
  order(desk, "nodeB");
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeB"], []]);
  assert.equal(ofKind(desk.node(1), "start").length, 0);
  assert.equal(ofKind(desk.node(1), "resume").length, 1);
  assert.ok(desk.has("nodes/nodeB/qemu-server/100.conf"));
  const [sent] = ofKind(desk.node(0), "hand-over");
  assert.equal(sent?.to.boot, desk.node(1).boot, "the key is of the life that awaits it");
});

Deno.test("after a failed handover the machine stays, and maintenance relocates it instead", () => {
  const desk = cluster();
  desk.node(0).holdMoves = true;
  order(desk, "nodeB");
  desk.run(2000);
  desk.endMoves(desk.node(0), "the line broke");
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeA"], []]);
  assert.equal(ofKind(desk.node(1), "stop").length, 1, "what waited for it is taken away");
  const shown = desk.node(0).core.view().resources[0];
  assert.match(shown?.reason ?? "", /is still running on nodeA because .*: the line broke/);
  desk.write("ha/crm_commands", "maintenance nodeA on\n");
  desk.run(4000);
  assert.deepEqual(desk.broken, []);
  assert.equal(ofKind(desk.node(0), "hand-over").length, 1, "it is not tried again by a rule");
  assert.notDeepEqual(where(desk), ["nodeA"]);
});

Deno.test("a migration required by a rule is retried with increasing delays", () => {
  const desk = cluster();
  desk.node(0).holdMoves = true;
  desk.write("ha/rules.cfg", "node-affinity: n\n\tresources vm:100\n\tnodes nodeA:1,nodeB:2\n");
  const sent = () => ofKind(desk.node(0), "hand-over").length;
  const fail = () => desk.endMoves(desk.node(0), "the line broke");
  desk.run(2000);
  fail();
  const counts = [10_000, 10_000].map((ms) => (desk.run(ms), sent()));
  fail();
  counts.push(...[50_000, 20_000].map((ms) => (desk.run(ms), sent())));
  assert.deepEqual(counts, [1, 2, 2, 3]);
  assert.deepEqual([where(desk), desk.broken], [["nodeA"], []]);
});

Deno.test("if the target dies, the migration is cancelled and the source keeps running", () => {
  const desk = cluster();
  desk.node(0).holdMoves = true;
  order(desk, "nodeB");
  desk.run(2000);
  desk.node(1).joined = false;
  desk.run(TIMING.deadMs + 2000);
  assert.equal(ofKind(desk.node(0), "call-off").length, 1);
  desk.endMoves(desk.node(0), "called off");
  desk.run(1000);
  assert.deepEqual([where(desk), desk.broken], [["nodeA"], []]);
});

Deno.test("if the source dies, it is fenced and the waiting target is not resumed", () => {
  const desk = cluster();
  desk.leader = C;
  desk.run(2000);
  desk.node(0).holdMoves = true;
  order(desk, "nodeB");
  desk.run(1000);
  // The source stops the machine, and dies before it can report that everything was sent.
  desk.node(0).joined = false;
  desk.run(TIMING.deadMs + TIMING.fenceWaitMs + 10_000);
  assert.deepEqual(desk.broken, []);
  assert.equal(ofKind(desk.node(1), "resume").length, 0);
  assert.equal(where(desk).length, 1, "it was started anew");
});

Deno.test("a target that missed decisions does not resume from stale memory", () => {
  const desk = cluster();
  order(desk, "nodeB");
  // Run until nodeB is waiting for the memory; it then receives no decisions for a while.
  desk.node(0).holdMoves = true;
  desk.run(1000);
  desk.endMoves(desk.node(0), "it broke");
  const late = desk.node(1);
  late.joined = false;
  late.keeper.until = Infinity as never;
  desk.run(1000);
  late.joined = true;
  desk.run(4000);
  assert.deepEqual([where(desk), desk.broken], [["nodeA"], []]);
  assert.equal(ofKind(late, "resume").length, 0);
});

Deno.test("a machine prepared for one migration is not reused for the next", () => {
  const desk = cluster();
  desk.node(0).holdMoves = true;
  order(desk, "nodeB");
  desk.run(1000);
  const late = desk.node(1);
  // The node gets no decisions until the next one is in force; its lease continues meanwhile.
  const feed = late.core.step.bind(late.core);
  late.core.step = (event, now) =>
    event.kind === "fact" && event.fact.fact === "config.applied" ? [] : feed(event, now);
  desk.endMoves(desk.node(0), "it broke");
  desk.run(1000);
  order(desk, "nodeB");
  desk.run(1000);
  late.core.step = feed;
  // It gets the latest state, but not what happened in between.
  late.applied = desk.log.length - 1;
  desk.node(0).holdMoves = false;
  desk.run(4000);
  assert.deepEqual([where(desk), desk.broken], [["nodeB"], []]);
  assert.equal(ofKind(late, "receive").length, 2);
});

Deno.test("waiting for a target that never becomes ready times out", () => {
  const desk = cluster();
  desk.node(1).holdMoves = true;
  order(desk, "nodeB");
  desk.run(40_000);
  const shown = desk.node(0).core.view().resources[0];
  assert.match(shown?.reason ?? "", /"nodeB" did not prepare for the migration/);
  assert.deepEqual([where(desk), desk.broken], [["nodeA"], []]);
});

Deno.test("migration news round-trips, is not mistaken for a report, and tolerates corruption", async () => {
  const plain = { noNullPrototype: true };
  const id = fc.constantFrom("vm:100", "vm:101");
  const live = fc.nat();
  const some = fc.record({
    boot: fc.constant("00000000000000aa"),
    machines: fc.array(fc.record({ id, stayed: fc.boolean() }, plain), { maxLength: 3 }),
    arrivals: fc.array(
      fc.record({ id, live, port: fc.nat(0xffff), build: fc.nat() }, plain),
      { maxLength: 3 },
    ),
    handed: fc.array(fc.record({ id, live }, plain), { maxLength: 3 }),
    refused: fc.array(fc.record({ id, live, why: fc.string() }, plain), { maxLength: 3 }),
  }, plain);
  await fc.assert(fc.property(some, fc.nat(), fc.nat(255), (news, at, byte) => {
    const bytes = encodeNews(news);
    assert.deepEqual(decodeNews(bytes), { version: 2, ...news });
    assert.equal(decodeReport(bytes), null);
    const bad = bytes.slice();
    bad[at % bad.length] = byte;
    decodeNews(bad);
    assert.equal(decodeNews(bytes.subarray(0, at % bytes.length)), null);
  }));
});

Deno.test("any migration reply from the monitor is parsed into well-formed values", async () => {
  await fc.assert(fc.property(fc.jsonValue(), (value) => {
    const { status, why, port } = migrationIn(value);
    assert.ok(typeof status === "string" && typeof why === "string");
    assert.ok(Number.isInteger(port) && port >= 0 && port <= 0xffff);
  }));
  const places = fc.record({ "socket-address": fc.array(fc.record({ port: fc.jsonValue() })) });
  await fc.assert(fc.property(places, (value) => assert.ok(migrationIn(value).port <= 0xffff)));
  const place = (port: unknown) => ({ "socket-address": [{ type: "inet", port }] });
  assert.equal(migrationIn(place("4711")).port, 4711);
  const hostile = [{ valueOf: 1, toString: 1 }, JSON.parse("[".repeat(5000) + "]".repeat(5000))];
  for (const port of hostile) assert.equal(migrationIn(place(port)).port, 0);
  for (const port of ["x", "70000", -1, null, "1.5"]) {
    assert.equal(migrationIn(place(port)).port, 0);
  }
});
