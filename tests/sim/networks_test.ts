/** Hosts on two networks; the first network, which has the peer addresses, fails. */
import assert from "node:assert/strict";
import { resourceId } from "../../mod/base/id.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { Checks } from "../../mod/sim/checks.ts";
import { SimCluster } from "../../mod/sim/cluster.ts";
import { CALM } from "../../mod/sim/options.ts";

const WEB = resourceId("exec:web");

for (const nodes of [2, 3]) {
  Deno.test(`${nodes} nodes continue and take over when the first of two networks is down`, () => {
    const cluster: SimCluster = new SimCluster(nodes, {
      shape: { nodes, witness: nodes === 2, profile: "fast", networks: 2 },
      options: CALM,
      events: { onFact: (node, fact) => checks.onFact(node, fact), onSaying() {}, onLife() {} },
    });
    const checks = new Checks(cluster);
    const admin = new Admin(cluster);
    const pass = (ms: number) => cluster.world.runUntil(cluster.world.now + ms);
    const owner = () => [...cluster.site.plant.running().get(WEB) ?? []];
    cluster.bootAll();
    pass(4000);
    admin.set(WEB, {});
    admin.apply();
    pass(2000);
    const [first, ...more] = owner();
    assert.ok(first !== undefined && more.length === 0);

    for (const from of cluster.nodes.keys()) {
      for (const to of cluster.nodes.keys()) cluster.site.network.cut({ from, to, link: 0 });
    }
    pass(10_000);
    const writable = cluster.nodes.map(({ runtime }) => runtime?.node.config.view().quorate);
    assert.deepEqual(writable, cluster.nodes.map(() => true));
    assert.deepEqual(owner(), [first], "nothing was stopped for that");

    cluster.node(first).host.powerCut(null);
    pass(15_000);
    const [next, ...others] = owner();
    assert.ok(next !== undefined && next !== first && others.length === 0);
    assert.deepEqual(checks.violations, []);
  });
}
