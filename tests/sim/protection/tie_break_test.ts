/** The tie-break of a pair in which only one node has a current copy. */
import assert from "node:assert/strict";
import { databasePath, newDatabase } from "../../../mod/base/cluster/replicated_database.ts";
import { diskPath } from "../../../mod/base/cluster/replicated_disk.ts";
import { rule, SETTLE_MS, Stage } from "./stage.ts";

const RECORDS = {
  [databasePath("shop")]: newDatabase(["nodeB", "nodeA"], 0),
  [diskPath("shop")]: {
    minor: 200,
    port: 7800,
    size: null,
    devices: { nodeA: "/dev/sdb", nodeB: "/dev/sdb" },
    current: ["nodeB"],
    at: 0,
    isNew: false,
    faults: {},
    comparison: null,
    rejected: [],
    overwritten: [],
    addresses: {},
  },
};

/** nodeA has the lower ID and the only running resource, so it would win otherwise. */
function makePair(witness: "disk" | "remote", path: string): Stage {
  const rules = rule("node-affinity: web", { resources: "exec:web", nodes: "nodeA" });
  const stage = new Stage(1, { nodes: 2, witness, resources: { "exec:web": {} }, rules });
  stage.admin.write(path, JSON.stringify(RECORDS[path]));
  stage.run(600);
  return stage;
}

Deno.test("the only current copy wins the tie-break", () => {
  for (const path of Object.keys(RECORDS)) {
    const stage = makePair("remote", path);
    stage.cluster.site.network.cut({ from: 0, to: 1 });
    stage.cluster.site.network.cut({ from: 1, to: 0 });
    stage.run(SETTLE_MS);
    assert.deepEqual(["nodeA", "nodeB"].map((name) => stage.status(name).quorate), [false, true]);
    assert.deepEqual(stage.violations, []);
  }
});

Deno.test("if the node with the only current copy is dead, the other gets the vote in time", () => {
  for (const witness of ["disk", "remote"] as const) {
    const stage = makePair(witness, databasePath("shop"));
    for (const { runtime } of stage.cluster.nodes) {
      assert.match(runtime?.node.storage.view().verdict ?? "", /^nodeB .* only current copy/);
    }
    // It runs at the first look, and at each one after that.
    assert.equal(stage.powerOff("nodeB", ["exec:web"]).get("exec:web"), 0.1);
    assert.equal(stage.status("nodeA").quorate, true);
  }
});
