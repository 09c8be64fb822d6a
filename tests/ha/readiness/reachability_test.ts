/** When a node doubts that an address on another node can be reached. */
import assert from "node:assert/strict";
import type { ClusterSpec } from "../../../mod/base/cluster/cluster.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { after, instant } from "../../../mod/base/time.ts";
import { readResources } from "../../../mod/ha/mod.ts";
import {
  NOT_YET_REACHED,
  PATIENCE_MS,
  Reachability,
  UNREACHABLE,
} from "../../../mod/ha/readiness/reachability.ts";

Deno.test("only an answer from the present host counts, and only a long silence alarms", () => {
  const { resources } = readResources("ip: 10.0.0.5\nip: 10.0.0.6\n\treach_port 0\n");
  const spec = { members: [] } as unknown as ClusterSpec;
  let tag = 0;
  const context = { now: instant(0), self: nodeId(1), spec, tag: () => ++tag, do() {} };
  const reach = new Reachability(context);
  const story: [holder: number | null, answers: boolean, ms: number, doubt?: string][] = [
    [null, true, 60_000, NOT_YET_REACHED],
    [2, false, PATIENCE_MS - 1000, NOT_YET_REACHED],
    [2, true, 20_000],
    [2, false, PATIENCE_MS],
    [2, false, PATIENCE_MS, UNREACHABLE],
    [3, false, 1000, NOT_YET_REACHED],
    [3, true, 3000],
    [1, true, 60_000, NOT_YET_REACHED],
  ];
  for (const [holder, answers, ms, doubt] of story) {
    for (const end = context.now + ms; context.now < end; context.now = after(context.now, 1000)) {
      reach.tend(resources, () => holder === null ? null : nodeId(holder));
      reach.onProbed(tag, answers);
    }
    assert.deepEqual(reach.listDoubts(resources), doubt ? [["ip:10.0.0.5", doubt]] : []);
  }
});
