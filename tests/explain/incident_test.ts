/** Which events belong together, and which one was the cause. */
import assert from "node:assert/strict";
import {
  focusedOn,
  incidentsIn,
  isAbout,
  meaningOf,
  summaryOf,
  type TimedEvent,
} from "../../mod/explain/mod.ts";

/** Events, each with its second, its code and optional values. */
function events(...all: [number, string, TimedEvent["args"]?][]): TimedEvent[] {
  return all.map(([second, code, args = {}], at) => {
    const ms = 1000 * second;
    const said = { stream: "ha", text: `${code} ${Object.values(args).join(" ")}`, code } as const;
    return { ...said, node: null, seq: at + 1, ms, at: new Date(ms).toISOString(), args };
  });
}

function causes(all: readonly TimedEvent[]): (string | null)[] {
  return incidentsIn(all).map(({ cause }) => cause.code);
}

Deno.test("a takeover a minute after the silence belongs to the same incident", () => {
  const [incident, ...others] = incidentsIn(events(
    [0, "heartbeat.view"],
    [1000, "config.no-leader"],
    [1001, "heartbeat.silent", { node: "nodeA" }],
    [1001, "ha.node-fail", { node: "nodeA", id: "exec:web" }],
    [1060, "ha.fence-wait", { node: "nodeA" }],
    [1061, "ha.takeover", { id: "exec:web", from: "nodeA", node: "nodeB" }],
  ));
  assert.ok(incident !== undefined && others.length === 0);
  assert.equal(incident.cause.code, "heartbeat.silent", "the lost leader is its effect");
  assert.deepEqual([incident.id, incident.events.length], [2, 5]);
  assert.ok(incident.prevention.some((each) => each.includes("fence-device")));
  assert.ok(isAbout(incident, "exec:web") && isAbout(incident, "nodeA"));
  assert.ok(!isAbout(incident, "exec:we") && !isAbout(incident, "node"));
});

Deno.test("the phases name their resource if another one had an earlier proof", () => {
  const phasesWith = (proof: string) => {
    const [incident] = incidentsIn(events(
      [0, "heartbeat.silent", { node: "nodeA" }],
      [6, "ha.takeover", { id: "ip:front", how: `proof=${proof}, detect=6s fence=5s` }],
      [54, "ha.takeover", { id: "exec:web", how: "proof=wait, detect=6s fence=54s" }],
    ));
    return incident && summaryOf(incident).phases;
  };
  assert.equal(phasesWith("wait"), "detect 6s, fence 54s");
  assert.equal(
    phasesWith("expiry"),
    "detect 6s, fence 54s for exec:web; others had an earlier proof",
  );
});

Deno.test("the cause is the most fundamental event, not the first one noticed", () => {
  const found = causes(events(
    [1, "heartbeat.isolated"],
    [2, "heartbeat.no-carrier"],
    [3, "ha.guard-lapsed"],
    [900, "ha.start-failed"],
    [2000, "ha.monitor-failed"],
    [2001, "storage.disk-lost"],
  ));
  assert.deepEqual(found, ["heartbeat.no-carrier", "ha.start-failed", "storage.disk-lost"]);
});

Deno.test("a short delay on this node does not explain another node's silence", () => {
  const stalled = [1, "node.stalled"] as [number, string];
  const silent = [2, "heartbeat.silent", { node: "nodeB" }] as [number, string, TimedEvent["args"]];
  assert.deepEqual(causes(events(stalled, silent)), ["heartbeat.silent"]);
  assert.deepEqual(causes(events(stalled, silent, [2, "ha.guard-lapsed"])), ["node.stalled"]);
  // It began only after a node had lost its lease.
  const [lapsed, late] = events([1, "ha.guard-lapsed"], [50, "node.stalled"]);
  assert.ok(lapsed !== undefined && late !== undefined);
  const delayed = (by: string) => ({ ...late, text: `heartbeats were delayed by ${by}: busy` });
  assert.deepEqual(causes([lapsed, delayed("634 ms")]), ["ha.guard-lapsed"]);
  assert.deepEqual(causes([lapsed, delayed("49.5 s")]), ["node.stalled"]);
  const [first, ...others] = events(stalled, silent);
  assert.ok(first !== undefined);
  // Here the other node was stalled, and reported it later.
  assert.deepEqual(causes([{ ...first, node: "nodeB" }, ...others]), ["node.stalled"]);
});

Deno.test("a delay is the cause only of what it can explain", () => {
  const table: [string, Parameters<typeof events>[0], string][] = [
    ["it silenced its node", [9.8, "heartbeat.silent", { node: "nodeA" }], "node.stalled"],
    ["its node died later", [14, "heartbeat.silent", { node: "nodeA" }], "heartbeat.silent"],
    ["another node died", [9.8, "heartbeat.silent", { node: "nodeC" }], "heartbeat.silent"],
    ["a disk hung meanwhile", [9.8, "storage.disk-lost"], "storage.disk-lost"],
    ["a disk hung later", [14, "storage.disk-lost"], "storage.disk-lost"],
    ["a check timed out meanwhile", [10, "ha.check-failed"], "node.stalled"],
    ["a check failed later", [14, "ha.check-failed"], "ha.check-failed"],
    ["a service did not start", [10, "ha.start-failed"], "ha.start-failed"],
    ["nothing else went wrong", [10, "heartbeat.view"], "node.stalled"],
  ];
  for (const [what, event, cause] of table) {
    const [stall, other] = events([10, "node.stalled"], event);
    assert.ok(stall !== undefined && other !== undefined);
    const reported = { ...stall, node: "nodeA", text: "heartbeats were delayed by 618 ms: busy" };
    assert.deepEqual(causes([reported, other]), [cause], what);
  }
});

Deno.test("a node that is slow to send its first heartbeat is no incident", () => {
  const node = { node: "nodeB" };
  const joins: Parameters<typeof events> = [[0, "join.learner", node], [
    2,
    "heartbeat.silent",
    node,
  ]];
  const heard: Parameters<typeof events>[0] = [3, "heartbeat.heard", node];
  assert.deepEqual(causes(events(...joins, heard)), []);
  assert.deepEqual(causes(events(...joins, heard, [5, "storage.registration-lost"])), [
    "storage.registration-lost",
  ]);
  assert.deepEqual(
    causes(events(...joins, heard, [5, "heartbeat.silent", node], [6, "heartbeat.heard", node])),
    ["heartbeat.silent"],
  );
  assert.deepEqual(causes(events(...joins)), ["heartbeat.silent"], "it was never heard");
  assert.deepEqual(causes(events(...joins, [60, "heartbeat.heard", node])), ["heartbeat.silent"]);
});

Deno.test("a node that was back in time does not explain the takeover from another", () => {
  const blamed = (backAt: number, from: string) =>
    incidentsIn(events(
      [0, "heartbeat.silent", { node: "nodeC" }],
      [backAt, "heartbeat.heard", { node: "nodeC" }],
      [7, "heartbeat.silent", { node: "nodeA" }],
      [10, "ha.takeover", { id: "exec:web", from, node: "nodeB" }],
    )).map(({ cause }) => cause.args.node);
  assert.deepEqual(blamed(1, "nodeA"), ["nodeA"]);
  assert.deepEqual(blamed(8, "nodeA"), ["nodeC"], "both were silent at once");
  assert.deepEqual(blamed(1, "nodeC"), ["nodeC"]);
});

Deno.test("a long-standing problem does not explain a later takeover", () => {
  const lossy = [0, 100, 200, 300].map((at): [number, string] => [at, "heartbeat.lossy"]);
  const died = [350, "heartbeat.silent", { node: "nodeB" }] as [number, string, TimedEvent["args"]];
  const taken = [405, "ha.takeover", { id: "exec:web" }] as [number, string, TimedEvent["args"]];
  assert.deepEqual(causes(events(...lossy, died, taken)), ["heartbeat.lossy", "heartbeat.silent"]);
  // An administrator confirmed this death later; only its effects are near the takeover.
  const late = events([0, "heartbeat.silent"], [100, "ha.fence-wait"], [180, "ha.takeover"]);
  assert.deepEqual(causes(late), ["heartbeat.silent"]);
});

Deno.test("a cable that drops nearly all packets is the cause, not the resulting silence", () => {
  const all: [number, string, TimedEvent["args"]?][] = [
    [1, "heartbeat.lossy", { from: "nodeB", to: "nodeA" }],
    [9, "heartbeat.silent", { node: "nodeB" }],
  ];
  assert.deepEqual(causes(events(...all)), ["heartbeat.lossy"]);
  const taken = { id: "exec:web", from: "nodeB", node: "nodeA" };
  assert.deepEqual(causes(events(...all, [70, "ha.takeover", taken])), ["heartbeat.silent"]);
  assert.deepEqual(causes(events(...all, [30, "heartbeat.rebooted", { node: "nodeB" }])), [
    "heartbeat.silent",
  ]);
  const other = { from: "nodeC", to: "nodeA" };
  assert.deepEqual(causes(events([1, "heartbeat.lossy", other], ...all.slice(1))), [
    "heartbeat.silent",
  ]);
});

Deno.test("of two faults of the same kind, the one that explains the other is the cause", () => {
  const cases: [string, readonly string[]][] = [
    ["storage.registration-lost", ["storage.disk-lost", "storage.registration-lost"]],
    ["storage.registration-lost", ["storage.registration-lost", "storage.disk-lost"]],
    ["storage.forgotten", ["storage.disk-lost", "storage.witness-out", "storage.forgotten"]],
    ["storage.disk-lost", ["storage.witness-out", "storage.disk-lost"]],
    ["node.disk-full", ["node.low-disk", "node.disk-full"]],
    ["node.disk-read-only", ["node.low-disk", "node.disk-read-only", "heartbeat.silent"]],
    ["node.disk-read-only", ["heartbeat.silent", "node.disk-read-only", "node.died"]],
    ["ha.drill", ["node.died", "ha.drill", "node.keeper", "heartbeat.silent"]],
    ["heartbeat.narrow-path", ["heartbeat.lossy", "heartbeat.narrow-path"]],
    // A node that the others do not hear from loses the tie-break.
    ["heartbeat.link-one-way", ["heartbeat.link-one-way", "storage.registration-lost"]],
    ["heartbeat.silent", ["heartbeat.silent", "storage.disk-lost", "storage.registration-lost"]],
    ["heartbeat.isolated", ["heartbeat.isolated", "storage.pill-read"]],
    // The keeper kills resources if a node is cut off, and also if its daemon hangs.
    ["heartbeat.isolated", ["heartbeat.isolated", "ha.guard-lapsed", "node.keeper"]],
    ["node.keeper", ["heartbeat.silent", "node.keeper"]],
    // A node whose resources cannot be killed falls silent after it has lost its registration.
    ["storage.registration-lost", ["storage.registration-lost", "heartbeat.silent"]],
  ];
  for (const [expected, codes] of cases) {
    const all = events(...codes.map((code, at): [number, string] => [at, code]));
    assert.deepEqual(causes(all), [expected], codes.join());
  }
});

Deno.test("a node's last events belong to the incident of its death, however late it returns", () => {
  const [lapse, died] = events([100, "ha.guard-lapsed"], [9000, "node.died"]);
  assert.ok(lapse !== undefined && died !== undefined);
  const text = "this node died, last seen alive at 1970-01-01T00:01:50.000Z: its watchdog reset it";
  const [incident, ...others] = incidentsIn([lapse, { ...died, text }]);
  assert.deepEqual([incident?.events.length, others.length], [2, 0]);
});

Deno.test("what another member reports about itself can be the cause, however late it arrives", () => {
  const [silent, taken, late, own] = events(
    [100, "heartbeat.silent", { node: "nodeB" }],
    [104, "ha.takeover", { id: "exec:web" }],
    [99, "heartbeat.no-carrier"],
    [5000, "ha.start-failed"],
  );
  assert.ok(silent !== undefined && taken !== undefined && late !== undefined && own !== undefined);
  const told = { ...late, node: "nodeB", text: "eth0 of this host has no carrier" };
  const [incident, other] = incidentsIn([silent, taken, told, own]);
  assert.ok(incident !== undefined);
  assert.equal(summaryOf(incident).because, "eth0 of nodeB has no carrier");
  assert.deepEqual([incident.id, incident.events.length, other?.cause.code], [
    ...[1, 3, "ha.start-failed"],
  ]);
  // This node's own observations take precedence.
  const [both] = incidentsIn([{ ...told, node: null }, told]);
  assert.equal(both?.cause.node, null);
});

Deno.test("a node that no longer hears from any other suspects its own network first", () => {
  const lost = events(
    [1, "heartbeat.silent", { node: "nodeA" }],
    [1, "heartbeat.silent", { node: "nodeB" }],
    [2, "ha.guard-lapsed"],
  );
  const [incident] = incidentsIn(lost);
  assert.ok(incident !== undefined);
  assert.match(
    summaryOf(incident).because,
    /^this node lost contact with nodeA and nodeB at the same time/,
  );
  const [apart] = incidentsIn(events(
    [1, "heartbeat.silent", { node: "nodeA" }],
    [50, "heartbeat.silent", { node: "nodeB" }],
    [52, "ha.guard-lapsed"],
  ));
  assert.ok(apart !== undefined && !summaryOf(apart).because.startsWith("this node"));
  const [loose] = incidentsIn([...lost, ...events([1, "heartbeat.no-carrier"])]);
  assert.ok(loose !== undefined);
  assert.match(summaryOf(loose).because, /^heartbeat.no-carrier/);
  const [one] = incidentsIn(lost.slice(1));
  assert.ok(one !== undefined && !summaryOf(one).because.startsWith("this node"));
});

Deno.test("a resource failure is explained by the failure itself, not by unrelated events at that time", () => {
  const [incident] = incidentsIn(events(
    [1, "heartbeat.silent", { node: "nodeA" }],
    [4, "ha.takeover", { id: "exec:web", from: "nodeA", node: "nodeB" }],
    [5, "ha.start-failed", { id: "exec:broken" }],
    [9, "ha.gave-up", { id: "exec:broken" }],
  ));
  assert.ok(incident !== undefined);
  const broken = focusedOn(incident, "exec:broken");
  assert.deepEqual([broken.cause.code, broken.events.length], ["ha.start-failed", 2]);
  assert.equal(focusedOn(incident, "exec:web").cause.code, "heartbeat.silent");
});

Deno.test("without trouble there is no incident, whatever else happens", () => {
  assert.deepEqual(incidentsIn([]), []);
  assert.deepEqual(incidentsIn(events([1, "heartbeat.view"], [2, "ha.started"], [3, "x"])), []);
});

Deno.test("every code of a warning or an incident has a meaning", () => {
  const folder = new URL("../../mod/explain/", import.meta.url);
  const text = ["warnings.ts", "causes.ts"].map((name) => {
    return Deno.readTextFileSync(new URL(name, folder));
  }).join();
  const codes = text.match(/(?<=")(heartbeat|config|ha|storage|join|node)\.[a-z-]+(?=")/g) ?? [];
  assert.ok(codes.length > 60);
  assert.deepEqual(codes.filter((code) => meaningOf(code) === null), []);
});

const LINK = { node: "nodeB", link: 1 };

Deno.test("a link that has returned does not explain a later failure", () => {
  const outage = (code: string): Parameters<typeof events> => [
    [0, code, LINK],
    [30, "heartbeat.link-up", LINK],
  ];
  for (const first of ["heartbeat.link-down", "heartbeat.link-one-way"]) {
    for (const later of ["node.disk-full", "heartbeat.silent", "ha.start-failed"]) {
      assert.deepEqual(causes(events(...outage(first), [75, later])), [first, later]);
    }
  }
  const down = "heartbeat.link-down";
  const cable = events([0, "heartbeat.no-carrier"], ...outage(down), [30, "heartbeat.carrier"], [
    ...[75, "heartbeat.silent"] as const,
  ]);
  assert.deepEqual(causes(cable), ["heartbeat.no-carrier", "heartbeat.silent"]);
  assert.deepEqual(causes(events(...outage(down), [75, down, LINK])), [down], "it flaps");
  assert.deepEqual(causes(events(...outage(down), [33, "ha.monitor-failed"])), [down]);
  const other = { ...LINK, node: "nodeC" };
  assert.deepEqual(causes(events([0, down, other], ...outage(down), [75, "ha.start-failed"])), [
    down,
  ]);
});

Deno.test("a state disk that fails during a long incident is an incident of its own", () => {
  for (const first of ["heartbeat.lossy", "heartbeat.silent", "ha.start-failed", "node.low-disk"]) {
    for (const disk of ["node.disk-full", "node.disk-read-only"]) {
      const all = events([0, first], [75, disk], [77, "heartbeat.silent"], [150, disk]);
      assert.deepEqual(causes(all), [first, disk]);
    }
  }
});

Deno.test("low disk space is never the cause of an outage", () => {
  const [low, silent, full] = ["node.low-disk", "heartbeat.silent", "node.disk-full"];
  assert.deepEqual(causes(events([0, low], [30, silent])), [low, silent]);
  assert.deepEqual(causes(events([0, silent], [30, low])), [silent]);
  assert.deepEqual(causes(events([0, low], [30, full], [31, silent])), [full]);
});

Deno.test("having enough disk space again is not an incident", () => {
  const [low, enough] = events([0, "node.low-disk"], [900, "node.low-disk"]);
  assert.ok(low !== undefined && enough !== undefined);
  const text = "the state directory has enough disk space again";
  assert.equal(incidentsIn([low, { ...enough, text }]).length, 1);
});

Deno.test("a death begins a new incident, but a moment of silence does not", () => {
  const node = { node: "nodeB" };
  const trouble = (second: number): [number, string] => [second, "ha.monitor-failed"];
  const before = [trouble(0), trouble(100)];
  const death = events(...before, [150, "heartbeat.silent", node], [210, "ha.takeover", node]);
  assert.deepEqual(causes(death), ["ha.monitor-failed", "heartbeat.silent"]);
  const hiccup = events(...before, [150, "heartbeat.silent", node], [153, "heartbeat.heard", node]);
  assert.deepEqual(causes(hiccup), ["ha.monitor-failed"]);
  const both = events([0, "heartbeat.silent", { node: "nodeA" }], [90, "heartbeat.silent", node]);
  assert.equal(causes(both).length, 1);
});

Deno.test("a node and the witness that are lost together point to the network", () => {
  const explain = (disk: string) =>
    incidentsIn(events(
      [0, "heartbeat.silent", { node: "nodeB" }],
      [3, "ha.guard-lapsed"],
      [6, "storage.disk-lost", { disk }],
    )).map((incident) => summaryOf(incident).because).join();
  assert.match(explain("witness:192.0.2.3:5407/1e"), /with nodeB and the witness at the same time/);
  assert.doesNotMatch(explain("/dev/sdb"), /network/);
});

/** Gives each stall among these events a length. */
function stalledFor(length: string, all: readonly TimedEvent[]): TimedEvent[] {
  const text = `heartbeats were delayed by ${length}: the process was stopped`;
  return all.map((event) => event.code === "node.stalled" ? { ...event, text } : event);
}

Deno.test("a cause never lies after its effect", () => {
  const [failed, stalled, died] = ["ha.monitor-failed", "node.stalled", "node.died"];
  const stall = stalledFor("4.0 s", events([0, failed], [49, "config.no-leader"], [52, stalled]));
  assert.deepEqual(causes(stall), [failed, stalled]);
  for (const fault of ["heartbeat.silent", "config.no-leader", died]) {
    assert.deepEqual(causes(events([0, failed], [40, fault])), [failed, fault]);
    assert.deepEqual(causes(events([0, failed], [6, fault])), [fault], "it was noticed late");
  }
  assert.deepEqual(causes(events([0, "config.no-leader"], [40, died])), ["config.no-leader", died]);
  assert.deepEqual(causes(events([0, "ha.guard-lapsed"], [40, died])), [died], "it was reset");
});

Deno.test("a witness that is lost after another fault is over is an incident of its own", () => {
  const [silent, lost] = ["heartbeat.silent", "storage.disk-lost"];
  assert.deepEqual(causes(events([0, silent], [90, lost])), [silent, lost]);
  assert.equal(causes(events([0, silent], [50, "ha.guard-lapsed"], [90, lost])).length, 1);
});

Deno.test("a member's old report that this node was silent hides no later death", () => {
  const all = events(
    [0, "heartbeat.silent", { node: "nodeB" }],
    [1000, "config.no-leader"],
    [1090, "heartbeat.silent", { node: "nodeA" }],
  ).map((event) => event.ms === 0 ? { ...event, node: "nodeA" } : event);
  assert.deepEqual(incidentsIn(all).map(({ events }) => events[0]?.ms), [0, 1_000_000, 1_090_000]);
});

Deno.test("a node that was stalled does not blame the node that it failed to hear", () => {
  const silence: Parameters<typeof events> = [
    [10, "node.stalled"],
    [10.01, "heartbeat.silent", { node: "nodeB", ms: 7891 }],
    [10.03, "heartbeat.link-one-way", LINK],
  ];
  const back = events(...silence, [10.1, "heartbeat.heard", { node: "nodeB" }]);
  assert.deepEqual(causes(stalledFor("6.8 s", back)), ["node.stalled"]);
  assert.deepEqual(causes(stalledFor("618 ms", back)), ["heartbeat.silent"], "it was too short");
  assert.deepEqual(causes(stalledFor("6.8 s", events(...silence))), ["heartbeat.silent"]);
});
