/** A member that runs twice: messages from both copies are disregarded, then and afterwards. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { specOf } from "./cluster.ts";
import { Lone, transactionOf } from "./lone.ts";

/** Its peers notice that a node runs twice, or no longer does. */
function twin(lone: Lone, node: number, running: boolean): void {
  const fact = {
    fact: "heartbeat.twin",
    node: nodeId(node),
    twin: running ? ("0123456789abcdef" as never) : null,
  } as const;
  lone.step({ kind: "fact", fact });
}

Deno.test("acks from a node that runs twice never count towards a majority, even afterwards", () => {
  const lone = new Lone();
  lone.lead(2);
  lone.acknowledge(3, 1);
  twin(lone, 2, true);
  lone.propose("t", transactionOf(1, [{ op: "create", path: "a" }]));
  lone.acknowledge(2, 2);
  assert.equal(lone.core.view().committed, 1);
  // The copy is gone, but its acknowledgements say nothing about what the node has.
  twin(lone, 2, false);
  lone.pass(20);
  assert.equal(lone.core.view().committed, 1);
  lone.acknowledge(2, 2);
  assert.equal(lone.core.view().committed, 2);
  assert.equal(lone.outcomes.get("t")?.ok, true);
});

Deno.test("the other nodes continue without a node that runs twice", () => {
  const lone = new Lone();
  lone.lead(2);
  twin(lone, 2, true);
  lone.propose("t", transactionOf(1, [{ op: "create", path: "a" }]));
  lone.acknowledge(3, 2);
  assert.equal(lone.outcomes.get("t")?.ok, true);
});

Deno.test("a leader that continues alone does not wait for its peer while the peer runs twice", () => {
  const lone = new Lone(specOf(2, true));
  const register = {
    ...{ version: 1, term: 0, vote: null, subterm: 0 },
    ...{ set: [nodeId(1), nodeId(2)], lastTerm: 0, lastIndex: 0 },
  };
  const because = reason("storage.claim-alone");
  const witness = { fact: "storage.witness", held: true, register, because } as const;
  lone.step({ kind: "fact", fact: witness });
  lone.pass(1000);
  const swap = lone.asked.findLast(({ request }) => request === "storage.swap");
  assert.ok(swap?.request === "storage.swap");
  const { tag, register: written } = swap;
  const swapped = { fact: "storage.swapped", tag, ok: true, register: written } as const;
  lone.step({ kind: "fact", fact: swapped });
  assert.deepEqual(lone.core.view().commitSet, [1]);
  twin(lone, 2, true);
  lone.acknowledge(2, lone.core.view().lastIndex);
  lone.passBeat();
  assert.deepEqual(lone.core.view().commitSet, [1]);
  twin(lone, 2, false);
  lone.acknowledge(2, lone.core.view().lastIndex);
  lone.passBeat();
  assert.equal(lone.core.view().commitSet, null, "now both hold everything");
});

Deno.test("a node that runs twice gets no votes, and its own vote does not count", () => {
  const lone = new Lone();
  twin(lone, 2, true);
  lone.pass(1000);
  const term = lone.core.view().term + 1;
  lone.hear(2, { kind: "vote-reply", term, pre: true, granted: true });
  lone.hear(2, { kind: "vote-reply", term, pre: false, granted: true });
  assert.notEqual(lone.core.view().role, "leader");
  const ask = { transfer: false, lastIndex: 9, lastTerm: 9 };
  lone.hear(2, { kind: "vote", term: term + 5, pre: false, ...ask });
  assert.equal(lone.last(2, "vote-reply")?.granted, false);
  lone.hear(3, { kind: "vote", term: term + 6, pre: false, ...ask });
  assert.equal(lone.last(3, "vote-reply")?.granted, true);
});
