/** What the members tell each other about their problems. */
import assert from "node:assert/strict";
import type { NodeId } from "../../../mod/base/id.ts";
import { encodeTrouble } from "../../../mod/ha/mod.ts";
import type { Told } from "../../../mod/daemon/recorder/recorded_event.ts";
import { SharedTrouble } from "../../../mod/daemon/recorder/shared_trouble.ts";

const [A, B] = [{ id: 1 as NodeId, name: "nodeA" }, { id: 2 as NodeId, name: "nodeB" }];
const LOST: Told = {
  ...{ stream: "heartbeat", text: "eth0 has no carrier\n\u001b[31m", code: "heartbeat.no-carrier" },
  because: null,
};

/** Creates a node that reads the wall clock from `clock`. */
function node(run: string, clock = { now: 1_000_000 }) {
  const [sent, recorded]: [Uint8Array[], Told[]] = [[], []];
  const trouble = new SharedTrouble({
    run: run.repeat(16),
    tellAll: (bytes) => sent.push(bytes),
    record: (told) => recorded.push(told),
    now: () => clock.now,
  });
  return { clock, sent, recorded, trouble };
}

Deno.test("a problem that only one node sees is recorded by the others, using their own clocks", () => {
  const [a, b] = [node("a"), node("b", { now: 5_000_000 })];
  b.trouble.note({ ...LOST, code: "heartbeat.silent" });
  assert.equal(b.sent.length, 0, "the others see this themselves");
  b.trouble.note(LOST);
  a.clock.now += 20;
  for (const bytes of b.sent) a.trouble.onMessage(B, bytes);
  const [told] = a.recorded;
  assert.deepEqual(told, {
    ...{ ...LOST, text: "eth0 has no carrier [31m" },
    from: { node: "nodeB", ms: 1_000_020, args: {} },
  });
});

Deno.test("a member that was unreachable receives the reports it missed, once", () => {
  const [a, b] = [node("a"), node("b")];
  b.trouble.note(LOST);
  b.trouble.note({ ...LOST, text: "eth1 has no carrier" });
  const first = b.sent[0] ?? assert.fail();
  a.trouble.onMessage(B, first);
  const reconnect = () => b.trouble.onConnected((bytes) => a.trouble.onMessage(B, bytes));
  reconnect();
  reconnect();
  assert.equal(a.recorded.length, 2);
  assert.equal(a.recorded[1]?.text, "eth1 has no carrier");

  const restarted = node("c");
  restarted.trouble.note(LOST);
  restarted.trouble.onConnected((bytes) => a.trouble.onMessage(B, bytes));
  assert.equal(a.recorded.length, 3, "a restarted daemon numbers its events from 1");

  b.clock.now += 25 * 60 * 60 * 1000;
  b.trouble.onConnected(() => assert.fail("this is no news any more"));
});

Deno.test("unreadable messages are ignored", () => {
  const { trouble, recorded } = node("a");
  const events = [{ seq: 1, at: -1e300, stream: "node", code: "node.died", text: "x" }]
    .map((event) => ({ ...event, stream: "node" as const, args: [] }));
  const bytes = encodeTrouble({ run: "b".repeat(16), now: 1, events });
  for (let length = 0; length < bytes.length; length++) {
    trouble.onMessage(A, bytes.slice(0, length));
  }
  assert.equal(recorded.length, 0);
  trouble.onMessage(A, bytes);
  assert.ok((recorded[0]?.from?.ms ?? -1) < 1_000_000, "an impossible time becomes an early one");
});
