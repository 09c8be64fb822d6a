/** Moves and simulations in a cluster with instances and followers. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import { readSimulation, simulationOf } from "../../../mod/cli/simulate/file.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { simulate } from "../../sim/harness/mod.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import { group, rule } from "../../sim/protection/stage.ts";
import { done, withDaemon } from "../world.ts";

const RESOURCES = "exec: web\n\tcommand web\n\nexec: db\n\tcommand db\n\n" +
  "exec: proxy\n\tcommand proxy\n\tinstances all\n";
const FOLLOWS = follows("exec:web", "exec:proxy");

function follows(resources: string, leader: string, more = {}): string {
  return rule(`resource-affinity: with-${leader.slice(5)}`, {
    resources,
    follows: leader,
    ...more,
  });
}

/** Everything runs on nodeA, and the proxy's instance on nodeB is in this state. */
function statusWith(state: string): StatusDocument {
  const status = healthy();
  const [first = assert.fail("no resource")] = status.resources;
  const web = { ...first, node: "nodeA" };
  const instances = [{ node: "nodeA", state: "started" }, { node: "nodeB", state }]
    .map((each) => ({ ...each, reason: "", detail: "" }));
  const failures = { restarts: 2, restarts_by_node: { nodeB: 2 } };
  const proxy = { ...web, ...failures, id: "exec:proxy", node: null, instances };
  return { ...status, resources: [web, { ...web, id: "exec:db" }, proxy] };
}

Deno.test("a move that a leader forbids is refused before it is requested", async () => {
  const avoids = follows("exec:web", "exec:proxy", { affinity: "negative" });
  const table: readonly (readonly [string, string, boolean])[] = [
    [FOLLOWS, "started", true],
    [FOLLOWS, "error", false],
    [FOLLOWS, "request_start", false],
    [follows("exec:web", "exec:proxy", { weight: "50" }), "error", true],
    [follows("exec:web", "exec:db"), "started", false],
    [avoids, "started", false],
    [avoids, "error", true],
    [rule("ordering: after", { resources: "exec:proxy,exec:web", strict: "1" }), "error", false],
    [group("shop", "exec:db,exec:web") + follows("exec:db", "exec:proxy"), "error", false],
    [group("shop", "exec:db,exec:web"), "error", true],
  ];
  await withDaemon(async ({ node, cli }) => {
    node.put("ha/resources.cfg", RESOURCES);
    for (const [rules, state, isAccepted] of table) {
      node.put("ha/rules.cfg", rules);
      node.put(COMMANDS_FILE, "");
      node.document = statusWith(state);
      const { err } = await cli(["ha", "migrate", "exec:web", "nodeB"]);
      assert.equal(node.text(COMMANDS_FILE) !== "", isAccepted, `${rules}${state}: ${err}`);
      assert.equal(/rule "[^]*ha\.cannot-move/.test(err), !isAccepted, err);
    }
  });
});

Deno.test("a simulation leaves a failed instance down until it is started again", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("ha/resources.cfg", RESOURCES);
    node.put("ha/rules.cfg", FOLLOWS);
    for (const state of ["request_start", "error"]) {
      node.document = statusWith(state);
      const { out } = done(await cli(["ha", "start", "exec:db", "--dry-run"]));
      assert.match(out, /\nexec:proxy\tstarted\tnodeA\t/);
    }
    const { code, out } = await cli(["ha", "start", "exec:proxy", "--dry-run"]);
    assert.match(out, /\nexec:proxy\tstarted\tnodeA,nodeB\t/);
    assert.equal(code, EXIT.changes);
  });
});

Deno.test("a simulation begins with each follower where it is", () => {
  const names = ["a", "b", "c"];
  const cloned = (id: string) => ({ id, nodes: names, properties: { instances: "all" } });
  const placed = names.flatMap((node) => [1, 2].map((at) => ({ id: `exec:${node}${at}`, node })));
  const ids = (at: number) => names.map((node) => `exec:${node}${at}`).join();
  const file = JSON.stringify({
    seconds: 1,
    nodes: names.map((name) => ({ name })),
    resources: [cloned("exec:share"), cloned("exec:proxy"), ...placed],
    rules: follows(`exec:proxy,${ids(1)}`, "exec:share") + follows(ids(2), "exec:proxy"),
  });
  const { resources } = simulate(simulationOf(readSimulation(file)));
  const singles = resources.filter(({ nodes, runs }) => nodes === undefined && runs);
  assert.deepEqual(singles.map(({ id, node }) => ({ id, node })), placed);
});
