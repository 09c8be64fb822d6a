/** Guests that run without pentad's having started them, in the simulator. @module */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { protectionSummary } from "../../../mod/explain/mod.ts";
import { NOTHING_DEFINED } from "../../../mod/base/text/nothing_defined.ts";
import { overviewOf, resourcesOf } from "../../../mod/node/mod.ts";
import { CT, PveCluster, VM } from "./pve_cluster.ts";
import type { PveHost } from "./pve_host.ts";

const NEW = resourceId("vm:102");
const HEAD = { name: "", at: "", mount: { path: null, state: "off", why: null } } as const;
const TAKEOVER_MS = 20_000;

function pair(id = VM) {
  const pve = new PveCluster(1, [id]);
  return { pve, a: pve.host(0), b: pve.host(1) };
}

function stop(pve: PveCluster): void {
  pve.want(VM, { state: "stopped" });
  pve.until("it is stopped", () => pve.entry(VM)?.state === "stopped");
}

/** Cuts a host off, and only then has the guest started. It must wait for its host. */
function cutAndStart(pve: PveCluster, host: PveHost, id = VM): void {
  pve.setCable(host, true);
  pve.wait(TAKEOVER_MS);
  pve.want(id, { state: "started" });
  pve.until("the manager says why it waits", () => pve.entry(id)?.why?.code === "ha.uncovered");
  pve.wait(5000);
  assert.deepEqual([pve.owner(id), pve.runners(id)], [host, [host]]);
}

function verdictOn({ node: { runtime } }: PveHost): string {
  assert.ok(runtime);
  const resources = [...resourcesOf(runtime, overviewOf(runtime, HEAD))];
  return protectionSummary({ resources })?.summary ?? "";
}

Deno.test("a running guest that its host had no time to adopt waits for that host", () => {
  const { pve, a, b } = pair();
  pve.admin.write(a.pathOf(NEW), "memory: 64\n");
  pve.wait(500);
  pve.startUnsupervised(NEW, a);
  cutAndStart(pve, a, NEW);
  assert.ok(pve.isSettled(VM, b));
  pve.setCable(a, false);
  pve.untilSettled(NEW, a);
  assert.equal(pve.boots.get(NEW), 1);
});

Deno.test("a stopped guest of a host with an older version waits for a confirmation", () => {
  const { pve, a, b } = pair();
  a.isOlder = true;
  a.node.host.powerCut(500);
  pve.wait(1000);
  pve.untilSettled(VM, a);
  stop(pve);
  pve.want(VM, { state: "started" });
  pve.untilSettled(VM, a);
  stop(pve);
  pve.startUnsupervised(VM, a);
  cutAndStart(pve, a);
  a.node.host.powerCut(null);
  pve.admin.order("confirm-dead nodeA");
  pve.untilSettled(VM, b);
});

Deno.test("a guest that its host cannot list is not covered", () => {
  const { pve, a } = pair();
  pve.admin.write(a.pathOf(NEW), "memory: 64\n");
  pve.wait(500);
  pve.startUnsupervised(NEW, a);
  a.isRunFull = true;
  pve.want(NEW, { state: "stopped" });
  pve.wait(2000);
  assert.equal(a.isQuorate, false);
  cutAndStart(pve, a, NEW);
});

Deno.test("a hibernated machine waits for its host, which could resume it", () => {
  const { pve, a } = pair();
  stop(pve);
  pve.admin.write(a.pathOf(VM), "lock: suspended\nmemory: 64\n");
  pve.wait(500);
  pve.setCable(a, true);
  pve.wait(TAKEOVER_MS);
  assert.equal(pve.owner(VM), a);
});

Deno.test("a guest that was started while it was ignored is not taken over", () => {
  const { pve, a } = pair();
  pve.want(VM, { state: "ignored" });
  pve.wait(1000);
  a.node.host.powerCut(500);
  pve.wait(TAKEOVER_MS);
  pve.startUnsupervised(VM, a);
  cutAndStart(pve, a);
});

Deno.test("a guest that was started while HA was disarmed is not covered", () => {
  const { pve, a } = pair();
  pve.admin.order("disarm");
  pve.wait(2000);
  a.node.host.powerCut(500);
  pve.wait(TAKEOVER_MS);
  pve.startUnsupervised(VM, a);
  assert.deepEqual([a.keeps(VM), pve.entry(VM)?.covered], [false, undefined]);
  pve.admin.order("arm");
  pve.untilSettled(VM, a);
});

Deno.test("a host that returns while HA is disarmed has no covered guests", () => {
  const { pve, a } = pair();
  pve.want(VM, { state: "disabled" });
  pve.wait(1000);
  pve.setCable(a, true);
  pve.wait(TAKEOVER_MS);
  pve.admin.order("disarm");
  pve.wait(1000);
  pve.setCable(a, false);
  pve.wait(5000);
  pve.startUnsupervised(VM, a);
  pve.setCable(a, true);
  pve.wait(5000);
  pve.admin.order("arm");
  cutAndStart(pve, a);
});

Deno.test("a guest that was migrated while it was ignored is not taken over", () => {
  const { pve, a, b } = pair();
  pve.want(VM, { state: "ignored" });
  pve.wait(1000);
  pve.migrateUnsupervised(VM, a, b);
  pve.wait(5000);
  cutAndStart(pve, b);
});

Deno.test("a guest that has left without an order is not covered on its new host", () => {
  const { pve, a, b } = pair();
  pve.stepMs = [1, 1];
  pve.migrateUnsupervised(VM, a, b);
  pve.until("it runs there", () => pve.runners(VM).includes(b));
  cutAndStart(pve, b);
});

Deno.test("a guest that is released and added again is not taken over", () => {
  const { pve, a } = pair();
  a.onRelease = () => pve.setCable(a, true);
  pve.admin.change(() => [
    { op: "truncate", path: "ha/resources.cfg", size: 0 },
    { op: "write", path: "ha/resources.cfg", offset: 0, data: encodeText(NOTHING_DEFINED) },
    { op: "create", path: "ha/crm_commands" },
    { op: "write", path: "ha/crm_commands", offset: 0, data: encodeText("release vm:100\n") },
  ]);
  pve.until("it is released", () => !a.keeps(VM));
  pve.wait(200);
  pve.want(VM, { state: "started" });
  cutAndStart(pve, a);
});

Deno.test("a guest stays covered while its host is away, and in a takeover", () => {
  const pve = new PveCluster(1, [VM], 5);
  pve.host(0).node.host.powerCut(null);
  pve.until("it waits for the proof", () => pve.entry(VM)?.state === "fence");
  stop(pve);
  pve.want(VM, { state: "started" });
  pve.until("it is taken over", () => pve.owner(VM) !== pve.host(0));
  pve.owner(VM)?.node.host.powerCut(null);
  pve.wait(1000);
  pve.untilSettled(VM);
});

Deno.test("a guest is not called protected before it is covered", () => {
  const { pve, a } = pair();
  pve.want(VM, { state: "ignored" });
  pve.wait(1000);
  a.isRunFull = true;
  pve.want(VM, { state: "started" });
  pve.wait(2000);
  assert.equal(
    verdictOn(a),
    "vm:100 is not known to be protected: nodeA is not yet known to have adopted vm:100",
  );
  a.isRunFull = false;
  pve.wait(2000);
  assert.doesNotMatch(verdictOn(a), /not/);
});

Deno.test("a container that keeps ending soon after its start counts as failing", () => {
  const { pve, a, b } = pair(CT);
  const endOnce = () => {
    const boots = pve.boots.get(CT);
    a.guests.delete(CT);
    pve.until("it runs again", () => pve.boots.get(CT) !== boots);
  };
  for (const runMs of [1000, 1000, 1000, 61_000, 1000, 1000, 1000]) {
    pve.wait(runMs);
    endOnce();
  }
  assert.equal(pve.hasReason("ha.monitor-failed"), false);
  endOnce();
  assert.ok(pve.hasReason("ha.monitor-failed"));
  endOnce();
  pve.untilSettled(CT, b);
});
