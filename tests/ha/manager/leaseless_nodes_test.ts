/** How long a member has been reporting that it has no lease. */
import assert from "node:assert/strict";
import { bootId, nodeId, resourceId } from "../../../mod/base/id.ts";
import { instant } from "../../../mod/base/time.ts";
import { LeaselessNodes } from "../../../mod/ha/manager/leaseless_nodes.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import { reason } from "../../../mod/base/reason.ts";
import type { MemberHealth } from "../../../mod/streams.ts";
import { Desk, TIMING } from "../desk.ts";
import { decided, situationOf } from "../instances/notation.ts";
import { vitalsOf } from "../vitals.ts";

const NODE = nodeId(2);

function health(guardMarginMs: number | null, state: MemberHealth["state"] = "online") {
  const vitals = guardMarginMs === null ? null : vitalsOf({ guardMarginMs });
  const heard = { lastHeard: instant(0), silentMs: 0, silentUntil: instant(0) };
  return { node: NODE, state, boot: bootId("0".repeat(16)), vitals, ...heard };
}

Deno.test("LeaselessNodes counts from the first report without a guard to the first with one", () => {
  const leaseless = new LeaselessNodes();
  const at = (ms: number) => leaseless.for(NODE, instant(ms));
  assert.equal(at(100), 0, "it said nothing yet");
  leaseless.note(health(0), instant(100));
  leaseless.note(health(0), instant(300));
  assert.equal(at(400), 300);
  leaseless.note(health(1), instant(400));
  assert.equal(at(500), 0);
  leaseless.note(health(0), instant(500));
  leaseless.forget(NODE);
  assert.equal(at(600), 0);
  for (const other of [health(null), health(0, "down"), health(0, "isolated")]) {
    leaseless.note(health(0), instant(500));
    leaseless.note(other, instant(600));
    assert.equal(at(700), 0, `${other.state}: its words are of the past`);
  }
});

Deno.test("three failures in ten minutes make a node unsteady, but three reboots do not", () => {
  for (const isOrderly of [false, true]) {
    const leaseless = new LeaselessNodes();
    for (const round of [1, 2, 3]) {
      const [boot, now] = [bootId(`${round}`.repeat(16)), instant(1000 * round)];
      leaseless.note({ ...health(1), boot }, now);
      if (isOrderly) leaseless.noteDeparture(NODE, boot);
      for (const last of [health(1), health(1, "down")]) leaseless.note({ ...last, boot }, now);
    }
    assert.equal(leaseless.isUnsteady(NODE, instant(4000)), !isOrderly);
  }
});

Deno.test("a manager without a lease reassigns the resources that it cannot start", () => {
  const desk = new Desk(3);
  const manager = desk.node(0);
  const web = resourceId("exec:web");
  manager.watchdog = null;
  desk.run(2000);
  desk.define();
  desk.run(1000);
  assert.deepEqual([...manager.running], [web]);
  manager.survivor = "a process waits for a disk";
  desk.fact(manager, { fact: "storage.lost", because: reason("ha.guard-storage-lost") });
  desk.feed(manager, { kind: "exited", id: web, how: "signal 9" });
  desk.run(4 * TIMING.deadMs);
  assert.equal(manager.core.view().dc, manager.id);
  assert.deepEqual(desk.nodes.map(({ running }) => running.has(web)), [false, true, false]);
  assert.deepEqual(desk.broken, []);
});

Deno.test("a resource starts on an unsteady node only beside a partner that runs there", () => {
  const rules = [
    "resource-affinity near resources=a,b affinity=positive",
    "ordering first resources=a,b strict=1",
  ];
  const cases = [
    ["a@2", "", "a@2 b@2"],
    ["a@2 b@2", "b@2:stopped", "a@2 b@2"],
    ["a@2 b@2", "a@2:stopped b@2:stopped", "a@2:relocate>1 b@2:relocate>1"],
  ] as const;
  for (const [at, says, expected] of cases) {
    const situation = situationOf({ of: "a b", rules, at, says });
    assert.equal(decided(plan({ ...situation, unsteady: (node) => node === NODE })), expected);
  }
});
