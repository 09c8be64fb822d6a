/**
 * When the review of all resources runs: not for routine events, and with many resources, once for
 * all the events of a short time.
 */
import assert from "node:assert/strict";
import { instant } from "../../mod/base/time.ts";
import type { HaEffect } from "../../mod/ha/mod.ts";
import { Manager } from "../../mod/ha/manager/manager.ts";
import { Desk, type DeskNode, TIMING } from "./desk.ts";

const MANY = 1000;

function kinds(effects: readonly HaEffect[]): string[] {
  return effects.map(({ kind }) => kind);
}

/** A node that has begun to start many resources. */
function starting(): { desk: Desk; node: DeskNode } {
  const desk = new Desk(1);
  const node = desk.node(0);
  node.holdStarts = true;
  desk.run(2000);
  const ids = Array.from({ length: MANY }, (_, at) => `exec: r${at}\n\tcommand /bin/r\n`);
  desk.write("ha/resources.cfg", ids.join("\n"));
  desk.run(2000);
  assert.ok(node.starting.size > 0);
  node.take();
  return { desk, node };
}

Deno.test("with many resources, a completed start does not trigger an immediate full review", () => {
  const { desk, node } = starting();
  desk.endStarts(node);
  assert.ok(!kinds(node.take()).includes("start"), "the next ones wait for the review");
  const latest = desk.now + TIMING.beatMs;
  for (let isStarted = false; !isStarted; isStarted = kinds(node.take()).includes("start")) {
    const due = node.core.deadline();
    assert.ok(due <= latest, "which comes within a beat");
    desk.now = Math.max(desk.now, due);
    desk.feed(node, { kind: "tick" });
  }
});

Deno.test("a lease lapse is handled without waiting for a review", () => {
  const { desk, node } = starting();
  node.joined = false;
  desk.feed(node, { kind: "tick" });
  node.take();
  desk.now += TIMING.leaseMs + 1;
  desk.feed(node, { kind: "monitored", tag: 0, health: { state: "running" } });
  assert.equal(kinds(node.take()).find((kind) => kind !== "say"), "kill-all");
});

Deno.test("after a slow review, the next one is delayed by as long as it took", () => {
  const { desk, node } = starting();
  desk.now = Math.max(desk.now, node.core.deadline());
  const began = instant(desk.now);
  desk.feed(node, { kind: "tick" });
  const ended = instant(desk.now + 150);
  node.core.settled(began, ended);
  desk.now = ended;
  desk.endStarts(node);
  node.take();
  desk.now = ended + 149;
  desk.feed(node, { kind: "tick" });
  assert.ok(!kinds(node.take()).includes("start"));
  desk.now = ended + 150;
  desk.feed(node, { kind: "tick" });
  assert.ok(kinds(node.take()).includes("start"));
});

/** Counts the manager's turns during one renewal of the lease, right after a round. */
function turnsAtRenewal(desk: Desk, node: DeskNode): number {
  desk.now += TIMING.haRoundMs;
  desk.feed(node, { kind: "tick" });
  const { manage } = Manager.prototype;
  let turns = 0;
  Manager.prototype.manage = function (...args) {
    turns++;
    manage.apply(this, args);
  };
  try {
    desk.now++;
    desk.fact(node, { fact: "heartbeat.lease", majority: true, provenAt: instant(desk.now) });
    return turns;
  } finally {
    Manager.prototype.manage = manage;
  }
}

Deno.test("a renewal of the lease causes a review only while a member is missing", () => {
  const desk = new Desk(3);
  desk.run(2000);
  assert.equal(turnsAtRenewal(desk, desk.node(0)), 0);
  desk.node(2).joined = false;
  desk.run(TIMING.beatMs);
  assert.equal(turnsAtRenewal(desk, desk.node(0)), 1);
});
