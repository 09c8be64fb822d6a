/** When a node whose state disk hangs or is full stops, so that the other node can take over. */
import assert from "node:assert/strict";
import { PATIENCE_MS, shouldMakeWay, whyMakeWay } from "../../../mod/daemon/lifecycle/make_way.ts";
import type { Overview, Protection, ResourceStatus } from "../../../mod/node/view.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";

const healthy = new FakeNode().overview();
const first = healthy.nodes[0] ?? assert.fail();
const BOTH = ["nodeA", "nodeB"];
const self = { ...first, name: "nodeA", self: true, vote: 1, state: "online", touches: BOTH };
const peer = { ...self, name: "nodeB", self: false };
const witness = { places: [], votes: true, held: false, reached_by: BOTH };
const PAIR: Overview = {
  ...healthy,
  node: { name: "nodeA", id: 1, boot: "a" },
  nodes: [self, peer],
  votes: { present: 2, expected: 3, needed: 2 },
  witness,
  state_disk_wait_ms: PATIENCE_MS,
};
const NO_WITNESS = { votes: { present: 2, expected: 2, needed: 2 }, witness: undefined };
const LOST_WITNESS = { witness: { ...witness, reached_by: ["nodeA"] } };
const THREE = { nodes: [self, peer, { ...peer, name: "nodeC" }] };
const PEER_DOWN = { nodes: [self, { ...peer, state: "down" }] };
const DISARMED = { ha: { ...healthy.ha, mode: "disarmed" } } as const;
const SOLE = { ha: { ...healthy.ha, sole_owners: ["nodeA"] } };

function makeResource(code: Protection["code"], standby: string | null): ResourceStatus {
  const words = { cause: "", reason: "", remedy: "", service: "exec:web" };
  const protection = { ...words, code, takeover_node: standby, outage_s: null };
  const running = { state: "started", wanted: "started", reason: "", detail: "" };
  return { ...running, id: "exec:web", node: "nodeA", protection };
}

const READY = makeResource("ha.protected", "nodeB");
const OLD_COPY = makeResource("ha.unprotected", null);
const PINNED = makeResource("ha.pinned", null);
const DOWN = { ...READY, state: "request_start", detail: "exit status 1" };

type Case = readonly [string, Partial<Overview>, readonly ResourceStatus[], boolean];

Deno.test("on a disk that hangs, a node makes way only for a failed resource that can move", () => {
  const cases: readonly Case[] = [
    ["a failed resource", {}, [DOWN], true],
    ["beside a pinned one", {}, [DOWN, PINNED], true],
    ["beside one without a standby", {}, [DOWN, OLD_COPY], false],
    ["a running resource", {}, [READY], false],
    ["a starting resource", {}, [{ ...DOWN, detail: "" }], false],
    ["on the other node", {}, [{ ...DOWN, node: "nodeB" }], false],
    ["a short pause", { state_disk_wait_ms: PATIENCE_MS - 1 }, [DOWN], false],
    ["a disk that responds", { state_disk_wait_ms: undefined }, [DOWN], false],
    ["no witness", NO_WITNESS, [DOWN], false],
    ["three nodes", THREE, [DOWN], false],
    ["a peer that is down", PEER_DOWN, [DOWN], false],
    ["HA disarmed", DISARMED, [DOWN], false],
    ["a sole owner", SOLE, [DOWN], false],
  ];
  for (const [name, change, resources, wanted] of cases) {
    assert.equal(whyMakeWay({ ...PAIR, ...change }, resources) !== null, wanted, name);
  }
});

Deno.test("on a full disk, a node of a pair makes way only for a ready standby", () => {
  const cases: readonly Case[] = [
    ["a ready standby", {}, [READY], true],
    ["one old copy", {}, [READY, OLD_COPY], false],
    [
      "a standby that has not reported",
      {},
      [makeResource("ha.protection-unknown", "nodeB")],
      false,
    ],
    ["a pinned resource", {}, [READY, PINNED], false],
    ["a pinned and a failed resource", {}, [DOWN, PINNED], true],
    ["no witness", NO_WITNESS, [READY], false],
    ["a lost witness", LOST_WITNESS, [READY], false],
    ["a peer that is down", PEER_DOWN, [READY], false],
    ["a sole owner", SOLE, [READY], false],
    ["the standby itself", {}, [], true],
    ["the standby, without a witness", NO_WITNESS, [], true],
    ["the standby, on which the other's lease rests", LOST_WITNESS, [], false],
    ["three nodes", THREE, [OLD_COPY], true],
    ["HA disarmed", DISARMED, [OLD_COPY], true],
  ];
  for (const [name, change, resources, wanted] of cases) {
    assert.equal(shouldMakeWay({ ...PAIR, ...change }, resources), wanted, name);
  }
});
