/** What a client reads can be written back, and its preconditions are never ignored. */
import assert from "node:assert/strict";
import { allRoutes } from "../../../mod/api/app.ts";
import { refused } from "../fakes/refused.ts";
import { setUp } from "./set_up.ts";

type Read = Readonly<Record<string, unknown>>;

function propertiesOf({ properties }: Read): unknown {
  return properties;
}

function targetOf({ kind, properties }: Read): unknown {
  return { kind, properties };
}

const DEFINITIONS = [
  { method: "PATCH", path: "/v1/ha/rules/home", file: "ha/rules.cfg", bodyOf: propertiesOf },
  { method: "PATCH", path: "/v1/ha/groups/shop", file: "ha/rules.cfg", bodyOf: propertiesOf },
  {
    method: "PATCH",
    path: "/v1/fence-devices/pdu",
    file: "priv/fence-devices.cfg",
    bodyOf: (read: Read) => read,
  },
  {
    method: "PUT",
    path: "/v1/notifications/chat",
    file: "priv/notifications.cfg",
    bodyOf: targetOf,
  },
  {
    method: "PUT",
    path: "/v1/notifications/box",
    file: "priv/notifications.cfg",
    bodyOf: targetOf,
  },
];

for (const { method, path, file, bodyOf } of DEFINITIONS) {
  Deno.test(`${path} is written back unchanged, and keeps the secrets that it hides`, async () => {
    const { send, texts } = await setUp();
    const before = texts();
    const read = await send("GET", path);
    const text = await read.text();
    assert.doesNotMatch(text, /SECRET/);
    const headers = { "If-Match": read.headers.get("ETag") ?? "none" };
    const written = await send(method, path, bodyOf(JSON.parse(text)), headers);
    assert.equal(written.status, 200, await written.text());
    assert.deepEqual(texts(), before);
  });

  Deno.test(`${path} is neither changed nor removed with an ETag that is out of date`, async () => {
    const { node, send, texts } = await setUp();
    const before = texts();
    const read = await send("GET", path);
    const stale = { "If-Match": read.headers.get("ETag") ?? "none" };
    node.put(file, node.text(file));
    const body = bodyOf(await read.json());
    await refused(await send(method, path, body, stale), "config.version-mismatch");
    await refused(
      await send(method, path, body, { "If-None-Match": "*" }),
      "config.version-mismatch",
    );
    await refused(await send("DELETE", path, undefined, stale), "config.version-mismatch");
    assert.deepEqual(texts(), before);
  });
}

Deno.test("a change that commits between the check of If-Match and the write is noticed", async () => {
  const { node, send } = await setUp();
  const list = await send("GET", "/v1/ha/rules");
  node.meddle = () => {
    node.meddle = null;
    node.put("ha/rules.cfg", node.text("ha/rules.cfg").replace("weight 7", "weight 8"));
  };
  const headers = { "If-Match": list.headers.get("ETag") ?? "none" };
  const answer = await send("PATCH", "/v1/ha/rules/home", { weight: 9 }, headers);
  await refused(answer, "config.version-mismatch");
  assert.match(node.text("ha/rules.cfg"), /weight 8/);
});

Deno.test("every change without an ETag refuses If-Match, and so does a read", async () => {
  const { node, send } = await setUp();
  const [asks, calls] = [node.asks.length, node.calls.length];
  const headers = { "If-Match": '"1"' };
  for (const each of allRoutes()) {
    if (each.method === "GET" || each.headers?.["If-Match"] !== undefined) continue;
    const answer = await send(each.method, each.path.replace(/\{\w+\}/g, "x"), {}, headers);
    await refused(answer, "config.version-mismatch");
  }
  assert.deepEqual([node.asks.length, node.calls.length], [asks, calls]);
  for (const path of ["/v1/status", "/v1/events", "/v1/config/ha/rules.cfg"]) {
    await refused(await send("GET", path, undefined, headers), "config.version-mismatch");
  }
  assert.equal(node.listeners, 0);
  const current = { "If-Match": `"1", "${node.entry("ha/rules.cfg")?.version}"` };
  assert.equal((await send("GET", "/v1/config/ha/rules.cfg", undefined, current)).status, 200);
  assert.equal((await send("POST", "/v1/ha/arm", {}, { "If-Match": "*" })).status, 202);
});

Deno.test("a notification target can be created only if it is new, or changed only if it exists", async () => {
  const { send } = await setUp();
  const put = (headers: HeadersInit) =>
    send(
      "PUT",
      "/v1/notifications/log",
      { kind: "script", properties: { command: "true" } },
      headers,
    );
  await refused(await put({ "If-Match": "*" }), "config.version-mismatch");
  assert.equal((await put({ "If-None-Match": "*" })).status, 200);
  assert.equal((await put({ "If-Match": "*" })).status, 200);
});

Deno.test("a copy cannot take a masked secret along, and a device keeps its name and node", async () => {
  const { send, texts } = await setUp();
  const before = texts();
  const chat = await (await send("GET", "/v1/notifications/chat")).json();
  await refused(
    await send("PUT", "/v1/notifications/copy", targetOf(chat)),
    "notify.bad-target",
    /there is none/,
  );
  const pdu = await (await send("GET", "/v1/fence-devices/pdu")).json();
  const copy = { name: "copy", node: "nodeA", agent: pdu.agent, parameters: pdu.parameters };
  await refused(await send("POST", "/v1/fence-devices", copy), "ha.bad-fence-device", /"password"/);
  for (const other of [{ name: "other" }, { node: "nodeA" }]) {
    const answer = await send("PATCH", "/v1/fence-devices/pdu", { ...pdu, ...other });
    await refused(answer, "ha.bad-fence-device", /cannot be changed/);
  }
  await refused(await send("GET", "/v1/fence-devices/copy"), "ha.no-such-fence-device");
  await refused(await send("GET", "/v1/notifications/copy"), "notify.no-such-target");
  await refused(await send("GET", "/v1/ha/rules/copy"), "ha.no-such-rule");
  assert.deepEqual(texts(), before);
});

Deno.test("the text form of a rule's properties is checked as strictly as the typed form", async () => {
  const { node, send } = await setUp();
  const patch = (body: unknown) => send("PATCH", "/v1/ha/rules/home", body);
  for (
    const [body, why] of [
      [{ resources: "exec:c\n\tstrict 1" }, /must be kind:name/],
      [{ resources: ["c"] }, /must be kind:name/],
      [{ nodes: "nodeA:x" }, /must be name\[:priority\]/],
      [{ weight: "0" }, /"weight": Too small/],
      [{ weight: 0 }, /"weight": Too small/],
      [{ strict: "maybe" }, /"strict": .*expected boolean/],
    ] as const
  ) await refused(await patch(body), "api.bad-request", why);
  assert.equal((await patch({ nodes: "nodeB, nodeA", weight: "9", disable: "no" })).status, 200);
  assert.match(node.text("ha/rules.cfg"), /\tnodes nodeB,nodeA\n\tweight 9\n\tcomment /);
});

Deno.test("%2F separates the names of a tree path, and is decoded only once", async () => {
  const { node, app, send } = await setUp();
  const created = { method: "PUT", body: "x", headers: { "If-None-Match": "*" } };
  assert.equal((await app.request("/v1/config/app%2Fa%252Fb", created)).status, 201);
  assert.equal(node.text("app/a%2Fb"), "x");
  assert.equal(await (await send("GET", "/v1/config/app%2fa%252Fb")).text(), "x");
  for (
    const path of [
      "app%2F..%2Fha",
      "app%2F%2E%2E%2Fha",
      "%2Fapp",
      "app%2F",
      "app%2F.%2Fa",
      "a%2%2FF",
    ]
  ) {
    await refused(await send("GET", `/v1/config/${path}`), "config.bad-path");
  }
  await refused(await app.request("/v1/config/ha%2Fmanager_status", created), "config.decided");
});
