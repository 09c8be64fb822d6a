/** The routes that the API has for the console: its settings, previews, advice and samples. */
// deno-lint-ignore-file no-await-in-loop -- one request at a time
import assert from "node:assert/strict";
import { PREVIEWED } from "../../../mod/api/control/preview.ts";
import { allRoutes } from "../../../mod/api/app.ts";
import { CONSOLE_FILE } from "../../../mod/base/tree_paths.ts";
import { factsOf, makeCertificate } from "../../../mod/console/state/certificate.ts";
import { makeCertificate as opensslPair } from "../../support/certificate.ts";
import { setUp as withDefinitions } from "../contract/set_up.ts";
import { outcomeOf, PASSWORD, setUp } from "./world.ts";

Deno.test("the console's own certificate stays until it lacks an address or is to be replaced", async () => {
  const { node, root } = setUp();
  const enable = async (json = {}) => (await (await root("PUT /v1/console", json)).json()).serving;
  assert.equal((await (await root("GET /v1/console")).json()).serving, null);
  const first = await enable({ names: ["console.test"] });
  assert.ok(["console.test", "nodeA", "192.0.2.1"].every(factsOf(first.certificate.pem).covers));
  assert.ok(!factsOf(first.certificate.pem).covers("other.test"));
  assert.deepEqual((await enable({ port: 443 })).certificate, first.certificate);
  const resources = node.document.resources.map((each) => ({
    ...each,
    endpoint: "2001:db8::9/64",
  }));
  node.document = { ...node.document, resources };
  const floating = { of: "exec:web", url: "https://[2001:db8::9]:443/" };
  const { serving: lacking } = await (await root("GET /v1/console")).json();
  assert.deepEqual(lacking.urls.at(-1), { ...floating, covered: false });
  const second = await enable();
  assert.deepEqual(second.urls.at(-1), { ...floating, covered: true });
  assert.ok(factsOf(second.certificate.pem).covers("console.test"));
  assert.notDeepEqual((await enable({ new_certificate: true })).certificate, second.certificate);
  node.put(CONSOLE_FILE, node.text(CONSOLE_FILE).replace("MII", "xx"));
  assert.ok((await enable()).certificate.own);
  assert.equal(await outcomeOf(root("DELETE /v1/console")), "200");
  assert.equal(node.read(CONSOLE_FILE), null);
});

Deno.test("a certificate covers its names in any case, and one label for a wildcard", () => {
  const { covers } = factsOf(makeCertificate("x", ["nodeA", "*.ha.test"], 0).certificate);
  const hosts = ["nodea", "www.HA.test", "ha.test", "a.b.ha.test", "nodea.test", "x"];
  assert.deepEqual(hosts.filter(covers), ["nodea", "www.HA.test"]);
});

Deno.test("a user's certificate is checked, is kept, and its key is never shown", async () => {
  const { root } = setUp();
  const folder = Deno.makeTempDirSync();
  const [certificate = "", key = ""] = Object.values(await opensslPair(folder, "own"))
    .map((path) => Deno.readTextFileSync(path));
  Deno.removeSync(folder, { recursive: true });
  const expired = makeCertificate("old", ["localhost"], 1e12);
  const wrong = [expired, { certificate, key: expired.key }, {
    certificate: key,
    key: certificate,
  }];
  for (const json of [...wrong, { certificate, key, names: ["console.test"] }]) {
    assert.equal(await outcomeOf(root("PUT /v1/console", json)), "console.bad-certificate");
  }
  for (const json of [{ certificate }, { names: ["a b"] }, { port: 0 }]) {
    assert.equal(await outcomeOf(root("PUT /v1/console", json)), "api.bad-request");
  }
  const both = (key + certificate).replaceAll("\n", "\r\n");
  for (const json of [{ certificate: both, key: both }, {}]) {
    const text = await (await root("PUT /v1/console", json)).text();
    assert.equal(
      JSON.parse(text).serving.certificate.fingerprint,
      factsOf(certificate).fingerprint,
    );
    assert.doesNotMatch(text, /PRIVATE|scrypt/);
  }
});

Deno.test("logins have unique, plain names and long passwords", async () => {
  const { root } = setUp();
  const add = (name: string, password = PASSWORD) =>
    outcomeOf(root("POST /v1/console/logins", { name, role: "view", password }));
  assert.equal(await add("alice"), "console.cannot-add-login");
  for (const name of ["", "a~b", "..", "a\nb"]) assert.equal(await add(name), "api.bad-request");
  assert.equal(await add("bob", "short"), "api.bad-request");
  assert.equal(await outcomeOf(root("DELETE /v1/console/logins/bob")), "console.no-such-login");
});

/** A request for each route that has a preview, and a line of its diff. */
const PREVIEWS: readonly (readonly [route: string, path: string, body: object, line: string])[] = [
  ["POST /v1/ha/resources", "", { id: "exec:d", command: "d" }, "+exec: d"],
  ["PATCH /v1/ha/resources/{id}", "exec%3Ac", { command: "new" }, "+\tcommand new"],
  ["DELETE /v1/ha/resources/{id}", "exec:c", {}, "-exec: c"],
  ["POST /v1/ha/resources/{id}/migrate", "exec:c", { node: "nodeB" }, "+migrate exec:c nodeB"],
  ["POST /v1/ha/groups", "", { name: "two", members: ["exec:e", "exec:f"] }, "exec:e,exec:f"],
  ["PATCH /v1/ha/groups/{name}", "shop", { state: "stopped" }, "+\tstate stopped"],
  ["DELETE /v1/ha/groups/{name}", "shop?keep_members=true", {}, "exec:a,exec:b"],
  ["POST /v1/ha/groups/{name}/migrate", "shop", { node: "nodeB" }, "+migrate exec:a nodeB"],
  [
    "POST /v1/ha/rules",
    "",
    { id: "far", kind: "resource-affinity", resources: ["exec:e", "exec:f"], affinity: "negative" },
    "+resource-affinity: far",
  ],
  ["PATCH /v1/ha/rules/{id}", "home", { weight: 9 }, "+\tweight 9"],
  ["DELETE /v1/ha/rules/{id}", "home", {}, "-node-affinity: home"],
  ["POST /v1/nodes/{name}/maintenance", "nodeB", { on: true }, "+maintenance nodeB on"],
  ["POST /v1/ha/disarm", "", {}, "+disarm"],
  ["POST /v1/ha/arm", "", {}, "+arm"],
];

Deno.test("a preview makes a request's checks and shows its diff, but writes nothing", async () => {
  const previewed = allRoutes().filter(({ method, path }) =>
    method !== "GET" && PREVIEWED.test(path)
  )
    .map(({ method, path }) => `${method} ${path}`);
  assert.deepEqual(PREVIEWS.map(([route]) => route).sort(), previewed.sort());
  const { node, send } = await withDefinitions();
  for (const id of ["exec:e", "exec:f"]) {
    await send("POST", "/v1/ha/resources", { id, command: "x" });
  }
  const resources = ["exec:a", "exec:b", "exec:c"].flatMap((id) => {
    return node.document.resources.slice(0, 1).map((each) => ({ ...each, id }));
  });
  node.document = { ...node.document, resources };
  const before = node.asks.length;
  for (const [route, name, body, line] of PREVIEWS) {
    const [method, path] = route.replace(/\{\w+\}/, name).split(" ");
    const answer = await (await send("POST", "/v1/preview", { method, path, body })).json();
    const diffs = answer.files?.map(({ diff }: { diff: string }) => diff).join() ?? answer.why;
    assert.ok(diffs.includes(line), `${route}: ${diffs}`);
  }
  const refused = [
    ["/v1/ha/resources", { id: "exec:a", command: "a" }, "ha.exists"],
    ["/v1/ha/resources", { id: "a" }, "api.bad-request"],
    ["/v1/nodes/nodeB/confirm-dead", {}, "api.bad-request"],
    ["/v1/nodes/%ff/maintenance", { on: true }, "api.bad-request"],
  ] as const;
  for (const [path, body, code] of refused) {
    assert.equal(
      await outcomeOf(send("POST", "/v1/preview", { method: "POST", path, body })),
      code,
    );
  }
  assert.equal(node.asks.length, before);
});

Deno.test("the status has advice only on request, such as about a console that is down", async () => {
  const { node, root } = setUp();
  node.document = { ...node.document, console_fault: "the port is taken" };
  assert.equal((await (await root("GET /v1/status")).json()).advice, undefined);
  const { advice } = await (await root("GET /v1/status?advice=true")).json();
  assert.deepEqual([advice[0].grade, advice[0].code], ["warn", "console.not-serving"]);
});

Deno.test("samples are limited to the newest ones in a range", async () => {
  const { node, root } = setUp();
  node.recordedSamples = [1, 2, 3].map((day) => {
    const at = `2026-01-0${day}T00:00:00.000Z`;
    return { at, quorate: true, margin_ms: day, copy_age_ms: null, peers: [] };
  });
  const { samples } = await (await root("GET /v1/samples?to=2026-01-02&limit=1")).json();
  assert.deepEqual(samples, [node.recordedSamples[1]]);
  assert.equal(await outcomeOf(root("GET /v1/samples?limit=9999")), "api.bad-request");
});
