/** What a client that watches a daemon sees when the node leaves a cluster and creates another. */
import assert from "node:assert/strict";
import { readEvents } from "../../mod/cli/client/sse.ts";
import { LocalCluster } from "../support/local_cluster.ts";

/**
 * Shorter than the keepalive interval of a quiet stream, after which the client would notice
 * anyway.
 */
const SOON_MS = 10_000;

Deno.test("the change stream ends with the membership, because the next cluster numbers changes afresh", async () => {
  const cluster = new LocalCluster({ names: ["nodeA", "nodeB"], disk: false, watchdog: "none" });
  const node = cluster.node(1);
  let timer: ReturnType<typeof setTimeout> | undefined;
  const client = Deno.createHttpClient({ proxy: { transport: "unix", path: node.socket } });
  try {
    await cluster.form();
    const { body } = await fetch("http://127.0.0.1/v1/config-events?after=1000000", { client });
    const events = readEvents(body ?? assert.fail());
    assert.equal((await events.next()).value?.event, "begin");
    const end = events.next().catch(String);
    await node.run("leave");
    await node.run("init", "second", "--profile", "fast");
    const late = new Promise((done) => timer = setTimeout(() => done("deaf"), SOON_MS));
    assert.deepEqual(await Promise.race([end, late]), { value: undefined, done: true });
  } finally {
    clearTimeout(timer);
    client.close();
    await cluster.close();
  }
});
