/** What a terminal shows at every moment of a failover that goes as designed. */
import assert from "node:assert/strict";
import { briefingOf, sentencesOf, warningsOf } from "../../../mod/explain/mod.ts";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("a failover reads as one, and asks for nothing until it is over", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: true, watchdog: "process", direct: true });
  try {
    await cluster.form("standard");
    await cluster.turnOffPadding();
    await cluster.node(0).run("ha", "add", "exec:web", "--command", "sleep 100000", "--wait", "60");
    const host = (await cluster.node(0).status())?.resources[0]?.node;
    const [dead, heir] = cluster.nodes.toSorted((node) => node.name === host ? -1 : 1);
    assert.ok(dead !== undefined && heir !== undefined && dead.name === host);
    await heir.until("it knows that web runs", ({ resources }) => resources[0]?.protected === true);

    await dead.powerCut();
    const screens = new Set<string>();
    await heir.until("web runs on the survivor", (status) => {
      screens.add(briefingOf(status).situations.flatMap(sentencesOf).join("\n"));
      assert.doesNotMatch(JSON.stringify(warningsOf(status)), /confirm-dead/);
      return status.resources[0]?.state === "started" && status.resources[0].node === heir.name;
    }, 120_000);

    const all = [...screens].join("\n\n");
    const moving =
      `web is moving to ${heir.name}, because ${dead.name} has not answered for \\d+ s`;
    assert.match(all, new RegExp(`^${moving}\\.\\npentad starts it there in about \\d+ s`, "m"));
    assert.doesNotMatch(all, /state fence|exec:web|confirm-dead|force-single|accept-loss/);

    const { stdout, code } = await heir.cli("status", "-o", "table");
    assert.equal(code, 3);
    assert.match(stdout, new RegExp(`^${dead.name} has not answered for `));
    assert.match(stdout, new RegExp(`run pentad deploy ${dead.name} --replace\\n`));
  } finally {
    await cluster.close();
  }
});
