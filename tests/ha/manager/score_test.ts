/** `score = 100 − load% − mem% − ioDelay%`. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { formatReason } from "../../../mod/base/reason.ts";
import { Draft } from "../../../mod/ha/manager/plan_state.ts";
import { RuleBook } from "../../../mod/ha/rules/lookup.ts";
import { choose } from "../../../mod/ha/manager/placement.ts";
import { type Candidate, scores } from "../../../mod/ha/manager/score.ts";
import { sceneOf } from "../scene.ts";
import { vitalsOf } from "../vitals.ts";

const NO_RULES = new RuleBook({ rules: [], unknown: false, faults: [] });

function candidate(at: number, given: Partial<Candidate> = {}): Candidate {
  const name = `node${"ABC".charAt(at)}`;
  return { node: nodeId(at + 1), name, vitals: vitalsOf({}), resources: 0, placed: 0, ...given };
}

Deno.test("scores() subtracts each term from 100, in whole percent", () => {
  const vitals = vitalsOf({ load: 0.304, memory: 0.42, ioDelay: 0.05 });
  const [row] = scores([candidate(0, { vitals, placed: 2 })]);
  assert.ok(row);
  const { load, memory, ioDelay, placed, score } = row;
  assert.deepEqual([load, memory, ioDelay, placed, score], [30, 42, 5, 2, 100 - 30 - 42 - 5 - 2]);
});

Deno.test("scores() caps the load at 100 %, and treats missing vitals as no load", () => {
  const rows = scores([
    candidate(0, { vitals: vitalsOf({ load: 7 }) }),
    candidate(1, { vitals: null }),
  ]);
  assert.deepEqual(rows.map(({ name, score }) => `${name} ${score}`), ["nodeB 100", "nodeA 0"]);
});

Deno.test("scores() sorts highest first, and breaks ties by resource count, then by name", () => {
  const names = (rows: readonly Candidate[]) => scores(rows).map(({ name }) => name).join();
  const busy = vitalsOf({ memory: 0.5 });
  assert.equal(
    names([candidate(0, { vitals: busy }), candidate(1, { resources: 9 })]),
    "nodeB,nodeA",
  );
  assert.equal(
    names([candidate(0, { resources: 2 }), candidate(1, { resources: 1 })]),
    "nodeB,nodeA",
  );
  assert.equal(names([candidate(2), candidate(1), candidate(0)]), "nodeA,nodeB,nodeC");
});

Deno.test("scores() does not depend on the order of the nodes", async () => {
  const fraction = fc.double({ min: 0, max: 2, noNaN: true });
  const vitals = fc.option(
    fc.record({ load: fraction, memory: fraction, ioDelay: fraction }).map(vitalsOf),
  );
  const some = fc.array(fc.record({ vitals, resources: fc.nat(3), placed: fc.nat(3) }), {
    maxLength: 3,
  });
  await fc.assert(fc.property(some, (given) => {
    const all = given.map((each, at) => candidate(at, each));
    const rows = scores(all);
    assert.deepEqual(scores([...all].reverse()), rows);
    rows.forEach((row, at) => {
      assert.equal(row.score, 100 - row.load - row.memory - row.ioDelay - row.placed);
      const next = rows[at + 1];
      if (next !== undefined) assert.ok(row.score >= next.score);
    });
  }));
});

Deno.test("choose() reports all scores, and accounts for its earlier placements", () => {
  const scene = sceneOf({ vitals: { 1: { load: 0.8 }, 2: { memory: 0.1 }, 3: { ioDelay: 0.02 } } });
  const draft = new Draft(NO_RULES, new Map(scene.status.nodes), new Map());
  const id = resourceId("exec:web");
  const first = choose(scene, draft, { id, except: [] });
  assert.equal(first.node, 3);
  assert.equal(
    formatReason(first.because),
    "exec:web → nodeC, which has the highest score: nodeC 98 of 100 (I/O delay 2 %), " +
      "nodeB 90 (memory 10 %), nodeA 20 (load 80 %)",
  );
  const many = Array.from({ length: 8 }, () => choose(scene, draft, { id, except: [] }).node);
  assert.ok(many.includes(nodeId(2)), "a burst does not all go to one node");
  const none = choose(scene, draft, { id, except: [nodeId(1), nodeId(2), nodeId(3)] });
  assert.equal(none.node, null);
  assert.equal(
    formatReason(none.because),
    "no node can run exec:web: nodeA was already tried; nodeB was already tried; nodeC was already tried",
  );
});

Deno.test("choose() picks the preferred node if it is eligible", () => {
  const scene = sceneOf({ nodes: { 2: { maintenance: true } }, departure: { 3: "begun" } });
  const draft = new Draft(NO_RULES, new Map(scene.status.nodes), new Map());
  const ask = { id: resourceId("exec:web"), except: [] };
  assert.equal(choose(scene, draft, { ...ask, preferred: nodeId(2) }).node, 1, "in maintenance");
  assert.equal(choose(scene, draft, { ...ask, preferred: nodeId(3) }).node, 1, "it is to stop");
  const free = sceneOf({});
  const whole = new Draft(NO_RULES, new Map(free.status.nodes), new Map());
  assert.equal(choose(free, whole, { ...ask, preferred: nodeId(3) }).node, 3);
});
