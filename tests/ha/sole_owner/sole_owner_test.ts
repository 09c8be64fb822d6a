/** When a node takes the right to renew its own lease, and when it lets the manager remove the mark. */
import assert from "node:assert/strict";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { after, type Instant, instant } from "../../../mod/base/time.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { EMPTY_STATUS, type NodeEntry } from "../../../mod/ha/files/manager_status.ts";
import { UNKNOWN } from "../../../mod/ha/manager/disarmed_plan.ts";
import { SoleOwner } from "../../../mod/ha/sole_owner/sole_owner.ts";
import { specOf } from "../../config/cluster.ts";
import { Desk, TIMING } from "../desk.ts";

/** Starts a daemon that reads a grant in its tree. */
function start({ hasNote }: { readonly hasNote: boolean }) {
  const self = nodeId(1);
  const now = 0 as Instant;
  const context = new HaContext(self, bootId("1".repeat(16)), { spec: specOf(2, true), now });
  const files = { status: EMPTY_STATUS };
  const mark = (sole: NonNullable<NodeEntry["sole"]>) => {
    files.status = { ...EMPTY_STATUS, nodes: new Map([[self, { ...UNKNOWN, sole }]]) };
  };
  const notes = () =>
    context.take().flatMap((each) => each.kind === "note-sole-owner" ? [each.hasRight] : []);

  mark("granted");
  return { context, mark, notes, owner: new SoleOwner(context, files, hasNote) };
}

Deno.test("SoleOwner: without a note, a grant counts only once it is known to be current", () => {
  const { owner, notes } = start({ hasNote: false });
  owner.tend(() => false);
  assert.equal(owner.renew(), null);
  assert.equal(owner.needsMark, true);
  assert.deepEqual(notes(), []);

  owner.tend(() => true);
  assert.deepEqual(notes(), [true]);
  assert.notEqual(owner.renew(), null);
});

Deno.test("SoleOwner: the mark stays until the note is gone", () => {
  const { owner, mark, notes } = start({ hasNote: true });
  mark("revoked");
  assert.equal(owner.renew(), null);
  assert.equal(owner.needsMark, true);

  owner.tend(() => false);
  assert.deepEqual(notes(), [false]);
  assert.equal(owner.needsMark, false);
});

Deno.test("SoleOwner: the mark stays until a majority's proof covers the last own renewal", () => {
  const { context, owner, mark } = start({ hasNote: true });
  assert.deepEqual(owner.renew(), { provenAt: context.now, majority: false });
  mark("revoked");
  owner.tend(() => true);

  owner.onProof(after(context.now, -1));
  assert.equal(owner.needsMark, true);
  owner.onProof(context.now);
  assert.equal(owner.needsMark, false);
});

/** Boots a host that reads a grant and hears only the witness. Returns whether it takes the right. */
function takesRight({ withinMs = 60_000, passesBarrier = true, entry = {} }): boolean {
  const desk = new Desk(2);
  const node = desk.node(0);
  const nodes = { 1: { state: "online", unguarded: true, sole: "granted", ...entry } };
  desk.write("ha/manager_status", JSON.stringify({ form: 1, nodes, services: {} }));
  desk.leaderless = !passesBarrier;
  desk.apply(node);

  for (const end = desk.now + withinMs; desk.now < end; desk.now += TIMING.beatMs) {
    desk.fact(node, { fact: "heartbeat.lease", majority: true, provenAt: instant(desk.now) });
    desk.feed(node, { kind: "tick" });
  }
  return node.take().some((effect) => effect.kind === "note-sole-owner" && effect.hasRight);
}

Deno.test("a booted host takes the right only after a barrier, and once it cannot be a clone", () => {
  assert.ok(takesRight({}));
  assert.ok(!takesRight({ withinMs: TIMING.leaseMs + TIMING.watchdogMs }));
  assert.ok(!takesRight({ passesBarrier: false }));
  assert.ok(!takesRight({ entry: { unwitnessed: true } }));
});
