/** Commands that decide by which nodes are alive wait until the status says so reliably. */
import assert from "node:assert/strict";
import type { Cli } from "../../../mod/cli/cli.ts";
import { knownStatus, settledStatus } from "../../../mod/cli/client/settled_status.ts";
import type { NodeStatus, StatusDocument } from "../../../mod/node/view.ts";
import { healthy } from "../../api/fakes/healthy.ts";

/** The status of a pair with the profile `fast`, in which the peer differs from a healthy one. */
function withPeer(change: Partial<NodeStatus>): StatusDocument {
  const { cluster, nodes, ...rest } = healthy();
  assert.ok(cluster !== null);
  return {
    ...rest,
    cluster: { ...cluster, profile: "fast" },
    nodes: nodes.map((node) => node.self ? node : { ...node, ...change }),
  };
}

/** The client of a daemon that gives these answers, and then repeats the last one. */
function answering(...answers: StatusDocument[]) {
  return {
    get: <T>() => Promise.resolve((answers.length > 1 ? answers.shift() : answers[0]) as T),
  };
}

function settle(...answers: StatusDocument[]): Promise<StatusDocument> {
  const io = { signal: new AbortController().signal };
  return settledStatus({ client: answering(...answers), io } as unknown as Cli);
}

Deno.test("a node that has just joined, restarted or died is waited for", async () => {
  const online = withPeer({ silent_ms: 0 });
  const changes = [{ state: "unknown" }, { state: "isolated" }, { touches: [] }];
  for (const change of [...changes, { silent_ms: 5000 }]) {
    assert.equal(await settle(withPeer(change), online), online, JSON.stringify(change));
  }
});

Deno.test("a node that is down is reported at once, and one that stays isolated in the end", async () => {
  const [down, isolated] = [withPeer({ state: "down" }), withPeer({ state: "isolated" })];
  assert.equal(await settle(down, withPeer({})), down);
  assert.equal(await settle(isolated), isolated);
});

Deno.test("a simulation waits for a node that has just joined, but not for a silent one", async () => {
  const [unknown, silent] = [withPeer({ state: "unknown" }), withPeer({ silent_ms: 5000 })];
  assert.equal(await knownStatus(answering(unknown, silent, withPeer({}))), silent);
  assert.equal(await knownStatus(answering(unknown)), unknown);
});
