/** The page of `pentad status --full`, its warnings and its exit code, without a daemon. */
import assert from "node:assert/strict";
import { formatReason, reason } from "../../../mod/base/reason.ts";
import { ENDED_HERE, type NodeStatus, type StatusDocument } from "../../../mod/node/view.ts";
import { type Format, Printer } from "../../../mod/cli/output/print.ts";
import { exitOf, localTime, printStatus } from "../../../mod/cli/output/status.ts";
import { OUTDATED, UNSTARTABLE } from "../../../mod/base/problem/running_faults.ts";
import { notesOf, warningsOf } from "../../../mod/explain/mod.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import type { Io } from "../../../mod/cli/io.ts";

interface Look {
  readonly format?: Format;
  readonly env?: Readonly<Record<string, string>>;
  readonly terminal?: boolean;
  readonly quiet?: boolean;
}

function page(status: StatusDocument, look: Look = {}): string {
  let out = "";
  const io: Io = {
    out: (data) => void (out += data),
    err: () => {},
    terminal: look.terminal ?? true,
    inputTerminal: true,
    columns: 100,
    env: (name) => (look.env ?? { NO_COLOR: "1" })[name],
    stdin: () => Promise.resolve(new Uint8Array()),
    readFile: () => Promise.resolve(new Uint8Array()),
    isSpecial: () => false,
    openToOthers: () => false,
    signal: new AbortController().signal,
    outputClosed: new AbortController().signal,
  };
  printStatus(new Printer(io, look.format ?? null, look.quiet), status, true);
  return out;
}

function other(change: Partial<NodeStatus>): StatusDocument {
  const status = healthy();
  return {
    ...status,
    nodes: status.nodes.map((node) => node.self ? node : { ...node, ...change }),
  };
}

/** The same, with the resources on that node. */
function otherAsHost(change: Partial<NodeStatus>): StatusDocument {
  const status = other(change);
  return { ...status, resources: status.resources.map((each) => ({ ...each, node: "nodeB" })) };
}

function codes(status: StatusDocument): string[] {
  return warningsOf(status).map(({ code }) => code);
}

Deno.test("printStatus() shows the nodes, votes, streams, and where each resource runs", () => {
  const at = localTime("2026-11-22T09:04:00.000Z").slice(0, 8);
  const expected = [
    "prod-a   quorate 3 of 3 votes, needs 2   armed: softdog   config v412   leader nodeA   " +
    `dc nodeA   on nodeA, ${at}`,
    "",
    "NODE     STATE     ROLE   VOTE  LINKS  RTT     DISK PULSE  WATCHDOG  RESOURCES",
    "nodeA *  online ✓  voter  yes   self   –       1 s ago     armed     exec:web",
    "nodeB    online ✓  voter  yes   1/1    0.4 ms  1 s ago     armed     –",
    "",
    "STREAM     STATE  NOW",
    "heartbeat  ok ✓   view 88: nodeA nodeB",
    "storage    ok ✓   1/1 disks ready",
    "",
    "RESOURCE  STATE      NODE   WANTED   REASON",
    "exec:web  started ✓  nodeA  started  placed",
    "",
  ];
  assert.equal(page(healthy()), expected.join("\n"));
});

Deno.test("printStatus() names the newest incident for a week", () => {
  const status = healthy();
  const before = (ms: number) => new Date(Date.parse(status.at) - ms).toISOString();
  const incident = {
    from: before(7_510_000),
    because: "nodeB is DOWN",
    moved: "exec:web from nodeB to nodeA",
  };
  assert.match(
    page({ ...status, incident: { ...incident, to: before(7_500_000) } }),
    /\n\nlast incident: 2 h 05 m ago, nodeB is DOWN; taken over: exec:web from nodeB to nodeA {3}see pentad explain\n$/,
  );
  assert.match(
    page({ ...status, incident: { ...incident, to: before(3000) } }),
    /last incident: 2 h 05 m ago, nodeB is DOWN; taken over: .*; latest event 3\.0 s ago/,
  );
  const old = { ...incident, from: before(9 * 86_400_000), to: before(8 * 86_400_000) };
  assert.equal(page({ ...status, incident: old }), page(status));
});

Deno.test("printStatus() names a resource that runs with an old definition, without reporting degraded", () => {
  const status = healthy();
  const resources = status.resources.map((each) => ({ ...each, detail: `${OUTDATED}; and more` }));
  assert.match(
    page({ ...status, resources }),
    /\n- ha\.outdated {2}exec:web is still running on nodeA with its old definition .*pentad ha restart exec:web\n/,
  );
  assert.deepEqual(warningsOf({ ...status, resources }), warningsOf(status));
});

Deno.test("printStatus() keeps headings and words in a pipe, and drops symbols and colours", () => {
  const plain = page(healthy(), { terminal: false, env: {} });
  assert.match(plain, /\nNODE\tSTATE\tROLE\t/);
  assert.match(plain, /\nnodeB\tonline\tvoter\tyes\t1\/1\t0\.4 ms\t/);
  // deno-lint-ignore no-control-regex -- checks that there are no escapes
  assert.doesNotMatch(plain, /[✓✗]|\x1b/);
  assert.doesNotMatch(page(healthy(), { format: "plain", quiet: true }), /NODE|STREAM/);
});

Deno.test("colours are used only on a terminal, and NO_COLOR and TERM=dumb turn them off", () => {
  // deno-lint-ignore no-control-regex -- SGR
  const coloured = /\x1b\[32mquorate\x1b\[0m/;
  assert.match(page(healthy(), { env: {} }), coloured);
  assert.match(page(healthy(), { terminal: false, env: { CLICOLOR_FORCE: "1" } }), coloured);
  for (const env of [{ NO_COLOR: "1" }, { TERM: "dumb" }]) {
    assert.doesNotMatch(page(healthy(), { env }), coloured);
  }
  assert.doesNotMatch(page(healthy(), { terminal: false, env: {} }), coloured);
});

Deno.test("columns stay aligned regardless of colours", () => {
  const coloured = page(healthy(), { env: {} });
  // deno-lint-ignore no-control-regex -- SGR
  assert.equal(coloured.replace(/\x1b\[\d+m/g, ""), page(healthy()));
});

Deno.test("untrusted text cannot control the terminal", () => {
  const status = healthy();
  const evil = "\x1b[2J\x07\u202e";
  const hostile: StatusDocument = {
    ...status,
    streams: [{ name: "ha", state: "failed", now: evil }],
    resources: [{
      id: "exec:x",
      state: "error",
      wanted: evil,
      node: "nodeA",
      reason: evil,
      detail: "",
    }],
    watchdog: evil,
  };
  // deno-lint-ignore no-control-regex -- checks that there are no escapes
  assert.doesNotMatch(page(hostile), /[\x1b\x07\u202e]/);
});

Deno.test("a host without a cluster shows what to do, and is degraded", () => {
  const status: StatusDocument = {
    ...healthy(),
    cluster: null,
    quorate: false,
    nodes: [],
    streams: [],
    resources: [],
  };
  assert.match(
    page(status),
    /^no cluster .*on nodeA, .*\n\n! join\.not-a-member .*fix: create a cluster \(pentad init/,
  );
  assert.equal(exitOf(status), 3);
});

Deno.test("a member whose node has not started is not shown as unconfigured or removed", () => {
  const silent = healthy();
  const node = { name: "nodeA", id: 0, boot: "" };
  const status: StatusDocument = { ...silent, node, quorate: false, nodes: [], resources: [] };
  assert.deepEqual(codes(status), ["node.starting"]);
  assert.doesNotMatch(page(status), /no cluster|leave|init/);
  assert.equal(exitOf(status), 4);
});

Deno.test("a full disk is reported on the other nodes too, with its effect on the resources", () => {
  const fault = { state: "down", failed: "node.disk-full", proofs: [] } as const;
  const pair = { present: 1, expected: 2, needed: 2 };
  const [lone] = warningsOf({ ...other(fault), quorate: false, votes: pair })
    .filter(({ code }) => code === "heartbeat.silent");
  assert.equal(
    lone?.what,
    "nodeB has failed: cannot write the database: its disk is full; its resources will stay down until " +
      "it is back: without a third vote, the remaining node cannot take over",
  );
  assert.match(lone.fix, /^on nodeB: free up space on the disk/);
  const proofs = [{ proof: "wait", in_ms: 3000 }] as const;
  const [taken] = warningsOf(otherAsHost({ ...fault, proofs }));
  assert.match(taken?.what ?? "", /its disk is full; takeover within 3 s$/);
  const [web] = healthy().resources;
  assert.ok(web);
  const reason = `${ENDED_HERE}: cannot write the database: its disk is full`;
  const own = { ...healthy(), failed: "node.disk-full", resources: [{ ...web, reason }] };
  const what = (expected: number) =>
    warningsOf({ ...own, votes: { ...pair, expected } })[0]?.what ?? "";
  assert.match(
    what(3),
    /; its resources were killed, and the other nodes will take them over if a majority is up$/,
  );
  assert.match(what(2), /stay down until this node is back: without a third vote, the remaining/);
  assert.match(what(1), /stay down until this node is back$/);
});

Deno.test("exitOf() is 0 if and only if there are no warnings, and 4 without quorum", () => {
  const status = healthy();
  assert.equal(exitOf(status), 0);
  assert.deepEqual(codes(status), []);
  assert.equal(exitOf({ ...status, quorate: false }), 4);
  const degraded: [StatusDocument, string[]][] = [
    [{ ...status, armed: false, watchdog: "no watchdog" }, ["ha.disarmed"]],
    [{ ...status, watchdog_proof: { basis: "assumed", text: "" } }, ["ha.watchdog-unmeasured"]],
    [{ ...status, guard: { state: "lapsed", margin_ms: 0 } }, ["ha.guard-lapsed"]],
    [
      { ...status, guard: { state: "lapsed", margin_ms: 0, left: '"exec:a" is not cleaned up' } },
      ["ha.guard-stuck"],
    ],
    [{ ...status, config: { ...status.config, writable: false } }, ["config.no-leader"]],
    [other({ state: "down" }), ["heartbeat.silent"]],
    [other({ state: "isolated" }), ["heartbeat.isolated"]],
    [other({ state: "isolated", one_way: true }), ["heartbeat.isolated"]],
    [other({ state: "unheard" }), ["heartbeat.unheard"]],
    [other({ state: "unknown" }), ["heartbeat.unknown"]],
    [other({ links: "1/2" }), ["heartbeat.link-down"]],
    [other({ armed: false }), ["ha.disarmed"]],
    [{ ...other({ state: "down" }), votes: { present: 2, expected: 3, needed: 2 } }, [
      "heartbeat.silent",
      "heartbeat.no-spare",
    ]],
    [{ ...status, streams: [{ name: "storage", state: "failed", now: "0/1 disks ready" }] }, [
      "storage.failed",
    ]],
    [{ ...status, streams: [{ name: "join", state: "degraded", now: "x" }] }, ["join.degraded"]],
    [{ ...status, config: { ...status.config, free_bytes: 5e6 } }, ["node.low-disk"]],
    [{ ...status, proxmox_ipc_fault: "pmxcfs runs" }, ["node.proxmox-ipc"]],
    [{ ...status, proxmox_host_faults: [{ what: "a mask is gone", fix: "run pentad install" }] }, [
      "proxmox.host-changed",
    ]],
    [{ ...status, proxmox_notification_fault: "it was not sent" }, ["notify.not-sent"]],
    [{ ...status, state_disk_wait_ms: 12_000 }, ["node.disk-hung"]],
    [{ ...status, log_flood: { at: status.at, id: "exec:web", bytes: 1e8 } }, ["ha.log-flood"]],
    [{ ...other({ state: "unknown" }), failed: "node.disk-full" }, ["node.disk-full"]],
  ];
  const [web] = status.resources;
  assert.ok(web);
  const waits = { ...web, state: "stopped", reason: "it starts after exec:db" };
  degraded.push([{ ...status, resources: [waits] }, ["ha.waits"]]);
  const stuck = { ...web, state: "request_stop", wanted: "stopped", detail: "it is busy" };
  degraded.push([{ ...status, resources: [stuck] }, ["ha.stop-failed"]]);
  const failing = { ...web, state: "request_start", detail: "its monitor ended with 1" };
  degraded.push([{ ...status, resources: [failing] }, ["ha.restarts"]]);
  const lost = { ...web, state: "request_start", node: "nodeB" };
  const ha = { ...status.ha, mode: "disarmed" } as const;
  degraded.push([{ ...status, ha, resources: [lost] }, ["ha.disarmed", "ha.down"]]);
  for (const state of ["error", "recovery", "fence"]) {
    const resources = [{
      id: "exec:x",
      state,
      wanted: "started",
      node: null,
      reason: "y",
      detail: "",
    }];
    degraded.push([{ ...status, resources }, [`ha.${state}`]]);
  }
  // Do not suggest a command that would be refused.
  assert.match(
    page({ ...other({ state: "down" }), ha }),
    /pentad ha arm, then pentad node confirm/,
  );
  for (const [document, expected] of degraded) {
    assert.deepEqual(codes(document), expected);
    assert.equal(exitOf(document), 3);
    assert.match(page(document), new RegExp(`\n! ${expected[0]} .* fix: `));
  }
});

Deno.test("a start that is under way is a note, and those who wait for it are not blamed", () => {
  const status = healthy();
  const [web] = status.resources;
  assert.ok(web);
  const after = (id: string, other: string) => ({ id, other, rule: "order" });
  const waits = formatReason(reason("ha.waits-for", after(web.id, "exec:db")));
  const needs = formatReason(reason("ha.needs", after("exec:last", web.id)));
  const last = { ...web, id: "exec:last", state: "stopped", reason: needs };
  const first = "it has not passed its first check";
  const waiting = [
    { state: "request_start", detail: waits },
    { state: "stopped", reason: waits },
    { state: "recovery", reason: waits },
  ];
  for (const change of waiting) {
    const during = (detail: string): StatusDocument => {
      const db = { ...web, id: "exec:db", state: "request_start", detail };
      return { ...status, resources: [db, { ...web, ...change }, last] };
    };
    assert.deepEqual(codes(during("")), []);
    assert.deepEqual(codes(during(`${first}: no`)), []);
    assert.match(page(during(`${first}: no`)), /\n- ha.starting +exec:db is starting on /);
    assert.deepEqual(codes(during(`${first} for over a minute: no`)), ["ha.starting"]);
    const node = change.state === "request_start" ? web.node : "–";
    const groups = [{ id: "group:shop", members: ["exec:db", web.id] }];
    const grouped = { ...during(""), groups };
    assert.match(page(grouped), new RegExp(`${web.id} +${change.state} . +${node} `));
    const [failure, wait] = warningsOf(during("it crashed"));
    assert.equal(failure?.code, "ha.restarts");
    assert.equal(wait?.code, change.state === "recovery" ? "ha.recovery" : "ha.waits");
    assert.equal(wait?.fix, "see pentad ha log exec:db");
  }
});

Deno.test("the note on a rule that names a removed resource offers the commands for rules", () => {
  const status = healthy();
  const why = 'rule "pref": no resource is called "exec:mon"';
  const ha = { ...status.ha, remarks: [{ file: "ha/rules.cfg", line: 13, why }] };
  assert.match(page({ ...status, ha }), /ha.bad-rule .*fix: .*pentad ha rules remove pref/);
});

Deno.test("warningsOf() reports causes rather than consequences, worst first", () => {
  const status: StatusDocument = {
    ...other({ state: "down" }),
    quorate: false,
    armed: false,
    guard: { state: "lapsed", margin_ms: 0 },
    votes: { present: 1, expected: 2, needed: 2 },
    config: { ...healthy().config, writable: false },
    streams: [
      { name: "heartbeat", state: "failed", now: "online=1/2" },
      { name: "config", state: "failed", now: "no majority" },
    ],
  };
  assert.deepEqual(codes(status), ["config.no-quorum", "heartbeat.silent"]);
});

Deno.test("warningsOf() suggests no remedy that would be refused or was already applied", () => {
  const down = other({ state: "down" });
  const fixes = (status: StatusDocument) => warningsOf(status).map(({ fix }) => fix);
  assert.match(fixes(down)[0] ?? "", /pentad node confirm-dead nodeB$/);
  const dead = { ...down, ha: { ...down.ha, dead: ["nodeB"] } };
  assert.match(fixes(dead)[0] ?? "", /pentad deploy nodeB --replace after reinstalling it$/);
  assert.match(
    fixes({ ...dead, serves_proxmox: true })[0] ?? "",
    /run pentad deploy nodeB --accept-risk replace-services --replace after reinstalling it/,
  );
  assert.doesNotMatch(fixes({ ...dead, quorate: false }).join("\n"), /confirm-dead|member remove/);
});

Deno.test("warningsOf() reports only the removal on a removed node, because nothing else helps", () => {
  const now = "nodeB says that this node was removed from the cluster at index 7; if that is so, x";
  const streams = [{ name: "config", state: "failed", now }] as const;
  const status = { ...other({ state: "down" }), quorate: false, streams };
  const [removed, ...more] = warningsOf(status);
  assert.deepEqual([removed?.code, more], ["config.removed", []]);
  assert.match(removed?.what ?? "", /^nodeB says .* at index 7$/);
  assert.equal(exitOf(status), 4);
});

Deno.test("warningsOf() warns about a running machine that would not start again", () => {
  const status = healthy();
  const [web] = status.resources;
  assert.ok(web);
  const detail = `${UNSTARTABLE}: its definition: line 2: no number`;
  const warnings = warningsOf({ ...status, resources: [{ ...web, id: "vm:100", detail }] });
  assert.deepEqual(warnings.map(({ code, what }) => [code, what]), [
    ["ha.bad-file", `vm:100: ${detail}`],
  ]);
  assert.deepEqual(codes({ ...status, resources: [{ ...web, detail: "line 8: numa" }] }), []);
});

Deno.test("warningsOf() relies on a witness that reserves its vote for the survivor of a pair", () => {
  const votes = { present: 2, expected: 3, needed: 2 };
  assert.deepEqual(codes({ ...healthy(), votes }), []);
  const streams = [{ name: "storage", state: "failed", now: "0/1 disks ready" }] as const;
  assert.deepEqual(codes({ ...healthy(), votes, streams }), [
    "storage.failed",
    "heartbeat.no-spare",
  ]);
});

Deno.test("warningsOf() names each forcibly removed node until it is confirmed dead", () => {
  const status = healthy();
  const [web] = status.resources;
  assert.ok(web);
  const resources = [{ ...web, state: "fence", node: "node 3" }];
  const found = warningsOf({ ...status, resources, ha: { ...status.ha, out: ["nodeC", "4"] } });
  assert.deepEqual(found.map(({ code }) => code), ["ha.out", "ha.out"]);
  assert.match(found[0]?.fix ?? "", /pentad node confirm-dead nodeC --yes$/);
  assert.match(found[1]?.fix ?? "", /pentad node confirm-dead 4 --yes$/);
});

Deno.test("a software watchdog is labelled as such", () => {
  assert.match(
    page({ ...healthy(), watchdog: "Software Watchdog" }),
    /armed: softdog \(software\) {3}/,
  );
});

Deno.test("the first line says what the proof of death rests on", () => {
  for (
    const [basis, expected] of [
      ["softdog", "armed: softdog, with iTCO_wdt beside it"],
      ["measured", "armed: iTCO_wdt (measured)"],
      ["assumed", "armed: iTCO_wdt (not measured)"],
    ] as const
  ) {
    const text = page({ ...healthy(), watchdog: "iTCO_wdt", watchdog_proof: { basis, text: "" } });
    assert.ok(text.includes(`   ${expected}   `), text);
  }
});

Deno.test("localTime() shows an invalid time as unknown", () => {
  assert.match(localTime("2026-11-22T09:04:05.006Z"), /^\d\d:\d\d:05\.006$/);
  assert.equal(localTime("never"), "??:??:??.???");
});

Deno.test("warningsOf() refers to a former member by the ID that confirm-dead accepts", () => {
  const status = healthy();
  const [web] = status.resources;
  assert.ok(web);
  const fixes = (node: string) =>
    warningsOf({
      ...status,
      resources: [{ ...web, state: "fence", node }],
      ha: { ...status.ha, mode: "arming", unguarded: [node] },
    }).map(({ fix }) => fix);
  const [arming, fence] = fixes("node 7");
  assert.match(arming ?? "", /confirm-dead 7$/);
  assert.match(fence ?? "", /confirm-dead 7 --yes$/, "nothing else ends that");
  const [member, its] = fixes("nodeB");
  assert.match(member ?? "", /confirm-dead nodeB$/);
  assert.match(
    its ?? "",
    /^takeover only after its death is confirmed; if you know that nodeB is off/,
  );
});

Deno.test("warningsOf() reports whether waiting for a silent node helps, and for how long", () => {
  const what = (change: Partial<NodeStatus>) =>
    warningsOf(otherAsHost({ state: "down", ...change }))[0]?.what;
  const head = "nodeB is down; takeover";
  assert.equal(what({ dead_in_ms: 37_000 }), `${head} within 37 s`, "an older daemon");
  assert.equal(what({ dead_in_ms: 0 }), `${head} at any moment`);
  assert.equal(what({ dead_in_ms: null }), `${head} only after its death is confirmed`);
  const proofs = [{ proof: "storage", in_ms: 1500 }, { proof: "wait", in_ms: 37_000 }] as const;
  assert.equal(what({ proofs }), `${head} within 37 s (with recover_on=storage, within 2 s)`);
  const own = [{ id: "ip:web", in_ms: 5200 }];
  assert.equal(
    what({ dead_in_ms: 37_000, own_proofs: own }),
    `${head} within 37 s (ip:web within 6 s)`,
  );
  assert.equal(what({ proofs: [] }), `${head} only after its death is confirmed`);
});

Deno.test("a link that is down on this host is reported as local, and no peer is blamed", () => {
  const [first, second] = [
    { address: "192.0.2.1:5405", name: "eth0", up: false },
    { address: "198.51.100.1:5404", name: "eth1", up: true },
  ];
  const lost = other({ links: "1/2", links_out: ["192.0.2.2:5405"] });
  const one = { ...lost, interfaces: [first, second] };
  assert.deepEqual(codes(one), ["heartbeat.no-carrier"]);
  assert.match(warningsOf(one)[0]?.what ?? "", /^eth0 has no carrier/);
  const theirs = warningsOf({ ...lost, interfaces: [{ ...first, up: true }, second] });
  assert.equal(theirs[0]?.what, "nodeB is reachable on 1/2 links, not at 192.0.2.2:5405");
  const all = { ...other({ state: "down" }), quorate: false, interfaces: [first] };
  assert.deepEqual(codes(all), ["heartbeat.no-carrier", "config.no-quorum"]);
  assert.equal(warningsOf(all)[1]?.fix, "repair this host's network");
  const gone = { ...all, interfaces: [{ ...first, name: null }] };
  assert.deepEqual(codes(gone)[0], "heartbeat.no-address");
});

Deno.test("a node that has just started reports that, and raises no alarm", () => {
  const status = {
    ...other({ state: "unknown" }),
    quorate: false,
    armed: false,
    starting_ms: 1000,
  };
  assert.deepEqual(codes(status), ["node.starting"]);
  assert.match(
    page(status),
    /^prod-a {3}starting for 1\.0 s {3}hears 3 of 3 votes, needs 2 {3}config/,
  );
  assert.equal(exitOf(status), 4);
});

Deno.test("a pair without a third vote gets a note about node failure, but is not degraded", () => {
  const status = { ...healthy(), votes: { present: 2, expected: 2, needed: 2 } };
  assert.match(
    page(status),
    /\n- heartbeat\.pair {2}if one node fails, .*fix: add a third vote: run pentad storage witness set/,
  );
  assert.equal(exitOf(status), 0);
});

Deno.test("warningsOf() reports a clock offset larger than heartbeat delays can explain", () => {
  assert.deepEqual(codes(other({ clock_s: 5 })), []);
  const [clock] = warningsOf(other({ clock_s: -7200 }));
  assert.equal(clock?.code, "node.clock");
  assert.match(clock?.what ?? "", /^the clock on nodeB is 2 h 00 m behind this node's clock/);
});

Deno.test("warningsOf() names both nodes, the link and the loss rate of a lossy path", () => {
  const lossy_paths = [
    { node: "nodeB", link: "10.0.0.2:5405", lost_percent: 42 },
    { node: "nodeB", link: "[fd00::2]:5405", lost_percent: 30 },
  ];
  const found = warningsOf({ ...healthy(), lossy_paths });
  assert.deepEqual(found.map(({ code, what }) => `${code}: ${what}`), [
    "heartbeat.lossy: heartbeats from nodeB to nodeA over 10.0.0.2: 42 % lost",
    "heartbeat.lossy: heartbeats from nodeB to nodeA over fd00::2: 30 % lost",
  ]);
  assert.equal(found[0]?.fix, "check the cable, the switch and the MTU");
});

Deno.test("a rule with a dangling reference is reported with its line, and degrades nothing", () => {
  const why = 'rule "disks": there is no node "c3-n9", only nodeA, nodeB';
  const remarks = [{ file: "ha/rules.cfg", line: 7, why }];
  const status = { ...healthy(), ha: { ...healthy().ha, remarks } };
  const text = page(status);
  assert.match(
    text,
    /\n- ha\.bad-rule {2}ha\/rules\.cfg line 7: rule "disks": there is no node "c3/,
  );
  assert.match(text, / {3}fix: correct that line of \/etc\/pve\/ha\/rules\.cfg, unless .* c3-n9\n/);
  assert.equal(exitOf(status), 0);
});

Deno.test("Printer lets no text steer a terminal, whichever command prints it, and keeps JSON whole", () => {
  const hostile = "web\x1b]0;title\x07\u202e\x9b2J";
  const out: string[] = [];
  const io = {
    ...{
      out: (text: string | Uint8Array) => void out.push(String(text)),
      err: (text: string) => void out.push(text),
    },
    ...{ terminal: true, env: () => undefined },
  } as unknown as Io;
  const print = new Printer(io, "table");
  print.line(hostile);
  print.note(hostile);
  print.table(["ID"], [[hostile]]);
  print.line(print.paint(hostile, "good"));
  // deno-lint-ignore no-control-regex -- all but the line ends and the colour that paint() adds
  const steering = /[\x00-\x09\x0b-\x1a\x1c-\x1f\x7f-\x9f\u202e]|\x1b(?!\[(32|0)m)/;
  for (const text of out) assert.doesNotMatch(text, steering);
  out.length = 0;
  print.json({ hostile });
  assert.doesNotMatch(out.join(""), steering);
  assert.deepEqual(JSON.parse(out.join("")), { hostile });
});

Deno.test("a lease that is about to expire is reported in advance", () => {
  const withMargin = (margin_ms: number) =>
    codes({ ...healthy(), guard: { state: "held", margin_ms } });
  assert.deepEqual(withMargin(healthy().guard.margin_ms), []);
  assert.deepEqual(withMargin(100), ["ha.guard-low"]);
});

Deno.test("two members that cannot reach each other are reported by a third that reaches both", () => {
  const status = healthy();
  const [self, nodeB] = status.nodes;
  assert.ok(self !== undefined && nodeB !== undefined);
  const withTouches = (b: readonly string[], c: readonly string[]) => {
    const nodeC = { ...nodeB, name: "nodeC", id: 3, touches: c };
    return warningsOf({ ...status, nodes: [self, { ...nodeB, touches: b }, nodeC] });
  };
  const [cut, ...others] = withTouches(["nodeA", "nodeB"], ["nodeA", "nodeC"]);
  assert.match(cut?.what ?? "", /^nodeB and nodeC cannot reach each other/);
  assert.deepEqual([cut?.code, others], ["heartbeat.isolated", []]);
  // One of them has just come online and has reported nothing yet, or the other one has not
  // noticed.
  assert.deepEqual(withTouches(["nodeA", "nodeB"], []), []);
  assert.deepEqual(withTouches(["nodeA", "nodeB", "nodeC"], ["nodeA", "nodeC"]), []);
});

Deno.test("a flapping node is noted, even while everything is healthy", () => {
  const status = healthy();
  const [self, nodeB] = status.nodes;
  assert.ok(self !== undefined && nodeB !== undefined);
  const noted = (b: number, c: number) => {
    const nodeC = { ...nodeB, name: "nodeC", id: 3, losses: c };
    const nodes = [self, { ...nodeB, losses: b }, nodeC];
    return notesOf({ ...status, nodes }).map(({ what }) => what.slice(0, what.indexOf(" in the")));
  };
  assert.deepEqual(noted(2, 0), []);
  assert.deepEqual(noted(7, 1), ["contact with nodeB was lost 7 times"]);
  assert.deepEqual(noted(7, 8), ["contact with all other nodes was lost 8 times"]);
});

Deno.test("a warning about disk space says what is free and what the limit is", () => {
  const status = healthy();
  const config = { ...status.config, free_bytes: 99.9e6 };
  const [own, others] = warningsOf({ ...status, config, low_space: ["nodeB"] });
  assert.match(own?.what ?? "", /has 99 MB free; it should have at least 100 MB$/);
  assert.match(others?.what ?? "", /nodeB's state directory has less than the 100 MB free/);
});

Deno.test("a disk that is almost full is told apart from one that is merely low", () => {
  const status = healthy();
  const at = (free_bytes: number) => {
    const config = { ...status.config, free_bytes, state_directory: "/srv/state" };
    return warningsOf({ ...status, config })[0] ?? assert.fail();
  };
  assert.deepEqual([90e6, 17e6, 16e6, 0].map((free) => at(free).grade), [
    ...["warn", "warn", "bad", "bad"],
  ]);
  assert.equal(at(0).code, "node.low-disk");
  assert.match(at(0).what, /is full \(0 MB free\): .* can store no changes/);
  assert.match(at(5e6).what, /is almost full \(5 MB free\)/);
  for (const free of [0, 90e6]) assert.match(at(free).fix, /"\/srv\/state"/);
});

Deno.test("the advice for an unwritable disk names the state directory that is in use", () => {
  const status = healthy();
  const config = { ...status.config, state_directory: "/srv/state" };
  for (const failed of ["node.disk-full", "node.disk-read-only", "node.database-failed"]) {
    const fix = (known: StatusDocument) => warningsOf({ ...known, failed })[0]?.fix ?? "";
    assert.match(fix({ ...status, config }), /the state directory is "\/srv\/state"$/);
    // A daemon of version 0.1.0 does not report the directory.
    assert.doesNotMatch(fix(status), /\/var\/lib|undefined/);
  }
});

Deno.test("a node's reported failure comes before its consequences, and the network is not blamed", () => {
  const votes = { present: 1, expected: 2, needed: 2 };
  for (const state of ["down", "isolated", "unheard"] as const) {
    const status = other({ state, failed: "node.disk-full", proofs: [] });
    const warnings = warningsOf({ ...status, quorate: false, votes });
    assert.match(warnings[0]?.fix ?? "", /^on nodeB: free up space/);
    assert.equal(warnings[1]?.code, "config.no-quorum");
    for (const { fix } of warnings) assert.doesNotMatch(fix, /network|cable/);
  }
  // Another node is silent for no known reason, so the network remains a suspect.
  const status = other({ state: "down", failed: "node.disk-full", proofs: [] });
  const silent = status.nodes.find(({ self }) => !self) ?? assert.fail();
  const nodes = [...status.nodes, { ...silent, name: "nodeC", failed: undefined }];
  assert.match(warningsOf({ ...status, nodes, quorate: false })[1]?.fix ?? "", /network/);
});
