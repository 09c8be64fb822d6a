/** A request that finds no majority says which voters were missing. */
import assert from "node:assert/strict";
import { withAbsentVoters } from "../../mod/api/http/absent_voters.ts";
import { problem } from "../../mod/base/problem/problem.ts";

const LATE = problem("config.unknown-outcome", "late");
const PEER = { name: "b", self: false, vote: 1, state: "down" };

Deno.test("only other voters that are absent are named", () => {
  const cases = [
    [{}, "b is down or cut off; late"],
    [{ state: "unheard" }, "b is unheard; late"],
    [{ state: "online" }, "late"],
    [{ state: "maintenance" }, "late"],
    [{ vote: 0 }, "late"],
    [{ self: true, failed: "node.disk-full" }, "late"],
    [{ state: "online", failed: "node.newer" }, "b has failed (node.newer); late"],
  ] as const;
  for (const [member, why] of cases) {
    assert.deepEqual(withAbsentVoters(LATE, () => [{ ...PEER, ...member }]), { ...LATE, why });
  }
});

Deno.test("a problem stays as it is if it has another cause, or if there is no status", () => {
  const other = problem("config.exists", "a");
  assert.equal(withAbsentVoters(other, () => [PEER]), other);
  assert.equal(withAbsentVoters(LATE, () => assert.fail("no status")), LATE);
});

Deno.test("a node that has failed itself blames no other member", () => {
  const self = { name: "a", self: true, vote: 1, state: "failed" };
  assert.equal(withAbsentVoters(LATE, () => [self, { ...PEER, state: "unknown" }]), LATE);
});
