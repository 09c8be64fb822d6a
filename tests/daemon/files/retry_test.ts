/** Changes that carry the ID of an earlier request, with a real daemon. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";

Deno.test("a request ID repeats the outcome of its own change, and is refused for any other", async () => {
  const cluster = new LocalCluster({ names: ["nodeA"], disk: false, watchdog: "none" });
  try {
    const node = cluster.node(0);
    await node.start();
    await node.run("init", "prod", "--profile", "fast");
    await node.until("it writes", ({ config }) => config.writable);
    const changes = [["set", "a", "one"], ["set", "a", "two"], ["set", "b", ""], ["rm", "b"]];
    const ask = (change: readonly string[], id: number) =>
      ["config", ...change, "--json", "--request", `${id}`.padStart(16, "0")] as const;
    const commitAll = async () => {
      const ids: string[] = [];
      for (const [id, change] of changes.entries()) {
        ids.push(JSON.parse(await node.run(...ask(change, id))).txn_id);
      }
      return ids;
    };
    assert.deepEqual(await commitAll(), await commitAll());
    for (const [at, id] of [[1, 0], [0, 2], [3, 2], [2, 3]] as const) {
      const { code, stderr } = await node.cli(...ask(changes[at] ?? [], id));
      assert.equal(code, 2, stderr);
      assert.equal(JSON.parse(stderr).code, "config.reused-request");
    }
    assert.equal(await node.run("config", "get", "a"), "two");
  } finally {
    await cluster.close();
  }
});

Deno.test("an HA change, an undo or an import is refused if it has the request ID of another change", async () => {
  const cluster = new LocalCluster({ names: ["nodeA"], disk: false, watchdog: "none" });
  try {
    await cluster.form();
    const node = cluster.node(0);
    await node.until("it writes", ({ config }) => config.writable);
    const { txn_id } = JSON.parse(await node.run("config", "set", "a", "one", "--json"));
    const headers = { "Idempotency-Key": "00000000000000aa" };
    const send = (method: string, path: string, body?: object) =>
      node.api(method, path, { headers, ...(body && { body: JSON.stringify(body) }) });
    const web = { id: "exec:web", command: "sleep infinity", state: "stopped" };
    assert.equal((await send("POST", "/v1/ha/resources", web)).status, 201);
    const others: readonly Parameters<typeof send>[] = [
      ["POST", "/v1/ha/resources", { ...web, id: "exec:mail" }],
      ["PATCH", "/v1/ha/resources/exec:web", { state: "started" }],
      ["DELETE", "/v1/ha/resources/exec:web"],
      ["POST", "/v1/ha/disarm", {}],
      ["POST", `/v1/history/${txn_id}/undo`],
    ];
    for (const other of others) {
      const { code } = await (await send(...other)).json();
      assert.equal(code, "config.reused-request", other.slice(0, 2).join(" "));
    }
    assert.equal((await send("POST", "/v1/ha/resources", web)).status, 201);
    await node.run("ha", "disarm");
    await node.until("HA is disarmed", ({ ha }) => ha.mode === "disarmed");
    const resources = [{ id: "exec:mail", properties: { command: "sleep infinity" } }];
    const imported = await send("POST", "/v1/import", { resources, rules: [], files: [] });
    assert.equal((await imported.json()).code, "config.reused-request");
  } finally {
    await cluster.close();
  }
});
