/**
 * Only the removed node has the entry about its removal: the remaining nodes must be able to
 * continue.
 */
import assert from "node:assert/strict";
import { Desk, type Node, specOf } from "./cluster.ts";

/** A cluster without pending work, its leader, and another member. */
function settled(nodes: number, witness = false): [desk: Desk, leader: Node, other: Node] {
  const desk = new Desk(nodes, specOf(nodes, witness));
  desk.until(() => desk.leader()?.core?.view().applied === 1);
  desk.run(500);
  const leader = desk.leader();
  const other = desk.nodes.find((each) => each !== leader);
  assert.ok(leader && other);
  return [desk, leader, other];
}

/** The leader removes `target`, and only that node receives the entry. */
function remove(desk: Desk, leader: Node, target: Node): void {
  for (const { id } of desk.nodes) if (id !== target.id) desk.cut.add(`${leader.id}-${id}`);
  const change = { change: "remove", node: target.id } as const;
  const request = { request: "config.change-spec", tag: "out", change } as const;
  const before = target.core?.view().lastIndex ?? 0;
  desk.feed(leader, { kind: "request", request });
  while ((target.core?.view().lastIndex ?? 0) === before) desk.run(0.1);
}

/** Checks that another node leads and commits a write without the removed one. */
function assertGoesOn(desk: Desk, target: Node): void {
  // Messages in transit are lost, and the leader that cannot reach a majority steps down.
  desk.run(1000);
  desk.cut.clear();
  const isWritable = (node: Node | undefined) => node?.core?.view().quorate === true;
  desk.until(() => desk.leader() !== target && isWritable(desk.leader()));
  const leader = desk.leader();
  assert.ok(leader);
  const tag = desk.propose(leader, 1);
  desk.until(() => desk.outcomes.get(tag)?.ok === true);
}

Deno.test("the leader of four nodes dies when only the removed node has the removal entry", () => {
  const [desk, leader, other] = settled(4);
  remove(desk, leader, other);
  desk.crash(leader);
  assertGoesOn(desk, other);
});

for (const witness of [false, true]) {
  Deno.test(`the leader of a pair${witness ? " with a witness" : ""} removes itself, cut off from its peer`, () => {
    const [desk, leader] = settled(2, witness);
    remove(desk, leader, leader);
    assertGoesOn(desk, leader);
  });
}

Deno.test("only a pair's leader has the removal, and restarts: it says first that its peer may not know", () => {
  const [desk, leader, other] = settled(2, true);
  desk.cut.add(`${leader.id}-${other.id}`);
  const change = { change: "remove", node: other.id } as const;
  desk.feed(leader, {
    kind: "request",
    request: { request: "config.change-spec", tag: "out", change },
  });
  desk.run(50);
  desk.crash(leader);
  desk.facts.length = 0;
  desk.start(leader);
  const told = desk.facts.flatMap(({ fact }) =>
    fact.fact === "config.open"
      ? fact.specs.map(({ members }) => `open ${members.length}`)
      : fact.fact === "config.spec"
      ? [`spec ${fact.spec.members.length}`]
      : []
  );
  assert.deepEqual(told, ["open 2", "spec 1"]);
});

Deno.test("a pair's leader crashes before persisting a removal that its peer already has", () => {
  const [desk, leader, other] = settled(2);
  // The leader sends entries to the others while it still writes them to its own disk.
  const { content } = leader.database;
  remove(desk, leader, other);
  assert.equal(desk.outcomes.has("out"), false);
  desk.crash(leader);
  leader.database.content = content;
  desk.start(leader);
  assertGoesOn(desk, other);
});
