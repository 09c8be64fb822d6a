/** Who may do what through the console, for every route of the API. */
// deno-lint-ignore-file no-await-in-loop -- one request at a time
import assert from "node:assert/strict";
import { allRoutes, createApp } from "../../../mod/api/app.ts";
import { ACCESS_RULES, accessTo } from "../../../mod/console/server/access.ts";
import { OPEN_MAX } from "../../../mod/console/server/forwarder.ts";
import { ORIGIN, outcomeOf, PASSWORD, setUp } from "./world.ts";

const EXAMPLES: Readonly<Record<string, string>> = {
  name: "nodeB",
  id: "exec:web",
  txn: "7",
  snapshot: "before",
  code: "ha.error",
  path: "priv/console-logins.json",
};
const QUERIES: Readonly<Record<string, string>> = {
  "/v1/status": "?advice=true",
  "/v1/explain": "?list=true&summary=true",
  "/v1/events": "?follow=false",
  "/v1/capture": "?format=lines",
};
const ROUTES = allRoutes().map((route) => {
  const { method } = route;
  const path = route.path.replace(/\{(\w+)\}/g, (_, key) => EXAMPLES[key] ?? assert.fail(key));
  const line = `${method} ${path}${QUERIES[path] ?? ""}`;
  return { route, line, access: accessTo(method, path) };
});
const SESSION_LINES = ["GET /session", "DELETE /session"];

Deno.test("every route of the API has exactly one rule in the console, and no other has", () => {
  const nameOf = ({ method, path }: { method: string; path: string }) => `${method} ${path}`;
  assert.deepEqual(ACCESS_RULES.map(nameOf).sort(), allRoutes().map(nameOf).sort());
  for (const { route, access } of ROUTES) {
    assert.equal(ACCESS_RULES.find((rule) => nameOf(rule) === nameOf(route))?.access, access);
  }
});

Deno.test("without a login, no route answers and nothing reaches the daemon", async () => {
  const { ask, forwarded } = setUp();
  for (const line of [...ROUTES.map(({ line }) => line), ...SESSION_LINES, "GET /nothing"]) {
    for (const sent of [{}, { token: `alice~${"0".repeat(16)}~9999999999999~${"0".repeat(64)}` }]) {
      const response = await ask(line, sent);
      assert.equal(response.headers.get("Pentad-Problem"), "console.login-required", line);
      assert.doesNotMatch([...response.headers].join() + await response.text(), /nodeA|prod/, line);
    }
  }
  assert.deepEqual(forwarded, []);
});

Deno.test("a viewer changes nothing, and gets no secret and no output from any route", async () => {
  const { node, ask, logIn, root } = setUp();
  node.put("ha/resources.cfg", "exec: web\n\tcommand httpd --with SECRET\n");
  node.put("priv/notifications.cfg", "webhook: chat\n\turl https://chat.test/SECRET\n");
  Object.assign(node, { resourceOutput: () => Promise.resolve("SECRET") });
  const detail = "exit status 1: SECRET";
  const reason = `exec:web failed on nodeA: ${detail}`;
  const resources = node.document.resources.map((each) => {
    return { ...each, state: "error", detail, reason };
  });
  node.document = { ...node.document, resources };
  assert.match(await (await root("GET /v1/status?advice=true")).text(), /SECRET/);
  const token = await logIn("victor");
  const version = node.applied();
  for (const { route, line, access } of ROUTES) {
    const response = await ask(line, { token });
    const code = response.headers.get("Pentad-Problem") ?? "";
    assert.doesNotMatch(await response.text(), /SECRET|scrypt/, line);
    if (access === "view") {
      assert.ok(route.method === "GET" || route.changesNothing, line);
      assert.doesNotMatch(code, /^console|^bug/, line);
    } else assert.equal(code, access === "closed" ? "console.closed-route" : "console.view-only");
  }
  assert.equal(node.applied(), version);
  assert.equal(await outcomeOf(ask("GET /v1/capture", { token })), "console.view-only");
});

Deno.test("a closed route stays closed to every login, however its path is written", async () => {
  const { ask, logIn, forwarded } = setUp();
  const token = await logIn("alice");
  const disguised = [
    "GET /v1/status/../config/priv",
    "GET /v1/explain/%2e%2e/config/priv",
    "GET /v1/%63onfig/priv",
    "GET //v1/config/priv",
    "GET /v1/config",
    "HEAD /v1/config/priv",
    "OPTIONS /v1/status",
    "GET /v1/a-later-route",
  ];
  const closed = ROUTES.filter(({ access }) => access === "closed").map(({ line }) => line);
  for (const line of [...closed, ...disguised]) {
    assert.equal(await outcomeOf(ask(line, { token })), "console.closed-route", line);
  }
  assert.deepEqual(forwarded, []);
});

Deno.test("every route refuses another origin and a foreign Host, even with a login", async () => {
  const { ask, logIn, forwarded } = setUp();
  const token = await logIn("alice");
  const foreign = [
    { headers: { Origin: "https://other.test" } },
    { headers: { Origin: "https://console.test" } },
    { headers: { Origin: "null" } },
    { headers: { "Sec-Fetch-Site": "same-site" } },
    { origin: "https://other.test:8845" },
  ];
  for (const line of [...ROUTES.map(({ line }) => line), ...SESSION_LINES, "POST /session"]) {
    for (const sent of foreign) {
      const response = await ask(line, { token, ...sent });
      assert.equal(response.headers.get("Access-Control-Allow-Origin"), null);
      assert.equal(await outcomeOf(response), "console.foreign-origin", line);
    }
  }
  assert.deepEqual(forwarded, []);
  assert.equal(await outcomeOf(ask("GET /", foreign.at(-1))), "console.foreign-origin");
  for (const origin of [ORIGIN, "https://192.0.2.7:8845", "https://[::1]", "http://localhost:1"]) {
    const headers = { Origin: origin, "Sec-Fetch-Site": "same-origin" };
    assert.equal(await outcomeOf(ask("GET /v1/status", { token, origin, headers })), "200");
  }
});

Deno.test("every response has the strict content security policy, and sets no cookie", async () => {
  const { ask, logIn } = setUp();
  const token = await logIn("victor");
  const responses = [ask("POST /session", { json: { name: "victor", password: PASSWORD } })];
  for (const { line } of [{ line: "GET /" }, ...ROUTES]) {
    responses.push(ask(line), ask(line, { token }));
  }
  for (const response of await Promise.all(responses)) {
    const policy = response.headers.get("Content-Security-Policy") ?? "";
    assert.match(policy, /^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/);
    assert.doesNotMatch(policy, /unsafe|\*|data:|http/);
    assert.equal(response.headers.get("X-Content-Type-Options"), "nosniff");
    assert.equal(response.headers.get("Cache-Control"), "no-store");
    assert.equal(response.headers.get("Set-Cookie"), null);
    await response.body?.cancel();
  }
});

Deno.test("the history names the login that acted, and no client can choose that name", async () => {
  const { node, ask, logIn } = setUp();
  const headers = { "Pentad-Login": "victor" };
  const json = { id: "exec:new", command: "httpd" };
  const token = await logIn("alice");
  assert.equal(await outcomeOf(ask("POST /v1/ha/resources", { token, json, headers })), "201");
  assert.equal(node.asks.at(-1)?.author, "console:alice");
  const secret = "0123456789abcdef";
  const overTcp = createApp(node, { token: secret }).request("/v1/ha/arm", {
    method: "POST",
    headers: { ...headers, Authorization: `Bearer ${secret}` },
  });
  assert.equal(await outcomeOf(overTcp), "api.socket-only");
});

Deno.test("pages share one answer until a change, but never across roles", async () => {
  const { ask, logIn, forwarded } = setUp();
  const [alice, victor] = [await logIn("alice"), await logIn("victor")];
  const poll = (token: string) => outcomeOf(ask("GET /v1/status", { token }));
  const polls = await Promise.all(
    Array.from({ length: 200 }, () => [alice, victor]).flat().map(poll),
  );
  assert.deepEqual([...new Set(polls)], ["200"]);
  assert.equal(forwarded.length, 2);
  await outcomeOf(ask("POST /v1/ha/arm", { token: alice }));
  await poll(alice);
  assert.equal(forwarded.at(-1)?.path, "/v1/status");
});

Deno.test("viewers hold a limited number of streams, which end with their session", async () => {
  const { ask, logIn, root, clock } = setUp();
  const [alice, victor] = [await logIn("alice"), await logIn("victor")];
  const follow = (token: string) => ask("GET /v1/events", { token });
  const streams = await Promise.all(Array(OPEN_MAX.view.stream).fill(victor).map(follow));
  assert.equal(await outcomeOf(follow(victor)), "api.busy");
  assert.equal(await outcomeOf(follow(alice)), "200");
  await outcomeOf(root("POST /v1/console/logins/victor/revoke"));
  clock.ms += 1000;
  await Promise.all(streams.map((stream) => assert.rejects(stream.text())));
  assert.equal(await outcomeOf(follow(await logIn("victor"))), "200");
});
