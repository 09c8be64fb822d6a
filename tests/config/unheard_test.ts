/**
 * A leader whose heartbeats reach no majority hands over leadership: to each node in turn, not back
 * and forth, and never too early.
 */
import assert from "node:assert/strict";
import { type NodeId, nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { instant } from "../../mod/base/time.ts";
import { timingOf } from "../../mod/base/timing.ts";
import type { ConfigEvent } from "../../mod/config/mod.ts";
import { Desk, specOf } from "./cluster.ts";
import { Lone } from "./lone.ts";

const { deadMs, raftBeatMs } = timingOf("fast");

/** A heartbeat view with or without quorum. */
function seen(quorate: boolean): ConfigEvent {
  const view = { epoch: 1, online: [nodeId(1)], present: 1, expected: 3, needed: 2 };
  const fact = { fact: "heartbeat.view", view: { ...view, quorate, installed: true } } as const;
  return { kind: "fact", fact: { ...fact, because: reason("heartbeat.view") } };
}

/** Lets time pass while the peers answer all append messages. */
function passAnswered(lone: Lone, ms: number): void {
  for (let passed = 0; passed < ms; passed += raftBeatMs) {
    lone.passBeat();
    if (lone.core.view().role !== "leader") return;
    for (const node of [2, 3]) lone.acknowledge(node, lone.core.view().lastIndex);
  }
}

/** The nodes that became leader in this time, in order. */
function reigns(desk: Desk, ms: number): NodeId[] {
  const before = desk.leaders.size;
  desk.run(ms);
  return [...desk.leaders.values()].slice(before);
}

Deno.test("leadership rotates past other unheard nodes, and stays with one that is heard", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const desk = new Desk(seed, specOf(5, false));
    desk.until(() => desk.leader() !== undefined);
    const first = desk.leader()?.id ?? 0;
    const ring = [1, 2, 3].map((step) => (first - 1 + step) % 5 + 1);
    for (const node of desk.nodes) {
      desk.feed(node, seen(node.id !== first && node.id !== ring[0] && node.id !== ring[1]));
    }
    assert.deepEqual(reigns(desk, 20 * deadMs), ring, `seed ${seed}`);
  }
});

Deno.test("if no node is heard, leadership moves less and less often", () => {
  const desk = new Desk(1, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  for (const node of desk.nodes) desk.feed(node, seen(false));
  const early = reigns(desk, 20 * deadMs).length;
  desk.run(100 * deadMs);
  const late = reigns(desk, 20 * deadMs).length;
  assert.ok(early > 3 && late <= 2, `${early}, then ${late}`);
});

Deno.test("a proven beat counts from when it was sent, and a node that did not take over is skipped", () => {
  const lone = new Lone();
  lone.lead(2);
  lone.step(seen(false));
  passAnswered(lone, deadMs / 2);
  const provenAt = instant(lone.now);
  lone.step({ kind: "fact", fact: { fact: "heartbeat.proof", provenAt } });
  passAnswered(lone, deadMs - raftBeatMs);
  assert.equal(lone.last(2, "timeout-now"), undefined);
  lone.passBeat();
  assert.ok(lone.last(2, "timeout-now"));
  assert.ok(lone.codes.has("config.unheard"));
  assert.equal(lone.last(3, "timeout-now"), undefined);
  passAnswered(lone, 2 * deadMs);
  assert.ok(lone.last(3, "timeout-now"), "node2 did not take it");
});

Deno.test("during a manual leader transfer, no other handover is tried and no timer is due for one", () => {
  const lone = new Lone();
  lone.lead(2);
  lone.step(seen(false));
  passAnswered(lone, deadMs - 2 * raftBeatMs);
  lone.request({ request: "config.transfer", tag: "t", to: nodeId(3) });
  for (let beat = 0; beat < 4; beat++) {
    lone.passBeat();
    for (const node of [2, 3]) lone.acknowledge(node, lone.core.view().lastIndex);
    assert.ok(lone.core.deadline() > lone.now);
  }
  assert.ok(lone.last(3, "timeout-now"));
  assert.equal(lone.last(2, "timeout-now"), undefined);
});

Deno.test("in a pair without a witness, neither node is heard without the other, so the leader stays", () => {
  const desk = new Desk(1, specOf(2, false));
  desk.until(() => desk.leader() !== undefined);
  for (const node of desk.nodes) desk.feed(node, seen(false));
  assert.deepEqual(reigns(desk, 10 * deadMs), []);
});
