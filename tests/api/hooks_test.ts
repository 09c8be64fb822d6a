/** Hooks and the failback delay through the API. */
import assert from "node:assert/strict";
import { createApp } from "../../mod/api/app.ts";
import { FakeNode } from "./fakes/fake_node.ts";

/** Changes a resource; returns the code of the refusal, or else the status. */
async function change(node: FakeNode, id: string, json: unknown): Promise<string | number> {
  const request = { method: "PATCH", body: JSON.stringify(json) };
  const response = await createApp(node).request(`/v1/ha/resources/${id}`, request);
  return (await response.json()).code ?? response.status;
}

Deno.test("a hook must be a readable command, and a delay a number of seconds", async () => {
  const node = new FakeNode();
  node.put("ha/resources.cfg", "ip: 10.0.0.5\n");
  const set = (json: unknown) => change(node, "ip:10.0.0.5", json);
  assert.equal(await set({ on_start: "tell 'up" }), "ha.bad-resource");
  assert.equal(await set({ on_stop: "tell –down" }), "ha.bad-resource");
  assert.equal(await set({ failback_delay: -1 }), "api.bad-request");
  assert.equal(await set({ on_start: "tell up", failback_delay: 30 }), 200);
  assert.equal(await set({ on_start: "" }), 200);
  assert.equal(node.text("ha/resources.cfg"), "ip: 10.0.0.5\n\tfailback_delay 30\n");
});

Deno.test("new hooks wait until no member runs a released version", async () => {
  const node = new FakeNode();
  node.put("ha/resources.cfg", "ip: 10.0.0.5\nip: 10.0.0.6\n\ton_stop tell\n");
  const nodes = node.document.nodes.map((each) => ({ ...each, version: "0.1.0+1da4955c" }));
  node.document = { ...node.document, nodes };
  assert.equal(await change(node, "ip:10.0.0.5", { on_stop: "tell" }), "ha.hooks-unsupported");
  assert.equal(await change(node, "ip:10.0.0.6", { on_stop: "tell down" }), 200);
});

Deno.test("a provider and the health URLs must be valid, and wait for older members", async () => {
  const node = new FakeNode();
  node.put("ha/resources.cfg", "ip: 10.0.0.5\n");
  const set = (provider: string) => change(node, "ip:10.0.0.5", { provider });
  const open = async (port: number) => {
    const request = { method: "PUT", body: JSON.stringify({ enabled: true, port }) };
    const response = await createApp(node).request("/v1/ha/health-url", request);
    return (await response.json()).code ?? response.status;
  };
  const install = (version: string) => {
    node.document = {
      ...node.document,
      nodes: node.document.nodes.map((each) => ({ ...each, version })),
    };
  };
  install("0.2.0");
  assert.equal(await set("route"), "ha.routing-unsupported");
  assert.equal(await open(5408), "ha.routing-unsupported");
  install("0.3.0");
  for (const bad of ["route 'shop", "''", "ocf:../bin:sh", "ocf:site:route shop"]) {
    assert.equal(await set(bad), "ha.bad-resource", bad);
  }
  assert.equal(await set("ocf:site:route name=shop"), 200);
  assert.deepEqual([await open(0), await open(5406), await open(80)], [
    "api.bad-request",
    "cli.usage",
    200,
  ]);
  assert.equal(node.text("ha/health-port"), "80\n");
  node.document = { ...node.document, health_url_fault: "the port is taken" };
  assert.match(
    await (await createApp(node).request("/v1/status?advice=true")).text(),
    /"ha.health-url"/,
  );
});
