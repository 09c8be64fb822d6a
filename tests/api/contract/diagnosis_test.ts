/** `/v1/explain` and `/v1/check` return what their commands print. */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { HostCheck } from "../../../mod/api/diagnosis/host_check.ts";
import { createApp } from "../../../mod/api/app.ts";
import { serveApi } from "../../../mod/api/serve.ts";
import type { PastEvent } from "../../../mod/node/view.ts";
import { cli, json } from "../../cli/world.ts";
import { FakeNode } from "../fakes/fake_node.ts";
import { refused } from "../fakes/refused.ts";
import { setUp } from "./set_up.ts";

function silence(seq: number, node: string, id: string): PastEvent {
  const at = `2026-11-${10 + seq}T09:00:00.000Z`;
  const text = `${node} is DOWN  (no heartbeat from ${node} for 1210 ms)`;
  return {
    seq,
    node: null,
    at,
    stream: "heartbeat",
    code: "heartbeat.silent",
    text,
    args: { node, id },
  };
}

const EVENTS = [silence(1, "nodeB", "exec:a"), silence(2, "nodeC", "exec:c")];

/** Runs `body` while `handler` answers on a Unix socket. */
async function serving<T>(
  handler: (request: Request) => Response | Promise<Response>,
  body: (socket: string) => Promise<T>,
): Promise<T> {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/api.sock`;
  const server = Deno.serve({ path, onListen() {} }, (request) => handler(request));
  try {
    return await body(path);
  } finally {
    await server.shutdown();
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("GET /v1/explain selects incidents by subject, also for a reader", async () => {
  const { node, send } = await setUp();
  node.recorded = EVENTS;
  const reader = createApp(node, { readOnly: true });
  for (
    const [query, ids] of [
      ["", [2]],
      ["?list=true", [1, 2]],
      ["?subject=nodeB", [1]],
      ["?subject=1", [1]],
      ["?subject=group:shop&list=true", [1]],
      ["?subject=nobody", []],
    ] as const
  ) {
    const { incidents } = await (await reader.request(`/v1/explain${query}`)).json();
    assert.deepEqual(incidents.map(({ id }: { id: number }) => id), ids, query);
  }
  await refused(await send("GET", "/v1/explain?subject=group:none"), "ha.no-such-resource");
  await refused(await send("GET", "/v1/explain/constructor"), "api.no-such-route", /no code/);
  await refused(await reader.request("/v1/check"), "api.read-only");
});

Deno.test("explain prints the route's document, and the same with a daemon that lacks the route", async () => {
  const { node, app } = await setUp();
  node.recorded = EVENTS;
  for (
    const [words, path] of [
      [["--list"], "/v1/explain?list=true"],
      [["group:shop"], "/v1/explain?subject=group:shop"],
      [["heartbeat.silent"], "/v1/explain/heartbeat.silent"],
    ] as const
  ) {
    const expected = await (await app.request(path)).json();
    const explain = async (socket: string) =>
      json(await cli(["explain", ...words, "--json", "--socket", socket]));
    let requests = 0;
    const current = (request: Request) => {
      requests++;
      return app.fetch(request);
    };
    assert.deepEqual(await serving(current, explain), expected);
    assert.equal(requests, 1);
    const older = (request: Request) =>
      request.url.includes("/v1/explain") ? app.request("/v1/nothing") : app.fetch(request);
    assert.deepEqual(await serving(older, explain), expected);
  }
  const alone = await cli(["explain", "config.no-quorum", "--json", "--socket", "/nonexistent/x"]);
  assert.ok(json(alone).remedy);
});

Deno.test("check prints the daemon's findings, unless it has other settings or another version", async () => {
  const finding = { check: "trial", level: "warn", what: "from the daemon", fix: "nothing" };
  const report = {
    schema: "pentad.check/1",
    version: manifest.version,
    host: "h",
    time_ms: 0,
    findings: [finding],
  };
  const node = new FakeNode();
  const folder = Deno.makeTempDirSync();
  const socket = `${folder}/api.sock`;
  const server = await serveApi(node, { socket, check: ["echo", JSON.stringify(report)] });
  try {
    const check = (...words: string[]) => cli(["check", "--json", "--socket", socket, ...words]);
    assert.match((await check()).out, /the daemon is running version 0\.0\.0, but/);
    const described = node.describe();
    node.describe = () => ({ ...described, version: manifest.version });
    const before = Date.now();
    const { code, out } = await check();
    const printed = JSON.parse(out);
    assert.deepEqual([code, { ...printed, time_ms: 0 }], [3, report]);
    assert.ok(printed.time_ms >= before, "the time is that of the response");
    assert.doesNotMatch((await check("--settings", "other.json")).out, /from the daemon/);
  } finally {
    await server.close();
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("concurrent checks share one process; one that hangs or fails is reported", async () => {
  const { signal } = new AbortController();
  const shared = new HostCheck(["sh", "-c", 'echo "{\\"pid\\": $$}"; exit 3'], signal);
  const [first, second] = await Promise.all([shared.run(), shared.run()]);
  assert.deepEqual(second, first);
  assert.notDeepEqual(await shared.run(), first);
  const ask = async (hostCheck: HostCheck | null) =>
    await createApp(new FakeNode(), { hostCheck }).request("/v1/check");
  await refused(await ask(new HostCheck(["sh", "-c", "echo broken >&2"], signal)), "bug", /broken/);
  await refused(await ask(null), "node.offline");
  const stopping = new AbortController();
  const stopped = ask(new HostCheck(["sleep", "600"], stopping.signal));
  stopping.abort();
  await refused(await stopped, "node.stopped");
  await refused(await ask(new HostCheck(["sleep", "600"], signal, 1)), "node.timeout");
});
