/** Real daemons: `force-single` leaves a warning if the witness could not record it. */
import assert from "node:assert/strict";
import { ELECTABLE_FILE } from "../../../mod/base/cluster/force.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("status warns of a removal that the witness has missed, until its file is removed", async () => {
  await using stack = new AsyncDisposableStack();
  const witness = stack.adopt(new ServerWorld(), (each) => each.close());
  const options = {
    names: ["nodeA", "nodeB"],
    disk: false,
    watchdog: "none",
    direct: true,
  } as const;
  const cluster = stack.adopt(new LocalCluster(options), (each) => each.close());
  const survivor = cluster.node(0);
  await cluster.form("standard");
  await survivor.run("storage", "witness", "set", witness.ticket());
  await survivor.until("the witness votes", ({ votes }) => votes.expected === 3);

  await Promise.all([witness.server.close(), cluster.node(1).powerCut()]);
  await survivor.until("it has no majority", ({ quorate, config }) => !quorate && !config.writable);
  await survivor.run("config", "force-single", "--accept-risk=data-loss");
  assert.match((await survivor.cli("status")).stdout, /the witness missed the removal of nodeB/);

  await survivor.run("config", "rm", ELECTABLE_FILE);
  await survivor.until("the warning is gone", ({ ha }) => ha.still_electable === undefined);
});
