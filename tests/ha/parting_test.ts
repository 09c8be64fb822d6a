/**
 * A node that is shut down reports its stopped resources: they start elsewhere at once, and never
 * twice.
 */
import assert from "node:assert/strict";
import { type ResourceId, resourceId } from "../../mod/base/id.ts";
import { Desk, type DeskNode, TIMING } from "./desk.ts";

const [SLOW, FAST] = [resourceId("exec:slow"), resourceId("exec:fast")];

function stop(desk: Desk, node: DeskNode): void {
  const request = { request: "ha.shutdown", tag: "test", how: "stop" } as const;
  desk.feed(node, { kind: "request", request });
}

/** Three nodes, one of which runs both resources. */
function busy(): { readonly desk: Desk; readonly node: DeskNode } {
  const desk = new Desk(3);
  desk.run(2000);
  const together = `resource-affinity: r\n\tresources ${SLOW},${FAST}\n\taffinity positive\n`;
  desk.write("ha/rules.cfg", together);
  desk.write("ha/resources.cfg", "exec: slow\n\tcommand x\nexec: fast\n\tcommand x\n");
  desk.run(1000);
  const node = desk.nodes.find(({ running }) => running.has(SLOW) && running.has(FAST));
  assert.ok(node);
  return { desk, node };
}

function elsewhere(desk: Desk, id: ResourceId, node: DeskNode): boolean {
  return desk.nodes.some((each) => each !== node && each.running.has(id));
}

Deno.test("a stopped resource starts elsewhere without waiting for slower ones or for fencing", () => {
  const { desk, node } = busy();
  node.holdStops = true;
  stop(desk, node);
  desk.run(2 * TIMING.beatMs);
  assert.ok(
    !elsewhere(desk, SLOW, node) && !elsewhere(desk, FAST, node),
    "both may still be running",
  );
  for (const [tag, id] of node.stopping) {
    if (id !== FAST) continue;
    node.stopping.delete(tag);
    node.running.delete(id);
    desk.feed(node, { kind: "done", tag, failure: null });
  }
  desk.run(TIMING.beatMs);
  assert.ok(elsewhere(desk, FAST, node));
  desk.run(3 * TIMING.deadMs);
  assert.ok(!elsewhere(desk, SLOW, node));
  desk.endStops(node);
  desk.run(TIMING.beatMs);
  assert.ok(elsewhere(desk, SLOW, node));
  assert.deepEqual(desk.broken, []);
});

Deno.test("a daemon that restarts during shutdown does not start resources that are moving away", () => {
  const { desk, node } = busy();
  node.holdStops = true;
  stop(desk, node);
  desk.run(2 * TIMING.beatMs);
  const next = desk.restart(desk.nodes.indexOf(node));
  desk.run(2 * TIMING.deadMs);
  assert.ok(elsewhere(desk, SLOW, next) && elsewhere(desk, FAST, next));
  assert.deepEqual(desk.broken, []);
});

Deno.test("a node whose resources cannot move shuts down after a short wait", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("ha/rules.cfg", "node-affinity: r\n\tresources exec:web\n\tnodes nodeA\n\tstrict 1\n");
  desk.define();
  desk.run(1000);
  const node = desk.node(0);
  assert.ok(node.running.has(resourceId("exec:web")));
  stop(desk, node);
  const isOver = () =>
    node.take().some((each) => each.kind === "tell" && each.fact.fact === "ha.empty");
  assert.ok(!isOver());
  desk.run(3 * TIMING.beatMs);
  assert.ok(isOver());
});
