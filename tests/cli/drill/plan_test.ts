/** Whether a drill may begin, what is expected of it, and what its report says. */
import assert from "node:assert/strict";
import {
  lengthOf,
  lossIn,
  movesIn,
  obstacleIn,
  within,
} from "../../../mod/operations/drills/plan.ts";
import { LongestOutage } from "../../../mod/cli/drill/client_check.ts";
import {
  type Away,
  type DrillPlan,
  resultOf,
  stageOf,
  Timeline,
} from "../../../mod/explain/drill_timeline.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { healthy, type Mutable } from "../../api/fakes/healthy.ts";

type Change = (status: Mutable<StatusDocument>) => void;

function changed(change: Change): StatusDocument {
  const status = healthy();
  change(status);
  return status;
}

/** Changes the other node. */
function nodeB(change: Partial<StatusDocument["nodes"][number]>): Change {
  return (status) => {
    status.nodes = status.nodes.map((node) => node.self ? node : { ...node, ...change });
  };
}

Deno.test("obstacleIn(): a drill begins only in a healthy cluster", () => {
  const cases: readonly (readonly [Change, RegExp | null])[] = [
    [() => {}, null],
    [(status) => status.quorate = false, /no quorum/],
    [(status) => status.config = { ...status.config, writable: false }, /no quorum/],
    [(status) => status.ha = { ...status.ha, mode: "disarmed" }, /disarmed[^]*pentad ha arm/],
    [nodeB({ state: "down" }), /nodeB is down: only one node may be down at a time/],
    [nodeB({ state: "maintenance" }), /nodeB is in maintenance/],
    [(status) => {
      status.resources = status.resources.map((each) => ({ ...each, state: "fence" }));
    }, /exec:web is fence/],
    [nodeB({ clock_s: 90 }), /clock[^]*--accept-risk=warnings/],
  ];
  for (const [change, why] of cases) {
    const obstacle = obstacleIn(changed(change), "nodeB", false);
    if (why === null) assert.equal(obstacle, null);
    else assert.match(obstacle ?? "", why);
  }
  assert.equal(obstacleIn(changed(nodeB({ clock_s: 90 })), "nodeB", true), null);
  const disarmed = changed((status) => status.ha = { ...status.ha, mode: "disarmed" });
  assert.match(obstacleIn(disarmed, "nodeB", true) ?? "", /nothing would take over/);
});

Deno.test("lossIn(): a drill must not lose quorum or a resource", () => {
  const web = {
    id: "exec:web",
    state: "started",
    node: "nodeA",
    why: "",
    runs: true,
    wanted: true,
  };
  const lost = { ...web, id: "exec:db", runs: false, why: "strict rule" };
  assert.equal(lossIn({ quorate: true, resources: [web, { ...lost, wanted: false }] }), null);
  assert.equal(lossIn({ quorate: true, resources: [lost] }, ["exec:db"]), null);
  assert.match(lossIn({ quorate: false, resources: [] }) ?? "", /no quorum/);
  assert.match(lossIn({ quorate: true, resources: [web, lost] }) ?? "", /exec:db \(strict rule\)/);
});

const MOVE = { id: "exec:web", to: "nodeA", detectedMs: 1200, deadMs: 4200, startedMs: 4300 };

Deno.test("movesIn(): the phases of a takeover add up", () => {
  const args = { id: "exec:web", from: "nodeB", node: "nodeA", to: "nodeA", why: "node_fail" };
  const line = {
    seconds: 4.3,
    node: "nodeA",
    code: "ha.takeover",
    why: "",
    args,
    text: "takeover: exec:web, proof=wait, detect=1.20s fence=3.00s claim=0.05s start=0.05s",
  };
  assert.deepEqual(movesIn({ lines: [{ ...line, seconds: -5 }, line] }), [MOVE]);
  assert.equal(lengthOf(healthy(), [MOVE]), 15);
  assert.equal(lengthOf(healthy(), [{ ...MOVE, startedMs: 20_000 }]), 30);
});

const PLAN: DrillPlan = {
  ...{ kind: "kill", node: "nodeB", resources: ["exec:web"], moves: [MOVE], stays: null },
};
Deno.test("within(): nothing moves if the node returns before it is proven dead", () => {
  assert.equal(within(PLAN, 5000), PLAN);
  const short = within(PLAN, 4000);
  assert.deepEqual(short.moves, []);
  assert.match(short.stays ?? "", /nodeB will be back before its death is proven/);
});

const AWAY: Away = { ms: 15_000, boot: "fedcba9876543210", restarts: true, resetMs: null };

/** Follows a drill through these states. */
function followed(away: Partial<Away>, ...looks: readonly (readonly [number, Change])[]): Timeline {
  const timeline = new Timeline(PLAN, { ...AWAY, ...away });
  for (const [ms, change] of looks) timeline.look(changed(change), ms);
  return timeline;
}

function onNodeB(status: Mutable<StatusDocument>): void {
  status.resources = status.resources.map((each) => ({ ...each, node: "nodeB" }));
}

function silent(status: Mutable<StatusDocument>): void {
  onNodeB(status);
  nodeB({ state: "down" })(status);
}

function takenOver(status: Mutable<StatusDocument>): void {
  nodeB({ state: "down" })(status);
  status.ha = { ...status.ha, dead: ["nodeB"] };
}

const restarted = nodeB({ boot: "aaaaaaaaaaaaaaaa" });

Deno.test("Timeline: a takeover that goes as predicted", () => {
  const timeline = followed({}, [100, onNodeB], [1300, silent], [4400, takenOver]);
  assert.equal(timeline.isOver, false);
  timeline.look(changed(restarted), 16_000);
  assert.equal(timeline.isOver, true);
  assert.deepEqual(timeline.phases, { detectedMs: 1300, deadMs: 4400, backMs: 16_000 });
  assert.deepEqual(timeline.services, [{ id: "exec:web", to: "nodeA", startedMs: 4400 }]);
  assert.deepEqual(timeline.lessons(), []);
  assert.equal(resultOf(timeline, []), "worked, 4 s");
});

Deno.test("Timeline: the members of a group are blamed only for their own starts", () => {
  const ids = ["exec:a", "exec:b", "exec:c"];
  const plan = { ...PLAN, resources: ids, moves: ids.map((id) => ({ ...MOVE, id })) };
  const startedAt = (...times: readonly number[]) =>
    new Timeline(plan, AWAY, {
      phases: { detectedMs: 1300, deadMs: 4400, backMs: null },
      services: ids.map((id, at) => ({ id, to: "nodeA", startedMs: times[at] ?? null })),
      hasRestarted: true,
    });
  const slowIn = (timeline: Timeline) =>
    timeline.lessons().map(({ what }) => what).filter((what) => what.includes("to start"));
  assert.deepEqual(slowIn(startedAt(6400, 8400, 10_400)), []);
  assert.deepEqual(slowIn(startedAt(5400, 15_400, 16_400)), [
    "exec:b took 10.0 s to start on nodeA",
  ]);
  assert.equal(stageOf(startedAt(5400), "nodeB"), "running again: exec:a on nodeA");
  assert.match(stageOf(startedAt(1, 2, 3), "nodeB"), /; waiting for nodeB to come back$/);
});

Deno.test("Timeline: every failure comes with a remedy", () => {
  const said = (timeline: Timeline) => timeline.lessons().map(({ what }) => what).join("; ");
  const never = followed({}, [1300, silent], [900_000, silent]);
  assert.match(said(never), /exec:web did not start on another node; nodeB has not come back/);
  assert.match(resultOf(never, never.lessons()), /^did not go as expected: exec:web/);
  const slow = followed({}, [1300, silent], [30_000, takenOver], [40_000, restarted]);
  assert.match(said(slow), /proving that nodeB is dead took 30\.0 s instead of 4\.2 s/);
  const quorum: Change = (status) => {
    silent(status);
    status.quorate = false;
  };
  const lost = followed({}, [5000, quorum], [5500, takenOver], [16_000, restarted]);
  assert.match(said(lost), /the other nodes lost their quorum/);
  // A pair has no quorum until its witness has decided.
  const pair = followed({}, [1300, quorum], [4400, takenOver], [16_000, restarted]);
  assert.equal(said(pair), "");
  const returned: Change = (status) => {
    onNodeB(status);
    restarted(status);
  };
  const early = followed({}, [1300, silent], [3000, returned]);
  assert.match(said(early), /back before its death was proven, so the takeover was not tried/);
  const quick = followed({ ms: 3000 }, [1300, silent], [3000, returned]);
  assert.equal(said(quick), "");
  assert.match(resultOf(quick, []), /back after 3 s, and nothing had to move/);
  const idler = followed({ restarts: false }, [100, onNodeB], [15_100, onNodeB]);
  assert.equal(said(idler), "nodeB did not fail");
  const hung = { restarts: false, resetMs: 4150 };
  const idle = followed(hung, [1300, silent], [4400, takenOver], [15_100, () => {}]);
  assert.match(said(idle), /nodeB was not reset by its watchdog/);
  const reset = followed(hung, [1300, silent], [4400, takenOver], [9000, restarted]);
  assert.equal(said(reset), "");
});

Deno.test("LongestOutage: measures the longest time without a response, even if it is ongoing", () => {
  const outageOf = (...looks: readonly (readonly [boolean, number])[]) => {
    const outage = new LongestOutage();
    for (const look of looks) outage.note(...look);
    return outage.result;
  };
  assert.equal(outageOf([true, 0], [true, 500]), null);
  const short = [[false, 1000], [true, 1500]] as const;
  const long = [[false, 3000], [false, 5000], [true, 7000]] as const;
  assert.deepEqual(outageOf(...short, ...long, [true, 8000]), { fromMs: 3000, toMs: 7000 });
  assert.deepEqual(outageOf(...long, [false, 8000], [true, 8500]), { fromMs: 3000, toMs: 7000 });
  assert.deepEqual(outageOf(...long, [false, 8000]), { fromMs: 8000, toMs: null });
});

Deno.test("Timeline: a protected service and a padded resource each have their own proof", () => {
  const moves = [
    { ...MOVE, deadMs: 20_200, startedMs: 20_300 },
    { ...MOVE, id: "exec:padded", deadMs: 60_000, startedMs: 60_100 },
  ];
  const resources = moves.map(({ id }) => id);
  const takenOver = (count: number) =>
    changed((status) => {
      nodeB({ state: "down" })(status);
      const [web] = status.resources;
      assert(web !== undefined);
      status.ha = { ...status.ha, dead: count === resources.length ? ["nodeB"] : [] };
      status.resources = resources.map((id, at) =>
        at < count
          ? { ...web, id, state: "started", node: "nodeA" }
          : { ...web, id, state: "fence", node: "nodeB" }
      );
    });
  const lessonsOf = (firstMs: number, secondMs: number) => {
    const timeline = new Timeline({ ...PLAN, resources, moves }, { ...AWAY, ms: 90_000 });
    [1200, firstMs, secondMs].forEach((ms, count) => timeline.look(takenOver(count), ms));
    timeline.look(changed(nodeB({ boot: "0000000000000001" })), 95_000);
    return timeline.lessons().map(({ what }) => what).join("; ");
  };
  assert.equal(lessonsOf(20_500, 60_400), "");
  assert.match(lessonsOf(40_000, 60_400), /^proving that nodeB is dead took 40/);
  assert.match(lessonsOf(20_500, 80_000), /^exec:padded took 19.7 s to start/);
});
