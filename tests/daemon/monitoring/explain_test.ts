/** How real daemons answer "what happened?" on every node, including dead ones. */
import assert from "node:assert/strict";
import { pentad } from "../../cli/world.ts";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("after a node failure, one command names it on every node", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process", direct: true });
  try {
    await cluster.form();
    const [first] = [cluster.node(0)];
    await first.run("ha", "add", "exec:web", "--command", "sleep 100000");
    const { resources } = await first.until(
      "the resource runs",
      (status) => status.resources[0]?.state === "started",
    );
    const dead = cluster.nodes.find(({ name }) => name === resources[0]?.node) ?? first;
    const alive = cluster.nodes.filter((node) => node !== dead);
    await dead.powerCut();
    for (const node of alive) {
      await node.until(
        "it runs elsewhere",
        ({ resources: [web] }) => web?.state === "started" && web.node !== dead.name,
      );
    }
    const told = await Promise.all(alive.map((node) => node.run("explain")));
    for (const text of told) {
      assert.match(text, new RegExp(`^because +${dead.name} is DOWN`, "m"));
      assert.ok(text.split("\n").length <= 40, text);
    }
    const moved = new RegExp(`^moved +exec:web from ${dead.name}`, "m");
    assert.ok(told.some((text) => moved.test(text)), "the manager knows where it went");

    const offline = ["--data", `${dead.folder}/state`, "explain", "--list", "--json"];
    // A daemon confirms every few seconds that it is alive.
    const life = `${dead.folder}/state/life.json`;
    const long = new Date(Date.now() - 60_000);
    Deno.utimeSync(life, long, long);
    const { out } = await pentad([...offline]);
    assert.match(
      JSON.parse(out).incidents[0].cause.text,
      /this node died, last seen alive/,
    );

    await dead.start();
    await dead.until("it is back", ({ quorate }) => quorate);
    assert.match(await dead.run("explain", "reboot"), /^because +this node died.*was killed/m);
  } finally {
    await cluster.close();
  }
});
