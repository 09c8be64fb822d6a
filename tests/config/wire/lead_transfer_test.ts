/**
 * Leadership transfer: immediate, only to a node that is up to date, and never without a reason.
 */
import assert from "node:assert/strict";
import { type NodeId, nodeId } from "../../../mod/base/id.ts";
import type { MessageOf } from "../../../mod/config/wire/messages.ts";
import type { Request } from "../../../mod/streams.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { CONFIG_LIMITS } from "../../../mod/config/mod.ts";
import { Desk, specOf } from "../cluster.ts";
import { entryOfTerm, Lone, transactionOf } from "../lone.ts";

const CREATE = { op: "create", path: "a" } as const;
const BEAT = {
  kind: "append",
  ...{ term: 1, prevIndex: 0, prevTerm: 0, entries: [], commit: 0, round: 0 },
} as const;

function transfer(to: number | null, tag = "t"): Request {
  return { request: "config.transfer", tag, to: to === null ? null : nodeId(to) };
}

function settled(seed: number, nodes = 3, witness = false): Desk {
  const desk = new Desk(seed, specOf(nodes, witness));
  desk.until(() => desk.leader() !== undefined);
  const tag = desk.propose(desk.node(1), 1000);
  desk.until(() => desk.outcomes.has(tag));
  desk.run(200);
  return desk;
}

Deno.test("the target is told to campaign only once its log is complete, and new writes are held back", () => {
  const lone = new Lone();
  lone.lead(2);
  lone.acknowledge(3, 1);
  lone.propose("before", transactionOf(1, [CREATE]));
  lone.request(transfer(3));
  assert.equal(lone.last(3, "timeout-now"), undefined, "it lacks the write");
  lone.propose("after", transactionOf(2, [{ op: "create", path: "b" }]));
  assert.equal(lone.core.view().lastIndex, 2, "what is new waits");
  assert.equal(lone.core.view().transferTo, 3);
  lone.acknowledge(3, 2);
  assert.deepEqual(lone.last(3, "timeout-now"), {
    ...{ kind: "timeout-now", term: 1, lastIndex: 2, lastTerm: 1 },
  });
  assert.equal(lone.outcomes.get("before")?.ok, true);
  assert.equal(lone.outcomes.has("after"), false, "it is not refused");
  // The target has won, and receives the pending writes.
  lone.hear(3, { ...BEAT, term: 2 });
  assert.equal(lone.outcomes.get("t")?.ok, true);
  const ask = lone.last(3, "forward")?.ask;
  assert.ok(ask?.kind === "propose" && ask.transaction.request.endsWith("2"));
});

Deno.test("a transfer to an idle target is aborted after an election timeout, and the leader continues", () => {
  const lone = new Lone();
  lone.lead(2);
  lone.acknowledge(3, 1);
  lone.request(transfer(3));
  lone.propose("waits", transactionOf(2, [CREATE]));
  for (let ms = 0; ms < 700; ms += 50) {
    lone.pass(50);
    lone.acknowledge(2, lone.core.view().lastIndex);
  }
  const outcome = lone.outcomes.get("t");
  assert.ok(outcome && !outcome.ok && outcome.problem.code === "config.cannot-transfer");
  assert.match(outcome.problem.why, /"node1" is still the leader/);
  assert.equal(lone.core.view().role, "leader");
  assert.equal(lone.outcomes.get("waits")?.ok, true);
  assert.ok(lone.codes.has("config.kept-lead"));
});

Deno.test("a transfer to a non-member or a silent node, or during another transfer, is refused", () => {
  const lone = new Lone();
  lone.lead(2);
  const why = (to: number | null, tag: string) => {
    lone.request(transfer(to, tag));
    const outcome = lone.outcomes.get(tag);
    return outcome?.ok === false ? `${outcome.problem.code}: ${outcome.problem.why}` : "taken";
  };
  assert.match(why(9, "a"), /cannot-transfer: node 9 is not a member/);
  lone.request(transfer(1, "self"));
  assert.equal(lone.outcomes.get("self")?.ok, true, "it leads already");
  lone.pass(250);
  lone.acknowledge(2, 1);
  lone.pass(100);
  assert.match(why(3, "c"), /"node3" is not responding/);
  assert.equal(why(2, "d"), "taken");
  assert.match(why(2, "e"), /another transfer is in progress/);
});

Deno.test("timeout-now is obeyed only from the current leader, and only if the log is up to date", () => {
  const order: MessageOf<"timeout-now"> = {
    ...{ kind: "timeout-now", term: 1, lastIndex: 1, lastTerm: 1 },
  };
  const follower = () => {
    const lone = new Lone();
    lone.hear(2, { ...BEAT, entries: [entryOfTerm(1)] });
    return lone;
  };
  const behind = follower();
  behind.hear(2, { ...order, lastIndex: 2 });
  behind.hear(3, order);
  behind.hear(2, { ...order, term: 2 });
  assert.equal(behind.core.view().term, 1, "nobody is disturbed");
  assert.equal(behind.last(3, "vote"), undefined);
  const fit = follower();
  fit.hear(2, order);
  const vote = fit.last(3, "vote");
  assert.ok(vote?.transfer && !vote.pre && vote.term === 2, "at once, and without asking first");
});

Deno.test("a voter with a live leader grants its vote only to the target of a transfer", () => {
  const vote = {
    kind: "vote",
    ...{ term: 2, pre: false, transfer: false, lastIndex: 9, lastTerm: 1 },
  } as const;
  const lone = new Lone();
  lone.hear(2, BEAT);
  lone.hear(3, vote);
  assert.equal(lone.last(3, "vote-reply")?.granted, false);
  lone.hear(3, { ...vote, transfer: true });
  assert.equal(lone.last(3, "vote-reply")?.granted, true);
});

Deno.test("a transfer under write load elects the target in the next term and loses nothing", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const desk = settled(seed, seed % 3 === 0 ? 5 : seed % 3 === 1 ? 2 : 3);
    const from = desk.leader();
    assert.ok(from?.core);
    const { term } = from.core.view();
    const to = desk.nodes.find((node) => node !== from);
    assert.ok(to);
    const writes = Array.from({ length: 20 }, (_, at) => {
      const node = desk.nodes[at % desk.nodes.length] ?? from;
      desk.at(at * 3, () => void tags.push(desk.propose(node, at)));
      return at;
    });
    const tags: string[] = [];
    // Any node can be asked: a follower forwards the request.
    const asked = desk.nodes[seed % desk.nodes.length] ?? from;
    desk.at(20, () => desk.feed(asked, { kind: "request", request: transfer(to.id) }));
    desk.until(() => tags.length === writes.length && tags.every((tag) => desk.outcomes.has(tag)));
    desk.until(() => desk.outcomes.has("t"));
    assert.equal(desk.outcomes.get("t")?.ok, true, `seed ${seed}`);
    assert.equal(desk.leader()?.id, to.id);
    assert.equal(to.core?.view().term, term + 1, "no election was wasted");
    for (const tag of tags) assert.equal(desk.outcomes.get(tag)?.ok, true, `seed ${seed} ${tag}`);
    desk.run(500);
    for (const node of desk.nodes) {
      for (const at of writes) assert.notEqual(node.core?.stat(`f${at}`), null);
    }
  }
});

/** Whether the node has reported that it may be stopped. */
function yielded(desk: Desk, node: NodeId): boolean {
  return desk.facts.some((each) => each.node === node && each.fact.fact === "config.yielded");
}

Deno.test("a stopping leader hands over before it exits, and does not campaign again", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const desk = settled(seed);
    const leader = desk.leader();
    assert.ok(leader?.core);
    const { term } = leader.core.view();
    desk.feed(leader, { kind: "request", request: { request: "ha.shutdown", tag: "s" } });
    desk.run(1000);
    assert.equal(desk.leader(), leader, "something runs on it still");
    const boot = "00000000000000aa" as never;
    desk.feed(leader, { kind: "fact", fact: { fact: "ha.empty", boot } });
    desk.until(() => yielded(desk, leader.id));
    assert.notEqual(desk.leader(), leader);
    assert.equal(desk.leader()?.core?.view().term, term + 1);
    desk.crash(leader);
    desk.run(2000);
    assert.equal(desk.leader()?.core?.view().term, term + 1, "and nobody had to find out");
  }
});

Deno.test("a stopping leader with no successor yields immediately, and leads until it exits", () => {
  const desk = settled(3);
  const leader = desk.leader();
  assert.ok(leader);
  for (const node of desk.nodes) if (node !== leader) desk.crash(node);
  const boot = "00000000000000aa" as never;
  desk.run(350);
  desk.feed(leader, { kind: "request", request: { request: "ha.shutdown", tag: "s" } });
  desk.feed(leader, { kind: "fact", fact: { fact: "ha.empty", boot } });
  assert.ok(yielded(desk, leader.id));
  const follower = desk.nodes.find((node) => node !== leader);
  assert.ok(follower);
  desk.start(follower);
  const tag = desk.propose(leader, 7);
  desk.until(() => desk.outcomes.has(tag));
  assert.equal(desk.outcomes.get(tag)?.ok, true);
  assert.equal(desk.leader(), leader);
  // The node that came back may be stopped as well: it has no leadership to hand over.
  desk.feed(follower, { kind: "request", request: { request: "ha.shutdown", tag: "s" } });
  assert.equal(yielded(desk, follower.id), false, "before it is empty it has nothing to say");
  desk.feed(follower, { kind: "fact", fact: { fact: "ha.empty", boot } });
  assert.equal(yielded(desk, follower.id), true);
});

Deno.test("when a node of a pair with a witness stops, it waits until the register lists both nodes", () => {
  const desk = settled(5, 2, true);
  desk.until(() => desk.register.set.length === 2);
  desk.crash(desk.node(1));
  desk.giveWitness(2);
  const two = desk.node(2);
  desk.until(() => desk.register.set.length === 1 && two.core?.view().role === "leader");
  desk.start(desk.node(1));
  const boot = "00000000000000aa" as never;
  desk.feed(two, { kind: "request", request: { request: "ha.shutdown", tag: "s" } });
  desk.run(20);
  desk.feed(two, { kind: "fact", fact: { fact: "ha.empty", boot } });
  desk.until(() => yielded(desk, two.id));
  assert.deepEqual([...desk.register.set], [1, 2], "node1 may win with the witness");
  assert.equal(desk.leader()?.id, 1);
  desk.crash(two);
  desk.giveWitness(1);
  const tag = desk.propose(desk.node(1), 5);
  desk.until(() => desk.outcomes.has(tag));
  assert.equal(desk.outcomes.get(tag)?.ok, true);
});

Deno.test("the target of a slow leader's transfer gets a full election timeout, and needs only one term", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const lone = new Lone(specOf(3, false), CONFIG_LIMITS, seed);
    lone.hear(2, { ...BEAT, entries: [entryOfTerm(1)] });
    const { electionMinMs } = timingOf("fast");
    // Shortly before the node would have started an election on its own.
    lone.now += electionMinMs - 1;
    const order = { kind: "timeout-now", term: 1, lastIndex: 1, lastTerm: 1 } as const;
    lone.hear(2, order);
    assert.equal(lone.core.view().role, "candidate");
    for (let ms = 0; ms < electionMinMs - 1; ms += 10) {
      lone.pass(10);
      lone.hear(2, order);
    }
    lone.hear(3, { kind: "vote-reply", term: 2, pre: false, granted: true });
    assert.equal(lone.core.view().role, "leader", `seed ${seed}`);
    assert.equal(lone.core.view().term, 2);
  }
});
