/** Instances and followers through the API. */
import assert from "node:assert/strict";
import { createApp } from "../../mod/api/app.ts";
import { warningsOf } from "../../mod/explain/mod.ts";
import type { ResourceStatus } from "../../mod/node/view.ts";
import { FakeNode } from "./fakes/fake_node.ts";

const RESOURCES = "/v1/ha/resources";
const FOLLOWS = { id: "f", kind: "resource-affinity", resources: ["exec:b"], follows: "exec:a" };

function setUp() {
  const node = new FakeNode();
  const app = createApp(node);
  node.put("ha/resources.cfg", "exec: a\n\tcommand a\nexec: b\n\tcommand b\n");
  /** Returns the code of the refusal, or else the status. */
  const send = async (method: string, path: string, json: unknown) => {
    const response = await app.request(path, { method, body: JSON.stringify(json) });
    return (await response.json()).code ?? response.status;
  };
  return { node, send };
}

Deno.test("instances are a number or all, for the kinds that can have them", async () => {
  const { node, send } = setUp();
  assert.equal(await send("PATCH", `${RESOURCES}/exec:a`, { instances: "all" }), 200);
  assert.equal(await send("PATCH", `${RESOURCES}/exec:b`, { instances: 2 }), 200);
  assert.match(node.text("ha/resources.cfg") ?? "", /instances all\n[^]*instances 2\n/);
  assert.equal(await send("PATCH", `${RESOURCES}/exec:b`, { instances: 0 }), "api.bad-request");
  assert.equal(await send("POST", RESOURCES, { id: "vm:100", instances: 2 }), "ha.bad-resource");
});

Deno.test("the members of a group get instances all at once, or not at all", async () => {
  const { node, send } = setUp();
  await send("POST", "/v1/ha/groups", { name: "g", members: ["exec:a", "exec:b"] });
  assert.equal(await send("PATCH", `${RESOURCES}/exec:a`, { instances: 2 }), "ha.rule-conflict");
  assert.equal(await send("PATCH", "/v1/ha/groups/g", { instances: 2 }), 200);
  assert.equal(node.text("ha/resources.cfg")?.match(/instances 2/g)?.length, 2);
  await send("POST", RESOURCES, { id: "exec:c", command: "c" });
  const added = await send("PATCH", "/v1/ha/groups/g", { add_members: ["exec:c"] });
  assert.equal(added, "ha.rule-conflict");
});

Deno.test("instances and followers wait until no member runs a released version", async () => {
  const { node, send } = setUp();
  const upgraded = node.document;
  const nodes = upgraded.nodes.map((each) => ({ ...each, version: "0.1.0+1da4955c" }));
  node.document = { ...upgraded, nodes };
  const refused = "ha.instances-unsupported";
  assert.equal(await send("PATCH", `${RESOURCES}/exec:a`, { instances: "all" }), refused);
  assert.equal(await send("POST", "/v1/ha/rules", FOLLOWS), refused);
  const order = { id: "o", kind: "ordering", resources: ["exec:a", "exec:b"], strict: true };
  assert.equal(await send("POST", "/v1/ha/rules", { ...order, needs: 1 }), refused);
  assert.equal(await send("POST", "/v1/ha/rules", { ...order, escalate: true }), refused);
  node.document = upgraded;
  assert.equal(await send("POST", "/v1/ha/rules", FOLLOWS), 201);
  const text = "resource-affinity: f\n\tresources exec:b\n\tfollows exec:a\n";
  assert.equal(node.text("ha/rules.cfg"), text);
});

Deno.test("status warns of an instance that has failed, but not of one on a silent node", () => {
  const { document } = new FakeNode();
  const codesWith = (state: string) => {
    const instances = [{ node: "nodeA", state: "started" }, { node: "nodeB", state }]
      .map((each) => ({ ...each, reason: "", detail: "" }));
    const resource = { ...document.resources[0], state: "started", node: null, instances };
    return warningsOf({ ...document, resources: [resource as ResourceStatus] })
      .map(({ code }) => code);
  };
  assert.deepEqual(codesWith("error"), ["ha.instance-failed"]);
  assert.deepEqual(codesWith("fence"), []);
});
