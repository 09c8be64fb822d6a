/** Real daemons answer as their OpenAPI document and the manual say. */
import assert from "node:assert/strict";
import { allRoutes } from "../../../mod/api/app.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";

const PAGE = Deno.readTextFileSync(new URL("../../../docs/reference/api.md", import.meta.url));

/** Runs the first example of the manual, as written but for the path of the socket. */
async function runExample(node: LocalNode): Promise<void> {
  const [, script = ""] = /```sh\n(.*?)```/s.exec(PAGE) ?? [];
  const { code, stdout, stderr } = await new Deno.Command("bash", {
    args: ["-ec", script.replaceAll("/run/pentad/api.sock", node.socket)],
    stdin: "null",
  }).output();
  const out = new TextDecoder().decode(stdout);
  assert.equal(code, 0, out + new TextDecoder().decode(stderr));
  const [status, explained, checked] = out.trim().split("\n").slice(-3).map((line) =>
    JSON.parse(line)
  );
  assert.deepEqual([status.schema, explained.schema], ["pentad.status/1", "pentad.incidents/1"]);
  const { properties } = await (await node.api("GET", "/v1/ha/rules/near")).json();
  assert.equal(properties.weight, "50");
  const settingsOf = ({ findings }: { findings: { check: string; what: string }[] }) =>
    findings.find(({ check }) => check === "settings")?.what;
  const valid = `"${node.settings}" is valid: node "${node.name}"`;
  assert.equal(settingsOf(checked), valid);
  assert.equal(settingsOf(JSON.parse((await node.cli("check", "--json")).stdout)), valid);
}

/** Returns the first items of a stream of events or lines. */
async function itemsOf(answer: Response, count: number): Promise<unknown[]> {
  let text = "";
  const items = () =>
    [...text.matchAll(/^(?:data: )?(\{.*\})\n/gm)].map(([, json = ""]) => JSON.parse(json));
  for await (const chunk of answer.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (items().length >= count) break;
  }
  return items();
}

/** The URLs for routes that need parameters, or that would otherwise say little. */
const URLS: Readonly<Record<string, string>> = {
  "/v1/config/{path}": "/v1/config/ha",
  "/v1/config-diff": "/v1/config-diff?from=now",
  "/v1/config-events": "/v1/config-events?after=0&content=true",
  "/v1/explain/{code}": "/v1/explain/join.learner",
  "/v1/ha/resources/{id}": "/v1/ha/resources/exec:web",
  "/v1/ha/resources/{id}/log": "/v1/ha/resources/exec:web/log",
  "/v1/ha/rules/{id}": "/v1/ha/rules/near",
};

Deno.test("the manual's curl example works, and every read fits its schema exactly", async () => {
  const cluster = new LocalCluster({
    names: ["nodeA", "nodeB"],
    disk: true,
    watchdog: "none",
    direct: true,
  });
  try {
    await cluster.form("standard");
    const node = cluster.node(0);
    await runExample(node);
    await node.until(
      "the services run",
      ({ resources }) => resources.filter(({ state }) => state === "started").length === 2,
    );
    // `node.api` would wait for the end of a stream.
    using client = Deno.createHttpClient({ proxy: { transport: "unix", path: node.socket } });
    const read: string[] = [];
    const misfits: string[] = [];
    for (const { method, path, answer: { content, also, items } } of allRoutes()) {
      const url = URLS[path] ?? path;
      const schema = items ?? [content, also].find((form) => typeof form === "object");
      if (method !== "GET" || url.includes("{") || schema === undefined) continue;
      const answer = await fetch(`http://127.0.0.1${url}`, { client });
      // Routes that need input of their own have tests of their own.
      if (answer.status === 400 && url === path) {
        await answer.body?.cancel();
        continue;
      }
      assert.equal(answer.status, 200, url);
      const values = items === undefined ? [await answer.json()] : await itemsOf(answer, 3);
      assert.ok(values.length > 0, url);
      const issues = values.flatMap((value) => schema.safeParse(value).error?.issues ?? []);
      misfits.push(...issues.map(({ path, message }) => `${url}: ${path.join(".")}: ${message}`));
      read.push(path);
    }
    assert.deepEqual(misfits, []);
    for (
      const path of ["/v1/ha", "/v1/heartbeat", "/v1/storage", "/v1/check", "/v1/config-export"]
    ) {
      assert.ok(read.includes(path), path);
    }
  } finally {
    await cluster.close();
  }
});
