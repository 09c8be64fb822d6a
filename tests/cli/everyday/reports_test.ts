/** What the everyday commands report: all that affects a service, and nothing that is over. */
import assert from "node:assert/strict";
import { OUTDATED } from "../../../mod/base/problem/running_faults.ts";
import type { ResourceStatus, StatusDocument } from "../../../mod/node/view.ts";
import { PROTECTED, withVerdict } from "../../api/fakes/verdicts.ts";
import { cli as runAlone, done, withDaemon, type World } from "../world.ts";

const CRASH = "its main process is no longer running: exit status 78";

function readScreen(name: string): StatusDocument {
  return JSON.parse(Deno.readTextFileSync(new URL(`../screens/${name}.json`, import.meta.url)));
}

function changeResources({ node }: World, change: Partial<ResourceStatus>): void {
  const resources = node.document.resources.map((each) => ({ ...each, ...change }));
  node.document = { ...node.document, resources };
}

function setStandby({ node }: World, state: string): void {
  const nodes = node.document.nodes.map((each) => each.self ? each : { ...each, state });
  node.document = { ...node.document, nodes };
}

/** Runs `body` while `exec:web` is defined, and runs on nodeA. */
async function withWeb(body: (world: World) => Promise<void>): Promise<void> {
  await withDaemon(async (world) => {
    done(await world.cli(["ha", "add", "exec:web", "--command", "x"]));
    await body(world);
  });
}

Deno.test("status NAME tells of a missing host or witness, also beside a warning of its own", async () => {
  const screens = {
    "both-lost": /\nnginx may be down: nodeB [^]*witness does not answer[^]*Start nodeB/,
    "sole-survivor": /witness does not answer either[^]*nginx runs on nodeB, but has no standby/,
    "standby-dead": /nginx runs on nodeB, but has no standby/,
    "witness-missing": /The witness .*does not answer/,
    "failover": /nginx is moving to nodeB/,
  };
  await withDaemon(async (world) => {
    for (const [name, cause] of Object.entries(screens)) {
      world.node.document = readScreen(name);
      changeResources(world, { crash_loops: ["nodeA"] });
      const { out } = await world.cli(["status", "nginx", "-o", "table"]);
      assert.match(out, new RegExp(`${cause.source}[^]*keeps failing`), name);
    }

    world.node.document = readScreen("healthy");
    assert.doesNotMatch(done(await world.cli(["status", "nginx", "-o", "table"])).out, /\n\n/);
  });
});

Deno.test("status NAME does not tell another service's outage as its own", async () => {
  await withDaemon(async ({ node, cli }) => {
    const status = readScreen("both-lost");
    const protection = { ...PROTECTED, code: "ha.unprotected", cause: "quorum" } as const;
    const api = { id: "exec:api", node: "nodeA", reason: "", detail: "" };
    const resources = [
      ...status.resources,
      {
        ...api,
        state: "started",
        wanted: "started",
        protection: { ...protection, service: api.id },
      },
    ];
    node.document = { ...status, resources };

    const { code, out } = await cli(["status", "api", "-o", "table"]);
    assert.equal(code, 4);
    assert.match(out, /api runs on nodeA, but has no standby[^]*Start nodeB/);
    assert.doesNotMatch(out, /nginx/);
  });
});

Deno.test("a service's own warning does not hide a verdict whose cause lies elsewhere", async () => {
  await withDaemon(async (world) => {
    const exposed = { cause: "proof", reason: "nodeB holds no lease", remedy: "start nodeB" };
    const status = withVerdict({ ...PROTECTED, ...exposed, code: "ha.unprotected" });
    world.node.document = { ...status, ha: { ...status.ha, unguarded: ["nodeB"] } };
    changeResources(world, { crash_loops: ["nodeA"] });
    assert.match((await world.cli(["status", "web"])).out, /\n! .*nodeB holds no lease/);
  });
});

Deno.test("a node's name may be typed in any letter case", async () => {
  await withWeb(async (world) => {
    const run = (line: string, wait = "60") => world.cli([...line.split(" "), "--wait", wait]);
    for (const command of ["move web", "ha relocate exec:web", "ha migrate exec:web"]) {
      assert.match(done(await run(`${command} NODEA`)).err, /is already on "?nodeA/);
    }
    assert.match((await run("explain web --not-on nodea")).out, /^exec:web is on nodeA/);
    assert.equal((await run("move web nodeZ")).code, 9);

    // The node is not empty, although no resource is on a node with the typed spelling.
    setStandby(world, "maintenance");
    changeResources(world, { node: "nodeB" });
    assert.match((await run("node maintenance nodeb", "1")).err, /still on "nodeB": exec:web/);
  });
});

Deno.test("the error of an earlier run is not shown as a current one", async () => {
  await withWeb(async (world) => {
    changeResources(world, { detail: CRASH, running_s: 1 });
    assert.match((await world.cli(["status", "web"])).out, /\n {2}last error +its main process/);
    const start = () => world.cli(["start", "web", "--wait", "1"]);
    assert.match((await start()).err, /web is running on nodeA\n/);

    changeResources(world, { state: "request_start" });
    assert.match((await start()).err, /web is starting on nodeA \(last error: its main process/);

    changeResources(world, { state: "started", detail: OUTDATED });
    assert.match((await world.cli(["status", "web"])).out, /\n {2}detail +it still runs with/);
  });
});

Deno.test("while HA is disarmed, stop says that its request stays, and status says why", async () => {
  await withWeb(async (world) => {
    const { node, cli } = world;
    node.document = { ...node.document, ha: { ...node.document.ha, mode: "disarmed" } };
    const stop = await cli(["stop", "web", "--wait", "30"]);
    assert.equal(stop.code, 1);
    assert.match(stop.err, /Your request stays, and takes effect then[^]*fix +run pentad ha arm/);
    assert.doesNotMatch(stop.err, /Stopping web/);
    assert.match(node.text("ha/resources.cfg"), /state stopped/);

    changeResources(world, { wanted: "stopped" });
    const { code, out } = await cli(["status", "web"]);
    assert.equal(code, 3);
    assert.match(out, /HA is disarmed[^]*pentad ha arm/);
  });
});

Deno.test("emptying the last node says at once why its services cannot leave", async () => {
  await withWeb(async (world) => {
    const empty = async () => done(await world.cli(["node", "maintenance", "nodeA"])).err;
    assert.doesNotMatch(await empty(), /cannot leave/);

    setStandby(world, "maintenance");
    assert.match(await empty(), /exec:web cannot leave "nodeA".*pentad node maintenance nodeB off/);
    assert.match((await world.cli(["move", "web", "nodeB"])).err, /"nodeB" is in maintenance/);
  });
});

Deno.test("a subcommand that lacks its command gets the whole command as a suggestion", async () => {
  assert.match((await runAlone(["reload", "web"])).err, /did you mean "ha reload"\?/);
  assert.match((await runAlone(["drain", "nodeA"])).err, /did you mean "node drain"\?/);
});
