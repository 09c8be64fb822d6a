/** A node whose host a drill has reset stays down for the rest of the drill. */
import assert from "node:assert/strict";
import { saveDowntime, takeDowntime } from "../../../mod/daemon/drill/downtime.ts";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("takeDowntime() counts once, and never more than the drill's length", async () => {
  const state = Deno.makeTempDirSync();
  try {
    for (const [now, left] of [[120_000, 50_000], [170_001, 0], [0, 70_000]] as const) {
      await saveDowntime(state, 100_000, 70_000);
      assert.equal(await takeDowntime(state, now), left);
      assert.equal(await takeDowntime(state, now), 0);
    }
    for (const text of ["", "null", '{"version":1}', '{"version":2,"at":0,"ms":9}']) {
      Deno.writeTextFileSync(`${state}/drill-downtime.json`, text);
      assert.equal(await takeDowntime(state, 0), 0, text);
    }
  } finally {
    Deno.removeSync(state, { recursive: true });
  }
});

Deno.test("a daemon that starts during a drill waits, can be stopped, and starts its node later", async () => {
  const cluster = new LocalCluster({ names: ["nodeA"], disk: false, watchdog: "none" });
  const node = cluster.node(0);
  try {
    await cluster.form("standard");
    await node.stop();
    await saveDowntime(`${node.folder}/state`, Date.now(), 900_000);
    await node.start();
    await node.until("it says why it is down", ({ failed }) => failed === "node.drill");
    assert.match((await node.cli("status")).stdout, /drill/);
    await node.stop();
    // A clock that is behind makes the node wait however long the daemon takes to start.
    await saveDowntime(`${node.folder}/state`, Date.now() + 900_000, 500);
    await node.start();
    await node.until("it is back", ({ quorate }) => quorate);
  } finally {
    await cluster.close();
  }
});
