/** The OpenAPI document: a standard linter accepts it, and it says what the API does. */
import assert from "node:assert/strict";
import { allRoutes, createApp } from "../../../mod/api/app.ts";
import { OpenApiTools } from "../../support/openapi_tools.ts";
import { FakeNode } from "../fakes/fake_node.ts";

const TEXT = await (await createApp(new FakeNode()).request("/v1/openapi.json")).text();
const { paths, components } = JSON.parse(TEXT);

Deno.test("Redocly's recommended rules find no error in the document", async () => {
  using tools = new OpenApiTools(TEXT);
  const errors = (await tools.lint()).filter(({ severity }) => severity === "error");
  assert.deepEqual(errors, []);
});

Deno.test("the linter does find the errors of a document without servers and security", async () => {
  const { openapi, info } = JSON.parse(TEXT);
  const bare = { openapi, info, paths: { "/livez": paths["/livez"] }, components };
  using tools = new OpenApiTools(JSON.stringify(bare));
  const errors = (await tools.lint()).filter(({ severity }) => severity === "error");
  assert.deepEqual(errors.map(({ ruleId }) => ruleId).sort(), [
    "no-empty-servers",
    "security-defined",
  ]);
});

Deno.test("the example client fits the types that are generated from the document", async () => {
  using tools = new OpenApiTools(TEXT);
  await tools.generate();
});

Deno.test("operations have the IDs that they were released with, and no two share one", () => {
  const ids = allRoutes().map(({ method, path }) => paths[path][method.toLowerCase()].operationId);
  assert.equal(new Set(ids).size, ids.length);
  for (
    const id of [
      "get_v1_status",
      "put_v1_config_path_",
      "post_v1_ha_resources_id_migrate",
      "get_v1_past_events",
    ]
  ) {
    assert.ok(ids.includes(id), id);
  }
});

function headersOf(response: { readonly $ref?: string; readonly headers?: object }): object {
  return response.headers ?? components.responses[response.$ref?.split("/").at(-1) ?? ""].headers;
}

Deno.test("the statuses and headers of real responses are in the document", async () => {
  const token = "0123456789abcdef";
  const readToken = "fedcba9876543210";
  const app = createApp(new FakeNode(), { token, readToken });
  const as = (secret: string) => ({ Authorization: `Bearer ${secret}` });
  const file = "/v1/config/{path}";
  const seen: number[] = [];
  for (
    const [method, path, headers, body] of [
      ["PUT", file, { "If-None-Match": "*" }, "x"],
      ["PUT", file, { "If-Match": "*" }, "y"],
      ["GET", file, { "If-None-Match": "*" }],
      ["GET", file, {}],
      ["GET", file, as("wrong")],
      ["GET", file, as(readToken)],
      ["DELETE", file, { "If-Match": "*" }],
      ["POST", "/v1/ha/resources", {}, '{"id":"exec:a","command":"a"}'],
      ["POST", "/v1/ha/arm", { "If-Match": '"1"' }],
      ["GET", "/v1/ha/rules", {}],
      ["GET", "/v1/history?limit=1", {}],
    ] as const
  ) {
    const init = { method, headers: { ...as(token), ...headers }, body: body ?? null };
    const answer = await app.request(path.replace("{path}", "f"), init);
    await answer.body?.cancel();
    seen.push(answer.status);
    const described =
      paths[path.split("?")[0] ?? ""][method.toLowerCase()].responses[answer.status];
    assert.ok(described, `${method} ${path}: ${answer.status}`);
    const named = Object.keys(headersOf(described)).map((name) => name.toLowerCase());
    const unnamed = [...answer.headers.keys()].filter((name) => !named.includes(name));
    assert.deepEqual(unnamed, answer.status === 304 ? [] : ["content-type"], `${method} ${path}`);
  }
  assert.deepEqual(seen, [201, 200, 304, 200, 401, 403, 200, 201, 412, 200, 200]);
});

Deno.test("query parameters have the types that they stand for", () => {
  const parameter = (path: string, name: string) =>
    paths[path].get.parameters.find((each: { name: string }) => each.name === name);
  assert.deepEqual(parameter("/v1/history", "limit").schema, {
    type: "integer",
    default: 100,
    minimum: 1,
    maximum: 10_000,
  });
  assert.deepEqual(parameter("/v1/events", "follow").schema, { type: "boolean", default: true });
  assert.deepEqual(parameter("/v1/explain", "list").schema, { type: "boolean", default: false });
  assert.equal(parameter("/v1/past-events", "below").schema.type, "integer");
  assert.equal(parameter("/v1/past-events", "from").schema.type, "string");
  assert.equal(parameter("/v1/config-events", "path").required, false);
  assert.equal(parameter("/v1/config-diff", "from").required, true);
});

Deno.test("listings, streams and views have types, and responses may gain fields", () => {
  const contentOf = (path: string) => JSON.stringify(paths[path].get.responses[200].content);
  assert.match(contentOf("/v1/config/{path}"), /schemas\/ListingDocument"/);
  assert.match(contentOf("/v1/events"), /schemas\/Event"/);
  assert.match(contentOf("/v1/config-events"), /schemas\/ConfigEvent"/);
  assert.match(contentOf("/v1/config-export"), /schemas\/ConfigExportEntry"/);
  for (const name of ["Ha", "Heartbeat", "Storage"]) {
    const { view } = components.schemas[`${name}Document`].properties;
    assert.deepEqual(view, { $ref: `#/components/schemas/${name}View` });
  }
  assert.equal(components.schemas.StatusDocument.additionalProperties, undefined);
});
