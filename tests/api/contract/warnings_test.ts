/** A released route that lacks a command's safety check goes ahead, and returns the risk. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { withFenceDevices, withoutSimulator } from "../../operations/interrupted/cluster.ts";
import { FakeNode } from "../fakes/fake_node.ts";

const NO_WITNESS = { present: 2, expected: 2, needed: 2 };

/** Returns the warnings of a request that must succeed, as lines. */
async function warned(
  node: FakeNode,
  method: string,
  path: string,
  body: object = {},
): Promise<string> {
  const answer = await createApp(node).request(path, { method, body: JSON.stringify(body) });
  const { warnings = [], why } = await answer.json();
  assert.ok(answer.ok, why);
  return warnings.map((each: { code: string; why: string }) => `${each.code}: ${each.why}`).join(
    "\n",
  );
}

Deno.test("PUT /v1/heartbeat/profile sets an unproven profile, with a warning", async () => {
  const node = new FakeNode();
  const put = (profile: string) => warned(node, "PUT", "/v1/heartbeat/profile", { profile });
  assert.match(await put("quiet"), /^heartbeat.profile-unproven: .* needs a day of recorded/);
  assert.equal(await put("standard"), "");
  assert.deepEqual(node.calls, [{ changeProfile: "quiet" }, { changeProfile: "standard" }]);
});

Deno.test("a reboot warns of lost votes, of lost resources, and if it cannot tell", async () => {
  const node = new FakeNode();
  const reboot = (name: string) => warned(node, "POST", `/v1/nodes/${name}/reboot`);
  withoutSimulator(node);
  assert.equal(await reboot("nodeA"), "");
  const resources = [{ id: "exec:web", wanted: true, runs: false }];
  node.simulate = () => Promise.resolve(JSON.stringify({ quorate: true, resources }));
  assert.equal(await reboot("nodeA"), "node.not-ok-to-stop: exec:web would not run anywhere");
  node.simulate = () => Promise.reject(new ProblemError("ha.simulation-failed", "too slow"));
  assert.match(
    await reboot("nodeA"),
    /^node.not-ok-to-stop: this could not be checked: .*too slow/,
  );
  assert.equal(await reboot("nodeB"), "", "an empty node is not simulated");
  node.document.votes = NO_WITNESS;
  assert.match(await reboot("nodeB"), /^node.not-ok-to-stop: .* only 1 of the 2 votes/);
  assert.equal(node.text("ha/crm_commands").match(/^reboot /gm)?.length, 5);
});

Deno.test("a power cycle warns of lost votes unless that is accepted, and of an unsafe device", async () => {
  const node = new FakeNode();
  withFenceDevices(node);
  const cycle = (more: object = {}) =>
    warned(node, "POST", "/v1/nodes/nodeB/power-cycle", { level: 1, ...more });
  assert.equal(await cycle(), "");
  node.document.votes = NO_WITNESS;
  assert.match(await cycle(), /^node.not-ok-to-stop: .* only 1 of the 2 votes/);
  const known = { name: "pdu1", agent: "fence_apc", isUnsafe: true, why: "it closes a port" };
  node.streamView = () => ({ fenceDevices: [known] });
  const accepted = await cycle({ accept_risk: "not-ok-to-stop" });
  assert.equal(accepted, 'ha.fence-device-unsafe: "pdu1": it closes a port');
  assert.equal(node.calls.filter((call) => call === "pdu1 off").length, 3);
});
