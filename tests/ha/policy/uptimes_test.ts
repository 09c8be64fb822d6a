/** Every node shows since when a resource has been running on its own node, or nothing. */
import assert from "node:assert/strict";
import { Desk } from "../desk.ts";
import { WEB } from "../scene.ts";

function setUp() {
  const desk = new Desk(3);
  for (const node of desk.nodes) node.ages = new Map();
  desk.run(2000);
  desk.define();
  desk.run(30_000);
  const owner = desk.nodes.findIndex(({ running }) => running.has(WEB));
  const starts = () => desk.nodes.map(({ core }) => core.view().resources[0]?.runsSince);
  const start = Number(starts()[owner]);
  assert.ok(start >= 12_000 && start < 20_000);
  return { desk, owner, other: owner === 2 ? 1 : 2, starts, start };
}

Deno.test("an uptime outlasts the restart of any daemon", () => {
  const { desk, owner, other, starts, start } = setUp();
  desk.restart(other).ages = new Map();
  desk.run(5000);
  assert.deepEqual(starts(), [start, start, start]);
  const restarted = desk.restart(owner);
  restarted.ages = new Map([[WEB, desk.now - start]]);
  desk.feed(restarted, { kind: "tick" });
  desk.run(5000);
  assert.deepEqual(starts(), [start, start, start]);
});

Deno.test("a node learns of a restart that happened while it was cut off", () => {
  const { desk, owner, other, starts, start } = setUp();
  desk.node(other).joined = false;
  desk.node(owner).running.clear();
  desk.run(30_000);
  // The desk tells a node that is cut off nothing, not even that the others are silent.
  desk.node(other).joined = true;
  desk.node(owner).unheardSince = desk.now;
  desk.run(1);
  desk.node(owner).unheardSince = null;
  desk.run(5000);
  assert.ok(Number(starts()[owner]) > start);
  assert.equal(new Set(starts()).size, 1);
});

Deno.test("an uptime that the resource's node does not know is not made up", () => {
  const { desk, owner, starts } = setUp();
  desk.restart(owner).ages = new Map();
  desk.run(5000);
  assert.deepEqual(starts(), [null, null, null]);
});
