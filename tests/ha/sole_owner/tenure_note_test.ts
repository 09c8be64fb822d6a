/** When a daemon leaves its tenure of the lease to the next, and when that one continues it. */
import assert from "node:assert/strict";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { after, instant } from "../../../mod/base/time.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { Guard } from "../../../mod/ha/node/lease.ts";
import { TenureNote } from "../../../mod/ha/sole_owner/tenure_note.ts";
import { Desk, specOf, TIMING } from "../desk.ts";

const NOW = instant(100_000);

function inherit(text: string | null) {
  const context = new HaContext(nodeId(1), bootId("1".repeat(16)), { spec: specOf(2), now: NOW });
  const lease = new Guard();
  const agent = { ready: true, mayHaveYielded: false };
  const note = new TenureNote(context, { files: { statusVersion: 7 }, lease, agent }, text);
  lease.prove(NOW, TIMING.leaseMs, NOW);
  note.inherit();
  return { note, lease };
}

Deno.test("a tenure is inherited only under the same decisions, and before its lease ends", () => {
  assert.ok(inherit(`7 ${NOW - 1}`).note.isInherited);
  for (const text of [null, "", "7", "7 x", `8 ${NOW}`, `7 ${NOW - TIMING.leaseMs}`]) {
    assert.ok(!inherit(text).note.isInherited, String(text));
  }
});

Deno.test("an inherited tenure ends with the lease", () => {
  const { note, lease } = inherit(`7 ${NOW}`);
  lease.lapse(NOW);
  lease.clean();
  assert.equal(lease.prove(after(NOW, 1), TIMING.leaseMs, NOW), "began");
  assert.ok(!note.isInherited);
});

const YIELDS: Readonly<Record<string, (desk: Desk) => void>> = {
  "a failure"(desk) {
    desk.endStarts(desk.node(0), { failure: "no", scope: "node" });
  },
  "a shutdown"(desk) {
    desk.endStarts(desk.node(0));
    const request = { request: "ha.shutdown", tag: "host", how: "poweroff" } as const;
    desk.feed(desk.node(0), { kind: "request", request });
    desk.run(10_000);
  },
};

for (const [name, strike] of Object.entries(YIELDS)) {
  Deno.test(`${name} removes the note`, () => {
    const desk = new Desk(2);
    const node = desk.node(0);
    const readNote = () => node.effects.findLast((each) => each.kind === "note-tenure")?.text;
    node.holdStarts = true;
    desk.define();
    desk.run(10_000);
    assert.ok(readNote());

    strike(desk);
    assert.equal(readNote(), null);
  });
}
