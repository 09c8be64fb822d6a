/** Replicas that lost their data: they do not vote, and get everything back from the leader. */
import assert from "node:assert/strict";
import { CONFIG_LIMITS } from "../../../mod/config/raft/compaction.ts";
import type { ClusterSpec } from "../../../mod/base/cluster/cluster.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { judgeLoss } from "../../../mod/config/raft/recovery.ts";
import { encodeEntry } from "../../../mod/config/wire/messages.ts";
import type { DatabaseDamage, Rescued } from "../../../mod/host/ports.ts";
import { Desk, EMPTY, type Node, specOf } from "../cluster.ts";
import { Lone, transactionOf } from "../lone.ts";

function deskOf(seed: number, spec: ClusterSpec, short = false): Desk {
  const desk = new Desk(seed, spec, 0);
  if (short) desk.limits = { ...CONFIG_LIMITS, tailBytes: 0, tailEntries: 4, chunkBytes: 120 };
  for (const node of desk.nodes) desk.start(node);
  desk.until(() => desk.leader() !== undefined);
  return desk;
}

function write(desk: Desk, number: number): void {
  const leader = desk.leader();
  assert.ok(leader);
  const tag = desk.propose(leader, number);
  desk.until(() => desk.outcomes.has(tag));
  assert.equal(desk.outcomes.get(tag)?.ok, true);
}

function follower(desk: Desk): Node {
  const node = desk.nodes.find((each) => each !== desk.leader() && each.core !== null);
  assert.ok(node);
  return node;
}

/** Crashes a node and loses its database; only the seal with term, vote and members remains. */
function lose(desk: Desk, node: Node, nonce = 7): void {
  desk.crash(node);
  // Its earlier messages arrive before those of its next run.
  desk.run(50);
  const { term, vote, sealed } = node.database.content;
  const recovery = { nonce, known: true, why: "a row fails its CRC-32" };
  node.database.content = { ...EMPTY, term, vote, sealed, recovery };
}

function isWhole(node: Node): boolean {
  return node.core?.view().recovering === null;
}

function holds(node: Node, number: number): boolean {
  return node.core?.stat(`f${number}`) !== null;
}

for (const short of [false, true]) {
  const how = short ? "a snapshot" : "the log";
  Deno.test(`a replica that lost its database gets it back by ${how}, and recovers fully`, () => {
    const desk = deskOf(1, specOf(3, false), short);
    for (let number = 0; number < 30; number++) write(desk, number);
    const hurt = follower(desk);
    lose(desk, hurt);
    desk.start(hurt);
    assert.match(hurt.core?.view().blocked ?? "", /recovering.*a row fails its CRC-32/);
    const tag = desk.propose(desk.leader() ?? hurt, 30);
    desk.until(() => {
      assert.ok(!isWhole(hurt) || holds(hurt, 29), "not before it holds what was committed");
      return isWhole(hurt) && holds(hurt, 30);
    });
    desk.until(() => hurt.database.content.recovery === null && desk.outcomes.has(tag));
    assert.equal(desk.installs(hurt), short ? 1 : 0);
    desk.until(() => desk.leader()?.core?.view().peers.every((peer) => !peer.recovering) === true);
    // The recovered replica votes again.
    desk.crash(desk.leader() ?? hurt);
    desk.until(() => desk.leader() !== undefined);
    write(desk, 31);
  });
}

Deno.test("a recovering node's vote cannot discard entries that only it and the leader held", () => {
  const desk = deskOf(2, specOf(3, false));
  const [leader, hurt] = [desk.leader(), follower(desk)];
  const behind = desk.nodes.find((node) => node !== leader && node !== hurt);
  assert.ok(leader && behind);
  desk.crash(behind);
  write(desk, 1);
  lose(desk, hurt);
  desk.crash(leader);
  desk.start(hurt);
  desk.start(behind);
  desk.run(20_000);
  assert.equal(desk.leader(), undefined, "one that is behind and one that lost all elect nobody");
  desk.start(leader);
  desk.until(() => isWhole(hurt) && holds(hurt, 1) && holds(behind, 1));
});

Deno.test("no leader is elected while two of three nodes are recovering", () => {
  const desk = deskOf(3, specOf(3, false));
  write(desk, 1);
  const leader = desk.leader();
  assert.ok(leader);
  const lost = desk.nodes.filter((node) => node !== leader);
  for (const node of lost) lose(desk, node);
  desk.crash(leader);
  for (const node of lost) desk.start(node);
  desk.run(20_000);
  assert.equal(desk.leader(), undefined);
  desk.start(leader);
  desk.run(20_000);
  assert.equal(desk.leader(), undefined, "a single one with its database is no majority");
});

Deno.test("in a pair, the node that lost its database votes for its peer, and gets all data back", () => {
  const desk = deskOf(4, specOf(2, false));
  write(desk, 1);
  const hurt = desk.leader();
  const other = desk.nodes.find((node) => node !== hurt);
  assert.ok(hurt && other);
  desk.until(() => hurt.database.content.sealed?.settled === true);
  lose(desk, hurt);
  desk.start(hurt);
  desk.until(() => isWhole(hurt) && holds(hurt, 1));
  assert.equal(desk.leader(), other);
  write(desk, 2);
});

Deno.test("in a pair, a recovering node that committed alone does not vote: its peer may lack entries", () => {
  const desk = deskOf(5, specOf(2, false));
  write(desk, 1);
  const hurt = desk.leader();
  assert.ok(hurt);
  lose(desk, hurt);
  const { content } = hurt.database;
  for (const sealed of [{ alone: true, settled: true }, { alone: false, settled: false }]) {
    hurt.database.content = { ...content, sealed: { spec: null, ...sealed } };
    desk.start(hurt);
    desk.run(5000);
    assert.equal(desk.leader(), undefined);
    desk.crash(hurt);
  }
});

Deno.test("recovery ends only when the leader confirms this loss and the node has all committed entries", () => {
  const desk = deskOf(6, specOf(3, false));
  write(desk, 1);
  const hurt = follower(desk);
  const leader = desk.leader();
  assert.ok(leader);
  lose(desk, hurt);
  // The third node is silent: without the recovering one, no majority confirms the leader.
  const third = desk.nodes.find((node) => node !== hurt && node !== leader);
  assert.ok(third);
  desk.cut.add(`${third.id}-${leader.id}`);
  desk.start(hurt);
  desk.until(() => holds(hurt, 1));
  desk.run(2000);
  assert.equal(isWhole(hurt), false, "an old leader would say the same");
  desk.cut.clear();
  desk.until(() => isWhole(hurt));
});

Deno.test("a node that lost its term and vote is not counted until every other voter has responded", () => {
  const desk = deskOf(7, specOf(3, false));
  write(desk, 1);
  const hurt = follower(desk);
  const leader = desk.leader();
  const third = desk.nodes.find((node) => node !== hurt && node !== leader);
  assert.ok(leader && third);
  lose(desk, hurt);
  const recovery = { nonce: 9, known: false, why: "it is not there" };
  hurt.database.content = { ...EMPTY, recovery };
  desk.start(hurt);
  desk.crash(third);
  const tag = desk.propose(leader, 2);
  desk.run(1000);
  assert.notEqual(desk.outcomes.get(tag)?.ok, true, "its answers make no majority");
  desk.run(10_000);
  assert.equal(isWhole(hurt), false);
  desk.start(third);
  desk.until(() => isWhole(hurt) && holds(hurt, 1));
  assert.ok(hurt.database.content.term >= leader.database.content.term);
});

Deno.test("a leader notices a restored older copy that has less than it acknowledged", () => {
  const desk = deskOf(8, specOf(3, false));
  write(desk, 1);
  const hurt = follower(desk);
  desk.until(() => holds(hurt, 1));
  const old = hurt.database.content;
  for (let number = 2; number < 9; number++) write(desk, number);
  desk.until(() => holds(hurt, 8));
  desk.run(200);
  const leader = desk.leader();
  desk.crash(hurt);
  desk.run(50);
  hurt.database.content = old;
  let lost = false;
  desk.start(hurt);
  desk.until(() => {
    lost ||= !isWhole(hurt);
    return lost && holds(hurt, 8);
  });
  desk.until(() => isWhole(hurt) && hurt.database.content.recovery === null);
  assert.equal(desk.leader(), leader);
  assert.ok(desk.codes.has("config.lost"));
});

Deno.test("if two of three are older copies, the third keeps its data and reports it, with no message storm", () => {
  const desk = deskOf(9, specOf(3, false));
  write(desk, 1);
  desk.run(200);
  const rolledBack = [desk.node(1), desk.node(2)];
  const old = rolledBack.map(({ database }) => database.content);
  for (let number = 2; number < 9; number++) write(desk, number);
  desk.until(() => holds(desk.node(3), 8));
  [desk.mayDiverge, desk.divided] = [true, true];
  for (const node of desk.nodes) desk.crash(node);
  rolledBack.forEach((node, at) => {
    node.database.content = old[at] ?? assert.fail();
    desk.start(node);
  });
  desk.until(() => desk.leader() !== undefined);
  for (let number = 20; number < 24; number++) write(desk, number);
  let frames = 0;
  const feed = desk.feed.bind(desk);
  desk.feed = (node, event) => {
    if (event.kind === "frame") frames++;
    feed(node, event);
  };
  const third = desk.node(3);
  desk.start(third);
  desk.run(1000);
  frames = 0;
  const beats = 40;
  desk.run(beats * timingOf(desk.spec.profile).raftBeatMs);
  assert.ok(frames < 6 * beats, `${frames} frames`);
  assert.match(third.core?.view().blocked ?? "", /^node3 and node[12] differ at index \d+/);
  assert.ok(holds(third, 8));
});

for (const late of [false, true]) {
  const when = late ? "comes back later" : "is there from the beginning";
  Deno.test(`two of three are older copies and drop their log; the third ${when}, and keeps its data`, () => {
    const desk = deskOf(11, specOf(3, false), true);
    write(desk, 1);
    desk.run(200);
    const rolledBack = [desk.node(1), desk.node(2)];
    const old = rolledBack.map(({ database }) => database.content);
    for (let number = 2; number < 9; number++) write(desk, number);
    const third = desk.node(3);
    desk.until(() => holds(third, 8));
    desk.run(200);
    [desk.mayDiverge, desk.divided] = [true, true];
    for (const node of desk.nodes) desk.crash(node);
    rolledBack.forEach((node, at) => {
      node.database.content = old[at] ?? assert.fail();
      desk.start(node);
    });
    desk.until(() => desk.leader() !== undefined);
    if (!late) desk.start(third);
    for (let number = 20; number < 60; number++) write(desk, number);
    if (late) desk.start(third);
    const isNamed = () => /^node3 and node[12] differ/.test(third.core?.view().blocked ?? "");
    desk.until(isNamed);
    assert.ok((desk.leader()?.core?.view().logBase ?? 0) > (third.core?.view().lastIndex ?? 99));
    desk.run(20_000);
    assert.ok(isNamed() && holds(third, 8));
    // It detects this again after a restart.
    desk.crash(third);
    desk.start(third);
    desk.until(isNamed);
    desk.run(20_000);
    assert.ok(isNamed() && holds(third, 8));
    assert.equal(desk.installs(third), 0);
  });
}

Deno.test("a stale refusal is not taken for data loss, and does not hide a later loss", () => {
  const lone = new Lone();
  lone.lead(2);
  const create = (at: number) => [{ op: "create", path: `f${at}` }] as const;
  const refuse = (index: number, round: number) => {
    const rest = { chain: 0, applied: 0, state: 0, content: 0, diverged: false };
    const { term } = lone.core.view();
    lone.hear(2, { kind: "append-reply", term, ok: false, index, round, ...rest });
  };
  const round = () => lone.last(2, "append")?.round ?? 0;
  lone.propose("a", transactionOf(1, create(1)));
  lone.acknowledge(2, 2, round());
  refuse(2, 0);
  lone.passBeat();
  lone.acknowledge(2, 2, round());
  lone.propose("b", transactionOf(2, create(2)));
  lone.acknowledge(2, 3, round());
  assert.ok(!lone.codes.has("config.lost"));
  for (let time = 0; time < 2; time++) {
    refuse(3, round());
    lone.passBeat();
  }
  assert.ok(lone.codes.has("config.lost"));
});

Deno.test("judgeLoss() starts recovery only if another node may hold the lost data", () => {
  const rescued: Rescued = { term: 4, vote: 2, known: true, sealed: null };
  const damage: DatabaseDamage = { damaged: "row 7", kind: "damaged", rescued };
  const self = nodeId(1);
  const [alone, three] = [specOf(1, false), specOf(3, false)];
  const lost = judgeLoss(damage, { self, spec: alone, nonce: 5 });
  assert.deepEqual(lost, { code: "node.database-lost", why: "row 7" });
  const begun = judgeLoss(damage, { self, spec: three, nonce: 5 });
  const recovery = { nonce: 5, known: true, why: "row 7" };
  assert.deepEqual(begun, { beginning: { term: 4, vote: 2, sealed: null, recovery } });
  // A founder's identity names only itself, but its seal has the current members.
  const body = encodeEntry({ kind: "spec", spec: three, highest: 3 });
  const sealed = { spec: { index: 9, body }, settled: true, alone: false };
  const founder = { ...damage, rescued: { ...rescued, sealed } };
  assert.ok("beginning" in judgeLoss(founder, { self, spec: alone, nonce: 5 }));
  for (const [kind, code] of [["newer", "newer"], ["unwritable", "failed"]] as const) {
    const verdict = judgeLoss({ ...damage, kind }, { self, spec: three, nonce: 5 });
    assert.deepEqual(verdict, { code: `node.database-${code}`, why: "row 7" });
  }
});

Deno.test("a node records in its seal that it commits with the witness alone, until its peer catches up", () => {
  const desk = new Desk(9, specOf(2, true), 0);
  const [first, second] = [desk.node(1), desk.node(2)];
  desk.start(first);
  desk.giveWitness(1);
  desk.until(() => desk.leader() === first);
  write(desk, 1);
  assert.equal(first.database.content.sealed?.alone, true);
  desk.start(second);
  desk.until(() => holds(second, 1) && first.core?.view().commitSet === null);
  write(desk, 2);
  desk.until(() => first.database.content.sealed?.alone === false);
  // It leads alone again, and is lost: the other node lacks its entries, and must not lead.
  desk.giveWitness(null);
  desk.crash(second);
  desk.until(() => desk.leader() === undefined);
  desk.giveWitness(1);
  desk.until(() => desk.leader() === first);
  write(desk, 3);
  lose(desk, first);
  assert.equal(first.database.content.sealed?.alone, true);
  desk.start(first);
  desk.start(second);
  desk.run(20_000);
  assert.equal(desk.leader(), undefined, "what was committed alone would be lost");
});

Deno.test("in a pair with a witness, a node that lost its term and vote recovers only with the witness", () => {
  const desk = new Desk(10, specOf(2, true), 0);
  const [first, second] = [desk.node(1), desk.node(2)];
  desk.start(first);
  desk.giveWitness(1);
  desk.until(() => desk.leader() === first);
  desk.start(second);
  desk.until(() => first.core?.view().commitSet === null);
  write(desk, 1);
  desk.giveWitness(null);
  lose(desk, second);
  const recovery = { nonce: 9, known: false, why: "it is not there" };
  second.database.content = { ...EMPTY, recovery };
  desk.start(second);
  desk.run(20_000);
  assert.equal(isWhole(second), false);
  assert.equal(desk.leader(), undefined, "its answers keep nobody in the lead");
  desk.crash(second);
  desk.giveWitness(1);
  desk.until(() => desk.leader() === first);
  desk.start(second);
  desk.until(() => isWhole(second) && holds(second, 1));
});

Deno.test("a node with a damaged seal keeps its data, and votes only after a leader finds nothing missing", () => {
  for (const nodes of [2, 3]) {
    const desk = new Desk(60 + nodes, specOf(nodes, false));
    desk.until(() => desk.leader() !== undefined);
    const tag = desk.propose(desk.node(1), 1);
    desk.until(() => desk.outcomes.has(tag));
    desk.run(300);
    for (const node of desk.nodes) desk.crash(node);
    const doubted = desk.node(1);
    const { database } = doubted;
    database.content = { ...database.content, unproven: "the seal file fails its CRC-32" };
    desk.start(doubted);
    desk.run(50);
    assert.match(doubted.core?.view().recovering ?? "", /seal file fails its CRC-32/);
    assert.equal(database.content.recovery?.known, true, "it is remembered");
    const { unproven: _unproven, ...decided } = database.content;
    database.content = decided;
    desk.run(3000);
    assert.equal(desk.leader(), undefined);
    for (const node of desk.nodes.slice(1)) desk.start(node);
    desk.until(() => doubted.core?.view().recovering === null);
    assert.equal(desk.installs(doubted), 0, "it kept what it had");
    assert.notEqual(doubted.core?.stat("f1"), null);
    desk.until(() => desk.leader() !== undefined);
    const again = desk.propose(doubted, 2);
    desk.until(() => desk.outcomes.get(again)?.ok === true);
    assert.ok(desk.codes.has("config.unproven"));
  }
});

Deno.test("a node with a damaged seal and no peers continues, and reports it", () => {
  const desk = new Desk(70, specOf(1, false));
  desk.until(() => desk.leader() !== undefined);
  const node = desk.node(1);
  desk.crash(node);
  node.database.content = { ...node.database.content, unproven: "the seal file fails its CRC-32" };
  desk.start(node);
  desk.until(() => desk.leader() === node);
  assert.equal(node.core?.view().recovering, null);
});

Deno.test("in a pair with a witness, a node that may have continued alone votes only by its log", () => {
  const lone = new Desk(71, specOf(2, true));
  lone.until(() => lone.leader() !== undefined);
  lone.run(300);
  for (const node of lone.nodes) lone.crash(node);
  // It committed an entry alone, which the other node does not have.
  const doubted = lone.node(1);
  const { content } = doubted.database;
  const last = content.entries.at(-1);
  assert.ok(last);
  const more = { index: last.index + 1, term: last.term, body: encodeEntry({ kind: "noop" }) };
  doubted.database.content = {
    ...content,
    ...{ entries: [...content.entries, more], unproven: "the seal file fails its CRC-32" },
  };
  for (const node of lone.nodes) lone.start(node);
  lone.run(5000);
  assert.equal(lone.leader(), undefined, "the other is not elected by it");
});
