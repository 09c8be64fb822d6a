/** `pentad ha check …`, and health checks in imports and cluster files, against a daemon. */
import assert from "node:assert/strict";
import { splitWords } from "../../../mod/base/text/words.ts";
import { Client } from "../../../mod/cli/client/client.ts";
import { setMode, setNode } from "../../operations/interrupted/manager.ts";
import { cli as withoutDaemon, done, type Ran, withDaemon, type World } from "../world.ts";

const FILE = "ha/checks.cfg";
const PORT = "ha check add tcp port --address 127.0.0.1:80 --resources exec:web";

function refused(ran: Ran, code: string, why: RegExp): void {
  assert.notEqual(ran.code, 0);
  assert.ok(ran.err.includes(code), ran.err);
  assert.match(ran.err, why);
}

function withWeb(test: (run: (line: string) => Promise<Ran>, world: World) => Promise<void>) {
  return withDaemon(async (world) => {
    const run = (line: string) => world.cli(line.split(" "));
    done(await run("ha add exec:web --command httpd"));
    await test(run, world);
  });
}

Deno.test("ha check add, set, list and remove", async () => {
  await withWeb(async (run, { node }) => {
    assert.equal((await run(`${PORT} --dry-run`)).code, 10);
    assert.equal(node.read(FILE), null);
    done(await run(`${PORT} --weight -20 --runs-on all`));
    done(await run(`${PORT} --if-missing`));
    done(await run("ha check set port --interval 0.5 --runs-on="));
    assert.match(done(await run("ha check set port --interval 0.5")).err, /is unchanged/);
    assert.equal(
      node.text(FILE),
      "tcp: port\n\tresources exec:web\n\taddress 127.0.0.1:80\n\tweight -20\n\tinterval 0.5\n",
    );
    const checks = [{ check: "port", node: "nodeB", state: "failing", why: "refused" }] as const;
    node.document = { ...node.document, ha: { ...node.document.ha, checks } };
    const { out } = done(await run("ha check list"));
    assert.match(out, /port\s+tcp\s+exec:web\s+weight -20\s+nodeB\s+failing\s+refused/);
    const metrics = done(await run("metrics")).out;
    assert.match(metrics, /^pentad_ha_check_passing\{check="port",node="nodeB".*\} 0$/m);
    done(await run("ha remove exec:web"));
    assert.match(done(await run("ha check list")).err, /there is no resource "exec:web"/);
    done(await run("ha check set port --fall 3"));
    done(await run("ha check remove port"));
    assert.deepEqual(JSON.parse(done(await run("ha check list --json")).out).checks, []);
  });
});

Deno.test("ha check refuses what would not work, and writes nothing", async () => {
  await withWeb(async (run, { node, cli }) => {
    done(await run(PORT));
    const text = node.text(FILE);
    refused(await run(PORT), "ha.check-exists", /"port" already exists/);
    refused(await run("ha check remove prot"), "ha.no-such-check", /did you mean "port"/);
    refused(
      await run("ha check set port --url http://a/"),
      "ha.bad-check",
      /not a property of tcp/,
    );
    refused(await run("ha check set port --nodes nodeX"), "ha.bad-check", /no node "nodeX"/);
    refused(await run("ha check set port --groups shop"), "ha.bad-check", /no group "shop"/);
    const twoLines = ["ha", "check", "set", "port", "--comment", "a\n\tinvert 1"];
    refused(await cli(twoLines), "ha.bad-check", /control character/);
    setNode(node, "nodeB", { version: "0.1.0+1da4955c" });
    const link = "ha check add link cable --interface eth0 --resources exec:web";
    refused(await run(link), "ha.checks-unsupported", /"nodeB" runs pentad 0.1.0/);
    assert.equal(node.text(FILE), text);
    node.put("ha/checks.good", text);
    node.put(FILE, "");
    setNode(node, "nodeB", { version: "0.2.0+7b807da8" });
    refused(await run(link), "ha.bad-file", /check "port" stays in force/);
    done(await run("ha check remove port"));
    assert.match(node.text(FILE), /^#/);
  });
});

Deno.test("the commands of the manual's page work", async () => {
  const page = Deno.readTextFileSync(new URL("../../../docs/reference/checks.md", import.meta.url));
  await withWeb(async (run, { node, cli }) => {
    done(await run("ha add ip:10.0.0.5"));
    for (const [, line = ""] of page.matchAll(/^pentad ([^#\n]*)/gm)) {
      done(await cli([...splitWords(line) ?? []]));
    }
    assert.equal(node.text(FILE).match(/^\w+: /gm)?.length, 3);
  });
});

Deno.test("simulate moves a resource whose check fails, and knows its checks", async () => {
  const simulate = (name: string) => {
    const simulation = {
      profile: "fast",
      witness: true,
      nodes: [{ name: "a" }, { name: "b" }],
      resources: [{ id: "exec:web", node: "a" }],
      checks: "tcp: port\n\taddress 127.0.0.1:80\n\tresources exec:web\n\tinvert 1\n",
      events: [{ at: 1, event: "check", name, node: "a", to: "failing" }],
      seconds: 8,
    };
    return withoutDaemon(["simulate", "/file"], { files: { "/file": JSON.stringify(simulation) } });
  };
  assert.match(done(await simulate("port")).out, /leaving a for b: check "port" fails there/);
  refused(await simulate("prot"), "ha.bad-simulation", /no check "prot"/);
});

Deno.test("an import writes checks for the resources that it adds, once", async () => {
  await withDaemon(async ({ node, socket }) => {
    const client = new Client({ kind: "socket", path: socket }, () => {});
    const properties = { interface: "eth0", resources: "exec:old" };
    const checks = [{ id: "cable", kind: "link", properties }];
    const resources = [{ id: "exec:old", properties: { command: "old" } }];
    const send = (json: object) =>
      client.change("POST", "/v1/import", { json: { rules: [], files: [], checks, ...json } });
    setMode(node, "disarmed");
    await assert.rejects(send({ resources: [] }), /no resource "exec:old"/);
    await send({ resources });
    assert.equal(node.text(FILE), "link: cable\n\tinterface eth0\n\tresources exec:old\n");
    await assert.rejects(send({ resources: [] }), /check cable/);
  });
});

Deno.test("an exported check applies as no change, and a file changes and prunes checks", async () => {
  await withWeb(async (run, { node, socket }) => {
    const client = new Client({ kind: "socket", path: socket }, () => {});
    const apply = (file: object) =>
      client.change<{ changed: boolean }>("PUT", "/v1/cluster-file", {
        json: { file, prune: true },
      });
    done(await run(`${PORT} --invert yes --weight +5`));
    done(await run("ha check add http page --url http://me:hunter2@a/ --resources exec:web"));
    const { file } = await client.get<{ file: { checks: Record<string, object> } }>(
      "/v1/cluster-file",
    );
    const port = { kind: "tcp", resources: ["exec:web"], address: "127.0.0.1:80" };
    assert.deepEqual(file.checks.port, { ...port, invert: true, weight: 5 });
    assert.doesNotMatch(JSON.stringify(file), /hunter2/);
    assert.equal((await apply(file)).changed, false);
    await assert.rejects(apply({ ...file, checks: { port: { ...port, fall: 0 } } }), /"fall"/);
    const link = { kind: "link", resources: ["exec:web"], interface: "eth0" };
    await apply({ ...file, checks: { port: link } });
    assert.equal(node.text(FILE).trim(), "link: port\n\tresources exec:web\n\tinterface eth0");
  });
});

Deno.test("ha remove names the rules and checks that it leaves, and commands that work", async () => {
  await withWeb(async (run) => {
    for (const name of ["a", "b", "c", "d", "e"]) {
      done(await run(`ha add exec:${name} --command ${name}`));
    }
    const setUp = [
      "ha add group:shop --members exec:c,exec:d,exec:e",
      "ha rules add node-affinity pref --resources exec:web,exec:a --nodes nodeA",
      "ha rules add ordering order --resources exec:a,exec:web",
      "ha rules add resource-affinity front --resources exec:b --follows exec:web",
      "ha rules add node-affinity other --resources exec:b --nodes nodeA",
      PORT,
      "ha check add link cable --interface eth0 --resources exec:web,exec:a --groups shop",
    ];
    for (const line of setUp) done(await run(line));
    const tidy = async (line: string) => {
      const { err } = done(await run(line));
      const commands = [...err.matchAll(/still names .*; run pentad (.*)$/gm)].map(([, it]) => it);
      for (const command of commands) done(await run(command ?? ""));
      return commands;
    };
    assert.deepEqual(await tidy("ha remove exec:web"), [
      "ha rules set pref --resources exec:a",
      "ha rules remove order",
      "ha rules remove front",
      "ha check remove port",
      "ha check set cable --resources=exec:a",
    ]);
    assert.deepEqual(await tidy("ha remove exec:c"), ["ha set group:shop --remove-members exec:c"]);
    const dissolve = "ha remove group:shop --keep-members";
    assert.deepEqual(await tidy("ha remove exec:d"), [dissolve]);
    assert.match(done(await run("ha check list")).err, /there is no group "shop"/);
    done(await run("ha add group:shop --members exec:b,exec:e"));
    assert.deepEqual(await tidy(dissolve), ["ha check set cable --groups="]);
    done(await run("ha rules check"));
    assert.equal(done(await run("ha check list")).err, "");
  });
});
