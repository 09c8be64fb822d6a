/** `pentad simulate`, with a file and with the current state of the cluster. */
import assert from "node:assert/strict";
import { timingOf } from "../../../mod/base/timing.ts";
import { takeoverLines } from "../../../mod/cli/output/takeover_lines.ts";
import { readSimulation, simulationOf } from "../../../mod/cli/simulate/file.ts";
import { simulate } from "../../sim/harness/mod.ts";
import { cli, done, withDaemon } from "../world.ts";

const THREE = [{ name: "pve1", load: 0.2 }, { name: "pve2" }, { name: "pve3", memory: 0.5 }];
const APART = "resource-affinity: apart\n\tresources exec:web,exec:db\n\taffinity negative\n";

function fileOf(more: object = {}): string {
  return JSON.stringify({
    ...{ profile: "fast", nodes: THREE, rules: APART, seconds: 10 },
    resources: [{ id: "exec:web", node: "pve1" }, { id: "exec:db", node: "pve3" }],
    events: [{ event: "power", node: "pve1", to: "off" }],
    ...more,
  });
}

Deno.test("simulate() starts from the current placement, obeys rules, and reports who was fenced and why", () => {
  const { lines, resources, fenced, quorate } = simulate(simulationOf(readSimulation(fileOf())));
  assert.deepEqual(
    resources.map(({ id, node, runs }) => [id, node, runs]),
    [["exec:db", "pve3", true], ["exec:web", "pve2", true]],
  );
  assert.deepEqual([fenced, quorate], [["pve1"], true]);
  const codes = lines.map(({ because }) => because?.code);
  for (const code of ["ha.node-fail", "ha.fence-wait", "ha.placed"] as const) {
    assert.ok(codes.includes(code), code);
  }
});

Deno.test("simulate() starts from the current placement even if a node has no majority at first", () => {
  const nodes = ["node1", "node2", "node3"].map((name) => ({ name }));
  const resources = [{ id: "exec:db", node: "node3" }, { id: "exec:web", node: "node1" }];
  const file = fileOf({ ...{ profile: "standard", rules: "", events: [] }, nodes, resources });
  const played = simulate(simulationOf(readSimulation(file))).resources;
  assert.deepEqual(
    played.map(({ id, node, runs }) => [id, node, runs]),
    [["exec:db", "node3", true], ["exec:web", "node1", true]],
  );
});

Deno.test("a simulation starts a whole server, and counts on its network gate and on a guest's", () => {
  const members = "\tresources disk:office,ocf:office-files,server:office\n";
  const params = "device=/dev/drbd207 directory=/var/lib/pentad-services/office fstype=ext4";
  const play = (network_gate: string) => {
    const resources = [
      { id: "disk:office", copies: ["pve1", "pve2"] },
      { id: "ocf:office-files", properties: { agent: "heartbeat:Filesystem", params } },
      { id: "server:office", properties: { address: "192.0.2.4/24", network_gate } },
      { id: "vm:100", properties: { network_gate } },
    ].map((resource) => ({ ...resource, node: "pve1" }));
    const rules = `resource-affinity: together\n${members}\taffinity positive\n\n` +
      `ordering: disk-first\n${members}\tstrict 1\n`;
    const played = simulate(simulationOf(readSimulation(fileOf({ resources, rules }))));

    assert.deepEqual(played.resources.filter(({ state }) => state !== "started"), []);
    return takeoverLines(played).flatMap((line) => /of (\S+) .*proof: gate/.exec(line)?.[1] ?? []);
  };

  assert.deepEqual(play("1").sort(), [
    "disk:office",
    "ocf:office-files",
    "server:office",
    "vm:100",
  ]);
  assert.deepEqual(play("0"), []);
});

Deno.test("a simulation tells that an address is taken over before its node is proven dead", () => {
  const file = fileOf({ rules: "", resources: [{ id: "ip:192.0.2.7", node: "pve1" }] });
  assert.match(
    takeoverLines(simulate(simulationOf(readSimulation(file)))).join("\n"),
    /^takeover of ip:192.0.2.7 from pve1 after 3\.\d+ s \(proof: expiry\)\ntakeover from pve1 /,
  );
});

Deno.test("simulate() leaves a failed resource alone until it is requested again", () => {
  const resources = [{ id: "exec:web", node: "pve1" }, { id: "exec:db", failed: "disk full" }];
  const end = (events: object[]) => {
    const file = readSimulation(fileOf({ resources, events }));
    const [db, web] = simulate(simulationOf(file)).resources;
    assert.equal(web?.runs, true);
    return [db?.state, db?.runs, db?.why];
  };
  const comment = { event: "define", id: "exec:db", properties: { comment: "x" } };
  assert.deepEqual(end([comment]), ["error", false, "disk full"]);
  const wish = { event: "service", id: "exec:db" };
  const anew = [{ ...wish, state: "disabled" }, { event: "delay", seconds: 5 }];
  assert.deepEqual(end([...anew, { ...wish, state: "started" }]).slice(0, 2), ["started", true]);
});

Deno.test("a dry run does not count an earlier failure as a change", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const [web] = node.document.resources;
    assert.ok(web);
    const failed = { state: "error", node: "nodeB", reason: "disk full" };
    node.document = { ...node.document, resources: [{ ...web, ...failed }] };
    const set = await cli(["ha", "set", "exec:web", "--comment", "x", "--dry-run"]);
    assert.equal(set.code, 0, set.err);
    assert.match(set.out, /exec:web\s+error\s+\S+\s+disk full/);
    assert.equal((await cli(["ha", "start", "exec:web", "--dry-run"])).code, 10);
  });
});

Deno.test("simulate() accepts agents whose parameters are unknown on this host", () => {
  const properties = { agent: "heartbeat:IPaddr2", params: "ip=192.0.2.9 cidr_netmask=24" };
  const file = fileOf({ resources: [{ id: "ocf:vip", node: "pve1", properties }], rules: "" });
  const [vip] = simulate(simulationOf(readSimulation(file))).resources;
  assert.deepEqual([vip?.state, vip?.runs, vip?.node === "pve1"], ["started", true, false]);
});

Deno.test("simulate() runs machines on their current nodes, and takes them over", () => {
  const resources = [{ id: "vm:100", node: "pve1" }, { id: "vm:101" }, { id: "exec:web" }];
  const events = [
    { event: "define", id: "vm:102", properties: {} },
    { at: 3, event: "power", node: "pve1", to: "off" },
  ];
  const file = fileOf({ resources, events, rules: "" });
  const ran = simulate(simulationOf(readSimulation(file)));
  assert.deepEqual(ran.violations, []);
  assert.deepEqual(ran.resources.map(({ id, runs }) => [id, runs]), [
    ...[["exec:web", true], ["vm:100", true], ["vm:101", true], ["vm:102", true]],
  ]);
  assert.ok(ran.resources.every(({ node }) => node !== "pve1"));
});

Deno.test("simulate() handles every kind of event, and is deterministic", () => {
  const events = [
    { event: "migrate", id: "exec:web", node: "pve2" },
    { at: 3, event: "maintenance", node: "pve2", to: "on" },
    { event: "delay", seconds: 3 },
    { event: "maintenance", node: "pve2", to: "off" },
    { event: "service", id: "exec:db", state: "stopped" },
    { at: 10, event: "network", node: "pve3", to: "off" },
    { at: 18, event: "network", node: "pve3", to: "on" },
    { at: 22, event: "shutdown", node: "pve1", how: "poweroff" },
    { at: 24, event: "power", node: "pve1", to: "off" },
  ];
  const play = () => simulate(simulationOf(readSimulation(fileOf({ events }))));
  const first = play();
  assert.deepEqual(play(), first);
  assert.deepEqual(first.violations, []);
  const [db, web] = first.resources;
  assert.deepEqual([db?.runs, db?.wanted, web?.runs, web?.node], [false, false, true, "pve2"]);
  assert.ok(first.fenced.includes("pve3"));
});

Deno.test("simulate() hands running resources to the new daemon after a restart", () => {
  const events = [{ event: "shutdown", node: "pve1", how: "restart" }];
  const { lines, resources, fenced } = simulate(simulationOf(readSimulation(fileOf({ events }))));
  const texts = lines.filter(({ at }) => at >= 0).map(({ node, text }) => `${node} ${text}`);
  assert.ok(texts.includes("pve1 host: stop") && texts.includes("pve1 exec-web adopted"));
  assert.ok(!texts.some((text) => /exec-web (started|stopped)/.test(text)), texts.join("\n"));
  const web = resources.find(({ id }) => id === "exec:web");
  assert.deepEqual([web?.node, web?.runs, fenced], ["pve1", true, []]);
});

for (const [how, then] of [["reboot", "boot"], ["poweroff", null], ["stop", null]] as const) {
  Deno.test(`simulate() shuts a host down cleanly: ${how}`, () => {
    const events = [{ event: "shutdown", node: "pve1", how }];
    const ask = simulationOf(readSimulation(fileOf({ events, seconds: 60 })));
    const { lines, resources, fenced } = simulate(ask);
    const happened = lines.filter(({ at, text }) => at >= 0 && text.startsWith("host: "));
    assert.deepEqual(happened.map(({ node, text }) => [node, text]), [
      ["pve1", "host: shutdown"],
      ...then === null ? [] : [["pve1", `host: ${then}`]],
    ]);
    assert.deepEqual([resources.every(({ runs }) => runs), fenced], [true, []]);
  });
}

Deno.test("simulate() carries out all requests made at the same moment", () => {
  const events = [
    { event: "migrate", id: "exec:web", node: "pve2" },
    { event: "migrate", id: "exec:db", node: "pve1" },
    { event: "define", id: "exec:new", properties: {} },
    { event: "define", id: "exec:other", properties: {} },
  ];
  const { resources } = simulate(simulationOf(readSimulation(fileOf({ events, rules: "" }))));
  assert.deepEqual(resources.map(({ id, node, runs }) => [id, runs && node]).slice(0, 2), [
    ["exec:db", "pve1"],
    ["exec:new", "pve2"],
  ]);
  assert.equal(resources.find(({ id }) => id === "exec:web")?.node, "pve2");
  assert.ok(resources.every(({ runs }) => runs));
});

Deno.test("simulate() retries a request until a majority accepts it, and applies it once", () => {
  const events = [
    { event: "power", node: "pve1", to: "off" },
    { event: "power", node: "pve2", to: "off" },
    { event: "service", id: "exec:web", state: "stopped" },
    { event: "migrate", id: "exec:db", node: "pve1" },
    { at: 40, event: "power", node: "pve1", to: "on" },
    { event: "power", node: "pve2", to: "on" },
  ];
  for (const off of ["pve1", "pve2"]) {
    const nodes = [{ name: "pve1" }, { name: "pve2" }];
    const resources = [{ id: "exec:web", node: "pve1" }, { id: "exec:db", node: "pve2" }];
    const mine = events.filter((each) => each.event !== "power" || each.node === off);
    const file = fileOf({ nodes, resources, rules: "", events: mine, seconds: 30 });
    const { lines, ...end } = simulate(simulationOf(readSimulation(file)));
    const [db, web] = end.resources;
    assert.deepEqual([web?.wanted, web?.runs, db?.runs, db?.node], [false, false, true, "pve1"]);
    const moves = lines.filter(({ at, text }) => at > 0 && text.startsWith("exec-db: relocate"));
    assert.equal(moves.length, 1, lines.map(({ at, text }) => `${at} ${text}`).join("\n"));
  }
});

Deno.test("readSimulation() orders events by time, not by their position in the file", () => {
  const events = [
    { at: 9, event: "remove", id: "exec:web" },
    { at: 5, event: "service", id: "exec:web", state: "stopped" },
    { at: 12, event: "define", id: "exec:web", properties: {} },
    { event: "migrate", id: "exec:web", node: "pve2" },
  ];
  assert.equal(readSimulation(fileOf({ events })).events.length, events.length);
});

Deno.test("simulate() repeats each event in full", () => {
  const events = [
    { event: "maintenance", node: "pve2", to: "off", stay: true },
    { event: "define", id: "exec:web", properties: { state: "stopped", comment: "a b" } },
  ];
  const { lines } = simulate(simulationOf(readSimulation(fileOf({ events, seconds: 1 }))));
  assert.deepEqual(lines.flatMap(({ text }) => text.startsWith("> ") ? [text] : []), [
    "> maintenance pve2 off stay",
    "> define exec:web state=stopped comment=a b",
  ]);
});

Deno.test("simulate() waits without padding if the file says so", () => {
  const silenceWith = (padding: boolean) => {
    const file = fileOf({ profile: "standard", padding, seconds: 70 });
    const { lines } = simulate(simulationOf(readSimulation(file)));
    const proof = lines.find(({ because }) => because?.code === "ha.fence-wait")?.because;
    return Math.floor(Number(proof?.args.ms) / 10_000) * 10;
  };
  assert.deepEqual([silenceWith(true), silenceWith(false)], [60, 20]);
});

Deno.test("simulate() keeps the padding for a guest, and for what is only tied to a protected service", () => {
  const findWait = (other: string, { isGroup = true, ...more }: Record<string, unknown> = {}) => {
    const members = ["systemd:web", other];
    const file = fileOf({
      profile: "standard",
      seconds: 70,
      resources: members.map((id) => ({ id, node: "pve1" })),
      rules: `resource-affinity: group-web\n\tresources ${members}\n\taffinity positive\n\n` +
        `ordering: group-web-order\n\tresources ${members}\n\tstrict 1\n`,
      protected: [isGroup ? "group:web" : "systemd:web"],
      ...more,
    });
    const { lines } = simulate(simulationOf(readSimulation(file)));
    const proof = lines.find(({ because }) => because?.code === "ha.fence-wait")?.because;
    return Math.floor(Number(proof?.args.ms) / 10_000) * 10;
  };
  assert.equal(findWait("systemd:php"), 20);
  assert.equal(findWait("systemd:php", { padding: true }), 60);
  assert.equal(findWait("vm:100"), 60);
  assert.equal(findWait("systemd:php", { isGroup: false }), 60);
  assert.equal(findWait("ip:10.9.0.1", { isGroup: false }), 20);
});

Deno.test("simulate() reports what it cannot read, and runs the rest", () => {
  const file = fileOf({
    resources: [{ id: "exec:web" }, { id: "ip:web" }],
    rules: "no rule",
    datacenter: "ha: shutdown_policy=never",
    events: [],
  });
  const { resources, faults } = simulate(simulationOf(readSimulation(file)));
  assert.deepEqual(resources.map(({ id, runs, wanted }) => [id, runs, wanted]), [
    ["exec:web", true, true],
    ["ip:web", false, true],
  ]);
  assert.match(resources[1]?.why ?? "", /^cannot be read: "web" is not an IPv4 or IPv6 address/);
  assert.equal(faults.length, 2);
  assert.match(faults.join(), /neither a header.*shutdown_policy "never"/);
});

const REFUSED: readonly (readonly [object, RegExp])[] = [
  [{ nodes: [] }, /nodes: /],
  [{ nodes: [...THREE, { name: "pve1" }] }, /a name appears twice/],
  [{ extra: 1 }, /extra/],
  [{ resources: [{ id: "web" }] }, /resources\.0\.id: must be kind:name/],
  [{ events: [{ event: "power", node: "pve9", to: "off" }] }, /events\.0: there is no node "pve9"/],
  [
    { events: [{ event: "migrate", id: "exec:no", node: "pve1" }] },
    /there is no resource "exec:no"/,
  ],
  [
    {
      events: [
        { event: "remove", id: "exec:web" },
        { event: "service", id: "exec:web", state: "started" },
      ],
    },
    /events\.1: there is no resource "exec:web"/,
  ],
  [
    {
      events: [
        { at: 9, event: "define", id: "exec:new", properties: {} },
        { at: 5, event: "service", id: "exec:new", state: "stopped" },
      ],
    },
    /events\.1: there is no resource "exec:new"/,
  ],
  [{ events: [{ event: "flood" }] }, /events\.0/],
  [{ events: [{ event: "disk", node: "pve1", to: "hung" }] }, /a disk event needs a witness/],
  [{ nodes: [{ name: "pve1", load: 7 }] }, /nodes\.0\.load/],
  [
    { events: Array(2).fill({ event: "delay", seconds: 3000 }) },
    /events\.1: it must occur in the first 3600 seconds/,
  ],
];
for (const [more, expected] of REFUSED) {
  Deno.test(`readSimulation() refuses ${JSON.stringify(more).slice(0, 60)}`, () => {
    assert.throws(() => readSimulation(fileOf(more)), expected);
  });
}

Deno.test("readSimulation() accepts comments and trailing commas, and reports the line of an error", () => {
  const edited = fileOf().replace("{", "{ // our pair\n").replace(/\}$/, ",\n}");
  assert.deepEqual(readSimulation(edited), readSimulation(fileOf()));
  assert.throws(() => readSimulation('{\n  "nodes": [}'), /the file is not JSON: line 2: /);
});

Deno.test("pentad simulate reads a file without a daemon, and prints text or JSON", async () => {
  const files = { "pair.json": fileOf(), "bad.json": "{" };
  const human = { terminal: true, env: { NO_COLOR: "1" }, files };
  const page = done(await cli(["simulate", "pair.json"], human)).out;
  assert.match(page, /> power pve1 off/);
  assert.match(page, /exec:web +started ✓ +pve2/);
  assert.match(page, /fenced: pve1\n$/);
  const answer = JSON.parse(done(await cli(["simulate", "pair.json", "--json"], { files })).out);
  assert.equal(answer.schema, "pentad.simulation/1");
  const bad = await cli(["simulate", "bad.json"], { files });
  assert.equal(bad.code, 2);
  assert.match(bad.err, /Cannot simulate that file.*is not JSON.*--schema/s);
  assert.ok(bad.err.includes("ha.bad-simulation"));
  assert.match((await cli(["simulate", "none.json"], { files })).err, /cannot read "none.json"/);
  const schema = JSON.parse(done(await cli(["simulate", "--schema"])).out);
  assert.ok("nodes" in schema.properties && "events" in schema.properties);
});

Deno.test("a resource that ends up running nowhere causes exit code 3", async () => {
  const alone = fileOf({
    rules: "node-affinity: only\n\tresources exec:web\n\tnodes pve1\n\tstrict 1\n",
  });
  const ran = await cli(["simulate", "-"], { input: alone });
  assert.equal(ran.code, 3, ran.err);
  assert.match(ran.out, /no node can run exec:web: rule "only" excludes pve2/);
});

Deno.test("a dry run of a rolling reboot simulates a node that has resources to move", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const { nodes, resources } = node.document;
    node.document = {
      ...node.document,
      nodes: nodes.map((each) => ({ ...each, resources: each.self ? [] : ["exec:web"] })),
      resources: resources.map((each) => ({ ...each, state: "started", node: "nodeB" })),
    };
    const ran = await cli(["node", "drain", "--all", "--reboot", "--dry-run"]);
    assert.equal(ran.code, 10, ran.err);
    assert.match(ran.out, /exec:web is moving from nodeB to nodeA: nodeB is in maintenance/);
  });
});

Deno.test("live cluster: simulate, --dry-run and ok-to-stop change nothing", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const before = node.text("ha/resources.cfg");
    const input = JSON.parse(done(await cli(["simulate", "--show-input"])).out);
    assert.deepEqual(input.nodes.map(({ name }: { name: string }) => name), ["nodeA", "nodeB"]);
    const dry = async (code: number, ...words: string[]) => {
      const ran = await cli([...words, "--dry-run"]);
      assert.equal(ran.code, code, ran.err);
      return ran.out;
    };
    for (const verb of ["migrate", "relocate"]) {
      const moved = await dry(10, "ha", verb, "exec:web", "nodeB");
      assert.match(moved, /exec:web is moving from nodeA to nodeB: an administrator requested it/);
    }
    assert.match(await dry(10, "node", "maintenance", "nodeA"), /nodeA is in maintenance/);
    assert.match(await dry(10, "ha", "stop", "exec:web"), /wanted state of exec:web is stopped/);
    assert.match(
      await dry(10, "ha", "remove", "exec:web"),
      /wanted state of exec:web is removed/,
    );
    assert.match(await dry(10, "ha", "set", "exec:web", "--state", "disabled"), /is disabled/);
    const more = await dry(10, "ha", "add", "ip:10.0.0.9", "--cidr", "24");
    assert.match(more, /define ip:10.0.0.9 state=started cidr=24/);
    assert.match(more, /ip:10.0.0.9 started on node/);
    await dry(0, "ha", "start", "exec:web");
    await dry(0, "ha", "set", "exec:web", "--max-restart", "3");
    await dry(9, "ha", "stop", "exec:none");
    await dry(9, "ha", "set", "exec:none", "--max-restart", "3");
    const witnessed = node.document;
    const stop = done(await cli(["node", "ok-to-stop", "nodeA"]));
    assert.match(stop.err, /"nodeA" can be stopped/, "the disk has a vote");
    node.document = { ...witnessed, votes: { present: 2, expected: 2, needed: 2 } };
    const alone = await cli(["node", "ok-to-stop", "nodeA"]);
    assert.equal(alone.code, 7);
    assert.match(alone.err, /the other nodes would have only 1 of the 2 votes needed/);
    node.document = witnessed;
    assert.match((await cli(["simulate", "--power-off", "nodeZ"])).err, /the cluster has no node/);
    assert.equal(node.text("ha/resources.cfg"), before);
    assert.equal(node.text("ha/crm_commands"), "");
  });
});

Deno.test("ok-to-stop waits until it is known whether a silent node is alive", async () => {
  await withDaemon(async ({ node, cli }) => {
    const [first, second] = node.document.nodes;
    assert.ok(first && second);
    const votes = { present: 3, expected: 3, needed: 2 };
    const is = (nodeC: object) => ({
      ...{ ...node.document, votes, streams: [] },
      nodes: [first, second, { ...second, name: "nodeC", id: 3, ...nodeC }],
    });
    const late = is({ silent_ms: 5 * timingOf("fast").beatMs });
    const seen = [late, late, is({ state: "down", silent_ms: 4000 })];
    Object.defineProperty(node, "document", {
      get: () => seen.length > 1 ? seen.shift() : seen[0],
    });
    const stop = await cli(["node", "ok-to-stop", "nodeB"]);
    assert.match(stop.err, /the other nodes would have only 1 of the 2 votes needed/);
    assert.match(done(await cli(["node", "ok-to-stop", "nodeC"])).err, /can be stopped/);
  });
});

Deno.test("live cluster: dead nodes stay dead in a simulation, and a learner has no vote", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const [first, second] = node.document.nodes;
    assert.ok(first && second);
    const third = { ...second, name: "nodeC", id: 3, resources: [] };
    const set = (nodeB: object, nodeC: object) => {
      const nodes = [first, { ...second, ...nodeB }, { ...third, ...nodeC }];
      const expected = nodes.reduce((sum, { vote }) => sum + vote, 0);
      const needed = Math.floor(expected / 2) + 1;
      node.document = { ...node.document, nodes, votes: { present: expected, expected, needed } };
    };
    set({}, {});
    done(await cli(["node", "ok-to-stop", "nodeB"]));
    for (const state of ["down", "unknown", "isolated", "stopping"]) {
      set({}, { state });
      const stop = await cli(["node", "ok-to-stop", "nodeB"]);
      assert.equal(stop.code, 7, state);
      assert.match(stop.err, /the other nodes would have only \d of the \d votes needed/);
      done(await cli(["node", "ok-to-stop", "nodeC"]));
    }
    const lost = await cli(["simulate", "--power-off", "nodeB"]);
    assert.equal(lost.code, 3);
    assert.match(lost.out, /> power nodeC off.*> power nodeB off.*have no quorum/s);
    set({}, { role: "learner", vote: 0 });
    assert.equal((await cli(["node", "ok-to-stop", "nodeB"])).code, 7);
    set({ state: "maintenance" }, {});
    assert.match(done(await cli(["node", "ok-to-stop", "nodeA"])).out, /exec:web\tstarted\tnodeC/);
    // A resource that is not running anywhere cannot be lost by the stop.
    done(await cli(["ha", "add", "exec:ill", "--command", "x"]));
    const only = ["--resources", "exec:ill", "--nodes", "nodeB", "--strict", "1"];
    done(await cli(["ha", "rules", "add", "node-affinity", "only", ...only]));
    set({}, {});
    const [web] = node.document.resources;
    assert.ok(web);
    const ill = (state: string) => ({ ...web, id: "exec:ill", node: "nodeB", state });
    node.document = { ...node.document, resources: [web, ill("started")] };
    assert.match(
      (await cli(["node", "ok-to-stop", "nodeB"])).err,
      /exec:ill would not run anywhere/,
    );
    node.document = { ...node.document, resources: [web, ill("error")] };
    done(await cli(["node", "ok-to-stop", "nodeB"]));
    done(await cli(["ha", "rules", "remove", "only"]));
    done(await cli(["ha", "remove", "exec:ill"]));
    // A pair with a witness disk.
    const storage = (state: "ok" | "degraded") => [{ name: "storage" as const, state, now: "" }];
    node.document = {
      ...{ ...node.document, nodes: [first, second], streams: storage("ok") },
      votes: { present: 2, expected: 3, needed: 2 },
    };
    done(await cli(["node", "ok-to-stop", "nodeA"]));
    node.document = { ...node.document, streams: storage("degraded") };
    assert.equal((await cli(["node", "ok-to-stop", "nodeA"])).code, 7);
    const nodes = [first, { ...second, state: "down" }];
    node.document = { ...node.document, nodes, streams: storage("ok") };
    assert.equal((await cli(["node", "ok-to-stop", "nodeA"])).code, 7);
  });
});

Deno.test("docs/reference/simulate.md: the example runs as described, and contains every kind of event", async () => {
  const text = Deno.readTextFileSync(
    new URL("../../../docs/reference/simulate.md", import.meta.url),
  );
  const blockOf = (kind: string) => text.split(`\`\`\`${kind}\n`)[1]?.split("\n```")[0] ?? "";
  const { out } = done(await cli(["simulate", "-"], { input: blockOf("json") }));
  assert.equal(out.trimEnd(), blockOf("text"));
  const { events } = JSON.parse(done(await cli(["simulate", "--schema"])).out).properties;
  const kinds = events.items.oneOf.map((each: { properties: { event: { const: string } } }) =>
    each.properties.event.const
  );
  const told = [...text.matchAll(/^\| `([a-z-]+)` \| .* \| .* \|$/gm)].map(([, kind]) => kind);
  assert.deepEqual(kinds.filter((kind: string) => !told.includes(kind)), []);
});

Deno.test("a simulation predicts no takeover from a node that cannot be proven dead", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    const [first, second] = node.document.nodes;
    const [web] = node.document.resources;
    assert.ok(first && second && web);
    const resources = [{ ...web, node: "nodeB" }];
    const play = (armed: boolean) => {
      const nodes = [first, { ...second, armed }, { ...second, name: "nodeC", id: 3 }];
      node.document = { ...node.document, nodes, resources, streams: [] };
      return cli(["simulate", "--power-off", "nodeB"]);
    };
    assert.match(done(await play(true)).out, /fenced: nodeB/);
    const waits = await play(false);
    assert.deepEqual([waits.code, /fenced: none/.test(waits.out)], [3, true], waits.out);
    assert.match(
      waits.out,
      /\ntakeover from nodeB only after its death is confirmed: pentad node con/,
    );
    const [, b] = node.document.nodes;
    const proofs = [{ proof: "fence-agent" as const, in_ms: 2000 }];
    const nodes = node.document.nodes.map((each) => each === b ? { ...each, proofs } : each);
    const unfenced = node.document;
    node.document = { ...unfenced, nodes };
    const switched = done(await cli(["simulate", "--power-off", "nodeB"])).out;
    assert.match(
      switched,
      /\ntakeover from nodeB .*\(proof: fence-agent\)\nfenced: nodeB\n$/,
    );
    node.document = unfenced;
    const input = JSON.parse(done(await cli(["simulate", "--show-input"])).out);
    input.events = [
      { event: "power", node: "nodeB", to: "off" },
      { event: "delay", seconds: 5 },
      { event: "confirm-dead", node: "nodeB" },
    ];
    const confirmed = await cli(["simulate", "-"], { input: JSON.stringify(input) });
    assert.match(done(confirmed).out, /fenced: nodeB/);
  });
});

Deno.test("a non-disk witness gives a pair its third vote, but no storage proof", async () => {
  const play = async (witness: unknown) => {
    const properties = { command: "x", recover_on: "storage" };
    const input = JSON.stringify({
      ...{ witness, nodes: [{ name: "a" }, { name: "b" }] },
      resources: [{ id: "exec:web", node: "b", properties }],
      events: [{ event: "power", node: "b", to: "off" }],
    });
    return done(await cli(["simulate", "-"], { input })).out;
  };
  assert.match(await play(true), /from=b, to=a, proof=storage/);
  assert.match(await play("remote"), /from=b, to=a, proof=wait/);
});

/** One resource of each kind, and of each variant that has a driver of its own. */
const EVERY_KIND: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "container:one": { image: `docker.io/library/nginx@sha256:${"0".repeat(64)}`, monitor: "check" },
  "container:project": { compose: "/srv/compose.yml" },
  "ct:101": {},
  "disk:www": {},
  "exec:web": { command: "/usr/sbin/nginx" },
  "ip:front": { address: "192.0.2.7/24" },
  "ocf:data": { agent: "heartbeat:Filesystem" },
  "ocf:mariadb": { agent: "heartbeat:mariadb" },
  "ocf:postgresql": { agent: "heartbeat:pgsqlms" },
  "ocf:redis": { agent: "heartbeat:redis" },
  "systemd:nginx": {},
  "vm:100": {},
};

/** Simulates every kind on pve1 for longer than two health checks take. */
function playEveryKind(events: readonly object[], nodes: readonly object[] = THREE) {
  const resources = Object.entries(EVERY_KIND)
    .map(([id, properties]) => ({ id, properties, node: "pve1" }));
  const file = fileOf({ nodes, resources, events, rules: "", seconds: 30 });
  return simulate(simulationOf(readSimulation(file)));
}

Deno.test("simulate() predicts no failure for a healthy resource of any kind", () => {
  const changes = Object.keys(EVERY_KIND)
    .map((id) => ({ event: "define", id, properties: { comment: "x" } }));
  const death = [{ event: "power", node: "pve1", to: "off" }];
  for (const events of [changes, death]) {
    const { lines, resources } = playEveryKind(events);
    assert.deepEqual(lines.filter(({ text }) => text.includes("failed")), []);
    assert.deepEqual(
      resources.map(({ id, state, runs, node }) => [id, state, runs, node === "pve1"]),
      Object.keys(EVERY_KIND).map((id) => [id, "started", true, events !== death]),
    );
  }
});

Deno.test("simulate() predicts which resources their replication fences", () => {
  const copies = ["pve1", "pve2"];
  const resources = [
    { id: "ocf:shop", properties: { agent: "heartbeat:pgsqlms" }, copies },
    { id: "ocf:cache", properties: { agent: "heartbeat:redis" }, copies },
    { id: "disk:data", properties: { recover_on: "storage" }, copies },
    { id: "disk:logs", copies },
  ].map((resource) => ({ ...resource, node: "pve1" }));
  const events = [{ event: "power", node: "pve1", to: "off" }];
  const file = fileOf({ nodes: THREE, resources, events, rules: "", seconds: 30 });
  const { lines } = simulate(simulationOf(readSimulation(file)));
  const proofs = lines.map(({ text }) => /^takeover: (\S+),.* proof=(\w+)/.exec(text)?.slice(1));
  assert.deepEqual(Object.fromEntries(proofs.filter((each) => each !== undefined)), {
    "ocf-shop": "replication",
    "ocf-cache": "wait",
    "disk-data": "replication",
    "disk-logs": "wait",
  });
});

Deno.test("simulate() predicts that the guests of a Proxmox VE host are not taken over", () => {
  const nodes = THREE.map((node) => ({ ...node, proxmox: true }));
  const { resources } = playEveryKind([{ event: "power", node: "pve1", to: "off" }], nodes);
  const down = resources.filter(({ runs }) => !runs);
  assert.deepEqual(down.map(({ id }) => id), ["ct:101", "vm:100"]);
  for (const { why } of down) assert.match(why, /Proxmox VE keeps its definition on pve1/);
  const back = [{ event: "delay", seconds: 20 }, { event: "power", node: "pve1", to: "on" }];
  const file = fileOf({
    nodes: nodes.slice(0, 2),
    witness: true,
    resources: [{ id: "vm:100", node: "pve1" }],
    rules: "",
    events: [{ event: "power", node: "pve1", to: "off" }, ...back],
    seconds: 60,
  });
  const [guest] = simulate(simulationOf(readSimulation(file))).resources;
  assert.deepEqual([guest?.runs, guest?.node], [true, "pve1"], "it starts once its host is back");
});
