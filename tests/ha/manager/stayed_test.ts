/** Resources that stay on a node that should be drained. */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { formatReason, reason } from "../../../mod/base/reason.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import { type Scene, sceneOf, WEB } from "../scene.ts";

Deno.test("plan() reports why a resource cannot leave its node, and clears the reason later", () => {
  const all = { 1: { maintenance: true }, 2: { maintenance: true }, 3: { maintenance: true } };
  const here = { state: "started", node: nodeId(2) } as const;
  const runs = { reports: { 2: { [WEB]: "running" } } } as const;
  const next = (scene: Scene) => plan(sceneOf({ ...runs, ...scene })).status.services.get(WEB);
  const kept = next({ nodes: all, services: { [WEB]: here } });
  assert.equal(kept?.state, "started");
  assert.match(
    formatReason(kept.why ?? reason("ha.armed")),
    /nodeB, which is in maintenance: nodeA/,
  );
  assert.deepEqual(next({ nodes: all, services: { [WEB]: kept } }), kept, "said once");
  assert.equal(next({ services: { [WEB]: kept } })?.why?.code, "ha.started");
});
