/** An administrator types what systemctl, docker and patronictl have taught, with the short name. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test({
  name: "the everyday commands take a short name, and have had their effect when they end",
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    const names = ["nodeA", "nodeB"];
    const cluster = new LocalCluster({ names, disk: true, watchdog: "process", direct: true });
    try {
      await cluster.form("standard");
      await typeHabits(cluster);
    } finally {
      await cluster.close();
    }
  },
});

async function typeHabits({ nodes: [node] }: LocalCluster): Promise<void> {
  assert.ok(node !== undefined);
  const command = "sh -c 'echo hello from $$; exec sleep 9999'";
  await node.run("ha", "add", "exec:web", "--command", command, "--wait", "60");
  const show = async () => JSON.parse(await node.run("ha", "show", "web", "--json"));
  const readGreetings = async () => (await node.run("logs", "web")).match(/hello from \d+/g) ?? [];
  const { node: home } = await show();
  const other = home === "nodeA" ? "nodeB" : "nodeA";

  assert.match(await node.run("list"), new RegExp(`^web\tcommand\trunning\t${home}\t`, "m"));
  assert.match((await node.cli("status", "web")).stdout, new RegExp(`^web is running on ${home}`));
  const [first] = await readGreetings();

  assert.equal(await node.run("restart", "web"), `web is running on ${home}.`);
  const greetings = await readGreetings();
  assert.equal(greetings[0], first, "the output of the run before is still there");
  assert.equal(new Set(greetings).size, 2);

  assert.match(await node.run("stop", "web"), /^web is stopped/);
  assert.equal((await show()).state, "stopped");
  const started = JSON.parse(await node.run("start", "web", "--json"));
  assert.deepEqual([started.state, (await show()).state], ["running", "started"]);

  const target = started.node === home ? other : home;
  assert.equal(await node.run("move", "web", target), `web is running on ${target}.`);
  assert.equal((await show()).node, target);
}
