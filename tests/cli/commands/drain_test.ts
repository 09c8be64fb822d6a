/** `pentad node drain`, with and without a reboot. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { outageOf, whyNotBack } from "../../../mod/explain/stopping.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import { withManager } from "../../operations/interrupted/manager.ts";
import { pentad } from "../../support/pentad_command.ts";
import { cli as runCli, done, json, withDaemon } from "../world.ts";

const ALL = ["node", "drain", "--all", "--reboot"];
const RISK = ["--accept-risk", "not-ok-to-stop"];
const ORDERS = ["reboot nodeB fedcba9876543210", "reboot nodeA 0123456789abcdef"];
const NO_WITNESS = { present: 2, expected: 2, needed: 2 };

Deno.test("node drain waits until the node is empty, and a timeout leaves it in maintenance", async () => {
  await withDaemon(async ({ node, cli }) => {
    const commands = withManager(node);
    const drain = ["node", "drain", "nodeB", "--json"];
    assert.deepEqual(json(await cli(drain)), {
      schema: "pentad.done/1",
      done: true,
      changed: true,
    });
    assert.equal(json(await cli(drain)).changed, false);
    const late = await cli(["node", "drain", "nodeA", "--wait", "1"]);
    assert.equal(late.code, 8);
    assert.match(late.err, /still on "nodeA": exec:web started/);
    assert.deepEqual(commands, ["maintenance nodeB on", "maintenance nodeA on"]);
  });
});

Deno.test("node drain --reboot targets one boot, waits for the next, and reboots this node last", async () => {
  await withDaemon(async ({ node, cli }) => {
    const commands = withManager(node);
    node.document.votes = NO_WITNESS;
    const refused = await cli(["node", "drain", "nodeB", "--reboot"]);
    assert.equal(refused.code, 7, "a pair has no quorum then");
    assert.ok(refused.err.includes("node.not-ok-to-stop"));
    const ran = done(await cli([...ALL, ...RISK]));
    assert.match(ran.err, /"nodeB" is back, and everything is running\n.*"nodeA" will be drained/s);
    assert.deepEqual(commands, ORDERS);
  });
});

Deno.test("node drain --reboot stops at a node that is late, unknown or without a manager", async () => {
  await withDaemon(async ({ node, cli }) => {
    const late = await cli([...ALL, ...RISK, "--wait", "1"]);
    assert.equal(late.code, 8);
    assert.match(late.err, /"nodeB" is online, and has not restarted yet/);
    assert.deepEqual([node.text("ha/crm_commands"), openOperations(node)], [`${ORDERS[0]}\n`, []]);
    assert.equal((await cli(["node", "drain", "nodeA", "nodeB"])).code, 2);
    assert.equal((await cli(["node", "drain"])).code, 2);
    assert.equal((await cli(["node", "drain", "nodeZ", "--reboot", ...RISK])).code, 9);
    node.document.ha = { ...node.document.ha, mode: "disarmed" };
    assert.equal((await cli(["node", "drain", "nodeB", "--reboot", ...RISK])).code, 7);
  });
});

Deno.test("the command ends when its own node's turn comes, and the operation goes on", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["node", "drain", "nodeA", "--reboot", ...RISK]));
    assert.deepEqual(openOperations(node).map(({ status }) => status), ["running"]);
  });
});

Deno.test("Ctrl-C cancels a rolling reboot", async () => {
  await withDaemon(async ({ node, socket, cli }) => {
    const [program, ...words] = pentad();
    const args = [...words, ...ALL, ...RISK, "--socket", socket];
    const child = new Deno.Command(program, { args, stdout: "null", stderr: "piped" }).spawn();
    // The signal arrives as early as it can: the daemon has not answered the request yet.
    node.meddle = () => {
      node.meddle = null;
      child.kill("SIGINT");
    };
    const { signal, stderr } = await child.output();
    const said = new TextDecoder().decode(stderr);
    assert.equal(signal, "SIGINT", said);
    const [, id = ""] = /^cancelled: .*\n.* pentad operation show (\w+) --follow/m.exec(said) ?? [];
    const { err } = await cli(["operation", "show", id, "--follow"]);
    assert.match(err, /not rebooted: .*nodeA[^]*operation.cancelled/);
    assert.doesNotMatch(node.text("ha/crm_commands"), /nodeA/);
  });
});

Deno.test("with a daemon that has no operations, the command checks and reboots each node", async () => {
  const node = new FakeNode();
  const commands = withManager(node);
  const app = createApp(node);
  const directory = Deno.makeTempDirSync();
  const path = `${directory}/api.sock`;
  const server = Deno.serve(
    { path, onListen() {} },
    (request) =>
      request.url.includes("/v1/rolling-reboots")
        ? Response.json({ code: "api.no-such-route", why: "it is new" }, { status: 404 })
        : app.fetch(request),
  );
  try {
    node.document.votes = NO_WITNESS;
    assert.deepEqual([(await runCli([...ALL, "--socket", path])).code, commands], [7, []]);
    done(await runCli([...ALL, ...RISK, "--socket", path]));
    assert.deepEqual(commands, ORDERS);
  } finally {
    await server.shutdown();
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("whyNotBack() requires a new boot, an online node, the same health as before, and a writable config", () => {
  const before = healthy();
  const now = healthy();
  const ask = { ...outageOf(before, "nodeB"), boot: "old" };
  const [web] = before.resources;
  assert.ok(web);
  const nodeB = (change: object) => ({
    nodes: now.nodes.map((each) => each.name === "nodeB" ? { ...each, ...change } : each),
  });
  assert.equal(whyNotBack(now, ask), null);
  const not = (change: object) => whyNotBack({ ...now, ...change }, ask) ?? "done";
  assert.match(
    not(nodeB({ boot: "old", state: "stopping" })),
    /stopping, and has not restarted yet/,
  );
  assert.match(not(nodeB({ state: "down" })), /is down/);
  assert.match(
    not({ resources: [{ ...web, state: "relocate", reason: "it goes home" }] }),
    /goes home/,
  );
  assert.equal(not(nodeB({ state: "maintenance" })), "done");
  assert.equal(not({ resources: [{ ...web, state: "stopped", wanted: "stopped" }] }), "done");
  assert.match(not({ config: { ...now.config, writable: false } }), /read-only/);
  const failed = { ...now, resources: [{ ...web, state: "error" }] };
  assert.equal(whyNotBack(failed, { ...outageOf(failed, "nodeB"), boot: "old" }), null);
  assert.throws(() => whyNotBack(now, { ...ask, node: "nodeZ" }), /the nodes are: nodeA, nodeB/);
});

Deno.test("whyNotBack() waits until the node and all its peers hear from each other", () => {
  const all = ["nodeA", "nodeB", "nodeC"];
  const trio = (b: readonly string[], c: readonly string[]) => {
    const status = healthy();
    const [self, nodeB] = status.nodes;
    assert.ok(self && nodeB);
    const nodeC = { ...nodeB, name: "nodeC", id: 3, touches: c };
    return { ...status, nodes: [self, { ...nodeB, touches: b }, nodeC] };
  };
  const ask = { ...outageOf(trio(all, all), "nodeB"), boot: "old" };
  const waits = '"nodeB" is back, but not in contact with nodeC yet';
  assert.deepEqual(whyNotBack(trio(["nodeA", "nodeB"], all), ask), waits);
  assert.deepEqual(whyNotBack(trio(all, ["nodeA", "nodeC"]), ask), waits);
  assert.equal(whyNotBack(trio(all, all), ask), null);
  // It does not wait for a link that was already down before the reboot.
  const apart = trio(["nodeA", "nodeB"], ["nodeA", "nodeC"]);
  assert.equal(whyNotBack(apart, { ...outageOf(apart, "nodeB"), boot: "old" }), null);
});
