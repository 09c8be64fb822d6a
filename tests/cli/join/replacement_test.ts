/** What `pentad deploy --replace` says if the new host's copies are not current in time. */
import assert from "node:assert/strict";
import { whyNotFilling } from "../../../mod/cli/join/replacement.ts";
import type { DiskStatus, NodeStatus, StatusDocument } from "../../../mod/node/view.ts";
import { healthy } from "../../api/fakes/healthy.ts";

interface Circumstances {
  readonly state?: NodeStatus["state"];
  readonly writable?: boolean;
  readonly faults?: DiskStatus["faults"];
}

/** The copy on nodeB is not current yet. */
function statusWith({ state = "online", writable = true, faults = [] }: Circumstances) {
  const status = healthy();
  const disk: DiskStatus = {
    name: "data",
    device: "/dev/drbd200",
    nodes: ["nodeA", "nodeB"],
    current: ["nodeA"],
    since: "2026-01-01T00:00:00.000Z",
    size_bytes: null,
    writer: "nodeA",
    waits: false,
    work: null,
    faults,
  };
  return {
    ...status,
    config: { ...status.config, writable },
    nodes: status.nodes.map((node) => node.name === "nodeB" ? { ...node, state } : node),
    disks: [disk],
  } satisfies StatusDocument;
}

Deno.test("copying is said to continue only if nothing prevents it", () => {
  const lacks = '"nodeB" still lacks the disk data';
  const cases: readonly (readonly [Circumstances, string | null])[] = [
    [{}, null],
    [{ state: "maintenance" }, null],
    [{ state: "down" }, `${lacks}, and is down; see pentad explain`],
    [{ writable: false }, `${lacks}, and the configuration cannot be changed`],
    [{ faults: [{ node: "nodeB", why: "no room" }] }, 'on "nodeB", the disk data: no room'],
  ];
  for (const [circumstances, expected] of cases) {
    assert.equal(whyNotFilling(statusWith(circumstances), "nodeB"), expected);
  }
});
