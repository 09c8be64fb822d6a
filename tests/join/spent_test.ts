/**
 * A used ticket gives no access to anyone who reads it later, or to a machine that has since been
 * removed.
 */
import assert from "node:assert/strict";
import { KEY_FILE, noteAfter, offerOf, printNote } from "../../mod/join/mod.ts";
import type { Change } from "../../mod/streams.ts";
import { answers, asked, Gate, HELLO, refusal, SPEC, T0 } from "./gate.ts";

Deno.test("JoinCore.step() invalidates a ticket once its machine is heard from or removed", () => {
  for (const end of ["heard", "removed"] as const) {
    const gate = new Gate();
    const [tag = ""] = asked(gate.hello(HELLO));
    gate.grow(HELLO);
    gate.outcome(tag, { ok: true, index: 3, crc32: 0 });
    for (const [node, state] of [[1, "online"], [2, "unknown"]] as const) gate.hear(node, state);
    assert.equal(answers(gate.hello(HELLO))[0]?.kind, "welcome", "it may have lost the first");
    if (end === "heard") gate.hear(2, "online");
    else gate.describe(SPEC);
    assert.equal(gate.core.keyOf(gate.ticket, T0), null, `${end}: no session opens with it`);
    const effects = gate.hello(HELLO);
    assert.deepEqual(asked(effects), [], `${end}: nor does an open one go on`);
    assert.equal(refusal(effects), "join.bad-ticket");
    assert.equal(gate.core.tickets(T0)[0]?.state, "used");
  }
});

Deno.test("JoinCore.step() invalidates all tickets when the key changes, as they may have leaked", () => {
  const gate = new Gate();
  gate.hello(HELLO);
  const [old, next] = [7, 8].map((byte) => new Uint8Array(32).fill(byte));
  assert.ok(old && next);
  const offer = offerOf(next, old, new Uint8Array(12));
  const apply = (data: Uint8Array) => {
    const change = { path: KEY_FILE, kind: "file", data, version: 1 } as Change;
    const fact = { fact: "config.applied", index: 5, whole: false, changes: [change] } as const;
    gate.core.step({ kind: "fact", fact }, T0);
    return gate.core.step({ kind: "keys-stored", ok: true }, T0);
  };
  apply(printNote(offer));
  assert.equal(gate.core.tickets(T0).length, 1, "an offer can be taken back");
  const effects = apply(printNote(noteAfter(offer)));
  assert.deepEqual(gate.core.keys.clusterKey, next);
  assert.equal(refusal(effects), "join.bad-ticket", "who waits is told");
  assert.equal(gate.core.keyOf(gate.ticket, T0), null);
  assert.deepEqual(gate.core.tickets(T0), []);
});
