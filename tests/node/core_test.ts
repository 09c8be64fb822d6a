import assert from "node:assert/strict";
import { bootId, clusterId, nodeId } from "../../mod/base/id.ts";
import type { ClusterSpec } from "../../mod/base/cluster/cluster.ts";
import { instant } from "../../mod/base/time.ts";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { withPauses } from "../../mod/base/slices.ts";
import type { StoredRow } from "../../mod/host/ports.ts";
import type { NodeEffect } from "../../mod/node/mod.ts";
import { Wall } from "../../mod/base/wall.ts";
import { Board, NodeCore, overviewOf } from "../../mod/node/mod.ts";
import { encodeEntry } from "../../mod/config/wire/messages.ts";
import { HEARD_BY, SERVED_BY } from "../../mod/node/wiring.ts";

const SPEC: ClusterSpec = {
  id: clusterId("0".repeat(32)),
  name: "one",
  profile: "fast",
  members: [{
    ...{ id: nodeId(1), name: "nodeA", role: "voter", votes: 1 },
    ...{ links: ["127.0.0.1:1"], peer: "127.0.0.1:2" },
  }],
  witness: null,
};
const TWO: ClusterSpec = {
  ...SPEC,
  members: [...SPEC.members, {
    ...{ id: nodeId(2), name: "nodeB", role: "voter", votes: 1 },
    ...{ links: ["127.0.0.2:1"], peer: "127.0.0.2:2" },
  }],
};

function node(
  entries: readonly { index: number; term: number; body: Uint8Array }[],
  { spec = SPEC, rows = [] }: { spec?: ClusterSpec; rows?: readonly StoredRow[] } = {},
): NodeCore {
  return new NodeCore({
    self: nodeId(1),
    boot: bootId("0123456789abcdef"),
    spec,
    clusterKey: new Uint8Array(32),
    stored: {
      term: 1,
      vote: 1,
      diverged: false,
      recovery: null,
      sealed: null,
      base: { index: 0, term: 0, chain: 0 },
      spec: null,
      entries,
      applied: { index: 0, term: 0, stateCrc: 0 },
      rows,
      requests: [],
      locks: [],
    },
    disks: [],
    seed: 7,
    wall: new Wall(),
  }, instant(1000));
}

function facts(effects: ReturnType<NodeCore["start"]>) {
  return effects.flatMap((each) =>
    each.stream === "node" && each.effect.kind === "fact" ? [each.effect.fact] : []
  );
}

Deno.test("the wiring names only streams, and no stream receives its own facts", () => {
  for (const [fact, hearers] of Object.entries(HEARD_BY)) {
    const teller = fact.split(".")[0];
    assert.ok(!hearers.some((stream) => stream === teller), `${fact} comes back to its teller`);
    assert.equal(new Set(hearers).size, hearers.length);
  }
  for (const servers of Object.values(SERVED_BY)) assert.ok(servers.length > 0);
});

Deno.test("a beat that is due while a large file is read is sent on time, and nothing else is", () => {
  const sections = Array.from({ length: 2000 }, (_, at) => `exec: r${at}\n\tcommand /bin/r\n`);
  const common = { version: 1, mtime: 0, writer: 1 };
  const rows: readonly StoredRow[] = [
    { ino: 2, parent: 0, name: "ha", kind: "directory", data: new Uint8Array(0), ...common },
    {
      ...{ ino: 3, parent: 2, name: "resources.cfg", kind: "file" as const },
      ...{ data: encodeText(sections.join("\n")), ...common },
    },
  ];
  const core = node([], { spec: TWO, rows });
  const [began, later] = [instant(1000), instant(1250)];
  const sent: NodeEffect[] = [];
  const effects = withPauses(() => sent.push(...core.meanwhile(began, later)), () => {
    return core.start(began);
  });
  assert.ok(facts(effects).some((fact) => fact.fact === "config.applied"));
  assert.equal(sent.filter((each) => each.stream === "heartbeat").length, 1);
  assert.ok(sent.every((each) => each.stream === "heartbeat" || each.effect.kind === "saying"));
});

Deno.test("NodeCore.start() counts votes by the newest cluster spec in its log", () => {
  const alone = facts(node([]).start(instant(1000)));
  assert.ok(alone.some((fact) => fact.fact === "heartbeat.view" && fact.view.quorate));
  const body = encodeEntry({ kind: "spec", spec: TWO, highest: nodeId(2) });
  const core = node([{ index: 1, term: 1, body }]);
  const told = facts(core.start(instant(1000)));
  const views = told.flatMap((fact) => fact.fact === "heartbeat.view" ? [fact.view] : []);
  assert.ok(views.every((view) => !view.quorate && view.expected === 2));
  assert.ok(!told.some((fact) => fact.fact === "heartbeat.proof"), "one of two proves nothing");
});

Deno.test("NodeCore.step() gives every effect the cause of its event, in order", () => {
  const core = node([]);
  const first = core.start(instant(1000));
  const later = core.step({ stream: "node", event: { kind: "tick" } }, instant(1500));
  const seqs = [...first, ...later].map(({ cause }) => cause.seq);
  assert.deepEqual(seqs, [...seqs].sort((a, b) => a - b));
  assert.ok(core.deadline() > instant(1500));
});

Deno.test("Board.note() forgets members that left", () => {
  const board = new Board();
  const health = {
    ...{ node: nodeId(2), state: "online", boot: null, vitals: null } as const,
    ...{ lastHeard: instant(0), silentMs: 0, silentUntil: instant(0) },
  };
  const because = { code: "heartbeat.heard", args: {} } as const;
  board.note({ fact: "heartbeat.member", health, because });
  assert.equal(board.members.size, 1);
  board.note({ fact: "config.spec", spec: SPEC, index: 1 });
  assert.equal(board.members.size, 0);
});

Deno.test("overviewOf() counts the links that both nodes have", () => {
  const [first, second] = TWO.members;
  const links = ["127.0.0.2:1", "127.0.1.2:1", "127.0.2.2:1"];
  assert.ok(first && second);
  const members = [{ ...first, links: ["127.0.0.1:1", "127.0.1.1:1"] }, { ...second, links }];
  const source = {
    ...{ spec: { ...TWO, members }, self: nodeId(1), boot: bootId("0123456789abcdef") },
    ...{ node: node([]), board: new Board(), begun: instant(0), now: () => instant(1000) },
  };
  const mount = { path: null, state: "off", why: null } as const;
  const head = { name: "nodeA", at: "2026-01-01T00:00:00Z", mount };
  assert.deepEqual(overviewOf(source, head).nodes.map((each) => each.links), ["self", "0/2"]);
});

Deno.test("overviewOf() of a non-member host reports only that it is not a member", () => {
  const status = overviewOf(null, {
    name: "nodeA",
    at: "2026-01-01T00:00:00Z",
    mount: { path: null, state: "off", why: null },
  });
  assert.equal(status.schema, "pentad.status/1");
  assert.equal(status.cluster, null);
  assert.equal(status.quorate, false);
  assert.equal(status.watchdog, "no watchdog");
  assert.deepEqual(status.nodes, []);
});

Deno.test("overviewOf() of a member whose daemon is not running names its cluster", () => {
  const cluster = { name: "prod", id: "00".repeat(16), profile: "fast" };
  const mount = { path: null, state: "off", why: null } as const;
  const status = overviewOf(null, { name: "nodeA", at: "2026-01-01T00:00:00Z", mount, cluster });
  assert.deepEqual(status.cluster, cluster);
  assert.deepEqual([status.quorate, status.armed, status.node?.boot], [false, false, ""]);
});
