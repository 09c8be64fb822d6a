/** Malformed requests: method, media type, escapes, speed, number. */
import assert from "node:assert/strict";
import { accepts } from "../../mod/api/http/accept.ts";
import { CHANGES_MAX } from "../../mod/api/app.ts";
import { allRoutes, createApp } from "../../mod/api/app.ts";
import { type ProblemCode, ProblemError, PROBLEMS } from "../../mod/base/problem/problem.ts";
import { FakeNode } from "./fakes/fake_node.ts";
import { refused } from "./fakes/refused.ts";

function setUp(bodyMs = 60_000) {
  const node = new FakeNode();
  const app = createApp(node, { incarnation: "aaaa0001", bodyMs });
  const send = (method: string, path: string, init: RequestInit = {}) =>
    Promise.resolve(app.request(path, { method, ...init }));
  return { node, app, send };
}

Deno.test("a wrong method returns 405 with the allowed methods, on every route", async () => {
  const { node, send } = setUp();
  const methods = new Map<string, Set<string>>();
  for (const { method, path } of allRoutes()) {
    const known = methods.get(path) ?? new Set();
    methods.set(path, known.add(method));
    if (method === "GET") known.add("HEAD");
  }
  for (const [path, known] of methods) {
    const address = path.replace(/\{\w+\}/g, "x");
    for (const method of ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]) {
      if (known.has(method)) continue;
      const response = await send(method, address);
      assert.equal(response.headers.get("Allow"), [...known].join(", "), `${method} ${address}`);
      await refused(response, "api.method-not-allowed", new RegExp(`^${method} `));
    }
  }
  assert.deepEqual(node.calls, []);
  assert.deepEqual(node.asks, []);
});

Deno.test("an unknown path returns 404 for any method", async () => {
  const { send } = setUp();
  for (const path of ["/", "/v1", "/v1/status/", "/v2/status", "/v1/nodes//maintenance", "//v1"]) {
    await refused(await send("GET", path), "api.no-such-route");
    await refused(await send("POST", path), "api.no-such-route");
  }
});

Deno.test("accepts() handles ranges, weights and multiple types as in RFC 9110", () => {
  const json = ["application/json"];
  for (
    const header of [
      ...[null, "", "*/*", "application/*", "application/json", "Application/JSON; charset=utf-8"],
      ...["text/html, application/json;q=0.1", "text/html,*/*;q=0.8", "application/json, */*;q=0"],
    ]
  ) assert.ok(accepts(header, json), `${header}`);
  for (
    const header of [
      ...["text/html", "text/*", "application/xml", "application/json;q=0", "*/*;q=0.0"],
      ...["application/json;q=0, */*", "json", ";;;", ",".repeat(10_000) + "application/json"],
    ]
  ) assert.ok(!accepts(header, json), header);
  assert.ok(accepts("application/json", ["application/octet-stream", "application/json"]));
});

Deno.test("an unsatisfiable Accept header returns 406 and has no effect", async () => {
  const { node, send } = setUp();
  node.put("f", "x");
  const headers = { Accept: "text/html" };
  for (
    const path of ["/v1/status", "/v1/config/f", "/v1/events?follow=false", "/v1/ha/resources"]
  ) {
    await refused(await send("GET", path, { headers }), "api.not-acceptable", /the response is/);
  }
  await refused(await send("POST", "/v1/leave", { headers }), "api.not-acceptable");
  assert.deepEqual(node.calls, []);
  for (const type of ["application/json", "application/octet-stream"]) {
    const response = await send("GET", "/v1/config/f", { headers: { Accept: type } });
    assert.equal(await response.text(), "x");
  }
});

Deno.test("invalid UTF-8 or NUL in a query escape is refused, never replaced", async () => {
  const { node, send } = setUp();
  for (const query of ["path=%ff", "path=%", "path=a%E0%A4", "path=%ED%A0%80"]) {
    await refused(await send("GET", `/v1/history?${query}`), "api.bad-request", /UTF-8/);
  }
  await refused(await send("GET", "/v1/history?path=a%00b"), "config.bad-path", /control/);
  for (const path of ["%2Fetc", "..", "a%2F..", `${"x".repeat(300)}`]) {
    await refused(await send("GET", `/v1/history?path=${path}`), "config.bad-path");
  }
  assert.deepEqual(node.calls, []);
});

Deno.test("a stalled body is refused, and its stream is released", async () => {
  const { node, send } = setUp(1);
  for (const [method, path] of [["PUT", "/v1/config/f"], ["POST", "/v1/init"]] as const) {
    const left = Promise.withResolvers<void>();
    const stalling = new ReadableStream<Uint8Array>({
      start: (controller) => controller.enqueue(new Uint8Array(1)),
      cancel: () => left.resolve(),
    });
    const headers = { "If-None-Match": "*" };
    await refused(await send(method, path, { body: stalling, headers }), "api.slow-request");
    await left.promise;
  }
  assert.equal(node.tree.size, 0);
  assert.deepEqual(node.calls, []);
});

Deno.test("a truncated body is refused", async () => {
  const { send } = setUp();
  const broken = new ReadableStream<Uint8Array>({
    pull: (controller) => controller.error(new Error("Connection reset")),
  });
  await refused(await send("POST", "/v1/init", { body: broken }), "api.bad-request", /prematurely/);
});

Deno.test("too many concurrent changes are refused with Retry-After; reads still work", async () => {
  const { node, send } = setUp();
  const gate = Promise.withResolvers<void>();
  node.leave = () => gate.promise;
  const open = Array.from({ length: CHANGES_MAX }, () => send("POST", "/v1/leave"));
  const one = await send("POST", "/v1/leave");
  assert.ok(one.headers.get("Retry-After"));
  await refused(one, "api.busy");
  assert.equal((await send("GET", "/v1/status")).status, 200);
  gate.resolve();
  for (const each of await Promise.all(open)) assert.equal(each.status, 200);
  assert.equal((await send("POST", "/v1/leave")).status, 200);
});

Deno.test("every problem code from the node reaches the client unchanged", async () => {
  const { node, send } = setUp();
  for (const code of Object.keys(PROBLEMS) as ProblemCode[]) {
    node.leave = () => Promise.reject(new ProblemError(code, "because"));
    await refused(await send("POST", "/v1/leave"), code, /^because$/);
    node.change = () => Promise.resolve({ ok: false, problem: { code, why: "because" } });
    const headers = { "If-None-Match": "*" };
    await refused(await send("PUT", "/v1/config/f", { body: "x", headers }), code, /^because$/);
  }
});

Deno.test("HEAD reports the problem in a header, because it has no body", async () => {
  const { send } = setUp();
  const response = await send("HEAD", "/v1/config/none");
  assert.equal(response.status, 404);
  assert.equal(response.headers.get("Pentad-Problem"), "config.not-found");
  assert.equal(await response.text(), "");
});

Deno.test("a reason that is too long or contains a control character is refused", async () => {
  const { send } = setUp();
  for (const reason of ["x".repeat(201), "a\tb"]) {
    const headers = { "If-None-Match": "*", "Pentad-Reason": reason };
    await refused(await send("PUT", "/v1/config/f", { body: "", headers }), "api.bad-request");
  }
});
