/** Every planned move or stop of a service names its running job, and waits for it. */
import assert from "node:assert/strict";
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { endJob, withRunningJob } from "../interrupted/jobs.ts";
import { withManager } from "../interrupted/manager.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { manage } from "../protect/world.ts";
import { withShop } from "../interrupted/cluster.ts";

const MAINTENANCE = "/v1/nodes/nodeA/maintenance";
const REQUESTS = {
  "/v1/ha/groups/nginx/migrate": { node: "nodeB" },
  [MAINTENANCE]: { on: true },
  "/v1/nodes/nodeA/drain": {},
  "/v1/rolling-reboots": { nodes: ["nodeA"], accept_risk: "not-ok-to-stop" },
  "/v1/services/nginx/unmanage": {},
  "/v1/unprotect": { service: "nginx" },
  "/v1/protect": { service: "nginx", data: ["/srv/uploads"] },
};

async function begin(pair: Pair, path: string, body: unknown) {
  const { node } = pair;
  withRunningJob(node);
  pair.react = manage;
  const commands = withManager(node);
  const resources = node.text("ha/resources.cfg");
  let wasEdited = false;
  pair.onCommitted = () => wasEdited ||= node.text("ha/resources.cfg") !== resources;

  const answer = await (await pair.nodeA.request("POST", path, body)).json();
  const id: string = answer.operation ?? answer.id ?? assert.fail(JSON.stringify(answer));
  return {
    read: () => readOperation(node, id) ?? assert.fail(),
    isWaiting: () => /certbot.timer is still running/.test(pair.nodeA.runner.waitOf(id) ?? ""),
    hasActed: () => commands.length > 0 || wasEdited,
  };
}

for (const [path, body] of Object.entries(REQUESTS)) {
  Deno.test(`${path} pauses a running job's schedule, and goes on after its run`, async () => {
    using pair = new Pair();
    const { read, isWaiting, hasActed } = await begin(pair, path, body);
    await pair.until(() => isWaiting() || hasActed());
    assert.equal(hasActed(), false);
    assert.equal(read().notes.filter((note) => note.includes("timer is running")).length, 1);
    assert.deepEqual(read().paused_jobs?.map(({ name }) => name), ["certbot.timer"]);

    endJob(pair.node);
    await pair.until(hasActed);
  });
}

Deno.test("a move gives up at its time limit, and leaves the service alone", async () => {
  using pair = new Pair();
  const { read, hasActed } = await begin(pair, MAINTENANCE, { on: true, timeout_s: 0 });
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.match(read().problem?.why ?? "", /systemctl stop 'pentad-job-certbot-timer-/);
  assert.equal(hasActed(), false);
});

Deno.test("a later command replaces one that waits", async () => {
  using pair = new Pair();
  const { read } = await begin(pair, MAINTENANCE, { on: true });
  await pair.nodeB.request("POST", MAINTENANCE, { on: false });
  endJob(pair.node);
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.equal(read().status, "undone");
});

Deno.test("nothing waits for a job on another host, or on a dead one", async () => {
  using pair = new Pair();
  withRunningJob(pair.node);
  await pair.nodeB.request("POST", "/v1/nodes/nodeB/maintenance", { on: true });
  setNode(pair.node, "nodeA", { state: "down" });
  await pair.nodeB.request("POST", MAINTENANCE, { on: true });
  assert.equal(pair.node.text(COMMANDS_FILE), "maintenance nodeB on\nmaintenance nodeA on\n");
});

Deno.test("a switchover waits for a job of its database", async () => {
  using pair = new Pair();
  const { node } = pair;
  withRunningJob(node);
  withShop(node);
  const jobs = node.document.jobs?.map((job) => ({ ...job, service: "shop" }));
  node.document = { ...node.document, jobs };

  const { id } = await (await pair.nodeA.request("POST", "/v1/databases/shop/switchover", {}))
    .json();
  await pair.until(() => /still running/.test(pair.nodeA.runner.waitOf(id) ?? ""));
  assert.equal(node.text(COMMANDS_FILE), "");

  endJob(node);
  await pair.until(() => openOperations(node).length === 0);
  assert.equal(node.text(COMMANDS_FILE), "migrate ocf:shop nodeB cold\n");
});
