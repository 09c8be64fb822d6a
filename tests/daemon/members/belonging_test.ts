/** What a host reports about its membership while its node is not running. */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { Belonging } from "../../../mod/daemon/lifecycle/cluster_identity.ts";
import { retireIdentity, writeIdentity } from "../../../mod/daemon/lifecycle/identity.ts";
import { specOf } from "../../config/cluster.ts";

Deno.test("a member is still reported as a member before its node starts and after it stops", () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-belonging-" });
  try {
    const stranger = new Belonging(folder);
    assert.equal(stranger.cluster, null);
    assert.equal(stranger.absence("nodeA").problem.code, "join.not-a-member");

    const spec = specOf(1, false);
    writeIdentity(folder, { node: nodeId(1), clusterKey: new Uint8Array(32), spec });
    const member = new Belonging(folder);
    assert.equal(member.cluster?.id, spec.id);
    assert.equal(member.absence("nodeA").problem.code, "node.starting");
    member.stops({ ...spec, profile: "fast" });
    assert.deepEqual(member.cluster, { name: spec.name, id: spec.id, profile: "fast" });
    assert.equal(member.absence("nodeA").problem.code, "node.stopped");
    retireIdentity(folder, "1");
    member.ends();
    assert.equal(member.cluster, null);
    assert.equal(member.absence("nodeA").problem.code, "join.not-a-member");

    // An unreadable identity is not reported here: the start refuses it.
    Deno.writeTextFileSync(`${folder}/node.json`, "{");
    assert.equal(new Belonging(folder).cluster, null);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
