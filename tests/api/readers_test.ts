/** Read-only access: with a separate token, or through a socket for a group. */
import assert from "node:assert/strict";
import { allRoutes, createApp } from "../../mod/api/app.ts";
import { serveApi } from "../../mod/api/serve.ts";
import { readersSocket } from "../../mod/host/linux/process/run_directory.ts";
import { groupId } from "../../mod/host/linux/fuse/group.ts";
import { FakeNode } from "./fakes/fake_node.ts";
import { isSkipped, ROOT_MISSING } from "../support/skip.ts";

const [TOKEN, READ_TOKEN] = ["0123456789abcdef", "fedcba9876543210"];
const OPEN = [
  ...["/livez", "/readyz", "/metrics", "/v1/status", "/v1/nodes", "/v1/events", "/v1/past-events"],
  ...["/v1/heartbeat", "/v1/heartbeat/timing"],
  "/v1/explain",
  "/v1/explain/{code}",
];

Deno.test("a reader sees status, nodes and events, and is refused everything else", async () => {
  const node = new FakeNode();
  const app = createApp(node, { token: TOKEN, readToken: READ_TOKEN });
  const only = createApp(node, { readOnly: true });
  const headers = { Authorization: `Bearer ${READ_TOKEN}` };
  for (const { method, path } of allRoutes()) {
    const url = path.replace(/\{\w+\}/g, "x");
    const isOpen = method === "GET" && OPEN.includes(path);
    for (
      const answer of [
        await app.request(url, { method, headers }),
        await only.request(url, { method }),
      ]
    ) {
      assert.equal(answer.status === 403, !isOpen, `${method} ${path}: ${answer.status}`);
      if (!isOpen) assert.equal((await answer.json()).code, "api.read-only");
      else await answer.body?.cancel();
    }
  }
  for (const url of ["/v1/status/../config/priv", "/v1//status", "/v1/%73tatus/", "/v1/STATUS"]) {
    assert.equal((await only.request(url)).status, 403, url);
  }
  assert.deepEqual([node.asks, node.calls], [[], []], "nothing was changed");
  const stranger = await app.request("/v1/status", { headers: { Authorization: "Bearer x" } });
  assert.equal(stranger.status, 401);
  const whole = { headers: { Authorization: `Bearer ${TOKEN}` } };
  assert.equal((await app.request("/v1/ha/resources", whole)).status, 200);
});

Deno.test({
  name: "the readers' socket has their group and its own directory, and is read-only",
  ignore: isSkipped("the socket for readers", ROOT_MISSING),
  fn: async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-readers-" });
    const group = groupId("nogroup") ?? 65534;
    const socket = readersSocket(`${folder}/run`);
    Deno.chmodSync(folder, 0o755);
    const server = await serveApi(new FakeNode(), {
      socket: `${folder}/run/api.sock`,
      readers: { socket, group },
      api: { listen: "127.0.0.1:0", token: TOKEN, readToken: READ_TOKEN },
    });
    try {
      for (const [path, mode] of [[`${folder}/run-readers`, 0o750], [socket, 0o660]] as const) {
        const info = Deno.statSync(path);
        assert.deepEqual([info.gid, (info.mode ?? 0) & 0o777, info.uid], [group, mode, 0], path);
      }
      const main = Deno.statSync(`${folder}/run/api.sock`);
      assert.equal(main.gid, 0);
      const ask = async (gid: number, path: string, ...more: string[]) => {
        const args = ["--reuid=65534", `--regid=${gid}`, "--clear-groups", "curl", "-s", "-o"];
        const { stdout } = await new Deno.Command("setpriv", {
          args: [...args, "/dev/null", "-w", "%{http_code}", ...more, `http://x${path}`],
        }).output();
        return new TextDecoder().decode(stdout);
      };
      const at = ["--unix-socket", socket];
      assert.equal(await ask(group, "/v1/status", ...at), "200");
      assert.equal(await ask(group, "/v1/config/", ...at), "403");
      assert.equal(await ask(group, "/v1/leave", ...at, "-X", "POST"), "403");
      assert.equal(await ask(12_345, "/v1/status", ...at), "000", "another group");
      assert.equal(
        await ask(group, "/v1/status", "--unix-socket", `${folder}/run/api.sock`),
        "000",
      );
      const headers = { Authorization: `Bearer ${READ_TOKEN}` };
      const statuses = ["/v1/status", "/v1/ha/resources"].map(async (path) => {
        const answer = await fetch(`http://${server.address}${path}`, { headers });
        await answer.body?.cancel();
        return answer.status;
      });
      assert.deepEqual(await Promise.all(statuses), [200, 403]);
    } finally {
      await server.close();
      Deno.removeSync(folder, { recursive: true });
    }
  },
});
