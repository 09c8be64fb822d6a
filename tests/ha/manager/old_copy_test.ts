/** Where a replicated disk starts while one of its copies is old. */
import assert from "node:assert/strict";
import { nameOf } from "../../../mod/base/cluster/cluster.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import { sceneOf, WEB } from "../scene.ts";

function placedWith(current: readonly string[]): string | null {
  const situation = { ...sceneOf({}), currentCopies: new Map([[WEB, current]]) };
  const node = plan(situation).status.services.get(WEB)?.node ?? null;
  return node === null ? null : nameOf(situation.spec, node);
}

Deno.test("plan() starts a disk on the node whose copy is current, whatever the scores", () => {
  for (const name of ["nodeA", "nodeB", "nodeC"]) assert.equal(placedWith([name]), name);
});

Deno.test("plan() tries an old copy if no node has a current one, so that the start says why", () => {
  assert.notEqual(placedWith(["nodeD"]), null);
});
