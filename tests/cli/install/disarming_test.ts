/** When a switch to another version disarms HA by itself. */
import assert from "node:assert/strict";
import { buildName, SECOND_RELEASE, THIS_BUILD } from "../../../mod/base/build/build.ts";
import { disarmingFor } from "../../../mod/cli/install/disarming.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { healthy } from "../../api/fakes/healthy.ts";

const [NEW, OLD] = [buildName(THIS_BUILD), buildName(SECOND_RELEASE)];

/** `versions` are those of this node and of the other one. */
function statusWith(profile: string, versions: readonly string[], id: string): StatusDocument {
  const { cluster, nodes, resources: [resource], ...rest } = healthy();
  assert.ok(cluster !== null && resource !== undefined);
  return {
    ...rest,
    cluster: { ...cluster, profile },
    nodes: nodes.map((node) => ({ ...node, version: versions[node.self ? 0 : 1] })),
    resources: [{ ...resource, id }],
  };
}

Deno.test("HA is disarmed only if a released version could cost a resource", () => {
  for (
    const [profile, versions, id, next, expected] of [
      ["fast", [NEW, NEW], "ip:web", THIS_BUILD, "needless"],
      ["fast", [], "exec:web", THIS_BUILD, "required"],
      ["quiet", [NEW, OLD], "exec:web", THIS_BUILD, "required"],
      ["standard", [], "ip:web", THIS_BUILD, "advised"],
      ["standard", [NEW, OLD], "exec:web", SECOND_RELEASE, "advised"],
      ["standard", [NEW, NEW], "exec:web", THIS_BUILD, "needless"],
      ["standard", [NEW, OLD], "ip:web", SECOND_RELEASE, "required"],
      ["fast", [NEW, NEW], "ip:web", SECOND_RELEASE, "needless"],
    ] as const
  ) {
    const status = statusWith(profile, versions, id);
    assert.equal(disarmingFor(status, next), expected, `${profile} ${versions} ${id}`);
    const disarmed = { ...status, ha: { ...status.ha, mode: "disarmed" as const } };
    assert.equal(
      disarmingFor(disarmed, next),
      "needless",
      "an administrator's choice is left alone",
    );
  }
});
