/**
 * Clusters with short logs: a node that was offline, joins or has diverged gets the leader's state.
 */
import assert from "node:assert/strict";
import { Desk, EMPTY, type Node, specOf } from "./cluster.ts";
import { assertEqual, deskOf } from "./short_logs.ts";

function write(desk: Desk, from: number, to: number): void {
  const leader = desk.leader();
  assert.ok(leader);
  for (let number = from; number < to; number++) desk.propose(leader, number);
  desk.until(() => leader.core?.stat(`f${to - 1}`) !== null);
  // The leader stops waiting for nodes that no longer answer.
  desk.run(500);
}

function follower(desk: Desk): Node {
  const node = desk.nodes.find((each) => each !== desk.leader() && each.core !== null);
  assert.ok(node);
  return node;
}

Deno.test("a node that fell behind the start of the log gets a snapshot, and then the log", () => {
  const desk = deskOf(1, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  const away = follower(desk);
  desk.crash(away);
  write(desk, 0, 40);
  const base = desk.leader()?.core?.view().logBase ?? 0;
  assert.ok(base > 20);
  desk.start(away);
  write(desk, 40, 60);
  desk.until(() => away.core?.stat("f59") !== null);
  assert.equal(desk.installs(away), 1);
  assertEqual(desk);
  // Crash every node afterwards, to check that the installed state is on its disk.
  for (const node of desk.nodes) desk.crash(node);
  for (const node of desk.nodes) desk.start(node);
  desk.until(() => desk.leader() !== undefined);
  assertEqual(desk);
});

Deno.test("if the leader dies during a snapshot, the next one sends its own from the first chunk", () => {
  const desk = deskOf(2, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  const away = follower(desk);
  desk.crash(away);
  // In several steps, so that the other follower has also compacted its log when it becomes leader.
  // It does that once its applied state is on disk, and nothing waits for that write.
  for (let from = 0; from < 60; from += 12) {
    write(desk, from, from + 12);
    desk.run(200);
  }
  desk.start(away);
  const chunks = () =>
    desk.leader()?.core?.view().peers.find(({ node }) => node === away.id)?.snapshot?.chunks ?? 0;
  desk.until(() => chunks() > 4);
  const dead = desk.leader();
  assert.ok(dead);
  desk.crash(dead);
  assert.equal(away.core?.view().applied, 0, "half a snapshot is nothing");
  desk.until(() => desk.leader() !== undefined);
  desk.until(() => away.core?.stat("f59") !== null);
  assert.equal(desk.installs(away), 1);
  desk.start(dead);
  assertEqual(desk);
});

Deno.test("a receiver that dies during a snapshot gets it again from the first chunk", () => {
  const desk = deskOf(3, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  const away = follower(desk);
  desk.crash(away);
  write(desk, 0, 60);
  desk.start(away);
  const peer = () => desk.leader()?.core?.view().peers.find(({ node }) => node === away.id);
  desk.until(() => (peer()?.snapshot?.chunks ?? 0) > 4);
  desk.crash(away);
  desk.run(100);
  desk.start(away);
  desk.until(() => away.core?.stat("f59") !== null);
  assertEqual(desk);
});

Deno.test("the log after a snapshot is kept during the transfer, so no second snapshot is needed", () => {
  const desk = deskOf(4, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  const away = follower(desk);
  desk.crash(away);
  write(desk, 0, 60);
  desk.start(away);
  const peer = () => desk.leader()?.core?.view().peers.find(({ node }) => node === away.id);
  desk.until(() => (peer()?.snapshot ?? null) !== null);
  const index = peer()?.snapshot?.index ?? 0;
  for (let number = 60; peer()?.snapshot; number++) {
    desk.propose(desk.leader() ?? away, number);
    desk.run(3);
  }
  const view = desk.leader()?.core?.view();
  assert.ok(view && view.applied > index + 10 && away.database.installs === 1);
  assertEqual(desk);
  assert.equal(desk.installs(away), 1);
});

Deno.test("a learner joins through a snapshot, and votes once it has caught up", () => {
  const desk = deskOf(5, { ...specOf(3, false), members: specOf(1, false).members });
  desk.until(() => desk.leader() !== undefined);
  write(desk, 0, 40);
  const change = { change: "add-learner", name: "b", links: ["b:1"], peer: "b:2" } as const;
  const request = { request: "config.change-spec", tag: "add", change } as const;
  desk.feed(desk.node(1), { kind: "request", request });
  desk.until(() => desk.outcomes.has("add"));
  write(desk, 40, 60);
  const specs = desk.facts.flatMap(({ fact }) => fact.fact === "config.spec" ? [fact.spec] : []);
  const joiner = desk.newNode(2);
  desk.start(joiner, specs.at(-1));
  desk.until(() => joiner.core?.view().role === "follower");
  assert.equal(desk.installs(joiner), 1);
  assert.notEqual(joiner.core?.stat("f3"), null);
  assertEqual(desk);
});

/** Makes a node's tree differ from its log, although every checksum is right. */
function spoil(desk: Desk, node: Node, rot: string | null = null): void {
  desk.crash(node);
  node.database.content = { ...node.database.content, rows: [] };
  node.database.rot = rot;
  desk.start(node);
}

for (const [nodes, witness] of [[3, false], [2, false], [2, true]] as const) {
  Deno.test(`with ${nodes} nodes${witness ? " and a witness" : ""}, a diverged node is rebuilt and counts`, () => {
    const desk = deskOf(6 + nodes, specOf(nodes, witness));
    desk.mayDiverge = true;
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    desk.run(300);
    const odd = follower(desk);
    // In a pair, only the node's own verification can tell which of the two is wrong.
    spoil(desk, odd, nodes === 2 ? "tree row 7 fails its CRC-32" : null);
    assert.equal(odd.core?.stat("f3"), null);
    desk.until(() => odd.core?.stat("f3") !== null && !odd.core?.view().diverged);
    const counts = () => desk.leader()?.core?.view().peers.every(({ diverged }) => !diverged);
    // The leader learns of the recovery a little later, and may refuse writes until then.
    desk.until(() => counts() === true);
    write(desk, 12, 20);
    assert.ok(
      desk.facts.some(({ fact }) => fact.fact === "config.diverged" && fact.node === odd.id),
    );
    assertEqual(desk);
    desk.until(() => counts() === true);
    if (nodes === 3) {
      const other = desk.nodes.find((each) => each !== odd && each !== desk.leader());
      assert.ok(other);
      desk.crash(other);
    }
    write(desk, 20, 22);
  });
}

Deno.test("a diverged node gives up its vote as soon as a majority says so, before any chunk arrives", () => {
  const desk = deskOf(31, specOf(3, false));
  desk.mayDiverge = true;
  desk.until(() => desk.leader() !== undefined);
  write(desk, 0, 12);
  desk.run(300);
  const odd = follower(desk);
  spoil(desk, odd);
  desk.until(() => odd.core?.view().diverged === true);
  assert.equal(odd.database.content.diverged, true, "durable before it says anything");
  assert.match(odd.core?.view().blocked ?? "", /differs from its peers/);
  assert.equal(desk.installs(odd), 0);
  desk.until(() => odd.database.installs === 1 && !odd.core?.view().diverged);
});

for (const witness of [false, true]) {
  const title = witness ? " and a witness" : "";
  Deno.test(`with a pair${title}, two intact but diverged replicas are both reported, and not overwritten`, () => {
    const desk = deskOf(32, specOf(2, witness));
    desk.mayDiverge = true;
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    desk.run(300);
    const odd = follower(desk);
    const leader = desk.leader();
    assert.ok(leader);
    spoil(desk, odd);
    desk.run(20_000);
    assert.ok(odd.database.verified > 0 && leader.database.verified > 0);
    assert.equal(desk.installs(odd) + desk.installs(leader), 0);
    assert.notEqual(leader.core?.stat("f3"), null);
    for (const node of [odd, leader]) {
      assert.equal(node.core?.view().diverged, false);
      assert.match(node.core?.view().blocked ?? "", /node1 and node2|node2 and node1/);
      assert.equal(node.core?.view().quorate, false, "nothing can be committed");
      const tag = desk.propose(node, 99);
      desk.run(10);
      const outcome = desk.outcomes.get(tag);
      assert.ok(outcome?.ok === false && outcome.problem.code === "config.no-quorum");
    }
    // The administrator decides: the wrong node's database is moved away, and it starts without
    // one.
    desk.crash(odd);
    const { term, vote, sealed } = odd.database.content;
    const recovery = { nonce: 7, known: true, why: "it is not there" };
    odd.database.content = { ...EMPTY, term, vote, sealed, recovery };
    desk.start(odd);
    desk.until(() => odd.core?.stat("f3") !== null && odd.core?.view().recovering === null);
    write(desk, 12, 14);
    assertEqual(desk);
  });
}

for (const long of [false, true]) {
  const away = long ? "for longer than the log covers" : "briefly";
  Deno.test(`one of a pair leads with the witness; the other was away ${away} and diverged: it keeps its data`, () => {
    const desk = deskOf(34, specOf(2, true));
    desk.mayDiverge = true;
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    const [leader, odd] = [desk.leader(), follower(desk)];
    assert.ok(leader);
    desk.until(() => odd.core?.stat("f11") !== null);
    desk.crash(odd);
    desk.until(() => desk.leader() === undefined);
    desk.giveWitness(leader.id);
    desk.until(() => desk.leader()?.core?.view().quorate === true);
    if (long) write(desk, 12, 60);
    spoil(desk, odd);
    desk.until(() => /node1 and node2|node2 and node1/.test(odd.core?.view().blocked ?? ""));
    write(desk, 60, 120);
    desk.run(5000);
    const end = odd.core?.view().lastIndex ?? Infinity;
    assert.ok((leader.core?.view().logBase ?? 0) > end, "the log no longer reaches it");
    assert.equal(desk.installs(odd), 0);
    // Its own damage shows that it is the wrong one.
    odd.database.rot = "tree row 7 fails its CRC-32";
    const request = { request: "config.verify", tag: "look" } as const;
    desk.feed(odd, { kind: "request", request });
    desk.until(() => odd.core?.stat("f119") !== null && !odd.core?.view().diverged);
    assertEqual(desk);
  });
}

Deno.test("if a pair restarts with one replica known to be wrong, the other leads and rebuilds it", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const desk = deskOf(seed, specOf(2, false));
    desk.mayDiverge = true;
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    desk.run(300);
    for (const node of desk.nodes) desk.crash(node);
    const odd = desk.node(1 + seed % 2);
    odd.database.content = { ...odd.database.content, rows: [], diverged: true };
    for (const node of desk.nodes) desk.start(node);
    desk.until(() => odd.core?.stat("f3") !== null && !odd.core?.view().diverged);
    write(desk, 12, 14);
    assertEqual(desk);
  }
});

Deno.test("in a pair, the wrong replica votes for its peer, even if its log has uncommitted entries", () => {
  for (const witness of [false, true]) {
    const desk = deskOf(3, specOf(2, witness));
    desk.mayDiverge = true;
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    const odd = desk.leader();
    const other = follower(desk);
    assert.ok(odd);
    // The wrong node was the leader, and has an entry that the other node never received.
    desk.cut.add(`${odd.id}-${other.id}`);
    desk.propose(odd, 99);
    desk.run(100);
    desk.crash(odd);
    odd.database.content = { ...odd.database.content, rows: [], diverged: true };
    desk.cut.clear();
    desk.start(odd);
    desk.until(() => odd.core?.stat("f3") !== null && !odd.core?.view().diverged);
    write(desk, 12, 14);
    assertEqual(desk);
  }
});

Deno.test("damage on every disk is repaired from memory, and no node loses its vote", () => {
  for (const nodes of [1, 2, 3]) {
    const desk = deskOf(40 + nodes, specOf(nodes, false));
    desk.until(() => desk.leader() !== undefined);
    write(desk, 0, 12);
    const term = desk.leader()?.core?.view().term;
    for (const node of desk.nodes) node.database.rot = "log entry 3 fails its CRC-32";
    desk.until(
      () => desk.nodes.every(({ core }) => core?.view().verified?.report.count === 1),
      40_000,
    );
    write(desk, 12, 14);
    desk.until(() => desk.nodes.every(({ core }) => core?.view().verified?.report.count === 0));
    assert.ok(desk.nodes.every(({ database }) => database.installs === 1));
    assert.equal(desk.leader()?.core?.view().term, term);
    // The repaired database must be complete, because every node restarts from it.
    for (const node of desk.nodes) desk.crash(node);
    for (const node of desk.nodes) desk.start(node);
    desk.until(() => desk.leader() !== undefined);
    write(desk, 14, 16);
    assertEqual(desk);
    for (const node of desk.nodes) assert.notEqual(node.core?.stat("f3"), null);
  }
});

Deno.test("damage that recurs immediately is reported, and not repaired endlessly", () => {
  const desk = deskOf(51, specOf(3, false));
  desk.until(() => desk.leader() !== undefined);
  write(desk, 0, 3);
  const [node] = desk.nodes;
  assert.ok(node);
  node.database.bad = "tree row 9 fails its CRC-32";
  desk.run(60_000);
  assert.equal(desk.installs(node), 1);
  assert.equal(node.core?.view().verified?.report.count, 1);
  write(desk, 3, 5);
});

Deno.test("a leader that differs from most of its peers steps down and is rebuilt by them", () => {
  const desk = deskOf(20, specOf(3, false));
  desk.mayDiverge = true;
  desk.until(() => desk.leader() !== undefined);
  write(desk, 0, 12);
  desk.run(300);
  const odd = desk.leader();
  assert.ok(odd);
  const others = desk.nodes.filter((node) => node !== odd);
  for (const node of others) desk.crash(node);
  spoil(desk, odd);
  // The other nodes come back a little later, so that this one is the first to ask for votes.
  desk.run(280);
  for (const node of others) desk.start(node);
  desk.until(() => desk.leader() === odd);
  desk.until(() => odd.core?.view().diverged === true);
  desk.until(() => odd.core?.stat("f3") !== null && !odd.core?.view().diverged);
  assert.equal(others.some((node) => desk.installs(node) > 0), false, "nobody took its state");
  assertEqual(desk);
  assert.ok(desk.codes.has("config.odd"));
});
