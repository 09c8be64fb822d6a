/** Rules through the API. */
import assert from "node:assert/strict";
import { NOTHING_DEFINED } from "../../mod/base/text/nothing_defined.ts";
import { createApp } from "../../mod/api/app.ts";
import { FakeNode } from "./fakes/fake_node.ts";

function setUp() {
  const node = new FakeNode();
  const app = createApp(node);
  node.put("ha/resources.cfg", "exec: a\n\tcommand a\nexec: b\n\tcommand b\n");
  const send = async (method: string, path: string, json?: unknown, headers: HeadersInit = {}) => {
    const body = json === undefined ? {} : { body: JSON.stringify(json) };
    const response = await app.request(path, { method, headers, ...body });
    return { status: response.status, body: await response.json() };
  };
  return { node, send };
}

const RULES = "/v1/ha/rules";
const APART = {
  id: "apart",
  kind: "resource-affinity",
  resources: ["exec:a", "exec:b"],
  affinity: "negative",
};

Deno.test("POST, PATCH, GET and DELETE of a rule", async () => {
  const { node, send } = setUp();
  assert.equal((await send("POST", RULES, APART)).status, 201);
  const text = "resource-affinity: apart\n\tresources exec:a,exec:b\n\taffinity negative\n";
  assert.equal(node.text("ha/rules.cfg"), text);
  const weak = await send("PATCH", `${RULES}/apart`, {
    weight: 7,
    comment: "rather",
    disable: true,
  });
  assert.equal(weak.status, 200);
  const { body } = await send("GET", RULES);
  assert.deepEqual(body.rules, [{
    ...{ id: "apart", kind: "resource-affinity", holds: false, why: "it is disabled" },
    properties: {
      ...{ resources: "exec:a,exec:b", affinity: "negative", weight: "7" },
      ...{ disable: "1", comment: "rather" },
    },
  }]);
  await send("PATCH", `${RULES}/apart`, { weight: null, comment: null, disable: false });
  assert.equal(node.text("ha/rules.cfg"), text);
  assert.equal((await send("DELETE", `${RULES}/apart`)).status, 200);
  assert.equal(node.text("ha/rules.cfg"), NOTHING_DEFINED);
  assert.equal((await send("POST", RULES, APART)).status, 201);
  assert.equal(node.text("ha/rules.cfg"), `${NOTHING_DEFINED}${text}`);
});

Deno.test("GET /v1/status names enabled rules with a node or resource that does not exist", async () => {
  const { node, send } = setUp();
  const rule = (id: string, resources: string, nodes: string) =>
    `node-affinity: ${id}\n\tresources ${resources}\n\tnodes ${nodes}\n`;
  const remarks = async () => (await send("GET", "/v1/status")).body.ha.remarks;
  node.put("ha/rules.cfg", rule("good", "exec:a", "nodeA") + rule("disk-web", "disk:web", "nodeA"));
  assert.equal(await remarks(), undefined);
  const off = `${rule("off", "exec:none", "nodeA")}\tdisable 1\n`;
  node.put(
    "ha/rules.cfg",
    rule("far", "exec:a", "c3-n9") + off + rule("typo", "exec:wbe", "nodeA"),
  );
  assert.deepEqual(await remarks(), [
    {
      ...{ file: "ha/rules.cfg", line: 1 },
      why: 'rule "far": there is no node "c3-n9", only nodeA, nodeB',
    },
    { file: "ha/rules.cfg", line: 8, why: 'rule "typo": no resource is called "exec:wbe"' },
  ]);
  const many = Array.from({ length: 30 }, (_, at) => rule(`r${at}`, `exec:x${at}`, "nodeA"));
  node.put("ha/rules.cfg", many.join(""));
  const found = await remarks();
  assert.equal(found.length, 17);
  assert.match(found.at(-1).why, /^14 more unknown names, starting at this line/);
});

Deno.test("an accidentally emptied rule file is not overwritten", async () => {
  const { node, send } = setUp();
  node.put("ha/rules.good", "ordering: first\n\tresources exec:a,exec:b\n");
  for (const blank of ["", "\n"]) {
    node.put("ha/rules.cfg", blank);
    const { body } = await send("POST", RULES, APART);
    assert.equal(body.code, "ha.bad-file");
    assert.match(body.detail, /rule "first" stays in force, .* the file is missing or empty/);
  }
  node.put("ha/rules.cfg", "# none\n");
  assert.equal((await send("POST", RULES, APART)).status, 201);
  node.put("ha/rules.good", node.text("ha/rules.cfg"));
  node.put("ha/rules.cfg", `${node.text("ha/rules.cfg")}odrering: x\n`);
  assert.equal((await send("DELETE", `${RULES}/apart`)).status, 200);
  const left = (await send("GET", RULES)).body.rules;
  assert.deepEqual(left.map(({ id }: { id: string }) => id), ["x"], "a slip does not keep it");
});

Deno.test("invalid rules are refused with the right code; retrying a completed change succeeds", async () => {
  const { node, send } = setUp();
  const code = async (...ask: Parameters<typeof send>) => (await send(...ask)).body.code;
  await send("POST", RULES, APART);
  assert.equal(await code("POST", RULES, APART), "ha.rule-exists");
  assert.equal(await code("DELETE", `${RULES}/none`), "ha.no-such-rule");
  assert.equal(
    await code("POST", RULES, { ...APART, id: "x", resources: ["exec:a"] }),
    "ha.bad-rule",
  );
  const near = { ...APART, id: "near", affinity: "positive" };
  const conflict = await send("POST", RULES, near);
  assert.equal(conflict.body.code, "ha.rule-conflict");
  assert.match(conflict.body.detail, /"near" and "apart"/);
  assert.equal(await code("POST", RULES, { ...APART, id: "a\nb" }), "api.bad-request");
  assert.equal(await code("POST", RULES, { ...near, comment: "a\nb" }), "api.bad-request");
  const again = { "Idempotency-Key": "00000000000000aa" };
  assert.equal((await send("POST", RULES, APART, again)).status, 201);
  const other = { ...APART, weight: 3 };
  assert.equal((await send("POST", RULES, other, again)).body.code, "ha.rule-exists");
  assert.equal((await send("DELETE", `${RULES}/none`, undefined, again)).status, 200);
  node.put("ha/rules.cfg", "what\n");
  assert.equal(await code("DELETE", `${RULES}/apart`), "ha.bad-file");
  assert.match((await send("GET", RULES)).body.faults[0].why, /neither a header/);
});

Deno.test("rules-preview returns the changed file or the same refusal, and writes nothing", async () => {
  const { node, send } = setUp();
  const { id, kind, ...properties } = APART;
  const preview = (edit: unknown) => send("POST", `${RULES}-preview`, edit);
  const added = await preview({ edit: "add", id, kind, properties });
  const text = "resource-affinity: apart\n\tresources exec:a,exec:b\n\taffinity negative\n";
  assert.deepEqual(added, { status: 200, body: { schema: "pentad.rules-text/1", text } });
  assert.equal(node.text("ha/rules.cfg"), "");
  await send("POST", RULES, APART);
  const code = async (edit: unknown) => (await preview(edit)).body.code;
  assert.equal(await code({ edit: "add", id, kind, properties }), "ha.rule-exists");
  assert.equal(await code({ edit: "remove", id: "none" }), "ha.no-such-rule");
  const near = {
    edit: "add",
    id: "near",
    kind,
    properties: { ...properties, affinity: "positive" },
  };
  assert.equal(await code(near), "ha.rule-conflict");
  assert.equal(await code({ edit: "erase", id }), "api.bad-request");
  assert.match(
    (await preview({ edit: "set", id, properties: { weight: 7 } })).body.text,
    /weight 7/,
  );
  assert.equal((await preview({ edit: "remove", id })).body.text, NOTHING_DEFINED);
  assert.equal(node.text("ha/rules.cfg"), text);
});
