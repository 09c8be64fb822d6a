/** `pentad ha … group:NAME` against a daemon. */
import assert from "node:assert/strict";
import { groupStatus } from "../../../mod/explain/mod.ts";
import type { ResourceStatus } from "../../../mod/node/view.ts";
import { createApp } from "../../../mod/api/app.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";
import { cli, done, json, type Ran, withDaemon, type World } from "../world.ts";

const HUMAN = { terminal: true, env: { NO_COLOR: "1" } };

function refused(ran: Ran, code: string, why: RegExp): void {
  assert.notEqual(ran.code, 0);
  assert.ok(ran.err.includes(code), ran.err);
  assert.match(ran.err, why);
}

/**
 * `a=started@nodeA b=stopped c=error/started`: the state, the requested state if it differs, and
 * the node.
 */
function shown(text: string): ResourceStatus[] {
  return text.split(" ").map((each) => {
    const [, name, state = "", wanted, node = null] =
      /^(\w+)=(\w+)(?:\/(\w+))?(?:@(\w+))?$/.exec(each) ?? [];
    const rest = { reason: `${name} is ${state}`, detail: "" };
    return { id: `exec:${name}`, state, wanted: wanted ?? state, node, ...rest };
  });
}

async function withGroup(body: (world: World, show: (text: string) => void) => Promise<void>) {
  await withDaemon(async (world) => {
    const { node, cli } = world;
    for (const name of ["a", "b", "c", "d"]) {
      done(await cli(["ha", "add", `exec:${name}`, "--command", "x"]));
    }
    const show = (text: string) => {
      node.document = { ...node.document, resources: shown(text) };
    };
    show("a=started@nodeA b=started@nodeA c=started@nodeA d=started@nodeB");
    done(await cli(["ha", "add", "group:shop", "--members", "exec:a, exec:b"]));
    await body(world, show);
  });
}

Deno.test("ha add, show, list and set work on a group", async () => {
  await withGroup(async ({ node, cli }, show) => {
    assert.match(node.text("ha/rules.cfg"), /^resource-affinity: group-shop\n[^]*strict 1\n$/);
    refused(
      await cli(["ha", "add", "group:shop", "--members", "exec:c,exec:d"]),
      "ha.exists",
      /sho/,
    );
    const own = await cli(["ha", "add", "group:x", "--members", "exec:c,exec:b"]);
    refused(
      own,
      "ha.bad-group",
      /"exec:b" is already in group:shop; remove it first with pentad ha set/,
    );
    refused(await cli(["ha", "add", "group:x"]), "cli.usage", /needs --members/);
    refused(await cli(["ha", "add", "group:x", "--members", ","]), "ha.bad-group", /two members/);
    const command = await cli([
      "ha",
      "add",
      "group:x",
      "--members",
      "exec:c,exec:d",
      "--unit",
      "x",
    ]);
    refused(command, "cli.usage", /--unit has no effect on "group:x"/);
    refused(await cli(["ha", "add", "exec:x", "--members", "exec:c"]), "cli.usage", /only a group/);
    const changed = done(await cli(["ha", "set", "group:shop", "--add-members", "exec:c"]));
    assert.match(changed.err, /its members: exec:a,exec:b,exec:c/);
    const list = done(await cli(["ha", "list"], HUMAN)).out;
    assert.match(
      list,
      /\ngroup:shop +started ✓ +nodeA +started +all 3 members running *\n {2}exec:a +st/,
    );
    assert.match(list, /\n {2}exec:c .*\nexec:d /);
    const status = (await cli(["status", "--full"], HUMAN)).out;
    assert.match(status, /\ngroup:shop +started/);
    const plain = done(await cli(["ha", "list"])).out;
    assert.match(plain, /\nexec:a\tstarted/, "scripts find each resource by its ID");
    show("a=started@nodeA b=error/started@nodeA c=stopped/started d=started@nodeB");
    const seen = done(await cli(["ha", "show", "group:shop"], HUMAN)).out;
    assert.match(seen, /state +error[^]*reason +b is error[^]*members, in start order/);
    const document = json(await cli(["ha", "show", "group:shop", "--json"]));
    assert.deepEqual([document.id, document.state], ["group:shop", "error"]);
    refused(await cli(["ha", "show", "group:x"]), "ha.no-such-resource", /only group:shop/);
    assert.match(done(await cli(["ha", "log", "group:shop"])).out, /^exec:a\n[^]*\nexec:c\n/);
    assert.match(
      done(await cli(["explain", "group:shop"])).out,
      /no incidents involving group:shop/,
    );
    refused(await cli(["ha", "set", "group:shop"]), "cli.usage", /nothing to change/);
    const both = ["--members", "exec:a,exec:b", "--add-members", "exec:d"];
    refused(
      await cli(["ha", "set", "group:shop", ...both]),
      "ha.bad-group",
      /either the full member list/,
    );
  });
});

Deno.test("ha start, stop and relocate of a group apply to all members", async () => {
  await withGroup(async ({ node, cli }, show) => {
    done(await cli(["ha", "set", "exec:c", "--state", "ignored"]));
    done(await cli(["ha", "set", "group:shop", "--add-members", "exec:c"]));
    const states = () =>
      [...node.text("ha/resources.cfg").matchAll(/state (\w+)/g)].map((m) => m[1]);
    done(await cli(["ha", "stop", "group:shop"]));
    assert.deepEqual(states(), ["stopped", "stopped", "ignored", "started"], "not what is ignored");
    assert.equal((await cli(["ha", "stop", "group:shop", "--wait", "1"])).code, 8);
    show("a=stopped b=stopped c=started/ignored@nodeA d=started@nodeB");
    done(await cli(["ha", "stop", "group:shop", "--wait", "9"]));
    done(await cli(["ha", "start", "group:shop"]));
    assert.deepEqual(states(), ["started", "started", "ignored", "started"]);
    show("a=started@nodeA b=error/started@nodeA c=started/ignored@nodeA d=started@nodeB");
    done(await cli(["ha", "start", "group:shop"]));
    assert.equal(node.text("ha/crm_commands"), "retry exec:b\n");
    node.put("ha/crm_commands", "");
    done(await cli(["ha", "relocate", "group:shop", "nodeB"]));
    assert.equal(node.text("ha/crm_commands"), "migrate exec:a nodeB cold\n", "the others follow");
    node.put("ha/crm_commands", "");
    show("a=started@nodeB b=started@nodeB c=started/ignored@nodeB d=started@nodeB");
    const there = done(await cli(["ha", "migrate", "group:shop", "nodeB", "--wait", "9"]));
    assert.match(there.err, /"group:shop" is running on nodeB/);
    refused(await cli(["ha", "relocate", "group:shop", "nodeZ"]), "ha.no-such-node", /nodeZ/);
  });
});

Deno.test("ha remove of a group stops it first, or keeps its members", async () => {
  await withGroup(async ({ node, cli }, show) => {
    const api = createApp(node);
    const early = await api.request("/v1/ha/groups/shop", { method: "DELETE" });
    assert.equal((await early.json()).code, "ha.group-runs");
    const kept = done(await cli(["ha", "remove", "group:shop", "--keep-members"]));
    assert.match(kept.err, /dissolved; these resources remain: exec:a, exec:b/);
    assert.match(node.text("ha/resources.cfg"), /exec: a/);
    assert.doesNotMatch(node.text("ha/rules.cfg"), /group/);
    done(await cli(["ha", "add", "group:shop", "--members", "exec:a,exec:b"]));
    const late = await cli(["ha", "remove", "group:shop", "--wait", "1"]);
    assert.equal(late.code, 8, late.err);
    assert.match(node.text("ha/rules.cfg"), /group-shop-order/, "the order is needed until then");
    show("a=stopped b=stopped c=started@nodeA d=started@nodeB");
    assert.match(
      done(await cli(["ha", "remove", "group:shop"])).err,
      /and its members were removed/,
    );
    assert.deepEqual(node.text("ha/resources.cfg").match(/exec: \w/g), ["exec: c", "exec: d"]);
    assert.doesNotMatch(node.text("ha/rules.cfg"), /group/);
  });
});

Deno.test("a removed resource leaves its group if no other member needs it", async () => {
  await withGroup(async ({ node, cli }) => {
    done(await cli(["ha", "set", "group:shop", "--add-members", "exec:c"]));
    const first = done(await cli(["ha", "remove", "exec:a"])).err;
    assert.match(first, /exec:b stops first: .*pentad ha set group:shop --remove-members exec:a/);
    const remarks = async () => json(await cli(["ha", "rules", "list", "--json"])).faults;
    assert.equal((await remarks() as unknown[]).length, 1);
    done(await cli(["ha", "set", "group:shop", "--remove-members", "exec:a"]));
    assert.deepEqual(await remarks(), []);
    done(await cli(["ha", "remove", "exec:c"]));
    assert.deepEqual(await remarks(), []);
    assert.doesNotMatch(node.text("ha/rules.cfg"), /group/, "one resource is no group");
  });
});

Deno.test("rules can name groups", async () => {
  await withGroup(async ({ node, cli }) => {
    done(await cli(["ha", "add", "group:web", "--members", "exec:c,exec:d"]));
    const names = ["--resources", "group:shop,group:web"];
    done(await cli(["ha", "rules", "add", "ordering", "first", ...names, "--strict", "1"]));
    assert.match(node.text("ha/rules.cfg"), /first\n\tresources exec:a,exec:b,exec:c,exec:d\n/);
    const back = ["--resources", "group:web,group:shop"];
    const cycle = await cli(["ha", "rules", "add", "ordering", "back", ...back]);
    refused(
      cycle,
      "ha.rule-conflict",
      /"back" and "first": exec:\w would have to start before itself/,
    );
    const dry = ["ha", "rules", "set", "first", "--resources", "group:shop,exec:d", "--dry-run"];
    assert.ok([0, 10].includes((await cli(dry)).code));
  });
});

Deno.test("--dry-run of changes to a group writes nothing", async () => {
  await withGroup(async ({ node, cli }) => {
    const before = [node.text("ha/rules.cfg"), node.text("ha/resources.cfg")];
    const near = ["--members", "exec:c,exec:d", "--dry-run"];
    const add = await cli(["ha", "add", "group:web", ...near]);
    assert.equal(add.code, 10, add.err);
    assert.match(add.out, /rule "group-web": the rule's other resources are on that node/);
    const bad = await cli(["ha", "add", "group:web", "--members", "exec:b,exec:c", "--dry-run"]);
    refused(bad, "ha.bad-group", /exec:b/);
    const stop = await cli(["ha", "stop", "group:shop", "--dry-run"]);
    assert.equal(stop.code, 10, stop.err);
    assert.match(stop.out, /exec:a[^]*will stop after exec:b/);
    assert.equal((await cli(["ha", "relocate", "group:shop", "nodeB", "--dry-run"])).code, 10);
    assert.equal((await cli(["ha", "remove", "group:shop", "--dry-run"])).code, 10);
    const keeps = await cli(["ha", "remove", "group:shop", "--keep-members", "--dry-run"]);
    assert.equal(keeps.code, 0, keeps.err);
    const set = ["ha", "set", "group:shop", "--remove-members", "exec:b", "--dry-run"];
    refused(await cli(set), "ha.bad-group", /at least two members/);
    assert.deepEqual([node.text("ha/rules.cfg"), node.text("ha/resources.cfg")], before);
  });
});

Deno.test("retrying a completed change to a group changes nothing", async () => {
  const node = new FakeNode();
  const app = createApp(node);
  node.put("ha/resources.cfg", "exec: a\n\tcommand a\nexec: b\n\tcommand b\n");
  const headers = { "Idempotency-Key": "00000000000000aa" };
  const send = async (method: string, path: string, ask?: unknown, more = {}) => {
    const body = ask === undefined ? {} : { body: JSON.stringify(ask) };
    return (await app.request(`/v1/ha/groups${path}`, { method, headers: more, ...body })).status;
  };
  const shop = { name: "shop", members: ["exec:a", "exec:b"] };
  assert.equal(await send("POST", "", shop), 201);
  assert.equal(await send("POST", "", shop), 409);
  assert.equal(await send("POST", "", shop, headers), 201);
  assert.equal(await send("DELETE", "/shop?keep_members=true"), 200);
  assert.equal(await send("DELETE", "/shop?keep_members=true"), 404);
  assert.equal(await send("DELETE", "/shop?keep_members=true", undefined, headers), 200);
});

Deno.test("invalid group commands are refused before the daemon is contacted", async () => {
  refused(await cli(["ha", "set", "group:..", "--state", "x"]), "cli.usage", /choices/);
  refused(await cli(["ha", "show", "group:.."]), "ha.no-such-resource", /has an invalid name/);
});

for (
  const [members, expected] of [
    ["a=started@n1 b=started@n1", "started started n1: all 2 members running"],
    ["a=stopped b=stopped", "stopped stopped null: 0 of 2 members running"],
    ["a=started@n1 b=stopped", "started started n1: 1 of 2 members running"],
    ["a=started@n1 b=started@n2", "relocate started null: its members are running on n1 and n2"],
    ["a=started/stopped@n1 b=stopped", "started stopped n1: a is started"],
    ["a=stopped/started b=error/started@n1", "error started null: b is error"],
    [
      "a=request_start/started@n1 b=stopped/started",
      "request_start started null: a is request_start",
    ],
    ["a=stopped b=started/ignored@n1", "stopped stopped n1: 1 of 2 members running"],
  ] as const
) {
  Deno.test(`groupStatus(): ${members}`, () => {
    const { state, wanted, node, reason } = groupStatus({ id: "group:g" }, shown(members));
    assert.equal(`${state} ${wanted} ${node}: ${reason}`, expected);
  });
}
