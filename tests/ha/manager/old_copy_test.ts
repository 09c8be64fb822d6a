/** Where a replicated disk starts while one of its copies is old. */
import assert from "node:assert/strict";
import { nameOf } from "../../../mod/base/cluster/cluster.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { formatReason } from "../../../mod/base/reason.ts";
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

Deno.test("plan() tries an old copy if no node has a current one, so that the start reports why it fails", () => {
  assert.notEqual(placedWith(["nodeD"]), null);
});

Deno.test("plan() refuses to move a disk to an old copy, and does not stop it", () => {
  const { status, said } = plan({
    ...sceneOf({
      services: { [WEB]: { state: "started", node: nodeId(1) } },
      reports: { 1: { [WEB]: "running" } },
      commands: [{ order: "migrate", id: WEB, node: nodeId(2) }],
    }),
    currentCopies: new Map([[WEB, ["nodeA"]]]),
  });
  assert.equal(status.services.get(WEB)?.state, "started");
  assert.match(said.map(({ because }) => formatReason(because)).join(), /nodeB is not current/);
});
