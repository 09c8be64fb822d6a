/** What the status says about a pair that has lost a part, or whose site has lost power. */
import assert from "node:assert/strict";
import { requestId } from "../../../mod/base/id.ts";
import {
  briefingOf,
  findNodeWait,
  notesOf,
  protectionSummary,
  sentencesOf,
  warningsOf,
} from "../../../mod/explain/mod.ts";
import { resourcesOf } from "../../../mod/node/mod.ts";
import type { DiskStatus, StatusDocument } from "../../../mod/node/view.ts";
import { groupStatus } from "../../../mod/explain/group_status.ts";
import { group, rule, SETTLE_MS, Stage } from "./stage.ts";

const WEB = "exec:web";
const DISK: DiskStatus = {
  name: "web",
  device: "/dev/drbd200",
  nodes: ["nodeA", "nodeB"],
  current: ["nodeA"],
  since: "2026-11-22T09:00:00.000Z",
  size_bytes: null,
  writer: null,
  waits: false,
  work: null,
  faults: [],
};
const REQUEST_TO_CONFIRM = /run pentad node confirm-dead|only after (its|the) death/;
const WEB_AT_HOME = {
  rules: rule("node-affinity: home", { resources: WEB, nodes: "nodeA" }),
  resources: { [WEB]: { command: "web" } },
};

function makePair(witness?: "remote"): Stage {
  return new Stage(1, { nodes: 2, witness, ...WEB_AT_HOME });
}

function tellAll(status: StatusDocument): string {
  const sentences = briefingOf(status).situations.flatMap(sentencesOf);
  return [...sentences, JSON.stringify(warningsOf(status))].join("\n");
}

function formatFirstLine(status: StatusDocument): string {
  const { summary, remedy } = protectionSummary(status, findNodeWait(status)) ?? assert.fail();
  return `${summary}; fix: ${remedy}`;
}

function formatAdvice(status: StatusDocument): string {
  return [...warningsOf(status), ...notesOf(status)].map(({ what }) => what).join("\n");
}

Deno.test("a sole owner is explained, and no takeover is announced from an empty standby", () => {
  const stage = makePair("remote");
  stage.node("nodeB").host.powerCut(null);
  stage.run(3000);
  assert.match(formatAdvice(stage.status("nodeA")), /^nodeB is down$/m);

  stage.cutWitness("nodeA");
  stage.run(SETTLE_MS);
  const status = stage.status("nodeA");
  assert.deepEqual([status.ha.sole_owners, status.ha.unguarded], [["nodeA"], []]);
  assert.match(formatFirstLine(status), /NOT protected: this node keeps it running without a/);
  assert.match(formatAdvice(status), /nodeA is the sole owner/);
  assert.doesNotMatch(formatAdvice(status), /disarmed|takeover(?!s and scheduled drills wait)/);
});

Deno.test("without the witness, the first line says what still holds", () => {
  const stage = makePair("remote");
  stage.cutWitness("nodeA");
  stage.run(SETTLE_MS);
  assert.match(formatFirstLine(stage.status("nodeA")), /nothing is taken over, but services go on/);

  stage.powerOff("nodeA", []);
  assert.match(
    formatFirstLine(stage.status("nodeB")),
    /^exec:web is waiting for nodeA, whose silence .* run pentad node confirm-dead nodeA --yes$/,
  );

  stage.cutWitness("nodeB");
  stage.run(SETTLE_MS);
  assert.match(formatFirstLine(stage.status("nodeB")), /waiting for nodeA: without a quorum/);
});

Deno.test("once the death of a removed host is confirmed, the status no longer asks for that", () => {
  const stage = makePair();
  stage.node("nodeA").host.powerCut(null);
  stage.run(SETTLE_MS);
  const ask = { commit: true, id: requestId("00000000000000ff"), author: "root@nodeB", time: 0 };
  stage.node("nodeB").runtime?.request({
    request: "config.force-single",
    tag: "force",
    ask: { ...ask, reason: "force-single" },
  });
  for (let ms = 0; ms < SETTLE_MS && stage.status("nodeB").ha.out.length === 0; ms += 50) {
    stage.run(50);
  }
  const tell = () => tellAll(stage.status("nodeB"));
  assert.match(tell(), /run pentad node confirm-dead nodeA --yes/);

  stage.admin.order("confirm-dead nodeA");
  stage.run(200);
  assert.match(tell(), /^web is leaving a removed host, whose death is confirmed/);
  const disks = [{ ...DISK, current: ["nodeB"] }];
  const sentences = briefingOf({ ...stage.status("nodeB"), disks }).situations.flatMap(sentencesOf);
  assert.match(sentences.find((each) => /run pentad/.test(each)) ?? "", /deploy nodeA --replace$/);
  assert.doesNotMatch(sentences.join("\n"), /bring it back/);

  for (let ms = 0; ms < SETTLE_MS; ms += 50) {
    assert.doesNotMatch(tell(), /confirm-dead/);
    stage.run(50);
  }
  assert.ok(stage.runs(WEB));
});

for (const why of ["no watchdog", "no witness"] as const) {
  Deno.test(`a member's confirmed death is not asked for again: ${why}`, () => {
    const stage = why === "no witness"
      ? makePair("remote")
      : new Stage(1, { nodes: 3, withoutWatchdog: ["nodeA"], ...WEB_AT_HOME });
    if (why === "no witness") stage.cutWitness("nodeA");
    stage.run(SETTLE_MS);
    const asks = () => REQUEST_TO_CONFIRM.test(tellAll(stage.status("nodeB")));

    stage.node("nodeA").host.powerCut(null);
    for (let ms = 0; ms < SETTLE_MS && !(asks() && stage.status("nodeB").quorate); ms += 50) {
      stage.run(50);
    }
    assert.ok(asks());

    // The real command returns once the manager has taken the order.
    stage.admin.order("confirm-dead nodeA");
    for (let ms = 0; ms < SETTLE_MS && !stage.status("nodeB").ha.confirmed_dead; ms += 10) {
      stage.run(10);
    }
    assert.ok(!stage.runs(WEB));
    for (let ms = 0; ms < SETTLE_MS; ms += 50) {
      assert.ok(!asks(), tellAll(stage.status("nodeB")));
      stage.run(50);
    }
    assert.ok(stage.runs(WEB));
  });
}

Deno.test("a host that returns alone names the other, and never denies its watchdog", () => {
  const stage = makePair();
  stage.node("nodeB").host.powerCut(null);
  stage.node("nodeA").host.powerCut(1000);
  stage.run(SETTLE_MS);
  assert.match(
    formatFirstLine(stage.status("nodeA")),
    /^exec:web is waiting for nodeB: .* run pentad config force-single --accept-risk=data-loss$/,
  );

  stage.node("nodeB").host.powerOn();
  for (let ms = 0; ms < SETTLE_MS; ms += 20) {
    stage.run(20);
    assert.doesNotMatch(formatAdvice(stage.status("nodeA")), /has no watchdog/);
  }
  assert.ok(stage.runs(WEB));
});

Deno.test("no takeover is announced to a node whose copy is old", () => {
  const stage = makePair("remote");
  stage.node("nodeA").host.powerCut(null);
  stage.run(3000);
  const plain = stage.status("nodeB");
  assert.match(formatAdvice(plain), /nodeA is down; takeover within/);
  assert.equal(findNodeWait(plain), null);

  const resources = plain.resources.map((each) => ({ ...each, disks: ["web"] }));
  const old = { ...plain, resources, disks: [DISK] };
  assert.match(formatAdvice(old), /nodeA is down; no takeover/);
  assert.match(formatFirstLine(old), /for nodeA, .* pentad disk use web --on nodeB --accept-loss$/);

  const owned = { ...old, disks: [{ ...DISK, sole_owner: "nodeA" }] };
  assert.match(formatFirstLine(owned), /confirm-dead nodeA --yes; then, .* --accept-loss$/);
  assert.match(formatAdvice(old), /only nodeA has all the data, and it is down/);
  const flaws = [{ node: "nodeB", flaw: "incomplete" }] as const;
  assert.doesNotMatch(formatFirstLine({ ...old, disks: [{ ...DISK, flaws }] }), /disk use/);
});

Deno.test("a service whose writes are blocked is not called running", () => {
  const stage = new Stage(1, {
    nodes: 1,
    rules: group("shop", `disk:web,${WEB}`),
    resources: { "disk:web": {}, [WEB]: { command: "web" }, "exec:other": { command: "other" } },
  });
  const overview = { ...stage.status("nodeA"), disks: [{ ...DISK, waits: true }] };
  const resources = [...resourcesOf(stage.node("nodeA").runtime ?? assert.fail(), overview)];

  const blocked = resources.filter(({ standstill }) => standstill === "blocked");
  assert.deepEqual(blocked.map(({ id }) => id).sort(), ["disk:web", WEB]);
  assert.match(groupStatus({ id: "group:shop" }, blocked).reason, /^its writes are blocked/);
  assert.match(formatFirstLine({ ...overview, resources }), /^shop is NOT running: its writes/);
});

Deno.test("a host that boots after the witness was away names the other", () => {
  const stage = makePair("remote");
  stage.cutWitness("nodeB");
  stage.run(2 * SETTLE_MS);
  stage.node("nodeB").host.powerCut(null);
  stage.node("nodeA").host.powerCut(1000);
  stage.run(3000);
  assert.deepEqual(stage.status("nodeA").witness?.reached_by, ["nodeA"]);
  stage.run(SETTLE_MS);

  assert.match(
    formatFirstLine(stage.status("nodeA")),
    /^exec:web is waiting for nodeB, which may have gone on alone .* confirm-dead nodeB --yes$/,
  );
});

Deno.test("a next kernel without DRBD on either host ends the protection, but allows a move", () => {
  const stage = new Stage(1, {
    nodes: 2,
    witness: "remote",
    rules: group("shop", `disk:web,${WEB}`),
    resources: { "disk:web": {}, [WEB]: { command: "web" }, "exec:other": { command: "other" } },
  });
  stage.run(SETTLE_MS);
  const runtime = stage.node("nodeA").runtime ?? assert.fail();

  for (const node of [null, "nodeA", "nodeB", null]) {
    const disks = [{ ...DISK, ...node && { unfit_kernels: [{ node, kernel: "9.1" }] } }];
    for (const { id, protection } of resourcesOf(runtime, { ...stage.status("nodeA"), disks })) {
      assert.equal(protection?.cause, node && id !== "exec:other" ? "next-boot" : "ready");
      assert.notEqual(protection?.takeover_node, null);
    }
  }
});
