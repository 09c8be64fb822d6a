/** `pentad ha …` except for definitions: requests and their results, the log, and disarming. */
import assert from "node:assert/strict";
import { done, json, withDaemon } from "../world.ts";

const DONE = { schema: "pentad.done/1", done: true, changed: true };

Deno.test("ha start, stop and relocate send a request; with --wait they wait and report the result", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const [web] = node.document.resources;
    assert.ok(web);
    const set = (change: Partial<typeof web>) => {
      node.document = { ...node.document, resources: [{ ...web, ...change }] };
    };
    const stop = done(await cli(["ha", "stop", "exec:web"]));
    assert.match(
      stop.err,
      /wanted state of "exec:web" is now stopped; .* with pentad ha log exec:web/,
    );
    assert.match(node.text("ha/resources.cfg"), /state stopped/);
    const late = await cli(["ha", "stop", "exec:web", "--wait", "1"]);
    assert.equal(late.code, 8, late.err);
    assert.match(late.err, /exec:web is started on nodeA \(placed\)/);
    set({ state: "stopped" });
    assert.match(done(await cli(["ha", "stop", "exec:web", "--wait", "9"])).err, /is stopped/);
    set({ state: "started", node: "nodeB" });
    const run = done(await cli(["ha", "start", "exec:web", "--wait", "9"]));
    assert.match(run.err, /"exec:web" is running on nodeB/);
    const there = done(await cli(["ha", "relocate", "exec:web", "nodeB", "--wait", "9"]));
    assert.match(there.err, /nothing moves\n"exec:web" is running on nodeB/);
    assert.equal(node.text("ha/crm_commands"), "migrate exec:web nodeB cold\n");
    assert.deepEqual(
      json(await cli(["ha", "relocate", "exec:web", "nodeB", "--wait", "9", "--json"])),
      DONE,
    );
    set({ state: "error", reason: "it failed everywhere" });
    const failed = await cli(["ha", "relocate", "exec:web", "nodeB", "--wait", "9"]);
    assert.equal(failed.code, 1);
    assert.match(
      failed.err,
      /"exec:web" is in state error: it failed everywhere\n[^]*ha\.cannot-move/,
    );
    const up = await cli(["ha", "set", "exec:web", "--comment", "x", "--wait", "9"]);
    assert.equal(up.code, 1);
    assert.match(up.err, /exec:web has failed on nodeA \(it failed everywhere\)/);
    assert.ok(up.err.includes("ha.not-reached"));
    // A start that was already requested becomes a retry, in one step: there is no need to disable
    // the resource first.
    node.put("ha/crm_commands", "");
    done(await cli(["ha", "start", "exec:web"]));
    assert.equal(node.text("ha/crm_commands"), "retry exec:web\n");
    assert.equal((await cli(["ha", "start", "exec:web", "--wait", "1"])).code, 8);
    // The same applies after a change that may have repaired the resource; a comment is no such
    // change.
    node.put("ha/crm_commands", "");
    done(await cli(["ha", "set", "exec:web", "--comment", "y"]));
    assert.equal(node.text("ha/crm_commands"), "");
    done(await cli(["ha", "set", "exec:web", "--command", "x", "--state", "stopped"]));
    assert.equal(node.text("ha/crm_commands"), "");
    assert.match(node.text("ha/resources.cfg") ?? "", /state stopped/);
    done(await cli(["ha", "set", "exec:web", "--state", "started"]));
    node.put("ha/crm_commands", "");
    const mended = done(await cli(["ha", "set", "exec:web", "--command", "true"]));
    assert.match(mended.err, /was changed, and is starting again/);
    assert.equal(node.text("ha/crm_commands"), "retry exec:web\n");
    const { ha } = node.document;
    node.document = { ...node.document, ha: { ...node.document.ha, mode: "disarmed" } };
    assert.equal((await cli(["ha", "start", "exec:web"])).code, 7);
    node.document = { ...node.document, ha };
    for (const verb of ["start", "stop"]) {
      assert.equal((await cli(["ha", verb, "exec:none"])).code, 9);
    }
    set({ state: "started" });
    done(await cli(["ha", "migrate", "exec:web", "nodeB"]));
    assert.match(node.text("ha/crm_commands") ?? "", /^migrate exec:web nodeB$/m);
    assert.equal((await cli(["ha", "relocate", "exec:web", "nodeZ"])).code, 9);
    set({ state: "stopped" });
    assert.equal((await cli(["ha", "remove", "exec:web", "--wait", "1"])).code, 8);
    set({ state: "request_stop", wanted: "removed" });
    const going = json(await cli(["ha", "show", "exec:web", "--json"]));
    assert.deepEqual([going.state, going.wanted], ["request_stop", "removed"]);
    node.document = { ...node.document, resources: [] };
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const removed = done(await cli(["ha", "remove", "exec:web", "--wait", "9"]));
    assert.match(removed.err, /"exec:web" was stopped and removed/);
  });
});

Deno.test("relocate --wait exits immediately with the reason if the manager drops the request", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const order = () => cli(["ha", "relocate", "exec:web", "nodeB", "--wait", "30"]);
    // The manager has removed the request from the file without moving the resource.
    node.meddle = () => void setTimeout(() => node.put("ha/crm_commands", ""), 10);
    const gone = await order();
    assert.equal(gone.code, 1, gone.err);
    assert.match(
      gone.err,
      /the manager has carried out the command, but exec:web is started on nodeA \(placed\)/,
    );
    const [line] = node.past;
    assert.ok(line);
    const reason = "refused: exec:web is not moved to nodeB: nodeB does not hold its lease";
    node.past = [{ ...line, txn_id: node.document.config.index + 1, reason }, line];
    assert.match(
      (await order()).err,
      /exec:web is not moved to nodeB: nodeB does not hold its lease/,
    );
    // Nor is the refusal of another client's request the answer.
    const other = "refused: exec:web is not moved to nodeB2: its state is relocate";
    node.past = [{ ...line, txn_id: node.document.config.index + 1, reason: other }, line];
    assert.match((await order()).err, /the manager has carried out the command/);
    // An earlier refusal is not the answer to this request.
    node.past = [{ ...line, txn_id: node.document.config.index, reason }];
    assert.match((await order()).err, /the manager has carried out the command/);
  });
});

Deno.test("--wait exits immediately while HA is disarmed, when requests have no effect", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    node.document = { ...node.document, ha: { ...node.document.ha, mode: "disarmed" } };
    const stop = await cli(["ha", "stop", "exec:web", "--wait", "30"]);
    assert.equal(stop.code, 1, stop.err);
    assert.match(stop.err, /HA is disarmed, so nothing happens until you run pentad ha arm/);
    assert.match(node.text("ha/resources.cfg"), /state stopped/);
    const start = done(await cli(["ha", "start", "exec:web"]));
    assert.match(start.err, /HA is disarmed: nothing starts or stops until you run pentad ha arm/);
  });
});

Deno.test("ha log shows a resource's history, with the chain of causes and this node's messages", async () => {
  await withDaemon(async ({ node, cli }) => {
    const at = { time: 1_790_000_000, author: "ha@nodeB" };
    node.story.push(
      {
        txn_id: 7,
        ...at,
        about: "node",
        text: "nodeA: online → fence",
        code: "heartbeat.silent",
        why: "nodeA was silent",
        cause: null,
      },
      {
        txn_id: 9,
        ...at,
        about: "resource",
        text: "fence on nodeA → started on nodeB",
        code: "ha.placed",
        why: "score \x1b[2J",
        cause: 0,
      },
    );
    node.say("exec-web started  (exec:web started on nodeA)", { stream: "ha" });
    node.say("exec-web2 started  (exec:web2 started on nodeA)", { stream: "ha" });
    const human = { terminal: true, env: { NO_COLOR: "1" } };
    const { out } = done(await cli(["ha", "log", "exec:web", "--limit", "5"], human));
    assert.match(out, /TIME +TXN +WHAT/);
    assert.match(out, /0x9 +fence on nodeA → started on nodeB +score \\x1b\[2J +ha\.placed/);
    const chain = out.slice(out.indexOf("causes of the current state, newest first:\n")).split(
      "\n",
    );
    assert.match(chain[1] ?? "", /^\d.*fence on nodeA → started on nodeB.* {3}ha\.placed$/);
    const led = /^ {2}└ \d.* nodeA: online → fence: nodeA was silent {3}heartbeat\.silent$/;
    assert.match(chain[2] ?? "", led);
    assert.match(out, /events on nodeA:\n.*exec-web started/);
    assert.ok(!out.includes("exec-web2"));
    assert.deepEqual(node.calls.at(-1), { resourceLog: { id: "exec:web", limit: 5 } });
    const [web] = node.document.resources;
    assert.ok(web);
    node.document = { ...node.document, resources: [{ ...web, id: "exec:web", node: "nodeB" }] };
    assert.match(
      done(await cli(["ha", "log", "exec:web"])).err,
      /to see restarts on "nodeB", run pentad ha log exec:web on that node/,
    );
    const document = json(await cli(["ha", "log", "exec:web", "--json"]));
    assert.equal(document.schema, "pentad.story/1");
    assert.deepEqual(document.lines, node.story);
    node.story.length = 0;
    assert.equal((await cli(["ha", "log", "exec:none"])).code, 9);
    assert.equal((await cli(["ha", "log", "none"])).code, 9);
  });
});

Deno.test("ha disarm and arm explain the consequences, are refused during a move, and support --wait", async () => {
  await withDaemon(async ({ node, cli }) => {
    const set = (change: Partial<typeof node.document>) => {
      node.document = { ...node.document, ...change };
    };
    const dry = await cli(["ha", "disarm", "--dry-run"]);
    assert.equal(dry.code, 10);
    assert.match(dry.out, /1 resource keeps running without a lease or a watchdog/);
    assert.equal(node.text("ha/crm_commands"), "");
    assert.match(done(await cli(["ha", "disarm"])).err, /requested: 1 resource keeps running/);
    assert.equal(node.text("ha/crm_commands"), "disarm\n");
    const late = await cli(["ha", "disarm", "--wait", "1"]);
    assert.equal(late.code, 8);
    assert.match(late.err, /HA is armed, and is waiting for nodeA, nodeB/);
    const [web] = node.document.resources;
    assert.ok(web);
    set({ resources: [{ ...web, state: "relocate" }] });
    const moving = await cli(["ha", "disarm"]);
    assert.equal(moving.code, 7);
    assert.ok(moving.err.includes("ha.not-settled"));
    set({
      resources: [web],
      nodes: node.document.nodes.map((each) => ({ ...each, armed: false })),
    });
    set({ ha: { ...node.document.ha, mode: "disarmed", unguarded: ["nodeA", "nodeB"] } });
    set({ resources: [{ ...web, state: "fence" }] });
    assert.match(done(await cli(["ha", "disarm", "--wait", "9"])).err, /HA is disarmed/);
    set({ resources: [web] });
    assert.equal((await cli(["ha", "disarm", "--dry-run"])).code, 0);
    for (
      const words of [["ha", "relocate", "exec:web", "nodeB"], ["node", "maintenance", "nodeB"]]
    ) {
      if (words[0] === "ha") done(await cli(["ha", "add", "exec:web", "--command", "x"]));
      const refused = await cli(words);
      assert.equal(refused.code, 7, words.join(" "));
      assert.ok(refused.err.includes("ha.disarmed"), refused.err);
    }
    assert.ok((await cli(["node", "confirm-dead", "nodeC", "--yes"])).err.includes("ha.disarmed"));
    const stop = await cli(["node", "ok-to-stop", "nodeA"]);
    assert.equal(stop.code, 7);
    assert.match(stop.err, /HA is disarmed, so exec:web would not start elsewhere/);
    const status = await cli(["status"]);
    assert.equal(status.code, 3);
    assert.match(status.out, /^prod-a {3}quorate .* {3}HA DISARMED {3}/);
    assert.match(
      status.out,
      /! ha\.disarmed {2}HA is disarmed: nothing is started.*fix: run pentad ha arm/,
    );
    set({ ha: { ...node.document.ha, mode: "arming", unguarded: ["nodeB"] } });
    const arming = await cli(["ha", "arm", "--wait", "1"]);
    assert.equal(arming.code, 8);
    assert.match(arming.err, /HA is arming, and is waiting for nodeB/);
    assert.match((await cli(["status"])).out, /! ha\.arming {2}nodeB has not confirmed its lease/);
    set({ ha: { ...node.document.ha, mode: "armed", unguarded: [] } });
    assert.match(done(await cli(["ha", "arm", "--wait", "9"])).err, /HA is armed/);
  });
});
