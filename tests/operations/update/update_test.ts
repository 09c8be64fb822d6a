/** The decisions of `update`, on played hosts. `tests/twin/stories` has real ones. */
import assert from "node:assert/strict";
import { requirementsPath } from "../../../mod/base/requirements/record.ts";
import { runsReplacedCode } from "../../../mod/base/requirements/replaced_code.ts";
import { accessTo } from "../../../mod/console/server/access.ts";
import type { Protection } from "../../../mod/node/view.ts";
import { readOperation } from "../../../mod/operations/journal.ts";
import { judgeChanges, parseChanges } from "../../../mod/operations/update/packages.ts";
import {
  dropHopeless,
  findFailure,
  recordPlacement,
} from "../../../mod/operations/update/placement.ts";
import type { Outcome } from "../../../mod/operations/update/round.ts";
import { ending, post } from "../cluster/set_up.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { PlayedHosts } from "./world.ts";

const PATH = "/v1/rolling-updates";
const ONE_MOVE = ["install nodeB", "exec:a to nodeB", "install nodeA"];

function play(pair: Pair, places?: Readonly<Record<string, string>>): PlayedHosts {
  const hosts = new PlayedHosts(pair.node, places);
  pair.react = hosts.manage;
  return hosts;
}

async function update(pair: Pair, body = {}) {
  const { id } = await post(pair.nodeA, PATH, body);
  await ending(pair, id);
  const { problem, result, notes } = readOperation(pair.node, id) ?? assert.fail("It is refused");
  assert.equal(problem?.code ?? "node.update-stopped", "node.update-stopped", problem?.why);
  assert.ok(pair.node.document.nodes.every(({ state }) => state !== "maintenance"));
  return { ...result as Outcome, why: problem?.why ?? "", notes: notes.join("\n") };
}

Deno.test("update takes the standby first, moves once, and then finds nothing to do", async () => {
  using pair = new Pair();
  const { history } = play(pair);
  const { plan } = await update(pair, { plan_only: true });
  assert.match(plan.join("\n"), /^1\. nodeB: update 1 package: libc6 2.*\n2\. nodeA: move exec:a/);
  assert.deepEqual(history, []);
  const { updated, rebooted } = await update(pair);
  assert.deepEqual([updated, rebooted], [["nodeB", "nodeA"], []]);
  assert.deepEqual((await update(pair)).plan, []);
  assert.deepEqual(history, ONE_MOVE);
});

Deno.test("update leaves services that ran on both hosts where they were", async () => {
  using pair = new Pair();
  const hosts = play(pair, { "exec:a": "nodeA", "exec:b": "nodeB" });
  await update(pair);
  assert.deepEqual(hosts.history, [
    ...["exec:b to nodeA", "install nodeB", "exec:a to nodeB", "exec:b to nodeB"],
    ...["install nodeA", "exec:a to nodeA"],
  ]);
});

const SERVER_MOVES = [
  ["alone", { "server:s": "nodeA" }, "server:s to nodeB"],
  [
    "beside an address on the other host",
    { "server:s": "nodeA", "ip:b": "nodeB" },
    "ip:b to nodeA; server:s to nodeB; ip:b to nodeB",
  ],
  [
    "although its host is the emptier one",
    { "server:s": "nodeB", "ip:a": "nodeA", "ip:b": "nodeA" },
    "ip:a to nodeB; ip:b to nodeB; server:s to nodeA; ip:a to nodeA; ip:b to nodeA",
  ],
  [
    "while its neighbor returns",
    { "server:s": "nodeA", "ip:a": "nodeA", "ip:b": "nodeB" },
    "ip:b to nodeA; server:s to nodeB; ip:a to nodeB; ip:b to nodeB; ip:a to nodeA",
  ],
] as const;
for (const [name, places, moves] of SERVER_MOVES) {
  Deno.test(`update moves a whole server once, ${name}`, async () => {
    for (const origin of ["nodeA", "nodeB"] as const) {
      using pair = new Pair();
      const { history } = play(pair, places);
      const { id } = await post(pair[origin], PATH, {});
      assert.deepEqual(await ending(pair, id), ["done"]);
      assert.equal(history.filter((line) => !line.startsWith("install")).join("; "), moves);
      assert.match(String(readOperation(pair.node, id)?.notes), /server:s does not return to node/);
    }
  });
}

Deno.test("update keeps a whole server's disk with it", async () => {
  using pair = new Pair();
  const { history } = play(pair, { "disk:s": "nodeA", "server:s": "nodeA", "ip:b": "nodeB" });
  const protection = { service: "group:s" } as Protection;
  const resources = pair.node.document.resources
    .map((each) => each.id.endsWith(":s") ? { ...each, protection } : each);
  pair.node.document = { ...pair.node.document, resources };

  await update(pair);
  const moves = history.filter((line) => line.includes(":s to"));
  assert.deepEqual(moves, ["disk:s to nodeB", "server:s to nodeB"]);
});

Deno.test("update spreads whole servers again that ran on both hosts", async () => {
  using pair = new Pair();
  play(pair, { "server:a": "nodeA", "server:b": "nodeB" });
  const { notes } = await update(pair);
  assert.deepEqual(pair.node.document.resources.map(({ node }) => node), ["nodeA", "nodeB"]);
  assert.doesNotMatch(notes, /does not return/);
});

Deno.test("update drains a host without updates only if a resource runs replaced code", async () => {
  using pair = new Pair();
  const hosts = play(pair);
  hosts.offer = "";
  hosts.facts.before = "stale /system.slice/ssh.service";
  assert.deepEqual((await update(pair)).updated, []);
  hosts.updated.add("nodeB");
  hosts.facts.before += "\nstale /pentad/1f/resource/exec:a";
  const { updated, notes } = await update(pair);
  assert.deepEqual([updated, hosts.history], [["nodeA"], ["exec:a to nodeB"]]);
  assert.match(notes, /until you restart them: ssh.service$/m);
});

Deno.test("update returns a failing service to the untouched host, and continues later", async () => {
  using pair = new Pair();
  const hosts = play(pair);
  hosts.isBroken = true;
  assert.match((await update(pair)).why, /exec:a fails: exit 1/);
  assert.deepEqual(hosts.history.splice(0), [...ONE_MOVE.slice(0, 2), "exec:a to nodeA"]);
  hosts.isBroken = false;
  await update(pair);
  assert.deepEqual(hosts.history, ONE_MOVE.slice(1));
});

Deno.test("update begins with the host on which a service has failed, because it must move there", async () => {
  using pair = new Pair();
  play(pair, { "exec:a": "nodeA", "exec:b": "nodeB" });
  const failure = { protection: { cause: "failed" } as Protection, restarts_by_node: { nodeA: 2 } };
  const resources = pair.node.document.resources
    .map((each) => each.id === "exec:b" ? { ...each, ...failure } : each);
  pair.node.document = { ...pair.node.document, resources };

  const { plan } = await update(pair, { plan_only: true });
  assert.match(
    plan.join("\n"),
    /^1\. nodeA: .*let exec:b run there again.*\n2\. nodeB: move exec:b/,
  );
});

Deno.test("only failures on a service's new host stop an update, not old ones that are heard of late", () => {
  using pair = new Pair();
  play(pair);
  const status = pair.node.document;
  const judge = (restarts_by_node: Record<string, number>) => {
    const resources = status.resources.map((each) => ({ ...each, restarts: 2, restarts_by_node }));
    return findFailure({ ...status, resources }, recordPlacement(status));
  };
  assert.equal(judge({ nodeA: 2 }), null);
  assert.match(judge({ nodeB: 2 }) ?? "", /^exec:a fails/);
});

Deno.test("the way back gives up a service that fails on its former host too", () => {
  using pair = new Pair();
  play(pair);
  const status = pair.node.document;
  for (const [node, kept] of [["nodeA", []], ["nodeB", ["exec:a"]]] as const) {
    const counts = { restarts: 2, restarts_by_node: { [node]: 2 } };
    const resources = status.resources.map((each) => ({ ...each, ...counts }));
    assert.deepEqual(
      Object.keys(dropHopeless({ ...status, resources }, recordPlacement(status))),
      kept,
    );
  }
});

Deno.test("update takes a service away again that fails when it is spread as before", async () => {
  using pair = new Pair();
  const hosts = play(pair, { "exec:a": "nodeA", "exec:b": "nodeB" });
  const look = pair.node.lookAtHost;
  pair.node.lookAtHost = async (script) => ({
    ...await look(script),
    ...script.env?.HOSTNAME === "nodeA" && { out: "" },
  });
  hosts.isBroken = true;
  assert.match((await update(pair)).why, /exec:b fails/);
  assert.deepEqual(hosts.history.slice(1), ["install nodeB", "exec:b to nodeB", "exec:b to nodeA"]);
});

Deno.test("update releases the host that installs as soon as the other one is down", async () => {
  using pair = new Pair();
  play(pair);
  pair.node.runOnHost = () => {
    pair.kill("nodeA");
    return Promise.resolve({ progress: "Unpacking" });
  };
  assert.match((await update(pair, { command: "up", timeout_s: 20 })).why, /nodeA has gone down/);
});

Deno.test("update stops at a new major version, and never returns converted data", async () => {
  using pair = new Pair();
  const { node } = pair;
  const hosts = play(pair);
  const line = "package mariadb-server installed 1:";
  hosts.facts = { before: `${line}10.11.2`, after: `${line}11.8.1` };
  const requirements = [{ kind: "package", name: "mariadb-server", version: "1:10.11.2" }];
  node.put(requirementsPath("exec:a"), JSON.stringify({ requirements }));
  const lists = { members: [], directories: [], inspected_by: [], findings: [] };
  node.document = { ...node.document, services: [{ name: "a", resource: "exec:a", ...lists }] };
  assert.match((await update(pair, { command: "up" })).why, /nodeB has got .* a new major version/);
  assert.deepEqual(hosts.history.splice(0), ["install nodeB"]);
  hosts.isBroken = true;
  assert.match((await update(pair, { command: "up" })).notes, /exec:a is not moved back/);
  assert.deepEqual(hosts.history, ONE_MOVE.slice(0, 2));
});

Deno.test("update changes no further host after a failure, or beside an unfit kernel", async () => {
  using pair = new Pair();
  const hosts = play(pair);
  hosts.exitCode = 100;
  assert.match((await update(pair)).why, /on nodeB: E: dpkg has failed/);
  hosts.exitCode = 0;
  hosts.facts.after = "reboot the kernel 7 is new\nflaw the kernel 7 has no module softdog";
  for (const _ of ["after the installation", "at the next attempt"]) {
    const { why, rebooted } = await update(pair);
    assert.match(why, /nodeB must not reboot: the kernel 7 has no module softdog/);
    assert.deepEqual([rebooted, hosts.history], [[], ["install nodeB", "install nodeB"]]);
  }
});

const PINNED = { code: "ha.pinned", service: "exec:a", takeover_node: null } as Protection;
const BOTH = ["nodeB", "nodeA"];
const REBOOTS: readonly [string, object, string[], (pair: Pair) => void][] = [
  ["both hosts", {}, BOTH, () => {}],
  ["no host if it is told so", { reboot: "never" }, [], () => {}],
  ["no host of a pair without a witness", {}, [], ({ node }) => {
    const votes = { present: 2, expected: 2, needed: 2 };
    node.document = { ...node.document, votes, witness: undefined };
  }],
  ["no host with a pinned resource", {}, ["nodeB"], ({ node }) => {
    const resources = node.document.resources.map((each) => ({ ...each, protection: PINNED }));
    node.document = { ...node.document, resources };
  }],
];
for (const [name, body, expected, prepare] of REBOOTS) {
  Deno.test(`update with a new kernel reboots ${name}`, async () => {
    using pair = new Pair();
    play(pair).facts.after = "reboot the kernel 7 is new";
    prepare(pair);
    const { updated, rebooted, needs_reboot: due } = await update(pair, body);
    assert.deepEqual([updated, rebooted], [BOTH, expected]);
    assert.deepEqual([...due, ...rebooted].sort(), BOTH.toSorted());
  });
}

Deno.test("update changes no host while a service is moving, and then checks that one too", async () => {
  using pair = new Pair();
  const hosts = play(pair);
  const setState = (state: string) => {
    const resources = pair.node.document.resources.map((each) => ({ ...each, state }));
    pair.node.document = { ...pair.node.document, resources };
  };
  hosts.isBroken = true;

  setState("relocate");
  const { id } = await post(pair.nodeA, PATH);
  await pair.until(() => hosts.history.length > 0 || pair.nodeA.runner.waitOf(id) !== null);
  assert.deepEqual(hosts.history, []);
  assert.equal(pair.nodeA.runner.waitOf(id), "waiting for the move of exec:a");

  setState("started");
  assert.deepEqual(await ending(pair, id), ["undone", "node.update-stopped"]);
  assert.deepEqual([...hosts.updated], ["nodeB"]);
});

Deno.test("update is refused to viewers, and beside a node that is old or down", async () => {
  assert.equal(accessTo("POST", PATH), accessTo("POST", "/v1/ha/resources"));
  using pair = new Pair();
  setNode(pair.node, "nodeB", { version: "0.2.0+7b807da8" });
  assert.equal((await post(pair.nodeA, PATH)).code, "ha.node-too-old");
  setNode(pair.node, "nodeB", { state: "down" });
  assert.equal((await post(pair.nodeA, PATH)).code, "ha.node-unfit");
});

Deno.test("judgeChanges() refuses major versions, removals and hosts that would differ", () => {
  const versions = { postgresql: "17+278", "redis-server": "5:7.0.15-1", nginx: "1" };
  const rows: readonly [string, string | null, RegExp][] = [
    ["Inst redis-server [5:7.0.15-1] (5:7.0.16-1 Debian [amd64]) []", null, /^null/],
    ["Inst redis-server [5:7.0.15-1] (5:7.2.1-1 Debian [amd64])", null, /major version/],
    ["Inst postgresql [17+278] (18+283 PGDG [all])", null, /apt-mark hold postgresql/],
    ["Inst pve-manager [8.4.1] (9.0.3 Proxmox [all])", null, /upgrade guide/],
    ["Inst pve-manager [9.0.3] (9.2.1 Proxmox [all])", null, /^null/],
    ["Remv nginx [1]", null, /remove nginx from A/],
    ["Remv vim [1]", null, /^null/],
    ["Inst nginx [1] (2 Debian [amd64])", "", /nginx 2, but B would have 1/],
    ["Inst vim [1] (2 Debian [amd64])", "", /^null/],
    ["Inst vim [1] (2 Debian [amd64])", "Inst vim [1] (3 Debian [amd64])", /B would have 3/],
    ["Inst vim [1] (2 Debian [amd64])", "Inst vim [7] (8 Ubuntu [amd64])", /^null/],
  ];
  for (const [first, second, expected] of rows) {
    const hosts = Object.entries({ A: first, B: second ?? first })
      .map(([node, line]) => ({ node, versions, changes: parseChanges([line]) }));
    assert.match(String(judgeChanges(hosts, ["nginx"])), expected, first);
  }
});

Deno.test("runsReplacedCode() counts programs and libraries, but no data", () => {
  const rows = [
    ["r-xp", "/usr/lib/x86_64-linux-gnu/libssl.so.3 (deleted)", true],
    ["r-xp", "/usr/lib/x86_64-linux-gnu/libssl.so.3", false],
    ["r--p", "/usr/lib/locale/locale-archive (deleted)", false],
    ["r-xp", "/ (deleted)", true],
    ["r-xs", "/memfd:jit (deleted)", false],
    ["r-xp", "/tmp/usr/jna.so (deleted)", false],
  ] as const;
  for (const [mode, path, expected] of rows) {
    assert.equal(runsReplacedCode(`7f00-7f10 ${mode} 00001000 08:01 42    ${path}\n`), expected);
  }
});
