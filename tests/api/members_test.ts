/** Members, leadership transfer, and forcing a single node to continue, through the API. */
import assert from "node:assert/strict";
import { createApp } from "../../mod/api/app.ts";
import { type ProblemCode, ProblemError } from "../../mod/base/problem/problem.ts";
import { FakeNode } from "./fakes/fake_node.ts";
import { refused } from "./fakes/refused.ts";

const TOKEN = "a-token-of-sixteen-and-more";

function setUp(token?: string) {
  const node = new FakeNode();
  const app = createApp(node, token === undefined ? {} : { token });
  const headers: Record<string, string> = token === undefined
    ? {}
    : { Authorization: `Bearer ${token}` };
  const send = (method: string, path: string, json?: unknown) => {
    const body = json === undefined ? {} : { body: JSON.stringify(json) };
    return Promise.resolve(app.request(path, { method, headers, ...body }));
  };
  return { node, send };
}

const FORCE = "/v1/config-force-single";

Deno.test("GET /v1/config-members lists all members and the leader", async () => {
  const { send } = setUp();
  const response = await send("GET", "/v1/config-members");
  const body = await response.json();
  assert.equal(body.schema, "pentad.members/1");
  assert.equal(body.leader, "nodeA");
  assert.deepEqual(body.members[1], {
    ...{ name: "nodeB", id: 2, self: false, role: "voter", leader: false },
    ...{ state: "online", lag: 0, note: "" },
  });
});

Deno.test("members are promoted and removed by name; refusals are passed on", async () => {
  const { node, send } = setUp();
  assert.equal((await send("POST", "/v1/config-members/nodeC/promote", {})).status, 200);
  assert.equal((await send("DELETE", "/v1/config-members/nodeB")).status, 200);
  assert.deepEqual(node.calls, [{ promote: "nodeC" }, { remove: "nodeB" }]);
  const slow = await send("POST", "/v1/config-members/slow/promote", {});
  await refused(slow, "config.learner-behind", /7 entries behind/);
  const busy = await send("DELETE", "/v1/config-members/busy");
  await refused(busy, "config.member-in-use", /exec:web/);
});

Deno.test("POST /v1/config-leader transfers leadership to the named or the best node", async () => {
  const { node, send } = setUp();
  const best = await (await send("POST", "/v1/config-leader", {})).json();
  assert.deepEqual(best, { schema: "pentad.leader/1", leader: "nodeB" });
  await send("POST", "/v1/config-leader", { node: "nodeC" });
  assert.deepEqual(node.calls, [{ transfer: null }, { transfer: "nodeC" }]);
  const off = await send("POST", "/v1/config-leader", { node: "off" });
  await refused(off, "config.cannot-transfer", /does not answer/);
});

Deno.test("force-single needs the exact consent value, and changes nothing without it", async () => {
  const { node, send } = setUp();
  node.document = { ...node.document, quorate: false };
  const look = await (await send("POST", FORCE, {})).json();
  assert.equal(look.done, false);
  assert.match(look.report.warnings[0], /lost for good/);
  await refused(await send("POST", FORCE, { accept_risk: "yes" }), "api.bad-request");
  await refused(await send("POST", FORCE, { accept_risk: true }), "api.bad-request");
  const done = await send("POST", FORCE, { accept_risk: "data-loss", reason: "both burnt" });
  assert.equal((await done.json()).done, true);
  assert.deepEqual(node.calls, [
    { force: { commit: false, author: "root", reason: "" } },
    { force: { commit: true, author: "root", reason: "both burnt" } },
  ]);
  node.document = { ...node.document, quorate: true };
  await refused(await send("POST", FORCE, { accept_risk: "data-loss" }), "config.force-refused");
});

Deno.test("force-single is refused over the network, even with the token", async () => {
  const { node, send } = setUp(TOKEN);
  const response = await send("POST", FORCE, { accept_risk: "data-loss" });
  await refused(response, "api.socket-only");
  assert.deepEqual(node.calls, []);
});

Deno.test("confirm-dead uses the same route for former and current members", async () => {
  const { node, send } = setUp();
  const address = (name: string) => `/v1/nodes/${name}/confirm-dead`;
  await refused(await send("POST", address("nodeA"), {}), "ha.not-dead", /this node/);
  await refused(await send("POST", address("2"), {}), "ha.not-dead", /"2" is online/);
  assert.equal((await send("POST", address("9"), {})).status, 202);
  assert.deepEqual(node.calls, [{ dead: "9" }]);
});

Deno.test("a member is replaced by name, and the answer lists what its successor needs", async () => {
  const { node, send } = setUp();
  const replace = (json: unknown) => send("POST", "/v1/config-members/nodeB/replace", json);
  const { needs } = await (await replace({ dry_run: true })).json();
  assert.deepEqual(needs, [{ kind: "scheduled", name: "shop", path: "/srv/shop" }]);
  await replace({ places: { data: "vg1" } });
  assert.equal((await replace({ places: { data: "/dev/../etc" } })).status, 400);
  assert.deepEqual(node.calls, [
    { replace: { name: "nodeB", commit: false, places: {} } },
    { replace: { name: "nodeB", commit: true, places: { data: "vg1" } } },
  ]);
});

Deno.test("with confirm_dead, a replacement checks the copies, confirms the death, and waits", async () => {
  const { node, send } = setUp();
  const replace = (json: object = {}) =>
    send("POST", "/v1/config-members/nodeB/replace", { confirm_dead: true, ...json });
  const check = { replace: { name: "nodeB", commit: false, places: {} } };
  const commit = { replace: { ...check.replace, commit: true } };
  const takeCalls = () => node.calls.splice(0);

  await refused(await replace(), "ha.not-dead", /"nodeB" is online/);
  assert.deepEqual(takeCalls(), [check]);

  node.document.nodes = node.document.nodes
    .map((each) => each.self ? each : { ...each, state: "down" });
  assert.equal((await replace({ dry_run: true })).status, 200);
  assert.deepEqual(takeCalls(), [check]);

  const refusals: (ProblemCode | null)[] = [];
  const accept = node.replaceMember.bind(node);
  node.replaceMember = async (request) => {
    const needs = await accept(request);
    const code = refusals.shift();
    if (code) throw new ProblemError(code, "it is refused");
    return needs;
  };
  refusals.push("config.irreplaceable");
  await refused(await replace(), "config.irreplaceable", /refused/);
  assert.deepEqual(takeCalls(), [check], "the only current copy keeps its host unconfirmed");

  refusals.push(null, "config.member-in-use");
  assert.equal((await replace()).status, 200);
  assert.deepEqual(takeCalls(), [check, { dead: "nodeB" }, commit, commit]);
});
