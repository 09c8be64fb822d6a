/** A recording of a real daemon replays to the same decisions. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("a daemon's run can be replayed from its recording", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({
    ...{ names, disk: true, watchdog: "process", direct: true },
    mount: Deno.uid() === 0,
  });
  const folder = `${cluster.folder}/recordings`;
  Deno.mkdirSync(folder);
  try {
    await cluster.form();
    const [a, b] = [cluster.node(0), cluster.node(1)];
    await a.powerCut();
    await a.releaseMount();
    await a.start("--record", folder);
    await a.until("it is back", ({ config, ha }) => config.writable && ha.mode === "armed");
    await a.run("ha", "add", "exec:web", "--command", "sleep 1000000", "--wait", "60");
    await a.run("--wait", "60", "ha", "relocate", "exec:web", "nodeB");
    await b.powerCut();
    await a.until("the resource runs here", ({ resources: [web] }) => {
      return web?.state === "started" && web.node === "nodeA";
    });
    await a.run("config", "set", "notes", "written before the power cut");
    await a.powerCut();

    const [recording] = [...Deno.readDirSync(folder)];
    const file = `${folder}/${recording?.name}`;
    // The power cut may have torn the last line.
    const text = Deno.readTextFileSync(file);
    Deno.writeTextFileSync(file, text.slice(0, text.lastIndexOf("\n") + 1));
    const told = await a.run("replay", file);
    assert.match(told, /ha takeover: exec-web, reason=node_fail, from=nodeB, to=nodeA/);
  } finally {
    await cluster.close();
  }
});
