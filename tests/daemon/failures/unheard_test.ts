/** Real daemons behind a packet filter that drops datagrams but lets connections pass. */
import { LocalCluster } from "../../support/local_cluster.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";

const MISSING = await namespacesMissing();
if (MISSING !== null) console.log(`skipped: filtered beats: ${MISSING}`);

Deno.test({
  name: "a leader whose beats are filtered hands over, and another node becomes the manager",
  ignore: MISSING !== null,
  fn: async () => {
    const names = ["nodeA", "nodeB", "nodeC"];
    const network = await Namespaces.make(names.length);
    const cluster = new LocalCluster({ names, disk: false, watchdog: "none", network });
    try {
      await cluster.form();
      const { leader } = await cluster.node(0).until("one manages", ({ dc }) => dc !== null);
      const at = names.indexOf(leader ?? "");
      await network.mute(at);
      const other = cluster.node((at + 1) % names.length);
      await other.until(
        "another leads and manages",
        (status) =>
          status.leader !== null && status.leader !== leader && status.dc === status.leader,
      );
    } finally {
      await cluster.close();
      await network.close();
    }
  },
});
