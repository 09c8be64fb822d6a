/** The judge of the scenes on booted hosts, and the bounds that the benchmark sets for their gaps. */
import assert from "node:assert/strict";
import { formatDegradedTable } from "../../scripts/bench/outage/degraded.ts";
import { countHostChanges, listSetbacks, listUntruths } from "../lab/booted/judge.ts";

Deno.test("a takeover is one change of hosts, and two hosts that answer at once are more", () => {
  const answers = (hosts: string) => [...hosts].map((source, at) => ({ source, sentAt: at, at }));
  assert.equal(countHostChanges(answers("AAA")), 0);
  assert.equal(countHostChanges(answers("AABB")), 1);
  assert.equal(countHostChanges(answers("ABAB")), 3);

  const late = { source: "A", sentAt: 1, at: 9 };
  assert.equal(countHostChanges([...answers("AABB"), late]), 1);
});

Deno.test("a guest has lost a write if its counter does not advance", () => {
  const list = (...numbers: readonly number[]) => {
    return listSetbacks(numbers.map((written, at) => ({ source: "A", sentAt: at, at, written })));
  };
  assert.deepEqual(list(65534, 65535, 0, 2), []);
  assert.deepEqual(list(7, 8, 8, 9), [
    "the guest counted 8 on A at 00:00:00.001, and then 8 on A at 00:00:00.002",
  ]);
  assert.deepEqual(list(700, 3, 4), [
    "the guest counted 700 on A at 00:00:00.000, and then 3 on A at 00:00:00.001",
  ]);
});

Deno.test("status must not call a silent service running, nor announce a takeover", () => {
  const running = "group:nginx  all 6 members running";
  assert.deepEqual(listUntruths(running, "serves alone", "nodeB"), []);
  assert.deepEqual(
    listUntruths(`${running}\nnodeB is down; takeover within 35 s`, "paused", "nodeB"),
    [
      "it announces a takeover",
      "it calls a silent service running",
    ],
  );
  assert.deepEqual(listUntruths("vm:100\tpaused\tnodeA\tstarted", "paused", "nodeB"), []);
  assert.equal(listUntruths("vm:100\tstarted\tnodeA\tstarted", "paused", "nodeB").length, 1);
  assert.equal(listUntruths("no quorum", "waits for its peer", "nodeB").length, 1);
});

Deno.test("a gap is held against the plain server's or the last release's", () => {
  const played = {
    writes: 1,
    complaints: [],
    gaps: { nginx: 25_000, postgresql: 26_000, plain: 20_500 },
  };
  const table = formatDegradedTable(
    [
      { ...played, name: "switch-20" },
      { ...played, name: "switch-90", complaints: ["reset: nodeA"] },
      { ...played, name: "power-cut" },
    ],
    [{ ...played, name: "power-cut", gaps: { nginx: 25_000, postgresql: 12_000 } }],
  );
  assert.match(table, /20 s, nginx .* 25\.5: met/);
  assert.match(table, /20 s, postgresql .*missed/);
  assert.match(table, /90 s, nginx .*unknown/);
  assert.match(table, /power cut, nginx .*: met/);
  assert.match(table, /power cut, postgresql .*missed/);
});
