/** Two majorities that could decide independently would break every guarantee. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { ClusterSpec, Member } from "../../../mod/base/cluster/cluster.ts";
import { type NodeId, nodeId } from "../../../mod/base/id.ts";
import {
  type Electorate,
  electorateOf,
  isMajority,
  needsBoth,
  reachedBy,
} from "../../../mod/config/raft/quorum.ts";
import { specOf } from "../cluster.ts";

const WITNESS = 99;

function specWith(ids: readonly number[], witness: boolean): ClusterSpec {
  const base = specOf(1, witness);
  const [first] = base.members as [Member];
  const members = ids.map((id): Member => ({ ...first, id: nodeId(id), name: `node${id}` }));
  return { ...base, members };
}

/** Every set of voters, including the witness, that is a majority of all these electorates. */
function majorities(electorates: readonly Electorate[]): Set<number>[] {
  const all = [1, 2, 3, 4, 5, WITNESS];
  return Array.from({ length: 2 ** all.length }, (_, bits) => {
    return new Set(all.filter((_, at) => (bits >> at) % 2 === 1));
  }).filter((set) => isMajority(electorates, (id: NodeId) => set.has(id), set.has(WITNESS)));
}

function meet(first: readonly Set<number>[], second: readonly Set<number>[]): boolean {
  return first.every((a) => second.every((b) => [...a].some((each) => b.has(each))));
}

Deno.test("electorateOf() counts the witness only if there are exactly two voters", () => {
  const table: [number[], boolean, number, boolean][] = [
    [[1], false, 1, false],
    [[1], true, 1, false],
    [[1, 2], false, 2, false],
    [[1, 2], true, 2, true],
    [[1, 2, 3], true, 2, false],
    [[1, 2, 3, 4], false, 3, false],
    [[1, 2, 3, 4, 5], false, 3, false],
  ];
  for (const [ids, configured, majority, witness] of table) {
    const electorate = electorateOf(specWith(ids, configured));
    assert.equal(electorate.majority, majority, `${ids}`);
    assert.equal(electorate.witness, witness, `${ids}`);
  }
});

Deno.test("needsBoth() is true if two votes change, or one of an even number", () => {
  const table: [number[], number[], boolean, boolean][] = [
    [[1], [1, 2], false, false],
    [[1, 2], [1, 2, 3], false, true],
    [[1, 2], [1], false, true],
    [[1, 2, 3, 4], [1, 2, 3, 4, 5], false, true],
    [[1, 2, 3, 4], [1, 2, 4], false, true],
    [[1, 2, 3], [1, 2, 3, 4], false, false],
    [[1, 2], [1, 2], false, false],
    [[1, 2, 3], [1, 3], false, false],
    [[1], [1, 2], true, true],
    [[1, 2], [1], true, true],
    [[1, 2], [1, 2, 3], true, true],
    [[1, 2, 3], [1, 2], true, true],
    [[1, 2, 3], [1, 2, 3, 4], true, false],
    [[1, 2, 3, 4], [1, 2, 3], true, true],
  ];
  for (const [before, next, witness, both] of table) {
    const what = `{${before}} to {${next}}, witness ${witness}`;
    assert.equal(needsBoth(specWith(before, witness), specWith(next, witness)), both, what);
  }
  assert.equal(needsBoth(specWith([1, 2], true), specWith([1, 2], false)), false);
  assert.equal(needsBoth(specWith([1, 2], false), specWith([1, 2], true)), true);
});

Deno.test("any majority that commits a change overlaps each half of an even-sized old electorate", async () => {
  const ids = fc.subarray([1, 2, 3, 4, 5], { minLength: 2 });
  await fc.assert(
    fc.property(ids, ids, fc.boolean(), fc.boolean(), (old, young, before, after) => {
      const [first, second] = [specWith(old, before), specWith(young, after)];
      const [was, is] = [electorateOf(first), electorateOf(second)];
      const all = was.voters.length + (was.witness ? 1 : 0);
      const same = old.join() === young.join() && was.witness === is.witness;
      fc.pre(all % 2 === 0 && !same);
      const half = [{ ...was, majority: all / 2 }];
      assert.ok(needsBoth(first, second) && meet(majorities([was, is]), majorities(half)));
    }),
    { numRuns: 300 },
  );
});

Deno.test("any two majorities of one change share a voter, whatever changes", async () => {
  const ids = fc.subarray([1, 2, 3, 4, 5], { minLength: 1 });
  await fc.assert(
    fc.property(ids, ids, fc.boolean(), fc.boolean(), (old, young, before, after) => {
      const [first, second] = [specWith(old, before), specWith(young, after)];
      const [was, is] = [electorateOf(first), electorateOf(second)];
      const during = needsBoth(first, second) ? [was, is] : [is];
      assert.ok(meet(majorities(during), majorities([was])), "with those who do not know of it");
      assert.ok(meet(majorities(during), majorities([is])), "with those who know it committed");
    }),
    { numRuns: 300 },
  );
});

Deno.test("reachedBy() is the highest value reached by a majority of every electorate", async () => {
  const values = fc.array(fc.nat(9), { minLength: 6, maxLength: 6 });
  const ids = fc.subarray([1, 2, 3, 4, 5], { minLength: 1 });
  await fc.assert(fc.property(ids, ids, values, (old, young, has) => {
    const electorates = [electorateOf(specWith(old, true)), electorateOf(specWith(young, true))];
    const valueOf = (id: NodeId) => has[id] ?? 0;
    const witness = has[0] ?? 0;
    const reached = reachedBy(electorates, valueOf, witness);
    const agree = (limit: number) =>
      isMajority(electorates, (id) => valueOf(id) >= limit, witness >= limit);
    assert.ok(agree(reached));
    assert.ok(!agree(reached + 1));
  }));
});
