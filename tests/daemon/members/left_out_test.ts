/** A host that was removed while it was off, and that the other members no longer answer. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("a node that was off during its removal and a key renewal can leave and join again", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const [a, b] = [cluster.node(0), cluster.node(1)];
  try {
    await cluster.form();
    await b.powerCut();
    await a.until("it is alone", ({ quorate }) => !quorate);
    await a.run("config", "force-single", "--accept-risk=data-loss");
    await a.run("join", "renew-key");
    await b.start();
    const ticket = await a.run("join", "ticket", "new");
    assert.match((await b.cli("join", "--ticket", ticket)).stderr, /leave that cluster first/);
    await b.until("a is silent", ({ nodes }) => nodes.some(({ state }) => state === "down"));
    const { stdout } = await b.cli("check", "--settings", b.settings);
    assert.match(stdout, /^warn\tremoved\tnodeA: .*pentad leave --removed/m);
    const { code, stderr } = await b.cli("leave");
    assert.notEqual(code, 0, "nobody tells it that it is out");
    const [, ...way] = /pentad (leave --removed)$/m.exec(stderr) ?? [];
    await b.run(...way.join().split(" "));
    await b.run("join", "--ticket", ticket);
    await b.until("it votes", ({ nodes }) => nodes.find(({ self }) => self)?.role === "voter");
  } finally {
    await cluster.close();
  }
});
