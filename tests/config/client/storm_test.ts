/** Two nodes must not reply to each other forever: no reply may always trigger another one. */
import assert from "node:assert/strict";
import { askOf } from "../../../mod/config/client/pending.ts";
import { specOf } from "../cluster.ts";
import { Lone, transactionOf } from "../lone.ts";

Deno.test("a leader does not reply to every refusal that names an entry beyond its own log", () => {
  const lone = new Lone();
  lone.lead(2);
  const reply = {
    kind: "append-reply",
    ...{ term: lone.core.view().term, ok: false, index: 99, chain: 0 },
    ...{ applied: 98, state: 0, content: 0, round: 0, diverged: false },
  } as const;
  lone.hear(3, reply);
  const before = lone.sent.length;
  lone.hear(3, reply);
  assert.deepEqual(lone.sent.slice(before), []);
  lone.passBeat();
  assert.ok(lone.sent.length > before, "the next heartbeat asks again");
});

Deno.test("a leader does not reply to every ack from a diverged member that gets no entries", () => {
  const lone = new Lone(specOf(2, false));
  lone.lead(2);
  const { term, stateCrc: state, content } = lone.core.view();
  const ends = { index: 1, chain: lone.chain(1), applied: 1, state, content: content + 1 };
  const reply = {
    kind: "append-reply",
    term,
    ok: true,
    ...ends,
    round: 0,
    diverged: false,
  } as const;
  lone.hear(2, reply);
  assert.ok(lone.facts.some(({ fact }) => fact === "config.diverged"));
  // The member does not know yet that it has diverged, and forwards a write. It cannot be
  // committed, because the only other replica does not count.
  const transaction = transactionOf(1, [{ op: "create", path: "a" }]);
  lone.hear(2, {
    kind: "forward",
    id: 1,
    ask: askOf({ want: "propose", transaction }, () => false),
  });
  assert.equal(lone.core.view().lastIndex, 2);
  lone.passBeat();
  const before = lone.sent.length;
  lone.hear(2, reply);
  assert.deepEqual(lone.sent.slice(before), []);
});
