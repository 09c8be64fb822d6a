/**
 * A resource failed on the node that its rule prefers: it stays where it runs until the cause may
 * have been repaired.
 */
import assert from "node:assert/strict";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import type { ServiceEntry } from "../../../mod/ha/files/manager_status.ts";
import { type Scene, sceneOf, section, WEB } from "../scene.ts";

const two = nodeId(2);
const rules = section("node-affinity home resources=exec:web nodes=nodeB:2");

/** The resource runs on node 1 and has failed on node 2, which its rule prefers. */
function next(entry: Partial<ServiceEntry>, scene: Scene = {}): ServiceEntry | undefined {
  const services = { "exec:web": { state: "started", node: nodeId(1), ...entry } as const };
  const reports = { 1: { "exec:web": "running" as const } };
  const situation = sceneOf({ rules, services, reports, steady: [WEB], ...scene });
  return plan(situation).status.services.get(WEB);
}

Deno.test("a resource that failed on its preferred node is not stopped just to fail there again", () => {
  const stays = next({ tried: [two] });
  assert.deepEqual([stays?.state, stays?.tried, stays?.barred], ["started", [], [two]]);
  assert.equal(stays?.why?.code, "ha.barred");
  assert.deepEqual(next(stays ?? {}), stays, "and so it stays");
  assert.deepEqual(next({ tried: [two] }, { rules: "" })?.barred, undefined, "nothing draws it");
});

Deno.test("it may move back once that node restarts or leaves maintenance, or on command", () => {
  const barred = [two];
  const goes = (scene: Scene) => {
    const { state, target, barred: left } = next({ barred }, scene) ?? {};
    return state === "relocate" && target === two && left === undefined;
  };
  assert.ok(goes({ nodes: { 2: { boot: bootId("00000000000000bb") } } }));
  const ends = { order: "maintenance", node: two, on: false } as const;
  assert.ok(goes({ nodes: { 2: { maintenance: true } }, commands: [ends] }));
  assert.ok(!goes({ commands: [ends] }), "it was in none");
  assert.ok(goes({ commands: [{ order: "migrate", id: WEB, node: two }] }));
  assert.equal(next({})?.state, "relocate", "nothing is held against it");
});
