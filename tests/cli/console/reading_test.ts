/** What the page reads from the API's documents: buttons for remedies, broken links, and lanes. */
import assert from "node:assert/strict";
import type { HostNeed } from "../../../mod/api/node/membership_node.ts";
import {
  findReplacementStage,
  reasonToUseSsh,
} from "../../../mod/console/browser/cluster/replacement.ts";
import { linkBetween, streamBetween } from "../../../mod/console/browser/cluster/links.ts";
import { lanesOf } from "../../../mod/console/browser/incidents/lanes.ts";
import { copiesOf } from "../../../mod/console/browser/services/copies.ts";
import { remediesIn } from "../../../mod/console/browser/services/remedies.ts";
import type { DiskStatus, NodeStatus, StatusDocument } from "../../../mod/node/view.ts";
import { healthy } from "../../api/fakes/healthy.ts";

const DISK: DiskStatus = {
  name: "data",
  device: "/dev/drbd0",
  nodes: ["nodeA", "nodeB"],
  current: ["nodeA"],
  since: "2026-11-22T09:00:00.000Z",
  size_bytes: 1e9,
  writer: "nodeA",
  waits: false,
  work: { doing: "copying", percent: 41.9, left_ms: null },
  faults: [],
};

Deno.test("a remedy gets a button for each command that the console has, but none that loses data", () => {
  const status = { ...healthy(), disks: [DISK] };
  const cases: Record<string, readonly string[]> = {
    "pentad keeps retrying; run pentad ha start exec:web; see pentad ha log exec:web": [
      "Start exec:web",
      "Open exec:web",
    ],
    "run pentad ha relocate exec:web nodeB, and let it run": ["Move exec:web"],
    "if nodeB is off, run pentad node confirm-dead nodeB --yes": ["Confirm nodeB dead"],
    "run pentad node maintenance nodeB off": ["End maintenance of nodeB"],
    "run pentad ha arm": ["Arm HA"],
    "run pentad update": ["Update all hosts"],
    "add a node (pentad join), or run pentad storage witness set PLACE": [
      "Add a host",
      "Set the witness",
    ],
    "run pentad disk replace data --on nodeB": ["Replace the copy on nodeB"],
    "run pentad disk replace data --on nodeB --accept-loss": [],
    "run pentad disk use data --on nodeB --accept-loss, or pentad config force-single": [],
    "run pentad ha start exec:other, or pentad node confirm-dead NAME": [],
    "see pentad explain ha.local-data": [],
    "To find the cause, run pentad logs web": ["Open web"],
    "Once you have removed the cause, run pentad start web": ["Start web"],
    "Run pentad restart web, or pentad stop exec:web": ["Restart web", "Stop exec:web"],
    "Run pentad move web nodeB": ["Move web"],
    "Run pentad start other, and see pentad status": [],
    "Choose another machine, and run pentad witness set root@HOST": ["Set the witness"],
    "Install a new host, and run pentad deploy nodeB --replace": ["Replace nodeB"],
    "Run pentad deploy nodeB --accept-risk replace-services --replace": ["Replace nodeB"],
    "Run pentad deploy nodeB": [],
  };
  for (const [fix, labels] of Object.entries(cases)) {
    assert.deepEqual(remediesIn(fix, status).map(({ label }) => label), labels, fix);
  }
});

Deno.test("the next step of a replacement follows from the status alone", () => {
  const [self, peer] = healthy().nodes;
  assert.ok(self && peer);
  const cases: readonly (readonly [Partial<NodeStatus> | null, DiskStatus, string])[] = [
    [{ state: "down" }, DISK, "remove"],
    [{ state: "unknown" }, DISK, "remove"],
    [{ state: "down", role: "learner" }, DISK, "remove"],
    [null, DISK, "join"],
    [{ state: "unknown", role: "learner" }, DISK, "copy"],
    [{}, DISK, "copy"],
    [{}, { ...DISK, current: DISK.nodes }, "done"],
  ];
  for (const [at, [member, disk, stage]] of cases.entries()) {
    const nodes: NodeStatus[] = member === null ? [self] : [self, { ...peer, ...member }];
    const status = { ...healthy(), nodes, disks: [disk] };
    assert.equal(findReplacementStage("nodeB", status), stage, `case ${at}`);
  }
});

Deno.test("a replacement that needs files or keys on the new host is left to the command line", () => {
  const disk = { name: "data", place: "vg0", bytes: 1e9, spare: 0, address: null };
  const database = { name: "shop", engine: "redis", nodes: [], parameters: {} } as const;
  const reasonFor = (need: HostNeed, more = {}) =>
    reasonToUseSsh([need], { ...healthy(), ...more });
  assert.equal(reasonFor({ kind: "disk", ...disk }), null);
  assert.match(reasonFor({ kind: "disk", ...disk }, { serves_proxmox: true }) ?? "", /Proxmox/);
  assert.match(reasonFor({ kind: "database", ...database }) ?? "", /database shop/);
  assert.match(reasonFor({ kind: "scheduled", name: "shop", path: "/srv" }) ?? "", /SSH keys/);
});

Deno.test("a link is whole only if every end that is heard says so", () => {
  const status: StatusDocument = healthy();
  const [self, peer] = status.nodes;
  assert.ok(self && peer);
  const b = (more: Partial<NodeStatus>) => ({ ...peer, ...more });
  const c = (more: Partial<NodeStatus>) => ({ ...peer, name: "nodeC", ...more });
  const cases: readonly (readonly [NodeStatus, NodeStatus, string])[] = [
    [self, peer, "ok"],
    [self, b({ state: "maintenance" }), "ok"],
    [self, b({ state: "stopping" }), "ok"],
    [self, b({ links_out: ["192.0.2.2:5405"] }), "degraded"],
    [self, b({ one_way: true }), "broken"],
    [self, b({ state: "down" }), "broken"],
    [self, b({ state: "isolated" }), "broken"],
    [peer, c({}), "ok"],
    [peer, c({ touches: ["nodeA", "nodeC"] }), "broken"],
    [peer, c({ state: "isolated", touches: [] }), "ok"],
    [b({ state: "down" }), c({ state: "down" }), "unknown"],
  ];
  for (const [at, [one, other, state]] of cases.entries()) {
    assert.equal(linkBetween(one, other, status), state, `case ${at}`);
    assert.equal(linkBetween(other, one, status), state, `case ${at}, reversed`);
  }
  const storage = { name: "storage", state: "ok", now: "" } as const;
  const silentFor = (pulseS: number) => b({ silent_ms: 20_000, disk_pulse_s: pulseS });
  assert.equal(streamBetween([self, silentFor(1)], "broken", storage), "ok");
  assert.equal(streamBetween([self, silentFor(19)], "broken", storage), "broken");
});

Deno.test("copies that are not current, or have a fault, do not count", () => {
  const summaryOf = (disk: DiskStatus) => copiesOf({ ...healthy(), disks: [disk] })[0]?.summary;
  assert.deepEqual(summaryOf(DISK), { tone: "warn", text: "1 of 2 current" });
  assert.deepEqual(summaryOf({ ...DISK, current: DISK.nodes }), {
    tone: "good",
    text: "2 of 2 current",
  });
  const faults = [{ node: "nodeA", why: "I/O error" }];
  assert.deepEqual(summaryOf({ ...DISK, faults }), { tone: "bad", text: "0 of 2 current" });
});

Deno.test("detection and proof are on the lane of the lost host, and the start on its successor's", () => {
  const takeover = {
    id: "exec:web",
    from: "nodeB",
    to: "nodeC",
    ms: 100_000,
    proof: "wait",
    detect_s: 6,
    fence_s: 14,
    claim_s: 1,
    start_s: 4,
  };
  const event = (ms: number) => ({
    ms,
    node: null,
    stream: "ha" as const,
    code: null,
    sentence: "",
  });
  const timeline = [event(81_000), event(900_000)];
  const summary = { because: "", moved: "", phases: "", timeline, takeovers: [takeover] };
  const { from, ticks, lanes } = lanesOf(summary, "nodeA", ["nodeA", "nodeB", "nodeC"]);
  assert.deepEqual([from, ticks], [75_000, [0, 5, 10, 15, 20, 25]]);
  assert.deepEqual(
    lanes.map((
      { host, rows, events },
    ) => [host, events.length, ...rows.flatMap(({ bars }) => bars)]),
    [
      ["nodeB", 0, { phase: "detection", from: 75_000, to: 81_000 }, {
        phase: "proof",
        from: 81_000,
        to: 95_000,
      }],
      ["nodeC", 0, { phase: "start", from: 95_000, to: 100_000 }],
      ["nodeA", 1],
    ],
  );
});
