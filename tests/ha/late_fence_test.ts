/**
 * There was no majority for a long time, so when `fence` is decided for a node it has been silent
 * for long. By then it may have its majority back, and may have read the earlier decisions.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../mod/base/id.ts";
import { Desk, type DeskNode, TIMING } from "./desk.ts";

const WEB = resourceId("exec:web");
const { beatMs, deadMs, fenceWaitMs } = TIMING;

/**
 * All three nodes are cut off from each other for longer than any proof takes; `exec:web` ran on
 * one.
 */
function parted(): { desk: Desk; manager: DeskNode; owner: DeskNode; third: DeskNode } {
  const desk = new Desk(3);
  const [manager, owner, third] = [desk.node(0), desk.node(1), desk.node(2)];
  desk.run(2000);
  desk.define();
  desk.run(1000);
  desk.write("ha/crm_commands", `migrate ${WEB} ${owner.name}\n`);
  desk.run(1000);
  assert.ok(owner.running.has(WEB));
  for (const node of desk.nodes) node.joined = false;
  desk.run(deadMs + fenceWaitMs);
  return { desk, manager, owner, third };
}

Deno.test("a silence that ended before `fence` was read proves nothing: the node may have restarted", () => {
  const { desk, manager, owner, third } = parted();
  // The third node hears from it again, and the manager still has the third node's earlier report.
  owner.unheardSince = desk.now;
  owner.joined = third.joined = true;
  desk.run(2 * beatMs);
  assert.ok(owner.running.has(WEB), "by what was decided before");
  // Whatever is decided now, stopping the resource takes a while.
  owner.holdStops = true;
  manager.joined = true;
  desk.run(2 * beatMs);
  assert.deepEqual(desk.broken, []);
  owner.unheardSince = null;
  desk.run(2000);
  assert.deepEqual(desk.broken, []);
  assert.ok(owner.running.has(WEB));
});

Deno.test("a silence that is already long when `fence` is decided proves death at the next beat", () => {
  const { desk, manager, owner, third } = parted();
  manager.joined = third.joined = true;
  desk.run(beatMs);
  assert.ok(!manager.running.has(WEB) && !third.running.has(WEB));
  desk.run(beatMs);
  assert.ok(manager.running.has(WEB) || third.running.has(WEB));
  assert.ok(!owner.running.has(WEB));
});
