/** The manager makes decisions even if the tree is full. */
import assert from "node:assert/strict";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { problem } from "../../../mod/base/problem/problem.ts";
import { Desk, type Letter, TIMING } from "../desk.ts";

/** Returns what a proposal writes into `ha/manager_status`. */
function statusIn({ transaction }: Letter): string {
  return transaction.operations.map((each) =>
    each.op === "write" && each.path === "ha/manager_status" ? decodeText(each.data) ?? "" : ""
  ).join("");
}

Deno.test("a decision that does not fit into the tree is proposed again without its reasons", () => {
  const desk = new Desk(3);
  const manager = desk.node(0);
  desk.run(2000);
  desk.define();
  desk.apply(manager);
  const refused = desk.intercept(manager);
  assert.match(statusIn(refused), /"exec:web": .*"why":/);
  const outcome = { ok: false, problem: problem("config.full", "there is no room") } as const;
  desk.fact(manager, { fact: "config.outcome", tag: refused.tag, outcome });
  desk.run(2 * TIMING.beatMs, false);
  const again = desk.intercept(manager);
  assert.match(statusIn(again), /"exec:web": {"state":"started"/);
  assert.doesNotMatch(statusIn(again), /"why"/);
  assert.ok(desk.commit(again).ok);
  desk.run(1000);
  assert.deepEqual([...manager.running], [resourceId("exec:web")]);
});
