/** What the status and simulations say about guests whose data is replicated, or local. */
import assert from "node:assert/strict";
import { readSimulation, simulationOf } from "../../../mod/cli/simulate/file.ts";
import { protectionSummary, protectionText } from "../../../mod/explain/mod.ts";
import { simulate } from "../../sim/harness/mod.ts";
import { PROTECTED, withVerdict } from "../../api/fakes/verdicts.ts";

Deno.test("the verdict and the summary say what a takeover from a replica would lose", () => {
  const resources = [30, 432, undefined].flatMap((loss_s, at) => {
    const id = `vm:${100 + at}`;
    return withVerdict({ ...PROTECTED, service: id, loss_s }).resources
      .map((each) => ({ ...each, id }));
  });
  assert.equal(
    protectionSummary({ resources })?.summary,
    "All 3 services survive the loss of any one host; vm:101 is replicated, but would lose the " +
      "writes of the last 7 m 12 s (the oldest of 2 replicas)",
  );
  assert.match(protectionText({ ...PROTECTED, loss_s: 432 }), /s, but would lose .* 7 m 12 s$/);
});

Deno.test("a simulated guest with a local volume waits for its node, but can be migrated", () => {
  const end = (cause: string, event: object) => {
    const file = JSON.stringify({
      profile: "fast",
      seconds: 10,
      witness: true,
      nodes: [{ name: "pve1" }, { name: "pve2" }],
      resources: [{
        id: "vm:100",
        node: "pve1",
        not_ready: { pve2: "x" },
        causes: { pve2: cause },
      }],
      events: [event],
    });
    const [guest] = simulate(simulationOf(readSimulation(file))).resources;
    return `${guest?.state} ${guest?.node}`;
  };
  const migrate = { event: "migrate", id: "vm:100", node: "pve2" };
  assert.equal(end("local-volume", { event: "power", node: "pve1", to: "off" }), "recovery pve1");
  assert.equal(end("local-volume", migrate), "started pve2");
  assert.equal(end("data-missing", migrate), "started pve1");
});
