/** The two promises of `protect/server/DESIGN.md`, with an accident at every moment; and the refusals. */
import assert from "node:assert/strict";
import type { NetworkSetup } from "../../../mod/base/server/network/setup.ts";
import { PROTECTED_FILE } from "../../../mod/base/tree_paths.ts";
import { RESOURCES_FILE, RULES_FILE } from "../../../mod/ha/mod.ts";
import { NOTIFICATIONS_FILE } from "../../../mod/operations/files/notification_targets.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { parsePlans } from "../../../mod/operations/protect/plan.ts";
import { findDifferences } from "../../../mod/operations/protect/server/differences.ts";
import { warnOfUnknownWaivers } from "../../../mod/operations/protect/server/waivers.ts";
import { promised } from "../../support/promised.ts";
import { type Name, setNode } from "../interrupted/pair.ts";
import { NEW_MAC, ServerWorld, SURVEY } from "./server_world.ts";

const REMOTE = { service: "server:office", source: "root@office" };
const OWN_HOST = { service: "server:office", address: "192.0.2.60/24" };
const OWN_ADDRESS = { service: "server:office", address: "192.0.2.50/24" };
const COMPARISON = "comparing its units and ports";
const LAST_COPY_BACK = "copying the last changes back";

const ACCIDENTS: Readonly<Record<string, (world: ServerWorld, by: Name) => unknown>> = {
  "the host loses power": ({ pair }, by) => pair.kill(by),
  "the source loses power": (world) => world.outage = 1,
  "it is cancelled": ({ pair }, by) =>
    pair[by].request("DELETE", `/v1/operations/${openOperations(pair.node)[0]?.id}`),
};

const PROXMOX_ACCIDENTS: typeof ACCIDENTS = {
  ...ACCIDENTS,
  "somebody presses Start": (world) => {
    world.proxmox?.pressStart();
    world.manage();
  },
};

/** The request, the tasks that fail, and how `protect` ends if nothing else happens. */
const COURSES = [
  ["protect and unprotect", REMOTE, [], "done"],
  ["a node hands its address over, and back", OWN_ADDRESS, [], "done"],
  ["a failed last copy", REMOTE, ["copying the last changes"], "undone"],
  ["a failed comparison", REMOTE, [COMPARISON], "undone"],
  ["a failed comparison, on a node", OWN_HOST, [COMPARISON], "undone"],
  ["a failed way back", REMOTE, [COMPARISON, LAST_COPY_BACK], "failed"],
  ["on Proxmox VE, there and back", REMOTE, [], "done"],
  ["on Proxmox VE, the last copy fails", REMOTE, ["copying the last changes"], "undone"],
  ["on Proxmox VE, the comparison fails", REMOTE, [COMPARISON], "undone"],
] as const;

function expectServing(world: ServerWorld, side: string, where = ""): void {
  promised(world.wrongs.size === 0, `${where}: ${[...world.wrongs]}`);
  assert.deepEqual(world.serving, [side], where);
  if (world.proxmox === null || side === "server") return;

  const { node } = world.pair;
  world.proxmox.pressStart();
  promised(!world.proxmox.isRunning, `${where}: the container starts beside its source`);
  assert.doesNotMatch(world.proxmox.definition, /^(net0|lock: create)/m, where);
  assert.doesNotMatch(
    `${[...node.tree.keys()]} ${node.text(RESOURCES_FILE)}`,
    /server-office|ct: 100/,
    where,
  );
}

for (const [name, request, failing, usual] of COURSES) {
  const hasProxmox = name.startsWith("on Proxmox VE");
  const accidents = hasProxmox ? PROXMOX_ACCIDENTS : ACCIDENTS;
  const run = async (accident: string, moment: number) => {
    using world = new ServerWorld(hasProxmox);
    const where = `${accident} at moment ${moment}`;
    let moments = 0;
    world.failing = failing;
    world.onMoment = (by, task) => {
      // Until its first failure, a course is the same as the first one.
      const isNew = moments > 0 || request !== REMOTE && world.isParked ||
        failing.length === 0 && world.proxmox?.owner !== undefined ||
        task === (failing.at(0) ?? "preparing office");
      if (isNew && ++moments === moment) accidents[accident]?.(world, by);
    };

    const { status, why } = await world.request("/v1/protect", request);
    if (moment === 0) assert.equal(status, usual, why);
    expectServing(world, status === "undone" ? "source" : "server", where);
    if (status !== "done") return moments;

    const back = await world.request("/v1/unprotect", { service: "office" });
    if (moment === 0) assert.equal(back.status, "done", back.why);
    expectServing(world, back.status === "done" ? "source" : "server", where);
    return moments;
  };

  Deno.test(`${name}: one side serves, with every write, after an accident at any moment`, async () => {
    const moments = await run("nothing", 0);
    assert.ok(moments > 0);
    for (let moment = 1; moment <= moments; moment++) {
      await Promise.all(Object.keys(accidents).map((accident) => run(accident, moment)));
    }
  });
}

Deno.test("the other host ends the pause if the first one never returns", async () => {
  for (const fatal of ["parking office", "copying the last changes", LAST_COPY_BACK]) {
    using world = new ServerWorld();
    world.revives = false;
    world.failing = fatal === LAST_COPY_BACK ? [COMPARISON] : [];
    world.onMoment = (by, task) => by === "nodeA" && task === fatal && world.pair.kill(by);

    await world.request("/v1/protect", REMOTE);
    expectServing(world, fatal === LAST_COPY_BACK ? "source" : "server", fatal);
  }
});

Deno.test("a server that has run during the last copy back is not removed", async () => {
  using world = new ServerWorld();
  const { node } = world.pair;
  await world.request("/v1/protect", REMOTE);
  world.onMoment = (_by, task) => {
    if (task !== LAST_COPY_BACK) return;
    const stopped = node.text(RESOURCES_FILE);
    for (const text of [stopped.replace("state stopped", "state started"), stopped]) {
      node.put(RESOURCES_FILE, text);
      world.manage();
    }
  };

  const { why } = await world.request("/v1/unprotect", { service: "office" });
  expectServing(world, "server");
  assert.match(why, /may have run since/);
});

Deno.test("after a failed way back, unprotect still returns the server", async () => {
  using world = new ServerWorld();
  world.failing = [COMPARISON, "copying the files back"];
  assert.equal((await world.request("/v1/protect", REMOTE)).code, "ha.source-parked");

  world.failing = [];
  await world.request("/v1/unprotect", { service: "server:office" });
  expectServing(world, "source");
});

Deno.test("a server does not take an address at which the cluster reaches its node", async () => {
  using world = new ServerWorld();
  world.nodeAddresses = ["10.0.0.1/8", "192.0.2.7/24", "192.0.2.1/24"];
  const { why } = await world.request("/v1/protect", { ...OWN_HOST, address: "192.0.2.1/24" });
  assert.match(why, /readdress nodeA --link 192.0.2.7:5405 --peer 192.0.2.7:5406/);
  expectServing(world, "source");
});

Deno.test("a server is not left waiting for a node that dies on the way back", async () => {
  using world = new ServerWorld();
  const { pair } = world;
  await world.request("/v1/protect", OWN_ADDRESS);
  world.holder = "nodeB";
  world.manage();
  world.revives = false;
  world.onMoment = (by) =>
    by === "nodeA" && /nodes nodeA$/m.test(pair.node.text(RULES_FILE)) && pair.kill(by);

  const { why } = await world.request("/v1/unprotect", { service: "office" });
  assert.match(why, /nodeA, which is down.*gone for good.* tar /s);
  expectServing(world, "server");
});

Deno.test("a node is not parked while notifications need its services", async () => {
  const cases = [
    ["mail: ann\n\tto ann@example.org\n\tserver localhost:25", "tcp/25", true],
    ["mail: ann\n\tto ann@example.org\n\tserver smtp.example.org", "tcp/25", false],
    ["webhook: ann\n\turl http://127.0.0.1/hook", "tcp/80", true],
    ["script: ann\n\tcommand /usr/local/bin/page", "tcp/25", true],
    ["script: ann\n\tcommand /usr/local/bin/page", "tcp/80", false],
  ] as const;
  for (const [target, port, isRefused] of cases) {
    using world = new ServerWorld();
    world.survey = { ...SURVEY, workload: { units: [], ports: [port] } };
    world.pair.node.put(NOTIFICATIONS_FILE, `${target}\n`);
    const { why = "" } = await world.request("/v1/protect", { ...OWN_HOST, plan_only: true });
    assert.match(why, isRefused ? /--waive notify:ann/ : /^$/, target);
  }
});

Deno.test("a parked node gets no service whose units might not start", async () => {
  using world = new ServerWorld();
  await world.request("/v1/protect", OWN_HOST);
  assert.match((await world.request("/v1/protect", { service: "nginx" })).why, /are parked/);
});

Deno.test("options that do not fit a server are refused", async () => {
  const cases = [
    [{ service: "nginx" }, /call the service server:NAME/],
    [{ service: "vm:100" }, /call the service server:NAME/],
    [{ service: "server:../etc" }, /name/],
    [{ source: undefined }, /--source root@HOST/],
    [{ source: "-oPort=1" }, /not a login/],
    [{ source: "ann@office" }, /not a login/],
    [{ source: "office:65536" }, /not a login/],
    [{ address: "192.0.2.9/24" }, /keeps the address/],
    [{ name: "other" }, /leave out --name/],
    [{ data: ["/srv"] }, /all its units, files and jobs/],
    [{ recover_on: "storage" }, /would keep the server's address/],
  ] as const;
  for (const [options, why] of cases) {
    using world = new ServerWorld();
    assert.match((await world.request("/v1/protect", { ...REMOTE, ...options })).why, why);
  }
});

const SETUP: NetworkSetup = {
  commands: [],
  mtu: 1500,
  resolver: { servers: [], domains: [] },
  needsMac: false,
  hasRouter: false,
  hasTunnel: false,
  manager: { name: "ifupdown" },
};

Deno.test("a member is refused if it is too old for servers, or for this network", async () => {
  using world = new ServerWorld();
  const network = { ...SURVEY.network, usesDhcp: true, isPortable: false, setup: SETUP };
  world.survey = { ...SURVEY, network };
  setNode(world.pair.node, "nodeB", { version: "0.3.0" });
  assert.match((await world.request("/v1/protect", REMOTE)).why, /nodeB is too old for whole/);

  setNode(world.pair.node, "nodeB", { version: "0.4.0" });
  assert.match((await world.request("/v1/protect", REMOTE)).why, /too old for the network/);

  await world.request("/v1/protect", { ...REMOTE, waive: ["dhcp"] });
  assert.match(world.pair.node.text(RESOURCES_FILE), /addressing static/);
});

Deno.test("a lease on a bond is renewed with the source's MAC", async () => {
  using world = new ServerWorld();
  for (const name of ["nodeA", "nodeB"]) setNode(world.pair.node, name, { version: "0.5.0" });
  const network = { ...SURVEY.network, usesDhcp: true, isPortable: false, setup: SETUP };
  world.survey = { ...SURVEY, network };
  assert.equal((await world.request("/v1/protect", REMOTE)).status, "done");

  const resources = world.pair.node.text(RESOURCES_FILE);
  assert.ok(resources.includes(`mac ${network.mac}`));
  assert.doesNotMatch(resources, /addressing/);
});

Deno.test("only a server that renews a lease has its source's MAC", async () => {
  for (const usesDhcp of [true, false]) {
    using world = new ServerWorld();
    world.survey = { ...SURVEY, network: { ...SURVEY.network, usesDhcp } };
    assert.equal((await world.request("/v1/protect", REMOTE)).status, "done");

    const resources = world.pair.node.text(RESOURCES_FILE);
    assert.equal(resources.includes(`mac ${SURVEY.network.mac}`), usesDhcp);
    assert.doesNotMatch(resources, /addressing/);
  }
});

Deno.test("a server is privileged only if its first command says so", async () => {
  for (const privileged of [true, false]) {
    using world = new ServerWorld();
    await world.request("/v1/protect", { ...REMOTE, privileged });
    const { why = "" } = await world.request("/v1/protect", { ...REMOTE, privileged: true });

    assert.equal(why.includes("--privileges host"), !privileged);
    assert.equal(world.pair.node.text(RESOURCES_FILE).includes("privileges host"), privileged);
    assert.equal(world.pair.node.text(RESOURCES_FILE).includes("network_gate 1"), !privileged);
  }
});

Deno.test("a server keeps its source's MAC on request, and then has lost nothing", async () => {
  using world = new ServerWorld();
  for (const name of ["nodeA", "nodeB"]) setNode(world.pair.node, name, { version: "0.5.0" });
  world.survey = { ...SURVEY, network: { ...SURVEY.network, setup: SETUP } };
  await world.request("/v1/protect", { ...REMOTE, keep_mac: true });

  assert.ok(world.pair.node.text(RESOURCES_FILE).includes(`mac ${SURVEY.network.mac}`));
  assert.deepEqual(parsePlans(world.pair.node.text(PROTECTED_FILE))?.map(findDifferences), [null]);
});

Deno.test("what a server has lost stays on record", async () => {
  using world = new ServerWorld();
  world.survey = { ...SURVEY, notes: ["it has no backup disk"] };
  await world.request("/v1/protect", { ...REMOTE, waive: ["firewall"] });

  const [found] = parsePlans(world.pair.node.text(PROTECTED_FILE))?.map(findDifferences) ?? [];
  assert.deepEqual([found?.waived, found?.lost], [["firewall"], [
    "it has no backup disk",
    NEW_MAC,
  ]]);
});

Deno.test("a misspelt waiver gets a warning that names the valid ones", async () => {
  using world = new ServerWorld();
  const first = await world.request("/v1/protect", { ...REMOTE, waive: ["firewal", "mtu"] });
  assert.equal(first.status, "done");
  assert.match(first.notes.join("\n"), /warning: --waive firewal has no effect.* firewall, /);
  const later = await world.request("/v1/protect", { ...REMOTE, waive: ["port:80"] });
  assert.match(later.notes.join("\n"), /warning: --waive port:80 has no effect.* port:tcp\/N, /);

  const manual = Deno.readTextFileSync(
    new URL("../../../docs/reference/whole-servers.md", import.meta.url),
  );
  const table = /^\| key \| what you accept \|$.*?\n\n/ms.exec(manual)?.[0] ?? "";
  const keys = table.match(/(?<=^\| (?:`[^`]+`, )*`)[^`]+/gm) ?? [];
  assert.ok(keys.length > 20);
  assert.deepEqual(warnOfUnknownWaivers([...keys, "mount:/snap/*", "port:*", "*"]), []);
});

Deno.test("a revoked waiver leaves no line in the status", async () => {
  using world = new ServerWorld();
  const obstacles = ["a", "b"].map((name) => (
    { key: `device:/dev/${name}`, what: `it lacks ${name}`, remedy: "", isWaivable: true }
  ));
  world.survey = { ...SURVEY, obstacles, notes: ["it has no backup disk"] };
  await world.request("/v1/protect", { ...REMOTE, waive: obstacles.map(({ key }) => key) });
  await world.request("/v1/protect", { ...REMOTE, revoke: ["device:/dev/a"] });

  const [found] = parsePlans(world.pair.node.text(PROTECTED_FILE))?.map(findDifferences) ?? [];
  assert.deepEqual(found?.waived, ["device:/dev/b"]);
  assert.deepEqual(found?.lost, ["accepted: it lacks b", "it has no backup disk", NEW_MAC]);
});

Deno.test("the record of a dry run says that it has only planned", async () => {
  using world = new ServerWorld();
  const { pair } = world;
  for (const isPlanOnly of [true, false]) {
    const input = { ...REMOTE, plan_only: isPlanOnly };
    const { id } = await (await pair.nodeA.request("POST", "/v1/protect", input)).json();
    await pair.until(() => Promise.resolve(openOperations(pair.node).length === 0));
    const { status, progress } = readOperation(pair.node, id) ?? {};
    assert.deepEqual([status, progress], ["done", isPlanOnly ? "planned" : ""]);
  }
});

Deno.test("the plan of unprotect says what becomes of a changed address", async () => {
  const cases = [
    [true, /office takes the server's present address, 192.0.2.51\/24/],
    [false, /takes the address 192.0.2.50\/24 back, and NOT 192.0.2.51\/24/],
  ] as const;
  for (const [isPortable, line] of cases) {
    using world = new ServerWorld();
    world.survey = { ...SURVEY, network: { ...SURVEY.network, isPortable } };
    await world.request("/v1/protect", REMOTE);
    const { node } = world.pair;
    node.put(RESOURCES_FILE, node.text(RESOURCES_FILE).replace("192.0.2.50/", "192.0.2.51/"));

    const { status, notes } = await world.request("/v1/unprotect", { service: "office" });
    assert.equal(status, "done");
    assert.match(notes.join("\n"), line);
  }
});
