/**
 * With many resources, planning pauses periodically: events during a pause neither change the plan
 * nor get lost.
 */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { plan, planInSlices } from "../../../mod/ha/manager/plan.ts";
import { type ManagerStatus, printStatus } from "../../../mod/ha/files/manager_status.ts";
import { Desk, type DeskNode } from "../desk.ts";
import { sceneOf } from "../scene.ts";

const MANY = 1000;
const DEFINED = Array.from({ length: MANY }, (_, at) => `exec: r${at}\n\tcommand /bin/r\n`)
  .join("\n");

/** A node that is making its first plan for many resources. */
function planning(): { readonly desk: Desk; readonly node: DeskNode } {
  const desk = new Desk(1);
  const node = desk.node(0);
  desk.run(2000);
  desk.write("ha/resources.cfg", DEFINED);
  desk.apply(node);
  while (node.core.deadline() > desk.now) desk.now = node.core.deadline();
  desk.feed(node, { kind: "tick" });
  assert.ok(node.core.deadline() <= desk.now, "the plan wants the next turn");
  assert.equal(desk.letters.length, 0);
  return { desk, node };
}

function textOf({ nodes, services }: ManagerStatus): string {
  return new TextDecoder().decode(printStatus({ nodes, services }));
}

Deno.test("a paused plan gives the same result as an uninterrupted one, despite new events", () => {
  const rest = sceneOf({ resources: DEFINED });
  let isOver = false;
  const now = sceneOf({ resources: DEFINED, health: { 1: "down", 2: "down", 3: "down" } });
  const changing = {
    ...rest,
    health: (node: Parameters<typeof rest.health>[0]) => (isOver ? now : rest).health(node),
    present: (node: Parameters<typeof rest.present>[0]) => (isOver ? now : rest).present(node),
    report: (node: Parameters<typeof rest.report>[0]) => (isOver ? now : rest).report(node),
  };
  const work = planInSlices(changing);
  let slices = 1;
  for (let slice = work.next();; slice = work.next(), slices++) {
    isOver = true;
    if (slice.done !== true) continue;
    assert.equal(textOf(slice.value.status), textOf(plan(rest).status));
    break;
  }
  assert.ok(slices > 2);
});

Deno.test("a command that arrives while planning is paused is carried out", () => {
  const { desk, node } = planning();
  desk.write("ha/crm_commands", "maintenance nodeA on\n");
  desk.run(5000);
  const [self] = node.core.view().nodes;
  assert.equal(self?.maintenance, true);
});

Deno.test("a resource defined while planning is paused is handled by the next plan", () => {
  const { desk, node } = planning();
  desk.write("ha/resources.cfg", `${DEFINED}\nexec: late\n\tcommand /bin/r\n`);
  desk.run(10_000);
  const { resources } = node.core.view();
  assert.equal(resources.length, MANY + 1);
  assert.ok(resources.every((each) => each.node === nodeId(1)));
});

Deno.test("removing a record while planning is paused does not invalidate the decision", () => {
  const { desk, node } = planning();
  desk.write("ha/resources.good", null);
  desk.apply(node);
  for (let turn = 0; turn < MANY && desk.letters.length === 0; turn++) {
    desk.feed(node, { kind: "tick" });
  }
  const outcome = desk.commit(desk.intercept(node));
  assert.ok(outcome.ok);
  assert.ok(desk.has("ha/resources.good"));
});

Deno.test("a node that loses quorum discards the plan", () => {
  const { desk, node } = planning();
  const because = { code: "heartbeat.view", args: {} } as const;
  const votes = { present: 1, expected: 3, needed: 2, quorate: false };
  const view = { epoch: 2, online: [nodeId(1)], installed: true, ...votes };
  desk.fact(node, { fact: "heartbeat.view", view, because });
  for (let turn = 0; turn < MANY; turn++) desk.feed(node, { kind: "tick" });
  assert.equal(desk.letters.length, 0);
});
