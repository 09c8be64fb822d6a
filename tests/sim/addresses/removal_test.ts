/** A network manager removes the address of a running service. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { group, Stage } from "../protection/stage.ts";

const ADDRESS = "10.9.0.1";
const WEB = resourceId("exec:web");

Deno.test("a removed address comes back without a restart of its service, unless HA is disarmed", () => {
  const resources = { [`ip:${ADDRESS}`]: {}, [WEB]: {} };
  const stage = new Stage(1, { nodes: 3, resources, rules: group("web", `ip:${ADDRESS},${WEB}`) });
  const node = stage.cluster.nodes.find(({ host }) => host.processes.get(WEB)) ?? assert.fail();
  const { host } = node;
  const service = host.processes.get(WEB);
  const comesBack = () => {
    host.addresses.remove(ADDRESS);
    stage.run(200);
    return host.addresses.has(ADDRESS);
  };
  for (let count = 0; count < 4; count++) assert.ok(comesBack());
  // The next daemon adopts the address.
  restartDaemon(stage.cluster, node, 100);
  stage.run(5000);
  assert.ok(comesBack());
  stage.admin.order("disarm");
  stage.run(3000);
  assert.equal(comesBack(), false);
  assert.ok(host.processes.get(WEB) === service);
  assert.deepEqual(stage.violations, []);
});
