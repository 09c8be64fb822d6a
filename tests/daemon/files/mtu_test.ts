/** Real daemons on hosts with jumbo frames, behind a switch that drops them silently. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { put } from "../formed.ts";

const MISSING = await namespacesMissing();
if (MISSING !== null) console.log(`skipped: jumbo frames: ${MISSING}`);

Deno.test({
  name: "long writes get through a switch that drops jumbo frames, and status shows both sizes",
  ignore: MISSING !== null,
  fn: async () => {
    const network = await Namespaces.make(2);
    const names = ["nodeA", "nodeB"];
    const cluster = new LocalCluster({ names, disk: false, watchdog: "none", network });
    try {
      await network.mismatchMtu();
      await cluster.form();
      const { narrow_paths = [] } = await cluster.node(0).until(
        "the way is measured",
        ({ narrow_paths }) => narrow_paths !== undefined,
      );
      const link = `${network.address(1)}:5405`;
      assert.deepEqual(narrow_paths, [{ node: "nodeB", link, sends: 9000, takes: 1500 }]);
      const text = "x".repeat(400_000);
      for (const node of cluster.nodes) {
        const { status } = await put(node, `long-${node.name}`, text);
        assert.equal(status, 201, `written through ${node.name}`);
      }
      for (const node of cluster.nodes) {
        for (const { name } of cluster.nodes) {
          const read = await node.api("GET", `/v1/config/long-${name}?read=quorum`);
          assert.equal(await read.text(), text);
        }
      }
    } finally {
      await cluster.close();
      await network.close();
    }
  },
});
