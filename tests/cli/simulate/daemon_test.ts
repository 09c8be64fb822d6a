/** The simulations that a daemon runs for its clients, in child processes. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { RUNNING_MAX, Simulations, WAITING_MAX } from "../../../mod/daemon/drill/simulations.ts";
import { SIMULATION_DOCUMENT } from "../../../mod/explain/simulation.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";
import { pentad } from "../../support/pentad_command.ts";
import { done, withDaemon } from "../world.ts";

function simulate(node: FakeNode, body: object) {
  const asked = { method: "POST", body: JSON.stringify(body) };
  return Promise.resolve(createApp(node).request("/v1/simulate", asked)).then((each) =>
    each.json()
  );
}

async function failureOf(run: Promise<unknown>): Promise<string> {
  const error = await run.then(() => null, (thrown) => thrown);
  assert.ok(error instanceof ProblemError, String(error));
  return `${error.problem.code}: ${error.problem.why}`;
}

Deno.test("a child process simulates the current cluster, and reports its refusals", async () => {
  await withDaemon(async ({ node, socket, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const simulations = new Simulations([...pentad(), "simulator", socket]);
    node.simulate = (request) => simulations.run(request);
    const off = (name: string) => ({ events: [{ event: "power", node: name, to: "off" }] });
    const [answer, refusal] = await Promise.all(
      ["nodeA", "nodeZ"].map((name) => simulate(node, off(name))),
    );
    const { resources, fenced } = SIMULATION_DOCUMENT.parse(answer);
    assert.deepEqual([resources.map((each) => each.node), fenced], [["nodeB"], ["nodeA"]]);
    assert.equal(refusal.code, "ha.no-such-node");
  });
});

Deno.test("POST /v1/simulate takes a described cluster, and checks it like a file", async () => {
  const nodes = [{ name: "solo" }];
  const cluster = { profile: "fast", nodes, resources: [{ id: "exec:db" }], seconds: 5 };
  const { resources } = await simulate(new FakeNode(), { cluster });
  assert.deepEqual([resources[0].id, resources[0].node], ["exec:db", "solo"]);
  const twice = { cluster: { nodes: [...nodes, ...nodes] } };
  assert.equal((await simulate(new FakeNode(), twice)).code, "ha.bad-simulation");
});

Deno.test("simulations are bounded in number, and each waiting one gets its turn", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    // Each child reports how many others were there when it started.
    const script =
      'cd "$0"; n=$(ls | wc -l); : >$$; cat >/dev/null; rm $$; echo "{\\"others\\":$n}"';
    const simulations = new Simulations(["sh", "-c", script, folder]);
    const runs = Array.from({ length: RUNNING_MAX + WAITING_MAX }, () => simulations.run("{}"));
    assert.match(await failureOf(simulations.run("{}")), /^api.busy/);
    for (const text of await Promise.all(runs)) assert.ok(JSON.parse(text).others < RUNNING_MAX);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("a simulation that takes too long is ended, and frees its place", async () => {
  const simulations = new Simulations(["sh", "-c", "read -r what; exec $what"]);
  const code = "ha.simulation-failed";
  const slow = Array.from({ length: RUNNING_MAX + 1 }, () => simulations.run("sleep 600\n", 50));
  for (const why of await Promise.all(slow.map(failureOf))) {
    assert.equal(why, `${code}: it took more than 50 ms`);
  }
  assert.equal(await failureOf(simulations.run("false\n")), `${code}: it ended with exit code 1`);
  assert.equal(await simulations.run("echo {}\n"), "{}\n");
});
