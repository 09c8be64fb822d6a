/** Decisions of a manager that was replaced before they were committed. */
import assert from "node:assert/strict";
import { nodeId, resourceId } from "../../mod/base/id.ts";
import { Desk, TIMING } from "./desk.ts";

const WEB = resourceId("exec:web");

Deno.test("a late decision from an older epoch is refused, and starts nothing", () => {
  const desk = new Desk(3);
  const [a, b] = [desk.node(0), desk.node(1)];
  desk.run(2000);
  assert.equal(a.core.view().dc, a.id, "nodeA is the manager");
  const { epoch } = a.core.view();
  // The manager decides where the resource runs. Its proposal is delayed, and then it is cut off.
  desk.define();
  desk.apply(a);
  const late = desk.intercept(a);
  a.joined = false;
  desk.leader = nodeId(2);
  desk.run(2 * (TIMING.deadMs + TIMING.fenceWaitMs));
  assert.equal(b.core.view().dc, b.id, "nodeB is the manager now");
  assert.ok(b.core.view().epoch > epoch);
  assert.deepEqual([...b.running], [WEB], "and has found another place");
  b.holdStops = true;
  const outcome = desk.commit(late);
  a.joined = true;
  desk.run(3000);
  assert.deepEqual(desk.broken, []);
  assert.ok(!outcome.ok && outcome.problem.code === "config.version-mismatch");
  assert.deepEqual([...a.running], []);
  assert.deepEqual([...b.running], [WEB]);
});

Deno.test("a manager whose proposal was refused as stale decides nothing more until it has caught up", () => {
  const desk = new Desk(3);
  const a = desk.node(0);
  desk.run(2000);
  desk.define();
  desk.apply(a);
  const late = desk.intercept(a);
  // An administrator removes the decisions, but this node does not learn of it for a while.
  desk.forget();
  const outcome = desk.commit(late);
  assert.ok(!outcome.ok && outcome.problem.code === "config.version-mismatch");
  desk.run(10 * TIMING.beatMs, false);
  assert.deepEqual(desk.letters, [], "each would be refused, and one more entry that it lacks");
  desk.run(1000);
  assert.deepEqual(desk.broken, []);
  assert.equal(desk.nodes.filter(({ running }) => running.has(WEB)).length, 1);
});
